import WarrenBasics
package import WarrenManagementModel

/// A request to publish new messages, which differ only in their bodies.
package struct PublishOrder: Hashable, Sendable {
    package var exchange: ObjectID
    package var key: String
    package var properties: OutgoingProperties
    /// The most messages to publish; nil for as many as there are bodies.
    package var count: Int?
    /// The most messages to publish in a second, within ``MoveOrder/rates``; nil for as many as possible.
    package var rate: Int?
    /// How long to wait for replies after the last confirm; nil unless the messages are requests.
    package var replyTimeout: Duration?

    package init(exchange: ObjectID, key: String, properties: OutgoingProperties) {
        self.exchange = exchange
        self.key = key
        self.properties = properties
    }
}

/// The progress of publishing, or its result. Each message that was sent is in exactly one of the first four counts.
package struct PublishTally: Hashable, Sendable {
    /// The messages that the broker has confirmed, and that have reached a queue.
    package var published = 0
    /// The messages that reached no queue, and were dropped.
    package var unroutable = 0
    /// The messages that the broker has nacked.
    package var refused = 0
    /// The messages about which the broker has said nothing yet.
    package var unconfirmed = 0
    /// The number of the first message that was refused, from 1.
    package var firstRefused: Int?
    /// How many replies have arrived; nil if none are awaited.
    package var replies: Int?
    /// Why publishing waits; nil while it does not.
    package var waitsFor: String?
    /// Why publishing ended too early; nil if nothing went wrong.
    package var problem: String?

    package init() {}

    package var sent: Int { published + unroutable + refused + unconfirmed }

    /// How many of the requests that have reached a queue are still without a reply.
    package var missingReplies: Int { replies.map { max(0, published - $0) } ?? 0 }

    /// Whether every message has reached a queue, and has got its reply if one was awaited.
    package var isComplete: Bool { problem == nil && published == sent && missingReplies == 0 }

    /// The result in one line, such as "3 messages published; 2 unroutable and dropped".
    package var summary: String {
        var clauses = ["\(published.counting("message")) published"]
        if unroutable > 0 { clauses.append("\(unroutable.grouped) unroutable and dropped") }
        if let firstRefused {
            clauses.append("\(refused.grouped) refused by the broker, beginning with message \(firstRefused.grouped)")
        }
        if unconfirmed > 0 { clauses.append("\(unconfirmed.grouped) sent but not confirmed") }
        if let replies { clauses.append(replies == 1 ? "1 reply" : "\(replies.grouped) replies") }
        if let problem { clauses.append(problem) }
        return clauses.joined(separator: "; ")
    }
}
