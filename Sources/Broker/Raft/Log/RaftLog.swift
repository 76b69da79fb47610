/// The entries after a snapshot, in blocks of a fixed size. Appending and dropping touch one block, so that an event
/// costs no more in a log of a million entries than in an empty one. An empty log holds no memory.
struct RaftLog: Sendable {
    /// The size of a block is a power of two, so that a shift gives an entry's block and a mask its slot in the block.
    private static let blockShift: UInt64 = 8
    private static let blockEntries: UInt64 = 1 << blockShift

    /// The entries, in blocks of `blockEntries`. Every block except the last is full.
    private var blocks: [ContiguousArray<RaftEntry>] = []
    /// The log index of `blocks[0][0]`. That entry may already have been dropped, because only whole blocks are freed.
    private var origin: UInt64
    /// The position just before the oldest entry, which is that of the last dropped entry.
    private(set) var base: LogPosition
    /// The position of the last entry, or `base` if the log is empty.
    private(set) var last: LogPosition
    /// The total size of the entries' inline payloads, in bytes. Referenced bodies are not counted.
    private(set) var byteCount = 0

    init(base: LogPosition) {
        self.base = base
        last = base
        origin = base.index + 1
    }

    var isEmpty: Bool { last.index == base.index }

    /// The entry at an index. Traps if the log does not hold it.
    subscript(index: UInt64) -> RaftEntry {
        precondition(index > base.index && index <= last.index, "no entry \(index) in the log")
        let offset = index - origin
        return blocks[Int(offset >> Self.blockShift)][Int(offset & (Self.blockEntries - 1))]
    }

    /// The term of an entry, or of the base; nil for any other index.
    func term(at index: UInt64) -> UInt64? {
        if index == last.index { return last.term }
        if index == base.index { return base.term }
        guard index > base.index, index < last.index else { return nil }
        let offset = index - origin
        return blocks[Int(offset >> Self.blockShift)][Int(offset & (Self.blockEntries - 1))].term
    }

    /// Whether the position is that of an entry in the log, or is the log's `base`.
    func contains(_ position: LogPosition) -> Bool { term(at: position.index) == position.term }

    mutating func append(_ entry: RaftEntry) {
        precondition(entry.index == last.index + 1 && entry.term >= last.term, "entries follow each other")
        let startsNewBlock = (entry.index - origin) & (Self.blockEntries - 1) == 0
        if startsNewBlock { blocks.append([]) }
        blocks[blocks.count - 1].append(entry)
        last = LogPosition(index: entry.index, term: entry.term)
        byteCount += entry.payload.bytes.count
    }

    /// Drops the entry at `index` and all later ones.
    mutating func truncate(from index: UInt64) {
        precondition(index > base.index, "what is below the base is committed")
        guard index <= last.index, let term = term(at: index - 1) else { return }
        subtractPayloadBytes(index...last.index)
        last = LogPosition(index: index - 1, term: term)
        if isEmpty { return clear() }
        let keptCount = index - origin
        let fullBlocks = Int(keptCount >> Self.blockShift)
        let keptInLastBlock = Int(keptCount & (Self.blockEntries - 1))
        let keptBlocks = keptInLastBlock == 0 ? fullBlocks : fullBlocks + 1
        blocks.removeLast(blocks.count - keptBlocks)
        if keptInLastBlock > 0 { blocks[fullBlocks].removeLast(blocks[fullBlocks].count - keptInLastBlock) }
    }

    /// Drops the entry at `index` and all earlier ones.
    mutating func drop(through index: UInt64) {
        guard index > base.index, let term = term(at: index) else { return }
        let firstDroppedIndex = base.index + 1
        subtractPayloadBytes(firstDroppedIndex...index)
        base = LogPosition(index: index, term: term)
        if isEmpty { return clear() }
        let droppedBlocks = Int((index + 1 - origin) >> Self.blockShift)
        blocks.removeFirst(droppedBlocks)
        origin += UInt64(droppedBlocks) << Self.blockShift
        // The first block may still contain dropped entries, so at least free their payloads.
        for droppedIndex in Swift.max(firstDroppedIndex, origin)..<index + 1 {
            blocks[0][Int(droppedIndex - origin)].payload = RaftPayload()
        }
    }

    /// Drops all entries, so that the log continues after the snapshot at `base`.
    mutating func reset(to base: LogPosition) {
        self.base = base
        last = base
        clear()
    }

    private mutating func clear() {
        blocks = []
        origin = base.index + 1
        byteCount = 0
    }

    private mutating func subtractPayloadBytes(_ indices: ClosedRange<UInt64>) {
        for index in indices { byteCount -= self[index].payload.bytes.count }
    }

    /// Steps back from `index` over the entries to keep, and returns the index before them. At most `count` entries are
    /// kept, with at most `bytes` of payload in total.
    func lastIndexToDrop(through index: UInt64, keeping count: UInt64, bytes: Int) -> UInt64 {
        var position = index
        var remainingBytes = bytes
        while position > base.index, index - position < count {
            remainingBytes -= self[position].payload.bytes.count
            if remainingBytes < 0 { break }
            position -= 1
        }
        return position
    }

    /// The entries from an index on, within the limits. The first entry is included even if it exceeds `maxBytes`.
    func entries(from index: UInt64, maxBytes: Int, maxCount: Int) -> [RaftEntry] {
        var result: [RaftEntry] = []
        guard index > base.index, index <= last.index else { return result }
        var bytes = 0
        let end = Swift.min(last.index, index + UInt64(maxCount) - 1)
        for position in index...end {
            let entry = self[position]
            bytes += entry.size
            if bytes > maxBytes, !result.isEmpty { break }
            result.append(entry)
        }
        return result
    }

    /// The last entry at or before `index` whose term is at most `term`. After a refused append, this is the last entry
    /// that may still match the other log. Going straight to it skips a whole term of conflicting entries in one round
    /// trip (Raft §5.3, last paragraphs).
    func lastPosition(through index: UInt64, termAtMost term: UInt64) -> LogPosition {
        var position = Swift.min(index, last.index)
        while position > base.index, let entryTerm = self.term(at: position), entryTerm > term { position -= 1 }
        // The terms of entries before the base are unknown, and are reported as 0.
        guard position >= base.index else { return LogPosition(index: position, term: 0) }
        return LogPosition(index: position, term: self.term(at: position) ?? 0)
    }
}
