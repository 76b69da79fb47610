/// A collection of queue entries, sorted by sequence and stored in fixed-size blocks. Queues use it for messages that
/// can be added out of order, such as requeued ones.
///
/// Entries that come in order, as from a closing channel, are appended. Others are inserted into their block, which is
/// split when it is full. Inserting and removing touch at most two blocks and the list of blocks.
struct SortedEntries: ~Copyable {
    private struct Block {
        let entries: UnsafeMutablePointer<QueueEntry>
        /// Position of the first entry.
        var start = 0
        /// Position after the last entry.
        var end = 0

        var lastSequence: UInt64 { entries[end - 1].sequence }
    }

    private static var blockCapacity: Int { 128 }
    /// The maximum number of freed blocks at the front of `blocks` before the array is compacted.
    private static var maxDeadBlocks: Int { 1024 }

    /// The blocks before index `firstBlock` have been freed. Every other block holds at least one entry.
    private var blocks: ContiguousArray<Block> = []
    private var firstBlock = 0
    private(set) var count = 0

    deinit {
        for block in blocks[firstBlock...] { block.entries.deallocate() }
    }

    var isEmpty: Bool { count == 0 }

    /// Memory held, in bytes.
    var residentBytes: Int {
        (blocks.count - firstBlock) * Self.blockCapacity * MemoryLayout<QueueEntry>.stride
    }

    var first: QueueEntry? { count > 0 ? blocks[firstBlock].entries[blocks[firstBlock].start] : nil }

    /// Inserts an entry in the order of sequences. An entry that sorts after all others is simply appended.
    mutating func insert(_ entry: QueueEntry) {
        count += 1
        let hasLiveBlocks = firstBlock < blocks.count
        guard hasLiveBlocks, let lastBlock = blocks.last, entry.sequence < lastBlock.lastSequence else {
            return append(entry)
        }
        insert(entry, into: blockIndex(for: entry.sequence))
    }

    private mutating func append(_ entry: QueueEntry) {
        let hasLiveBlocks = firstBlock < blocks.count
        if !hasLiveBlocks || blocks[blocks.count - 1].end == Self.blockCapacity {
            blocks.append(Block(entries: .allocate(capacity: Self.blockCapacity)))
        }
        let lastIndex = blocks.count - 1
        blocks[lastIndex].entries[blocks[lastIndex].end] = entry
        blocks[lastIndex].end += 1
    }

