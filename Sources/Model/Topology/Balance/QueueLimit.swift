import WarrenBasics
package import WarrenManagementModel

/// One of the length limits of a queue.
package enum QueueLimit: Hashable, Sendable {
    case messages(Int)
    case bytes(Int)

    /// The limit with its unit, such as "1,000 messages".
    package var words: String {
        switch self {
        case .messages(let count): count.counting("message")
        case .bytes(let count): Figures.bytes(count)
        }
    }
}

extension QueueRules {
    /// The shares of its limits at which a queue counts as full. They are below 1 because a consumer may just have
    /// taken some messages.
    private static let fullShare = (ofMessages: 0.95, ofBytes: 0.9)
    /// A quorum queue goes on refusing publishes until it is down to this share of its limit (`rabbit_fifo`).
    private static let softLimitShare = 0.8

    /// The limit at which a queue is full; nil if it has room.
    ///
    /// - Parameters:
    ///   - length: Its messages, except for the unacknowledged ones, which do not count towards a limit.
    ///   - bytesEach: Their average size; nil if it is not known.
    package func limitReached(length: Int, bytesEach: Double?) -> QueueLimit? {
        limit(at: Self.fullShare, length: length, bytesEach: bytesEach)
    }

    /// Like ``limitReached(length:bytesEach:)``, but for a queue that is close enough to explain missing messages.
    package func limitApproached(length: Int, bytesEach: Double?) -> QueueLimit? {
        limit(at: (Self.softLimitShare, Self.softLimitShare), length: length, bytesEach: bytesEach)
    }

    private func limit(at share: (ofMessages: Double, ofBytes: Double), length: Int, bytesEach: Double?) -> QueueLimit?
    {
        if let maxLength, Double(length) >= (share.ofMessages * Double(maxLength)).rounded(.down) {
            return .messages(maxLength)
        }
        guard let maxBytes, let bytesEach, length > 0 else { return nil }
        let bytesWithNextMessage = bytesEach * (Double(length) + 1)
        return bytesWithNextMessage >= share.ofBytes * Double(maxBytes) ? .bytes(maxBytes) : nil
    }
}

extension QueueInfo {
    /// The average size of the ready messages; nil if there are none, or the broker does not report it.
    package var bytesPerReadyMessage: Double? {
        guard let bytes = self.messageBytesReady, let ready = self.messagesReady, ready > 0 else { return nil }
        return Double(bytes) / Double(ready)
    }
}
