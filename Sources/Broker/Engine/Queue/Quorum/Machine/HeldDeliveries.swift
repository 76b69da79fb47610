/// The unacknowledged deliveries of a consumer, by their sequences.
///
/// The deliveries are stored in blocks of 32 consecutive sequences, with a bitmap of those that are still held. A block
/// is freed with its last delivery, so one old delivery keeps only its own block in memory. The bitmaps also make it
/// quick to skip a range that has already been settled.
struct HeldDeliveries: ~Copyable {
    private struct Block {
        /// The block's number. Block `n` holds the sequences from `32 * n` to `32 * n + 31`.
        let number: UInt64
        /// The storage for the block's deliveries; nil once all of them have been removed.
        var entries: UnsafeMutablePointer<QuorumEntry>?
        /// Bit `i` is set while the delivery in slot `i` is held.
        var heldSlots: UInt32 = 0
    }

    /// A sequence shifted right by this many bits is its block's number. The bits shifted out are its slot.
    private static var slotBitCount: UInt64 { 5 }
    private static var slotCount: Int { 32 }
    private static var slotMask: UInt64 { UInt64(slotCount - 1) }
    /// The number of empty blocks that may accumulate before they are removed.
    private static var maxEmptyBlocks: Int { 64 }

    /// The blocks, sorted by number. All blocks before `firstUsedIndex` are empty, and later ones may be too.
    private var blocks: ContiguousArray<Block> = []
    private var firstUsedIndex = 0
    private var emptyBlockCount = 0
    /// The storage of one emptied block, kept for the next block to save an allocation.
    private var spare: UnsafeMutablePointer<QuorumEntry>?
    private(set) var count = 0

    deinit {
        for block in blocks { block.entries?.deallocate() }
        spare?.deallocate()
    }

    /// Memory held, in bytes.
    var residentBytes: Int {
        let allocatedBlocks = blocks.count - emptyBlockCount + (spare == nil ? 0 : 1)
        let entryBytes = allocatedBlocks * Self.slotCount * MemoryLayout<QuorumEntry>.stride
        return entryBytes + blocks.capacity * MemoryLayout<Block>.stride
    }

    /// Adds a delivery. Its sequence must be higher than that of every delivery added so far.
    @inline(__always)
    mutating func append(_ entry: QuorumEntry, _ sequence: UInt64) {
        let blockNumber = sequence >> Self.slotBitCount
        let belongsInLastBlock = !blocks.isEmpty && blocks[blocks.count &- 1].number == blockNumber
        let fitsLastBlock = belongsInLastBlock && blocks[blocks.count &- 1].entries != nil
        if !fitsLastBlock { addBlock(blockNumber) }
        let slot = Int(sequence & Self.slotMask)
        let lastIndex = blocks.count &- 1
        blocks[lastIndex].entries?[slot] = entry
        blocks[lastIndex].heldSlots |= 1 << UInt32(slot)
        count &+= 1
    }

    /// Removes and returns the first delivery in `sequence...last`, and sets `sequence` to the one after that delivery,
    /// so that repeated calls empty the range. Returns nil if the range holds no delivery.
    @inline(__always)
    mutating func popFirst(from sequence: inout UInt64, through last: UInt64) -> QuorumEntry? {
        guard let (blockIndex, slot) = find(from: sequence, through: last),
            let entry = blocks[blockIndex].entries?[slot]
        else {
            return nil
        }
        sequence = self.sequence(inBlockAt: blockIndex, slot: slot) + 1
        blocks[blockIndex].heldSlots &= ~(1 << UInt32(slot))
        count &-= 1
        if blocks[blockIndex].heldSlots == 0 { freeBlock(at: blockIndex) }
        return entry
    }

    /// The first delivery whose sequence is at least `sequence`.
    func first(from sequence: UInt64) -> (sequence: UInt64, entry: QuorumEntry)? {
        guard let (blockIndex, slot) = find(from: sequence, through: .max),
            let entry = blocks[blockIndex].entries?[slot]
        else {
            return nil
        }
        return (self.sequence(inBlockAt: blockIndex, slot: slot), entry)
    }

