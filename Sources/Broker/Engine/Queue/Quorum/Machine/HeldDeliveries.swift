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
        var bits: UInt32 = 0
    }

    private static var shift: UInt64 { 5 }
    private static var slotCount: Int { 32 }
    /// The number of empty blocks that may accumulate before they are removed.
    private static var maxEmptyBlocks: Int { 64 }

    /// The blocks, sorted by number. All blocks before index `first` are empty, and later ones may be too.
    private var blocks: ContiguousArray<Block> = []
    private var first = 0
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

    /// Adds a delivery whose sequence is higher than all before.
    @inline(__always)
    mutating func append(_ entry: QuorumEntry, _ sequence: UInt64) {
        let blockNumber = sequence >> Self.shift
        let fitsLastBlock =
            !blocks.isEmpty && blocks[blocks.count &- 1].number == blockNumber
            && blocks[blocks.count &- 1].entries != nil
        if !fitsLastBlock { addBlock(blockNumber) }
        let slot = Int(sequence & UInt64(Self.slotCount - 1))
        let lastIndex = blocks.count &- 1
        blocks[lastIndex].entries?[slot] = entry
        blocks[lastIndex].bits |= 1 << UInt32(slot)
        count &+= 1
    }

    /// Removes the delivery with the lowest sequence in a range, and advances `sequence` past it. Returns nil if there
    /// is none.
    @inline(__always)
    mutating func popFirst(from sequence: inout UInt64, through last: UInt64) -> QuorumEntry? {
        guard let (place, slot) = find(from: sequence, through: last), let entry = blocks[place].entries?[slot] else {
            return nil
        }
        sequence = self.sequence(inBlockAt: place, slot: slot) + 1
        blocks[place].bits &= ~(1 << UInt32(slot))
        count &-= 1
        if blocks[place].bits == 0 { freeBlock(at: place) }
        return entry
    }

    /// The delivery with the lowest sequence that is not below the given one.
    func first(from sequence: UInt64) -> (sequence: UInt64, entry: QuorumEntry)? {
        guard let (place, slot) = find(from: sequence, through: .max), let entry = blocks[place].entries?[slot] else {
            return nil
        }
        return (self.sequence(inBlockAt: place, slot: slot), entry)
    }

    @inline(__always)
    private func sequence(inBlockAt place: Int, slot: Int) -> UInt64 {
        (blocks[place].number << Self.shift) + UInt64(slot)
    }

    /// The block index and slot of the first delivery in a range of sequences; nil if there is none.
    @inline(__always)
    private func find(from sequence: UInt64, through lastSequence: UInt64) -> (place: Int, slot: Int)? {
        guard count > 0, sequence <= lastSequence else { return nil }
        let blockNumber = sequence >> Self.shift
        var place = first
        if blocks[place].number < blockNumber {
            place = firstBlockIndex(from: blockNumber)
            guard place < blocks.count else { return nil }
        }
        var bits = blocks[place].bits
        if blocks[place].number == blockNumber {
            // Ignore the deliveries in this block that come before `sequence`.
            let firstSlot = UInt32(sequence & UInt64(Self.slotCount - 1))
            bits &= .max << firstSlot
        }
        while bits == 0 {
            place += 1
            guard place < blocks.count else { return nil }
            bits = blocks[place].bits
        }
        let slot = bits.trailingZeroBitCount
        guard self.sequence(inBlockAt: place, slot: slot) <= lastSequence else { return nil }
        return (place, slot)
    }

    /// The index of the first block whose number is at least `number`.
    private func firstBlockIndex(from number: UInt64) -> Int {
        // Usually no block in between has been removed, so the index follows from the block's number.
        let guess = number - blocks[first].number
        if guess < UInt64(blocks.count - first), blocks[first + Int(guess)].number == number {
            return first + Int(guess)
        }
        var low = first
        var high = blocks.count
        while low < high {
            let middle = (low + high) / 2
            if blocks[middle].number < number { low = middle + 1 } else { high = middle }
        }
        return low
    }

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

    @inline(never)
    private mutating func freeBlock(at place: Int) {
        if spare == nil { spare = blocks[place].entries } else { blocks[place].entries?.deallocate() }
        blocks[place].entries = nil
        emptyBlockCount += 1
        while first < blocks.count, blocks[first].entries == nil { first += 1 }
        if first == blocks.count {
            blocks.removeAll(keepingCapacity: blocks.count <= Self.maxEmptyBlocks)
            first = 0
            emptyBlockCount = 0
        } else if emptyBlockCount > Self.maxEmptyBlocks, emptyBlockCount > blocks.count / 2 {
            blocks.removeAll { $0.entries == nil }
            first = 0
            emptyBlockCount = 0
        }
    }
}
