/// A way in which a queue may drop a message that was delivered and put back, or that was added to it.
package enum Hazard: Hashable, Sendable {
    /// When a returned message counts towards the delivery limit.
    package enum Counting: Hashable, Sendable {
        /// Only if it was held by a connection that was lost, as on RabbitMQ 4.3.
        case lostConnections
        case everyReturn
        /// Every return, because this member of the queue runs an older release than the node that answers. The
        /// release is nil if it is not known.
        case olderMember(node: String, release: String?)
        /// Every return, and the limit is 0 although it was declared as negative, which means "none" on RabbitMQ 4.
        case negativeLimit
    }

    /// A message that has already been returned this many times is dropped at the next return that counts.
    case deliveryLimit(Int, Counting)
    /// A dead letter has arrived with more failed deliveries than this limit. RabbitMQ 4.3 delivers it, and drops it at any
    /// return, even one that does not count (findings/dead-letter-arrives-over-limit.sh).
    case overDeliveryLimit(Int)
    /// A message expires this many milliseconds after it entered the queue, also while it is held. `notBefore` is the
    /// earliest time at which that can happen, in seconds since 1970; nil if the message's age is not known.
    case expiry(milliseconds: Int, notBefore: Int? = nil)
    /// Held messages do not count towards the length limit until they are back. The queue then drops its oldest ones.
    /// The length is nil if the queue limits its bytes.
    case overflow(maxLength: Int?)
    /// The queue is deleted with its messages after this many milliseconds without a consumer; 0 for auto-delete.
    case deletion(afterMilliseconds: Int)
    /// An argument or a policy key whose effect is not known here.
    case unknownSetting(String)
    /// A product and version whose behaviour is not known here.
    case unknownRelease(String)
}

/// What was seen of a queue when held messages were put back in an orderly way.
package struct ReturnReport: Hashable, Sendable {
    /// How many messages were put back.
    package var returned: Int
    /// The ready messages just before the return.
    package var readyBefore: Int
    /// Whether the queue then grew by exactly the returned messages.
    package var isCountRestored = false
    /// Seconds since 1970.
    package var time: Int

    /// Creates a report in which ``isCountRestored`` is still false.
    package init(returned: Int, readyBefore: Int, time: Int) {
        self.returned = returned
        self.readyBefore = readyBefore
        self.time = time
    }
}

extension Hazard {
    /// How far the clocks of publishers, brokers and this machine may differ, in seconds.
    static let clockMargin = 5 * 60

    /// Whether a held message is known to have survived this hazard.
    package func isSurvived(after report: ReturnReport) -> Bool {
        switch self {
        case .deliveryLimit(_, let counting): counting == .lostConnections
        case .overDeliveryLimit: false
        case .expiry(_, let notBefore):
            report.isCountRestored || report.time + Self.clockMargin < (notBefore ?? 0)
        case .overflow(let maxLength):
            report.isCountRestored || report.readyBefore + report.returned <= (maxLength ?? -1)
        // The queue has answered, so it still exists.
        case .deletion: true
        case .unknownSetting, .unknownRelease: report.isCountRestored
        }
    }

    /// Whether an added message is known to have survived this hazard, given that consumers emptied its queue within
    /// `time`.
    package func isSurvived(consumedWithin time: Duration) -> Bool {
        switch self {
        case .expiry(let milliseconds, _): time < .milliseconds(milliseconds)
        case .deletion: true
        case .deliveryLimit, .overDeliveryLimit, .overflow, .unknownSetting, .unknownRelease: false
        }
    }
}
