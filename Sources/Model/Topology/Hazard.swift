/// A way in which a queue may drop a message that was delivered and put back, or that was added to it.
package enum Hazard: Hashable, Sendable {
    /// When a returned message counts towards the delivery limit.
    package enum Counting: Hashable, Sendable {
        /// A return counts only if the connection that held the message was lost, as on RabbitMQ 4.3.
        case lostConnections
        case everyReturn
        /// Every return counts, because this member of the queue runs an older release than the node that serves the
        /// management API. The release is nil if it is not known.
        case olderMember(node: String, release: String?)
        /// Every return counts, and the limit is 0. It was declared as negative, which means "no limit" on RabbitMQ 4
        /// but 0 on RabbitMQ 3.
        case negativeLimit
    }

    /// A message that has already been returned this many times is dropped at the next return that counts.
    case deliveryLimit(Int, Counting)
    /// A dead letter has arrived with more failed deliveries than this limit. RabbitMQ 4.3 delivers it, and drops it at
    /// any return, even one that does not count (docs/findings/dead-letter-arrives-over-limit.sh).
    case overDeliveryLimit(Int)
    /// A message expires this many milliseconds after it entered the queue, also while it is held. `notBefore` is the
    /// earliest time at which that can happen, in seconds since 1970; nil if the message's age is not known.
    case expiry(milliseconds: Int, notBefore: Int? = nil)
    /// Requeueing could exceed the length limit, because held messages do not count towards it until they are back. The
    /// queue then drops its oldest messages. `maxLength` is nil if the queue limits its bytes.
    case overflow(maxLength: Int?)
    /// The queue is deleted with its messages after this many milliseconds without a consumer; 0 for auto-delete.
    case deletion(afterMilliseconds: Int)
    /// An argument or a policy key whose effect Warren does not know.
    case unknownSetting(String)
    /// A product and version whose behaviour Warren does not know.
    case unknownRelease(String)
}

/// What Warren saw of a queue's length when it requeued the messages that it held. It shows whether the queue may have
/// dropped any. There is no report if a lost connection requeued them.
package struct ReturnReport: Hashable, Sendable {
    package var returned: Int
    /// The ready messages just before the return.
    package var readyBefore: Int
    /// Whether the number of ready messages rose by exactly ``returned``, which shows that none was dropped.
    package var isCountRestored = false
    /// When the messages were put back, in seconds since 1970.
    package var time: Int

    package init(returned: Int, readyBefore: Int, time: Int) {
        self.returned = returned
        self.readyBefore = readyBefore
        self.time = time
    }
}

extension Hazard {
    package var isOfDeliveryLimit: Bool {
        switch self {
        case .deliveryLimit, .overDeliveryLimit: true
        default: false
        }
    }

    /// Whether even an orderly requeue removes the message from its queue, and not only a broken link.
    package var strikesAtAnyRequeue: Bool {
        if case .deliveryLimit(_, .lostConnections) = self { return false }
        return isOfDeliveryLimit
    }

    /// How far the clocks of publishers, brokers and this machine may differ, in seconds.
    package static let clockMargin = 5 * 60

    /// Whether the report proves that this hazard did not drop a message that was held and then requeued. False means
    /// only that the message may have been dropped.
    package func isSurvived(after report: ReturnReport) -> Bool {
        switch self {
        // A report describes a normal requeue, which is harmless if only lost connections count towards the limit.
        case .deliveryLimit(_, let counting): return counting == .lostConnections
        case .overDeliveryLimit: return false
        case .expiry(_, let notBefore):
            if report.isCountRestored { return true }
            let earliestExpiry = notBefore ?? 0
            return report.time + Self.clockMargin < earliestExpiry
        case .overflow(let maxLength):
            if report.isCountRestored { return true }
            guard let maxLength else { return false }
            return report.readyBefore + report.returned <= maxLength
        // A report exists only if the queue answered after the return, so the queue was not deleted.
        case .deletion: return true
        case .unknownSetting, .unknownRelease: return report.isCountRestored
        }
    }

    /// Whether an added message is known to have survived this hazard, given that consumers emptied its queue within
    /// `time`.
    package func isSurvived(consumedWithin time: Duration) -> Bool {
        switch self {
        case .expiry(let milliseconds, _): time < .milliseconds(milliseconds)
        // The messages were consumed, so it does not matter if the queue is deleted later.
        case .deletion: true
        case .deliveryLimit, .overDeliveryLimit, .overflow, .unknownSetting, .unknownRelease: false
        }
    }
}
