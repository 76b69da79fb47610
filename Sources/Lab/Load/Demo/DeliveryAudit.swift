/// Checks the messages of one queue: which were published, which were confirmed, and which were delivered.
///
/// A confirmed message is lost if it was not delivered in time. The limit is ``patience`` if a later message of the
/// same publisher was delivered. Otherwise it is ``drainPatience`` after the last delivery, if later messages were
/// confirmed. Only time with a consumer attached counts. A lost message that is delivered after all is no longer lost.
/// An unconfirmed message may be delivered or not.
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
    /// Time with a consumer attached after which a missing message is lost, if a later one was delivered; milliseconds.
    static let patience: UInt64 = 5_000
    /// Like ``patience``, but for the case that no later message was delivered.
    static let drainPatience: UInt64 = 30_000

    struct Counts: Hashable, Sendable {
        /// Publishes that were confirmed.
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
    private var earlierAttachedTime: UInt64 = 0
    private var attachedSince: UInt64 = 0

    /// An audit for `publishers` publishers, numbered from 0.
    init(publishers: Int, ledger: DeliveryLedger = DeliveryLedger()) {
        ledgers = Array(repeating: ledger, count: publishers)
    }

    /// What has been counted so far.
    var counts: Counts { ledgers.reduce(Counts()) { $0 + $1.counts } }

    /// Confirmed messages that are neither delivered nor lost.
    var awaited: Int { ledgers.reduce(0) { $0 + $1.awaited } }

    // MARK: Publishers

    /// Numbers the next message of a publisher; the first is 1.
    mutating func published(by publisher: Int) -> UInt64 { ledgers[publisher].publish() }

    /// The broker has confirmed, or refused, a message.
    mutating func settled(_ number: UInt64, by publisher: Int, isConfirmed: Bool, at now: UInt64) {
        ledgers[publisher].settle(number, isConfirmed ? .confirmed : .refused, at: attachedTime(by: now))
    }

    /// The broker has confirmed, or refused, all messages up to `number` that were still open.
    mutating func settled(through number: UInt64, by publisher: Int, isConfirmed: Bool, at now: UInt64) {
        ledgers[publisher].settle(through: number, isConfirmed ? .confirmed : .refused, at: attachedTime(by: now))
    }

    /// A publisher's connection has ended: the outcome of its open publishes is unknown.
    mutating func disconnected(_ publisher: Int) { ledgers[publisher].settle(through: .max, .unknown, at: 0) }

    // MARK: Consumers

    /// A consumer was attached.
    mutating func attached(at now: UInt64) {
        if consumerCount == 0 { attachedSince = now }
        consumerCount += 1
    }

    /// A consumer was detached.
    mutating func detached(at now: UInt64) {
        guard consumerCount > 0 else { return }
        if consumerCount == 1 { earlierAttachedTime = attachedTime(by: now) }
        consumerCount -= 1
    }

    /// A message was delivered. It is ignored if its publisher is not in this audit.
    mutating func received(_ number: UInt64, from publisher: Int, isRedelivered: Bool, at now: UInt64) {
        guard ledgers.indices.contains(publisher) else { return }
        ledgers[publisher].receive(number, isRedelivered: isRedelivered, at: attachedTime(by: now))
    }

    /// The user deleted or purged the queue: its messages will not be delivered, and do not count as lost.
    mutating func queueEmptied() {
        for index in ledgers.indices { ledgers[index].excuse() }
    }

    // MARK: Losses

    /// Counts overdue messages as lost.
    mutating func countOverdue(at now: UInt64) {
        let attachedTime = attachedTime(by: now)
        for index in ledgers.indices {
            ledgers[index].countLosses(
                at: attachedTime, afterGap: Self.patience, afterSilence: consumerCount > 0 ? Self.drainPatience : .max)
        }
    }

    /// Counts all confirmed messages that were not delivered as lost. Call this at the end, when the queue has been
    /// drained.
    mutating func close() {
        for index in ledgers.indices { ledgers[index].countLosses(at: .max, afterGap: 0, afterSilence: 0) }
    }

    /// Total time with a consumer attached, milliseconds.
    private func attachedTime(by now: UInt64) -> UInt64 {
        consumerCount > 0 ? earlierAttachedTime + now - min(now, attachedSince) : earlierAttachedTime
    }
}
