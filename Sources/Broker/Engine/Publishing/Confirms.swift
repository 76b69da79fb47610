/// A channel's publisher confirms (RabbitMQ, "Consumer Acknowledgements and Publisher Confirms").
///
/// Publishes are numbered from 1 once the channel is in confirm mode. A publish is settled when every event that it
/// waits for has happened. Confirms are sent at the end of the tick in as few frames as possible: one `basic.ack` with
/// `multiple` up to the first unsettled publish, then one for each settled publish behind it.
struct Confirms {
    private struct Outstanding {
        /// The number of events that the publish still waits for; 0 means settled.
        var waitingFor: UInt32
        /// Whether the confirm has already been sent, ahead of earlier publishes.
        var isSent = false
        var isRefused = false
    }

    private(set) var lastPublished: UInt64 = 0
    /// All publishes up to here are confirmed.
    private var confirmedUpTo: UInt64 = 0
    /// The number of consecutive publishes after `confirmedUpTo` that are settled but not yet confirmed.
    private var settledRun: UInt64 = 0
    /// The publishes from the first unsettled or refused one onwards. Index 0 is publish number `confirmedUpTo +
    /// settledRun + 1`.
    private var outstanding = OutstandingRing()
    /// The publishes settled in this tick that need a frame of their own, because they were refused or settled out of
    /// order.
    private var settledIndividually: [UInt64] = []

    /// Publishes not yet confirmed to the client.
    var unconfirmed: Int { Int(lastPublished - confirmedUpTo) }
    /// Whether `flush` has something to send.
    var hasUnsent: Bool { settledRun > 0 || !settledIndividually.isEmpty }

    /// Registers a publish that waits for `count` events, and returns its number.
    @inline(__always)
    mutating func publish(waitingFor count: UInt32) -> UInt64 {
        lastPublished &+= 1
        // A publish that is settled at once can join the next `multiple` ack, unless an earlier one is outstanding.
        if count == 0, outstanding.isEmpty {
            settledRun &+= 1
        } else {
            outstanding.append(Outstanding(waitingFor: count))
            if count == 0 { settledIndividually.append(lastPublished) }
        }
        return lastPublished
    }

    /// Counts one awaited event, such as a disk write, for each publish in `first...last`. Publishes that are already
    /// settled are skipped. With `refused`, the others will get a nack instead of an ack.
    mutating func settle(_ first: UInt64, through last: UInt64, refused: Bool = false) {
        guard first <= last else { return }
        for number in first...last {
            let settledUpTo = confirmedUpTo + settledRun
            let isOutstanding = number > settledUpTo && number - settledUpTo <= UInt64(outstanding.count)
            guard isOutstanding else { continue }
            let index = Int(number - settledUpTo - 1)
            guard outstanding[index].waitingFor > 0 else { continue }
            outstanding[index].waitingFor -= 1
            if refused { outstanding[index].isRefused = true }
            guard outstanding[index].waitingFor == 0 else { continue }
            // Only the oldest outstanding publish can join the `multiple` ack, and only if it was not refused.
            if index == 0, !outstanding[0].isRefused {
                extendSettledRun()
            } else {
                settledIndividually.append(number)
            }
        }
    }

    /// Moves settled publishes from the front of `outstanding` to `settledRun`.
    private mutating func extendSettledRun() {
        while let first = outstanding.first, first.waitingFor == 0, !first.isRefused, !first.isSent {
            outstanding.removeFirst()
            settledRun += 1
        }
    }

    /// Sends confirms for settled publishes. `multiple` never covers an unsettled publish, nor one that was confirmed
    /// before. Returns how many publishes were acknowledged.
    mutating func flush(
        ack: (_ number: UInt64, _ multiple: Bool) -> Void, nack: (_ number: UInt64) -> Void
    ) -> Int {
        var ackedCount = 0
        if settledRun > 0 {
            ackedCount += Int(settledRun)
            confirmedUpTo += settledRun
            ack(confirmedUpTo, settledRun > 1)
            settledRun = 0
        }
        ackedCount += confirmIndividually(ack: ack, nack: nack)
        // Drop the publishes at the front of `outstanding` whose individual confirms have been sent.
        while let first = outstanding.first, first.isSent {
            outstanding.removeFirst()
            confirmedUpTo += 1
        }
        // There is no need to call `extendSettledRun`: every settled publish has been confirmed, so the first
        // remaining one is unsettled.
        return ackedCount
    }

    /// Sends one confirm for each publish in `settledIndividually`, and returns how many of them were acknowledged.
    @inline(__always)
    private mutating func confirmIndividually(
        ack: (_ number: UInt64, _ multiple: Bool) -> Void, nack: (_ number: UInt64) -> Void
    ) -> Int {
        var ackedCount = 0
        // Skip the numbers up to `confirmedUpTo`, which a `multiple` ack has covered since they were listed.
        for number in settledIndividually where number > confirmedUpTo {
            let index = Int(number - confirmedUpTo - 1)
            guard index < outstanding.count, !outstanding[index].isSent else { continue }
            outstanding[index].isSent = true
            if outstanding[index].isRefused {
                nack(number)
            } else {
                ack(number, false)
                ackedCount += 1
            }
        }
        settledIndividually.removeAll(keepingCapacity: true)
        return ackedCount
    }

    /// The waiting publishes, oldest first.
    private struct OutstandingRing {
        /// The number of removed entries above which the array may be compacted.
        private static let compactionThreshold = 4096

        private var entries: [Outstanding] = []
        private var head = 0

        var count: Int { entries.count - head }
        var isEmpty: Bool { count == 0 }
        var first: Outstanding? { isEmpty ? nil : entries[head] }

        mutating func append(_ entry: Outstanding) { entries.append(entry) }

        /// Removes the oldest entry by advancing `head`. The array is compacted only once most of it is unused.
        mutating func removeFirst() {
            head += 1
            if head == entries.count {
                entries.removeAll(keepingCapacity: true)
                head = 0
            } else if head > Self.compactionThreshold, head > entries.count / 2 {
                entries.removeFirst(head)
                head = 0
            }
        }

        subscript(index: Int) -> Outstanding {
            get { entries[head + index] }
            set { entries[head + index] = newValue }
        }
    }
}
