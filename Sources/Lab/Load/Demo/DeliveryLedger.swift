internal import NIOCore

/// Tracks the messages from one publisher to one queue, starting at the oldest message that still awaits its confirm or
/// its delivery. See ``DeliveryAudit``.
struct DeliveryLedger: Sendable {
    /// Maximum number of messages in `entries`; older ones are not checked.
    var maxEntries = 65_536
    /// The maximum size of `strays`, which remembers undelivered messages after they leave `entries`, because they may
    /// still arrive.
    var maxStrays = 65_536

    /// The broker's answer to a publish. `none` means that the answer is still awaited. `unknown` means that the
    /// message may or may not arrive, because its connection ended first or its queue was emptied.
    enum PublishOutcome: UInt8 { case none, confirmed, refused, unknown }

    private struct Entry {
        var outcome = PublishOutcome.none
        var isDelivered = false
        /// When the outcome was recorded, in milliseconds on a clock that runs only while a consumer is attached.
        var settledAt: UInt64 = 0
    }

    private(set) var counts = DeliveryAudit.Counts()
    private var entries = CircularBuffer<Entry>()
    /// The message number of the first element of `entries`.
    private var firstNumber: UInt64 = 1
    /// The broker has answered all publishes before this number.
    private var firstUnanswered: UInt64 = 1
    /// The highest message number that was delivered while it was in `entries`.
    private var latestDelivered: UInt64 = 0
    /// The highest message number that was confirmed.
    private var latestConfirmed: UInt64 = 0
    /// When the last message was delivered, in milliseconds on a clock that runs only while a consumer is attached.
    private var lastDeliveryTime: UInt64 = 0
    /// When a later message was delivered while the oldest one in `entries` was still missing; nil if that has not
    /// happened. The time is on a clock that runs only while a consumer is attached.
    private var gapSince: UInt64?
    /// The messages that were removed from `entries` without having been delivered, in ascending order. Each records
    /// whether it was delivered later, and whether it counts as lost.
    private var strays = CircularBuffer<(number: UInt64, isDelivered: Bool, isLost: Bool)>()
    /// Messages up to this number are no longer tracked, so their deliveries cannot be checked for duplicates.
    private var lastForgottenNumber: UInt64 = 0
    /// Messages before this number are no longer expected to arrive, because the queue was purged or deleted.
    private var firstExpectedNumber: UInt64 = 0

    private var nextNumber: UInt64 { firstNumber + UInt64(entries.count) }

    /// The number of confirmed messages that are neither delivered nor counted as lost yet.
    private(set) var undeliveredCount = 0

    /// Starts tracking a new message, and returns its number.
    mutating func publish() -> UInt64 {
        if entries.count == maxEntries { forgetOldest() }
        let number = nextNumber
        entries.append(Entry())
        return number
    }

    /// Stops checking the oldest message.
    private mutating func forgetOldest() {
        let oldest = entries.removeFirst()
        if oldest.outcome == .confirmed, !oldest.isDelivered { undeliveredCount -= 1 }
        lastForgottenNumber = firstNumber
        firstNumber += 1
        firstUnanswered = max(firstUnanswered, firstNumber)
        // All strays are older than the forgotten message, so they are no longer tracked either.
        strays.removeAll()
    }

    /// Records the outcome of one publish. Only the first outcome of a message counts, and messages that are no longer
    /// tracked are ignored.
    mutating func settle(_ number: UInt64, _ outcome: PublishOutcome, at attachedTime: UInt64) {
        guard number >= firstNumber, number < nextNumber else { return }
        let index = Int(number - firstNumber)
        guard entries[offset: index].outcome == .none else { return }
        entries[offset: index].outcome = outcome
        entries[offset: index].settledAt = attachedTime
        switch outcome {
        case .confirmed:
            counts.confirmed += 1
            latestConfirmed = max(latestConfirmed, number)
            if entries[offset: index].isDelivered { break }
            if number < firstExpectedNumber {
                // The queue was emptied after this publish, so the message may never be delivered.
                entries[offset: index].outcome = .unknown
            } else {
                undeliveredCount += 1
            }
        case .refused: counts.refused += 1
        case .unknown: counts.unknown += 1
        case .none: break
        }
        if index == 0 { retireFinishedEntries() }
    }

    /// Records the same outcome for all unanswered publishes up to and including `number`.
    mutating func settle(through number: UInt64, _ outcome: PublishOutcome, at attachedTime: UInt64) {
        while firstUnanswered < nextNumber, firstUnanswered <= number {
            let unansweredNumber = firstUnanswered
            firstUnanswered += 1
            settle(unansweredNumber, outcome, at: attachedTime)
        }
    }

    /// Records a delivery. If it overtakes the oldest undelivered message, its time is kept in `gapSince`. A number
    /// that was never published is ignored.
    mutating func receive(_ number: UInt64, isRedelivered: Bool, at attachedTime: UInt64) {
        guard number < nextNumber, number > 0 else { return }
        lastDeliveryTime = max(lastDeliveryTime, attachedTime)
        let previousFirstNumber = firstNumber
        if number >= firstNumber {
            receiveTracked(number, isRedelivered: isRedelivered)
        } else {
            receiveLate(number, isRedelivered: isRedelivered)
        }
        // While the same message is missing, its gap keeps the time at which it began.
        let isSameGap = gapSince != nil && firstNumber == previousFirstNumber
        if isSameGap { return }
        let isFirstOvertaken = latestDelivered > firstNumber
        gapSince = isFirstOvertaken ? attachedTime : nil
    }

