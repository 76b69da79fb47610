internal import NIOCore

/// The messages of one publisher to one queue, from the oldest unfinished one on: see ``DeliveryAudit``.
struct DeliveryLedger: Sendable {
    /// Maximum number of messages in `entries`; older ones are not checked.
    var maxEntries = 65_536
    /// Maximum number of undelivered messages that are remembered after they left `entries`: they may still arrive.
    var maxStrays = 65_536

    /// The broker's answer to a publish.
    enum PublishOutcome: UInt8 { case none, confirmed, refused, unknown }

    private struct Entry {
        var word = PublishOutcome.none
        var hasCome = false
        /// Total time with a consumer attached when the message was confirmed, milliseconds.
        var since: UInt64 = 0
    }

    private(set) var counts = DeliveryAudit.Counts()
    private var entries = CircularBuffer<Entry>()
    /// The number of the first entry.
    private var first: UInt64 = 1
    /// The broker has answered all publishes before this number.
    private var firstOpen: UInt64 = 1
    private var latestCame: UInt64 = 0
    private var latestConfirmed: UInt64 = 0
    /// Total time with a consumer attached when the last message was delivered, milliseconds.
    private var lastCameAt: UInt64 = 0
    /// Total time with a consumer attached when a message after the first entry was delivered, while the first is
    /// missing.
    private var gapSince: UInt64?
    /// Messages before the first entry that left `entries` undelivered, ascending: whether each was delivered later,
    /// and whether it counts as lost.
    private var strays = CircularBuffer<(number: UInt64, hasCome: Bool, isLost: Bool)>()
    /// Messages up to this number are forgotten.
    private var forgotten: UInt64 = 0
    /// Undelivered messages before this number are not expected any more.
    private var excused: UInt64 = 0

    private var next: UInt64 { first + UInt64(entries.count) }

    /// Confirmed messages that are neither delivered nor lost.
    private(set) var awaited = 0

    mutating func publish() -> UInt64 {
        if entries.count == maxEntries { forget() }
        entries.append(Entry())
        return next - 1
    }

    /// Stops checking the oldest message.
    private mutating func forget() {
        let oldest = entries.removeFirst()
        if oldest.word == .confirmed, !oldest.hasCome { awaited -= 1 }
        forgotten = first
        first += 1
        firstOpen = max(firstOpen, first)
        strays.removeAll()
    }

    mutating func settle(_ number: UInt64, _ word: PublishOutcome, at listened: UInt64) {
        guard number >= first, number < next else { return }
        let place = Int(number - first)
        guard entries[offset: place].word == .none else { return }
        entries[offset: place].word = word
        entries[offset: place].since = listened
        switch word {
        case .confirmed:
            counts.confirmed += 1
            latestConfirmed = max(latestConfirmed, number)
            if entries[offset: place].hasCome { break }
            if number < excused { entries[offset: place].word = .unknown } else { awaited += 1 }
        case .refused: counts.refused += 1
        case .unknown: counts.unknown += 1
        case .none: break
        }
        if place == 0 { advance() }
    }

    mutating func settle(through number: UInt64, _ word: PublishOutcome, at listened: UInt64) {
        while firstOpen < next, firstOpen <= number {
            let open = firstOpen
            firstOpen += 1
            settle(open, word, at: listened)
        }
    }

    mutating func receive(_ number: UInt64, isRedelivered: Bool, at listened: UInt64) {
        guard number < next, number > 0 else { return }
        lastCameAt = max(lastCameAt, listened)
        let before = first
        defer { if first != before || gapSince == nil { gapSince = latestCame > first ? listened : nil } }
        guard number >= first else { return receiveLate(number, isRedelivered: isRedelivered) }
        latestCame = max(latestCame, number)
        let place = Int(number - first)
        if entries[offset: place].hasCome {
            if !isRedelivered { counts.duplicated += 1 }
            return
        }
        entries[offset: place].hasCome = true
        if entries[offset: place].word == .confirmed { awaited -= 1 }
        if place == 0 { advance() }
    }

    private mutating func receiveLate(_ number: UInt64, isRedelivered: Bool) {
        // Binary search: when a queue is available again after a while, very many messages arrive late.
        var low = 0
        var high = strays.count
        while low < high {
            let middle = (low + high) / 2
            if strays[offset: middle].number < number { low = middle + 1 } else { high = middle }
        }
        if low < strays.count, strays[offset: low].number == number, !strays[offset: low].hasCome {
            if strays[offset: low].isLost { counts.lost -= 1 }
            strays[offset: low] = (number, hasCome: true, isLost: false)
            while strays.first?.hasCome == true { strays.removeFirst() }
        } else if number > forgotten, !isRedelivered {
            counts.duplicated += 1
        }
    }

    /// Removes finished messages from the front.
    private mutating func advance() {
        while let entry = entries.first, entry.word != .none, entry.hasCome || entry.word != .confirmed {
            putAway(isLost: false)
        }
    }

    private mutating func putAway(isLost: Bool) {
        if !entries.removeFirst().hasCome {
            strays.append((number: first, hasCome: false, isLost: isLost))
            if strays.count > maxStrays { forgotten = max(forgotten, strays.removeFirst().number) }
        }
        first += 1
        firstOpen = max(firstOpen, first)
    }

    /// Counts overdue confirmed messages as lost: after `afterGap` if a later message was delivered, otherwise after
    /// `afterSilence`.
    mutating func giveUp(at listened: UInt64, afterGap: UInt64, afterSilence: UInt64) {
        while let entry = entries.first, entry.word == .confirmed, !entry.hasCome {
            // While messages are delivered in order they are only late, however long the queue is.
            func waited(_ since: UInt64) -> UInt64 { listened - min(listened, max(since, entry.since)) }
            let isOverdue =
                waited(gapSince ?? 0) >= afterGap && latestCame > first
                || waited(lastCameAt) >= afterSilence && (latestConfirmed > first || afterSilence == 0)
            guard isOverdue else { return }
            counts.lost += 1
            awaited -= 1
            putAway(isLost: true)
            advance()
        }
    }

    /// Expects none of the undelivered messages any more, also those whose confirm is on its way.
    mutating func excuse() {
        excused = next
        for place in 0..<entries.count where entries[offset: place].word == .confirmed {
            if !entries[offset: place].hasCome { awaited -= 1 }
            entries[offset: place].word = .unknown
        }
        advance()
    }
}
