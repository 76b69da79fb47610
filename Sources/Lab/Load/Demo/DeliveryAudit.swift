/// Detects lost and duplicated messages in one queue by tracking publishes, confirms and deliveries.
///
/// A confirmed message counts as lost if it is not delivered in time. If a later message from the same publisher was
/// delivered, the time limit is ``patience``. If later messages were only confirmed, the limit is ``drainPatience``,
/// measured from the last delivery. Only time with a consumer attached counts. A message that arrives after it was
/// counted as lost is removed from that count. An unconfirmed message may or may not arrive, and neither case is an
/// error.
///
/// ```swift
/// var audit = DeliveryAudit(publishers: 1)
/// audit.attached(at: 0)
/// let number = audit.published(by: 0)
/// audit.settled(through: number, by: 0, isConfirmed: true, at: 1)
/// audit.received(number, from: 0, isRedelivered: false, at: 2)
/// ```
///
/// Times are milliseconds on one clock. Memory is bounded: for each publisher only the last
/// ``DeliveryLedger/maxEntries`` messages are checked.
struct DeliveryAudit: Sendable {
    /// How many milliseconds a confirmed message may be missing after a later message was delivered, before it counts
    /// as lost. Only time with a consumer attached counts.
    static let patience: UInt64 = 5_000
    /// How many milliseconds may pass without any delivery before a confirmed message counts as lost. This applies if
    /// no later message was delivered; otherwise ``patience`` does.
    static let drainPatience: UInt64 = 30_000

    struct Counts: Hashable, Sendable {
        var confirmed = 0
        /// Confirmed messages that were not delivered in time.
        var lost = 0
        /// Messages delivered more than once without being marked as redelivered.
        var duplicated = 0
        /// Publishes that the broker refused, or returned as unroutable.
        var refused = 0
        /// Publishes whose connection ended before their confirm came.
        var unknown = 0

        static func + (left: Counts, right: Counts) -> Counts {
            Counts(
                confirmed: left.confirmed + right.confirmed, lost: left.lost + right.lost,
                duplicated: left.duplicated + right.duplicated, refused: left.refused + right.refused,
                unknown: left.unknown + right.unknown)
        }
    }

    private var ledgers: [DeliveryLedger]
    private var consumerCount = 0
    /// The total length of the finished periods with a consumer attached, in milliseconds.
    private var earlierAttachedTime: UInt64 = 0
    /// When the current period with a consumer attached began. Valid only while `consumerCount` is above 0.
    private var attachedSince: UInt64 = 0

    /// Creates an audit for `publishers` publishers, numbered from 0. Each starts with a copy of `ledger`.
    init(publishers: Int, ledger: DeliveryLedger = DeliveryLedger()) {
        ledgers = Array(repeating: ledger, count: publishers)
    }

    var counts: Counts { ledgers.reduce(Counts()) { $0 + $1.counts } }

    /// The number of confirmed messages that are neither delivered nor counted as lost yet.
    var undeliveredCount: Int { ledgers.reduce(0) { $0 + $1.undeliveredCount } }

    // MARK: Publishers

    /// Records a publish and returns the message's number. Each publisher's numbers start at 1.
    mutating func published(by publisher: Int) -> UInt64 { ledgers[publisher].publish() }

    /// Records that the broker has confirmed or refused a message.
    mutating func settled(_ number: UInt64, by publisher: Int, isConfirmed: Bool, at now: UInt64) {
        ledgers[publisher].settle(number, isConfirmed ? .confirmed : .refused, at: attachedTime(by: now))
    }

    /// Records that the broker has confirmed or refused all unanswered messages up to and including `number`.
    mutating func settled(through number: UInt64, by publisher: Int, isConfirmed: Bool, at now: UInt64) {
        ledgers[publisher].settle(through: number, isConfirmed ? .confirmed : .refused, at: attachedTime(by: now))
    }

    /// Records that a publisher's connection has ended, so the outcome of its unconfirmed publishes is unknown.
    mutating func disconnected(_ publisher: Int) {
        // The time does not matter, because only confirmed messages can become overdue.
        ledgers[publisher].settle(through: .max, .unknown, at: 0)
    }

    // MARK: Consumers

    /// Records that a consumer has started. Messages can become overdue only while a consumer is attached.
    mutating func attached(at now: UInt64) {
        if consumerCount == 0 { attachedSince = now }
        consumerCount += 1
    }

    /// Records that a consumer has stopped. If it was the last one, the time until a message is overdue stops running.
    mutating func detached(at now: UInt64) {
        guard consumerCount > 0 else { return }
        if consumerCount == 1 { earlierAttachedTime = attachedTime(by: now) }
        consumerCount -= 1
    }

    /// Records the delivery of a message. It is ignored if its publisher is not in this audit.
    mutating func received(_ number: UInt64, from publisher: Int, isRedelivered: Bool, at now: UInt64) {
        guard ledgers.indices.contains(publisher) else { return }
        ledgers[publisher].receive(number, isRedelivered: isRedelivered, at: attachedTime(by: now))
    }

    /// Records that the user has deleted or purged the queue. Its messages will not be delivered, and do not count as
    /// lost.
    mutating func queueEmptied() {
        for index in ledgers.indices { ledgers[index].stopExpectingDeliveries() }
    }

    // MARK: Losses

    /// Counts overdue messages as lost.
    mutating func countOverdue(at now: UInt64) {
        // The ledgers use a clock that runs only while a consumer is attached.
        let attachedTime = attachedTime(by: now)
        // Without a consumer, it is normal that nothing is delivered.
        let silenceLimit: UInt64 = consumerCount > 0 ? Self.drainPatience : .max
        for index in ledgers.indices {
            ledgers[index].countLosses(at: attachedTime, afterGap: Self.patience, afterSilence: silenceLimit)
        }
    }

    /// Counts all confirmed messages that were not delivered as lost. Call this at the end, when the queue has been
    /// drained.
    mutating func close() {
        for index in ledgers.indices { ledgers[index].countLosses(at: .max, afterGap: 0, afterSilence: 0) }
    }

    /// The total time with a consumer attached up to `now`, in milliseconds.
    private func attachedTime(by now: UInt64) -> UInt64 {
        guard consumerCount > 0 else { return earlierAttachedTime }
        let currentPeriod = now - min(now, attachedSince)
        return earlierAttachedTime + currentPeriod
    }
}
