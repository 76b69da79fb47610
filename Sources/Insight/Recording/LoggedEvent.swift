/// An entry in the event log, such as a node going down or a problem ending.
package struct LoggedEvent: Hashable, Sendable, Codable {
    package enum Kind: String, Sendable, Codable { case node, leader, alarm, problem, change, action, console }
    package enum Level: String, Sendable, Codable { case critical, warning, good, plain }

    /// Seconds since 1970.
    package var time: Double
    package var kind: Kind
    package var level: Level
    package var subject: String
    package var text: String

    package init(time: Double, kind: Kind, level: Level, subject: String, text: String) {
        self.time = time
        self.kind = kind
        self.level = level
        self.subject = subject
        self.text = text
    }
}
