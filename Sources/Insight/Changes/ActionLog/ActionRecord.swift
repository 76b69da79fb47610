package import Foundation
package import WarrenManagementModel

/// One line of the action log: a change and its result.
package struct ActionRecord: Codable, Hashable, Sendable {
    package enum Outcome: String, Codable, Sendable {
        /// About to be sent to the broker.
        case requested
        /// The broker accepted it.
        case accepted
        /// It did not happen.
        case failed
        /// No answer came: it may have happened.
        case unknown
    }

    /// The wall-clock time in UTC, as ISO 8601 with fractional seconds.
    package var time: String
    /// The address of the endpoint, without user and password.
    package var endpoint: String
    /// The verb of the change, such as "declare", "purge", "delete", "bind" or "publish to".
    package var action: String
    /// The kind of object: "queue", "exchange", "binding", "policy" …
    package var kind: String
    /// The object's vhost; empty for a connection.
    package var vhost: String
    /// The object's name. For a binding, this is the name of its destination.
    package var name: String
    /// Details of the change, such as the settings of a declaration, the conditions of a deletion, or the routing key
    /// of a binding.
    package var settings: [String: JSONValue]
    /// Id of the process that made the change.
    package var process: Int32
    package var outcome: Outcome
    /// How many messages were removed, read or moved, if the broker reported it.
    package var count: Int?
    /// How many messages Warren has acknowledged in the queue. The broker counts them as those of any consumer.
    package var acknowledged: Int?
    /// How many messages the statistics showed just before a purge whose true ``count`` is not known.
    package var estimatedCount: Int?
    /// Why the change failed or did not finish; nil if there was no error.
    package var error: String?
    /// Says which messages the broker may have dropped because of the change, and where a copy of them is kept.
    package var atRisk: [String]?

    /// The record of a change about to be sent.
    package init(
        action: String, kind: String, target: ObjectID, settings: [String: JSONValue], endpoint: String, time: Date
    ) {
        self.action = action
        self.kind = kind
        vhost = target.vhost
        name = target.name
        self.settings = settings
        self.endpoint = endpoint
        self.time = Self.text(of: time)
        process = ProcessInfo.processInfo.processIdentifier
        outcome = .requested
    }

    static func text(of time: Date) -> String {
        time.formatted(
            .iso8601.year().month().day().timeZone(separator: .omitted)
                .time(includingFractionalSeconds: true))
    }

    /// Whether the change moves messages, and so may leave duplicates if the process is killed. This includes a
    /// restore, and a save that removes the messages from their queue.
    var isMove: Bool {
        // "keeps" is logged as true for a copy of messages, and as false for a move.
        settings["keeps"] == .bool(false)
    }

    /// Whether both records are from the same process, and about the same queue of the same broker.
    func isAboutSameMove(as other: ActionRecord) -> Bool {
        let isSameQueue = QueueID(vhost: vhost, name: name) == QueueID(vhost: other.vhost, name: other.name)
        return process == other.process && endpoint == other.endpoint && isSameQueue
    }

    /// The end record of a change whose process was killed.
    package func interrupted(at time: Date) -> ActionRecord {
        var end = self
        end.time = Self.text(of: time)
        end.outcome = .unknown
        end.error = "the console ended before the change finished"
        return end
    }
}
