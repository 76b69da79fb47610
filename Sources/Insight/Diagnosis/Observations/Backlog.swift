package import WarrenManagementModel
import WarrenTopology

/// The newest counts of a queue and their trend, as the screen shows them. Problems quote these figures, so that the
/// words of a problem and the row of its queue agree.
package struct Backlog: Hashable, Sendable, Codable {
    /// The time over which ``growth`` is measured.
    package static let period: Seconds = 60

    let id: QueueID
    let ready: Int?
    let unacknowledged: Int?
    let total: Int?
    let readyBytes: Int?
    /// The change of the ready messages per second; nil until there are enough samples.
    let growth: Double?

    package init(_ queue: QueueInfo, growth: Double?) {
        id = queue.id
        ready = queue.messagesReady
        unacknowledged = queue.messagesUnacknowledged
        total = queue.messages
        readyBytes = queue.messageBytesReady
        self.growth = growth
    }
}

/// How many more messages a queue can take before it reaches the nearest of its limits.
package struct Headroom: Sendable {
    /// Nothing is forecast beyond a day, because no rate lasts that long.
    package static let horizon: Seconds = 86_400

    let limit: QueueLimit
    private let messages: Double

    /// Nil for a queue without a limit. New messages are assumed to have the average size of the ready ones.
    ///
    /// - Parameter keptBack: The delayed messages and pending dead letters of a quorum queue, which count towards its
    ///   maximum length.
    package init?(_ rules: QueueRules, ready: Int, keptBack: Int, readyBytes: Int?) {
        var rooms: [(limit: QueueLimit, messages: Double)] = []
        if let maximum = rules.maxLength {
            rooms.append((.messages(maximum), Double(maximum) - Double(ready) - Double(keptBack)))
        }
        if let maximum = rules.maxBytes, let readyBytes, readyBytes > 0 {
            // If the limit is three times the current size, there is room for twice as many messages as are ready.
            let freeToUsedRatio = Double(maximum) / Double(readyBytes) - 1
            rooms.append((.bytes(maximum), Double(ready) * freeToUsedRatio))
        }
        guard let nearest = rooms.min(by: { $0.messages < $1.messages }) else { return nil }
        limit = nearest.limit
        messages = nearest.messages
    }

    /// The whole seconds until the queue is full; nil unless that is within the ``horizon``.
    package func seconds(growingBy perSecond: Double) -> Seconds? {
        guard perSecond > 0, messages / perSecond < Self.horizon else { return nil }
        return max(0, messages / perSecond).rounded()
    }
}