    @inline(__always)
    private func sequence(inBlockAt blockIndex: Int, slot: Int) -> UInt64 {
        (blocks[blockIndex].number << Self.slotBitCount) + UInt64(slot)
    }

    /// The block index and slot of the first delivery in a range of sequences; nil if there is none.
    @inline(__always)
    private func find(from sequence: UInt64, through lastSequence: UInt64) -> (blockIndex: Int, slot: Int)? {
        guard count > 0, sequence <= lastSequence else { return nil }
        let blockNumber = sequence >> Self.slotBitCount
        var blockIndex = firstUsedIndex
        if blocks[blockIndex].number < blockNumber {
            blockIndex = firstBlockIndex(from: blockNumber)
            guard blockIndex < blocks.count else { return nil }
        }
        var heldSlots = blocks[blockIndex].heldSlots
        if blocks[blockIndex].number == blockNumber {
            // Ignore the deliveries in this block that come before `sequence`.
            let firstSlot = UInt32(sequence & Self.slotMask)
            heldSlots &= .max << firstSlot
        }
        // Skip the blocks that hold nothing. The lowest set bit is then the first delivery.
        while heldSlots == 0 {
            blockIndex += 1
            guard blockIndex < blocks.count else { return nil }
            heldSlots = blocks[blockIndex].heldSlots
        }
        let slot = heldSlots.trailingZeroBitCount
        guard self.sequence(inBlockAt: blockIndex, slot: slot) <= lastSequence else { return nil }
        return (blockIndex, slot)
    }

    /// The index of the first block whose number is at least `number`; `blocks.count` if there is none.
    private func firstBlockIndex(from number: UInt64) -> Int {
        // Usually no block in between has been removed, so the index follows from the block's number.
        let guessedOffset = number - blocks[firstUsedIndex].number
        if guessedOffset < UInt64(blocks.count - firstUsedIndex),
            blocks[firstUsedIndex + Int(guessedOffset)].number == number
        {
            return firstUsedIndex + Int(guessedOffset)
        }
        var low = firstUsedIndex
        var high = blocks.count
        while low < high {
            let middle = (low + high) / 2
            if blocks[middle].number < number { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Provides storage for a block at the end of `blocks`, and uses the spare storage if there is any.
    @inline(never)
    private mutating func addBlock(_ number: UInt64) {
        let entries = spare ?? .allocate(capacity: Self.slotCount)
        spare = nil
        if let lastIndex = blocks.indices.last, blocks[lastIndex].number == number {
            // The last block was emptied and freed before all its sequences had been used, so give it storage again.
            emptyBlockCount -= 1
            blocks[lastIndex].entries = entries
        } else {
            blocks.append(Block(number: number, entries: entries))
        }
    }

    /// Frees the storage of a block whose last delivery has been removed, or keeps it as the spare. Empty blocks stay
    /// in `blocks` until all are empty, or until there are many and they form the majority.
    @inline(never)
    private mutating func freeBlock(at blockIndex: Int) {
        if spare == nil { spare = blocks[blockIndex].entries } else { blocks[blockIndex].entries?.deallocate() }
        blocks[blockIndex].entries = nil
        emptyBlockCount += 1
        while firstUsedIndex < blocks.count, blocks[firstUsedIndex].entries == nil { firstUsedIndex += 1 }
        if firstUsedIndex == blocks.count {
            let isSmallEnoughToReuse = blocks.count <= Self.maxEmptyBlocks
            blocks.removeAll(keepingCapacity: isSmallEnoughToReuse)
            firstUsedIndex = 0
            emptyBlockCount = 0
        } else if emptyBlockCount > Self.maxEmptyBlocks, emptyBlockCount > blocks.count / 2 {
            blocks.removeAll { $0.entries == nil }
            firstUsedIndex = 0
            emptyBlockCount = 0
        }
    }
}