    /// Records the delivery of a message that is in `entries`. A repeated delivery counts as a duplicate, unless it is
    /// marked as redelivered.
    private mutating func receiveTracked(_ number: UInt64, isRedelivered: Bool) {
        latestDelivered = max(latestDelivered, number)
        let index = Int(number - firstNumber)
        if entries[offset: index].isDelivered {
            if !isRedelivered { counts.duplicated += 1 }
            return
        }
        entries[offset: index].isDelivered = true
        if entries[offset: index].outcome == .confirmed { undeliveredCount -= 1 }
        if index == 0 { retireFinishedEntries() }
    }

    /// Records the delivery of a message that has left `entries`. If the message is in `strays` and had not arrived
    /// yet, it no longer counts as lost. Any other delivery is a duplicate, unless it is marked as redelivered or is
    /// too old to check.
    private mutating func receiveLate(_ number: UInt64, isRedelivered: Bool) {
        let index = firstStrayIndex(notBelow: number)
        let isStray = index < strays.count && strays[offset: index].number == number
        if isStray, !strays[offset: index].isDelivered {
            if strays[offset: index].isLost { counts.lost -= 1 }
            strays[offset: index] = (number, isDelivered: true, isLost: false)
            while let oldest = strays.first, oldest.isDelivered { strays.removeFirst() }
        } else if number > lastForgottenNumber, !isRedelivered {
            counts.duplicated += 1
        }
    }

    /// The index in `strays` of the first message whose number is at least `number`; `strays.count` if there is none.
    private func firstStrayIndex(notBelow number: UInt64) -> Int {
        // Use a binary search, because very many messages can arrive late when a queue recovers from an outage.
        var low = 0
        var high = strays.count
        while low < high {
            let middle = (low + high) / 2
            if strays[offset: middle].number < number { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Removes the leading entries that need no more tracking: those that are settled and await no delivery.
    private mutating func retireFinishedEntries() {
        while let entry = entries.first, entry.outcome != .none {
            let awaitsDelivery = entry.outcome == .confirmed && !entry.isDelivered
            if awaitsDelivery { return }
            retireFirst(isLost: false)
        }
    }

    /// Removes the first entry. If its message was not delivered, it is remembered in `strays`; `isLost` says whether
    /// the caller has counted it as lost.
    private mutating func retireFirst(isLost: Bool) {
        let entry = entries.removeFirst()
        if !entry.isDelivered {
            strays.append((number: firstNumber, isDelivered: false, isLost: isLost))
            if strays.count > maxStrays {
                let oldestStray = strays.removeFirst()
                lastForgottenNumber = max(lastForgottenNumber, oldestStray.number)
            }
        }
        firstNumber += 1
        firstUnanswered = max(firstUnanswered, firstNumber)
    }

    /// Counts overdue confirmed messages as lost, oldest first. A message is overdue `afterGap` milliseconds after a
    /// later message has overtaken it, or once nothing has been delivered for `afterSilence` milliseconds. An
    /// `afterSilence` of 0 means that the audit is ending.
    mutating func countLosses(at attachedTime: UInt64, afterGap: UInt64, afterSilence: UInt64) {
        while let entry = entries.first, entry.outcome == .confirmed, !entry.isDelivered {
            // The wait starts at the message's confirm at the earliest.
            func waited(since start: UInt64) -> UInt64 {
                let waitStart = max(start, entry.settledAt)
                return attachedTime > waitStart ? attachedTime - waitStart : 0
            }
            let isOvertaken = latestDelivered > firstNumber
            let isOverdueAfterGap = isOvertaken && waited(since: gapSince ?? 0) >= afterGap
            // If no later message was delivered, this one may just be waiting in a long queue. It is lost only if all
            // deliveries have stopped although a later message was confirmed, or if the audit is ending.
            let haveDeliveriesStopped = waited(since: lastDeliveryTime) >= afterSilence
            let isLaterMessageConfirmed = latestConfirmed > firstNumber
            let isAuditEnding = afterSilence == 0
            let shouldHaveArrived = isLaterMessageConfirmed || isAuditEnding
            let isOverdueAfterSilence = haveDeliveriesStopped && shouldHaveArrived
            guard isOverdueAfterGap || isOverdueAfterSilence else { return }
            counts.lost += 1
            undeliveredCount -= 1
            retireFirst(isLost: true)
            retireFinishedEntries()
        }
    }

    /// Stops expecting the undelivered messages, including those that are not confirmed yet.
    mutating func stopExpectingDeliveries() {
        // `settle` uses this number to write off the messages that are confirmed later.
        firstExpectedNumber = nextNumber
        for index in 0..<entries.count where entries[offset: index].outcome == .confirmed {
            if !entries[offset: index].isDelivered { undeliveredCount -= 1 }
            entries[offset: index].outcome = .unknown
        }
        retireFinishedEntries()
    }
}