    /// The index of the first block that ends at or after this sequence, by binary search. The caller makes sure that
    /// there is such a block.
    private func blockIndex(for sequence: UInt64) -> Int {
        var low = firstBlock
        var high = blocks.count - 1
        while low < high {
            let middle = (low + high) / 2
            if blocks[middle].lastSequence < sequence { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Inserts an entry at its sorted position in the block at `index`. A full block is split first.
    private mutating func insert(_ entry: QueueEntry, into index: Int) {
        var index = index
        let isFull = blocks[index].start == 0 && blocks[index].end == Self.blockCapacity
        if isFull {
            split(index)
            if blocks[index].lastSequence < entry.sequence { index += 1 }
        }
        let entries = blocks[index].entries
        var position = blocks[index].start
        while position < blocks[index].end, entries[position].sequence < entry.sequence { position += 1 }
        if blocks[index].start > 0 {
            // There is room in front: move the smaller entries there.
            let start = blocks[index].start
            (entries + start - 1).update(from: entries + start, count: position - start)
            blocks[index].start = start - 1
            entries[position - 1] = entry
        } else {
            // There is room only at the back: move the larger entries there.
            for slot in stride(from: blocks[index].end, to: position, by: -1) { entries[slot] = entries[slot - 1] }
            entries[position] = entry
            blocks[index].end += 1
        }
    }

    /// Moves the upper half of a full block into a new block, which follows it.
    private mutating func split(_ index: Int) {
        let half = Self.blockCapacity / 2
        var upperBlock = Block(entries: .allocate(capacity: Self.blockCapacity))
        upperBlock.entries.initialize(from: blocks[index].entries + half, count: Self.blockCapacity - half)
        upperBlock.end = Self.blockCapacity - half
        blocks[index].end = half
        blocks.insert(upperBlock, at: index + 1)
    }

    func entry(_ sequence: UInt64) -> QueueEntry? {
        position(of: sequence).map { blocks[$0.block].entries[$0.slot] }
    }

    /// Replaces the entry that has this sequence with the result of `change`, which must keep the sequence. Returns
    /// false if there is no such entry or `change` returns nil.
    func update(_ sequence: UInt64, _ change: (QueueEntry) -> QueueEntry?) -> Bool {
        guard let position = position(of: sequence),
            let changedEntry = change(blocks[position.block].entries[position.slot])
        else {
            return false
        }
        blocks[position.block].entries[position.slot] = changedEntry
        return true
    }

    /// The index of an entry's block, and its slot in that block; nil if no entry has this sequence.
    private func position(of sequence: UInt64) -> (block: Int, slot: Int)? {
        guard count > 0, let lastBlock = blocks.last, sequence <= lastBlock.lastSequence else { return nil }
        let index = blockIndex(for: sequence)
        for slot in blocks[index].start..<blocks[index].end where blocks[index].entries[slot].sequence == sequence {
            return (index, slot)
        }
        return nil
    }

    /// Removes and returns the entry that has this sequence; nil if there is none.
    mutating func remove(_ sequence: UInt64) -> QueueEntry? {
        guard let position = position(of: sequence) else { return nil }
        let entry = blocks[position.block].entries[position.slot]
        if position.block == firstBlock, position.slot == blocks[firstBlock].start { return popFirst() }
        count -= 1
        let entries = blocks[position.block].entries
        let end = blocks[position.block].end
        // Close the gap by moving the later entries forward.
        (entries + position.slot).update(from: entries + position.slot + 1, count: end - position.slot - 1)
        blocks[position.block].end = end - 1
        let isBlockEmpty = blocks[position.block].start == blocks[position.block].end
        if isBlockEmpty {
            entries.deallocate()
            blocks.remove(at: position.block)
        }
        return entry
    }

    /// Visits at most `limit` entries in the order of their sequences. Stops and returns false as soon as `visit`
    /// returns false.
    func visit(limit: Int, _ visit: (QueueEntry) -> Bool) -> Bool {
        var remaining = limit
        for block in blocks[firstBlock...] {
            for slot in block.start..<block.end {
                guard remaining > 0 else { return true }
                remaining -= 1
                guard visit(block.entries[slot]) else { return false }
            }
        }
        return true
    }

    /// Visits the entries after `sequence` in order. Stops and returns false as soon as `visit` returns false.
    @discardableResult
    func visit(after sequence: UInt64, _ visit: (QueueEntry) -> Bool) -> Bool {
        // Replacing each entry with itself changes nothing, and nil stops the iteration.
        replace(after: sequence) { entry in visit(entry) ? entry : nil }
    }

    /// Replaces the entries after `sequence` with the results of `change`, in order. Stops and returns false as soon as
    /// `change` returns nil.
    func replace(after sequence: UInt64, _ change: (QueueEntry) -> QueueEntry?) -> Bool {
        guard count > 0, let lastBlock = blocks.last, sequence < lastBlock.lastSequence else { return true }
        for block in blocks[blockIndex(for: sequence)...] {
            for slot in block.start..<block.end where block.entries[slot].sequence > sequence {
                guard let changedEntry = change(block.entries[slot]) else { return false }
                block.entries[slot] = changedEntry
            }
        }
        return true
    }

    /// All sequences, with consecutive ones merged into ranges.
    var sequenceRuns: [ClosedRange<UInt64>] {
        var runs: [ClosedRange<UInt64>] = []
        for block in blocks[firstBlock...] {
            for slot in block.start..<block.end {
                let sequence = block.entries[slot].sequence
                if let lastRun = runs.last, lastRun.upperBound + 1 == sequence {
                    runs[runs.count - 1] = lastRun.lowerBound...sequence
                } else {
                    runs.append(sequence...sequence)
                }
            }
        }
        return runs
    }

    /// Takes out the entry with the lowest sequence.
    mutating func popFirst() -> QueueEntry? {
        guard let entry = first else { return nil }
        count -= 1
        blocks[firstBlock].start += 1
        if blocks[firstBlock].start == blocks[firstBlock].end { freeFirstBlock() }
        return entry
    }

    /// Frees the first block, which is empty, and compacts `blocks` if it consists mostly of freed blocks.
    private mutating func freeFirstBlock() {
        blocks[firstBlock].entries.deallocate()
        firstBlock += 1
        if firstBlock == blocks.count {
            blocks.removeAll(keepingCapacity: blocks.count <= Self.maxDeadBlocks)
            firstBlock = 0
        } else if firstBlock > Self.maxDeadBlocks, firstBlock > blocks.count / 2 {
            blocks.removeFirst(firstBlock)
            firstBlock = 0
        }
    }
}
