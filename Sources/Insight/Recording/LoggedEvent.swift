/// An entry in the event log, such as a node going down or a problem ending.
package struct LoggedEvent: Hashable, Sendable, Codable {
    package enum Kind: String, Sendable, Codable { case node, leader, alarm, problem, change, action, console }
    package enum Level: String, Sendable, Codable { case critical, warning, good, plain }

    /// What an event says about the problem, outage or change that it belongs to. Times are seconds since 1970.
    package struct Topic: Hashable, Sendable, Codable {
        package enum Scope: String, Sendable, Codable {
            case problem, nodeOutage, queueOutage, lostContact, change
            /// A time that was not watched, and events that were left out for their number.
            case gap, omission
        }

        package var scope: Scope
        /// The same for all events of one problem, of one node or queue, or of one kind of change.
        package var key: String
        /// Such as "Consumers are too slow".
        package var headline: String
        package var since: Double
        /// Nil while it lasts.
        package var until: Double?
        /// The worst figure so far, and a number by which such figures can be compared.
        package var figure: String?
        package var weight: Double?
        /// The messages that were lost since ``since``.
        package var lost: Int?
        /// The key of the problem or the node that explains it.
        package var cause: String?
        /// Whether it is of a kind that an outage leaves behind.
        package var isAftermath: Bool?
        /// How many changes or events it stands for, if it names none of them.
        package var count: Int?

        package init(
            _ scope: Scope, key: String, headline: String = "", since: Double, until: Double? = nil, count: Int? = nil
        ) {
            self.scope = scope
            self.key = key
            self.headline = headline
            self.since = since
            self.until = until
            self.count = count
        }
    }

    /// Seconds since 1970.
    package var time: Double
    package var kind: Kind
    package var level: Level
    package var subject: String
    package var text: String
    /// The subject's vhost; nil if it has none, or the broker has only the default one.
    package var vhost: String?
    /// Nil for an ordinary event, and in files from before version 0.7.
    package var topic: Topic?

    package init(
        time: Double, kind: Kind, level: Level, subject: String, text: String, vhost: String? = nil, topic: Topic? = nil
    ) {
        self.time = time
        self.kind = kind
        self.level = level
        self.subject = subject
        self.text = text
        self.vhost = vhost
        self.topic = topic
    }

    /// The text, followed by the vhost if there is one to name.
    package var textWithVhost: String { text + (vhost.map { " (vhost \($0))" } ?? "") }
}
