internal import DequeModule
internal import WarrenMessagesModel

/// Counts what has become of the mandatory messages of a channel in confirm mode.
struct ConfirmLedger {
    private(set) var tally = PublishTally()
    /// Whether each message is answered, from the oldest that is not.
    private var isAnswered = Deque<Bool>()
    /// The sequence number of the first element of `isAnswered`.
    private var oldestNumber: UInt64 = 1
    /// The returned messages whose confirms have not been counted yet.
    private var pendingReturns = 0
    /// Those of them that have arrived since the last confirm.
    private var newReturns = 0

    mutating func recordPublish() {
        isAnswered.append(false)
        tally.unconfirmed += 1
    }

    mutating func recordReturn() {
        pendingReturns += 1
        newReturns += 1
    }

    /// A confirm of a message that is not waiting for one is ignored.
    mutating func recordConfirm(_ number: UInt64, multiple: Bool, isAck: Bool) {
        guard number >= oldestNumber, number - oldestNumber < isAnswered.count else { return }
        let last = Int(number - oldestNumber)
        var count = 0
        for index in (multiple ? 0 : last)...last where !isAnswered[index] {
            isAnswered[index] = true
            count += 1
            if !isAck { tally.firstRefused = min(tally.firstRefused ?? .max, Int(oldestNumber) + index) }
        }
        while isAnswered.first == true {
            isAnswered.removeFirst()
            oldestNumber += 1
        }
        tally.unconfirmed -= count
        if isAck { recordAcks(count) } else { recordNacks(count) }
        newReturns = 0
    }

    private mutating func recordAcks(_ count: Int) {
        let returnedCount = min(count, pendingReturns)
        pendingReturns -= returnedCount
        tally.unroutable += returnedCount
        tally.published += count - returnedCount
    }

    private mutating func recordNacks(_ count: Int) {
        // LavinMQ returns a message that a full queue refuses, and then nacks it.
        pendingReturns -= min(count, newReturns)
        tally.refused += count
    }
}
