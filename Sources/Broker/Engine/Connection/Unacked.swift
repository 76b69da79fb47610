/// A delivery that the client has not settled. The channel returns it to the queue when it closes.
struct UnackedDelivery: BitwiseCopyable {
    /// Counts from 1 in each channel (AMQP 0-9-1 §1.8.3.13, `basic.deliver` delivery-tag).
    let tag: UInt64
    var entry: QueueEntry
    let queue: Unmanaged<Queue>
    /// The consumer it went to; nil after `basic.get`.
    let consumer: Unmanaged<Consumer>?
    /// When the delivery was sent, in seconds on the node's clock.
    let deliveredAt: UInt32
    var state = State.held

    enum State: UInt8, BitwiseCopyable {
        /// The client has not settled it.
        case held
        /// Settled in a transaction that is not committed.
        case pending
        /// Finally settled, so that no rollback can undo it.
        case settled
    }
}

/// A channel's unacknowledged deliveries by their tags.
///
/// A delivery is stored in block `tag / 128`, slot `tag % 128`. A block is freed when its last delivery is settled, so
/// one old delivery keeps only its own block allocated. No operation moves entries.
struct Unacked: ~Copyable {
    private struct Block {
        let number: UInt64
        /// Nil once every delivery in it is settled.
        var slots: UnsafeMutablePointer<UnackedDelivery>?
        /// The number of deliveries in the block that are not settled.
        var live = 0
        /// A 128-bit map with a bit set for each slot whose delivery is not settled. Slots 0 to 63 are in the first
        /// word, and slots 64 to 127 in the second.
        var bits: SIMD2<UInt64> = .zero

        // In these three methods, `slot >> 6` selects the word of `bits`, and `slot & 63` the bit within that word.
        @inline(__always)
        func isOccupied(_ slot: Int) -> Bool { (bits[slot >> 6] >> UInt64(slot & 63)) & 1 == 1 }

        @inline(__always)
        mutating func markOccupied(_ slot: Int) { bits[slot >> 6] |= 1 << UInt64(slot & 63) }

        @inline(__always)
        mutating func markFree(_ slot: Int) { bits[slot >> 6] &= ~(1 << UInt64(slot & 63)) }
    }

    /// A tag that is shifted right by this many bits gives the number of its block.
    private static var blockShift: UInt64 { 7 }
    private static var slotCount: Int { 128 }
    /// The number of freed blocks in `blocks` above which the array is compacted.
    private static var maxFreedBlocks: Int { 1024 }

    /// The blocks by ascending number. Those before `first` have been freed.
    private var blocks: ContiguousArray<Block> = []
    private var first = 0
    /// The number of freed blocks that are still in `blocks`.
    private var freedCount = 0
    /// The storage of a freed block, kept for the next new block.
    private var spare: UnsafeMutablePointer<UnackedDelivery>?
    /// No delivery with this tag or a lower one is in the `held` state, so `firstHeld` searches only after it.
    private var heldAfter: UInt64 = 0
    /// The number of deliveries that are held, or pending in a transaction.
    private(set) var count = 0
    /// An ack or nack with `multiple` that covers so many deliveries that it is being applied over several ticks.
    var decided: (upTo: UInt64, settlement: Settlement)?

    deinit {
        for block in blocks { block.slots?.deallocate() }
        spare?.deallocate()
    }

    /// Memory held, in bytes.
    var residentBytes: Int {
        let allocatedBlocks = blocks.count - freedCount + (spare == nil ? 0 : 1)
        return allocatedBlocks * Self.slotCount * MemoryLayout<UnackedDelivery>.stride
            + blocks.count * MemoryLayout<Block>.stride
    }

    /// Adds a delivery whose tag is higher than all before.
    @inline(__always)
    mutating func append(_ delivery: UnackedDelivery) {
        let blockNumber = delivery.tag >> Self.blockShift
        // Even if the tag's block exists, it has no slots once all its earlier deliveries have been settled.
        if blocks.isEmpty || blocks[blocks.count - 1].number != blockNumber || blocks[blocks.count - 1].slots == nil {
            addBlock(blockNumber)
        }
        let slot = Self.slot(of: delivery.tag)
        let lastBlock = blocks.count - 1
        blocks[lastBlock].slots?[slot] = delivery
        blocks[lastBlock].live &+= 1
        blocks[lastBlock].markOccupied(slot)
        count &+= 1
    }

    /// Removes and returns the delivery with `tag`; nil if there is no such delivery in `state`.
    @inline(__always)
    mutating func settle(_ tag: UInt64, from state: UnackedDelivery.State = .held) -> UnackedDelivery? {
        guard let (block, slot) = place(of: tag), let delivery = blocks[block].slots?[slot], delivery.state == state
        else { return nil }
        remove(block, slot)
        return delivery
    }

    /// Marks the delivery with `tag` as settled in an uncommitted transaction, and returns it. Returns nil if there is
    /// no such delivery or the client has already settled it.
    mutating func suspend(_ tag: UInt64) -> UnackedDelivery? {
        guard let (block, slot) = place(of: tag), let slots = blocks[block].slots, slots[slot].state == .held else {
            return nil
        }
        slots[slot].state = .pending
        return slots[slot]
    }

    /// Undoes `suspend` after a rollback, so that the client holds the delivery again.
    mutating func resume(_ tag: UInt64) {
        guard let (block, slot) = place(of: tag), let slots = blocks[block].slots, slots[slot].state == .pending else {
            return
        }
        slots[slot].state = .held
        // `firstHeld` may have moved past this tag while it was pending, and must find it again.
        heldAfter = min(heldAfter, tag - 1)
    }

    /// Visits the unsettled deliveries after `tag`, roughly `limit` of them at most. If `change` returns a queue entry
    /// for a delivery, that entry replaces the old one. Returns the tag to continue after, or nil at the end.
    func update(
        after tag: UInt64, limit: Int, _ change: (UnackedDelivery, Queue) -> QueueEntry?
    ) -> UInt64? {
        var budget = limit
        let blockNumberOfNextTag = (tag + 1) >> Self.blockShift
        var block = max(first, lowerBound(blockNumberOfNextTag))
        while block < blocks.count {
            // When the budget is used up, return the last tag before this block.
            guard budget > 0 else { return (blocks[block].number << Self.blockShift) - 1 }
            if let slots = blocks[block].slots {
                for slot in 0..<Self.slotCount where blocks[block].isOccupied(slot) {
                    guard slots[slot].tag > tag else { continue }
                    let queue = slots[slot].queue.takeUnretainedValue()
                    if let changed = change(slots[slot], queue) { slots[slot].entry = changed }
                }
                budget -= Self.slotCount
            } else {
                budget -= 1
            }
            block += 1
        }
        return nil
    }

    /// The queue entry of the delivery with `tag`, even if an uncommitted transaction has settled it; nil if there is
    /// no such delivery.
    func entry(_ tag: UInt64) -> QueueEntry? {
        place(of: tag).flatMap { blocks[$0.block].slots?[$0.slot].entry }
    }

    /// Replaces an unsettled delivery's entry with the result of `change`. Returns false if there is no such delivery
    /// or `change` returns nil.
    func update(_ tag: UInt64, _ change: (QueueEntry) -> QueueEntry?) -> Bool {
        guard let (block, slot) = place(of: tag), let slots = blocks[block].slots,
            let changed = change(slots[slot].entry)
        else { return false }
        slots[slot].entry = changed
        return true
    }

    /// Whether the unsettled delivery with `tag` carries the message `name`, and that message is journaled in
    /// `segment`.
    func holds(_ tag: UInt64, _ name: MessageName, in segment: UInt64) -> Bool {
        guard let (block, slot) = place(of: tag), let delivery = blocks[block].slots?[slot] else { return false }
        let isSameMessage =
            delivery.entry.sequence == name.sequence && delivery.queue.takeUnretainedValue().id == name.queue
        return isSameMessage && delivery.entry.isJournaled(in: segment)
    }

    /// Takes out the first delivery, whatever its state.
    mutating func popFirst() -> UnackedDelivery? {
        guard let (block, slot) = oldestPlace, let delivery = blocks[block].slots?[slot] else { return nil }
        remove(block, slot)
        return delivery
    }

    /// Returns the lowest tag that the client has not settled, or nil if there is none up to `limit`. Deliveries that
    /// are pending in a transaction are skipped, and `heldAfter` moves past them so that the next call need not visit
    /// them.
    mutating func firstHeld(upTo limit: UInt64) -> UInt64? {
        guard count > 0, limit > heldAfter else { return nil }
        let blockNumberOfNextTag = (heldAfter + 1) >> Self.blockShift
        var block = max(first, lowerBound(blockNumberOfNextTag))
        while block < blocks.count {
            if let slots = blocks[block].slots {
                let firstTagOfBlock = blocks[block].number << Self.blockShift
                // The bitmap has two halves of 64 slots. Visit the set bits of each, lowest first.
                for half in 0...1 {
                    var bits = blocks[block].bits[half]
                    while bits != 0 {
                        let slot = half * 64 + bits.trailingZeroBitCount
                        // Clear the lowest set bit.
                        bits &= bits - 1
                        let tag = firstTagOfBlock + UInt64(slot)
                        guard tag > heldAfter else { continue }
                        guard tag <= limit else { return nil }
                        if slots[slot].state == .held { return tag }
                        heldAfter = tag
                    }
                }
            }
            block += 1
        }
        return nil
    }

    /// The oldest delivery, even if an uncommitted transaction has settled it.
    var oldest: UnackedDelivery? {
        guard let (block, slot) = oldestPlace else { return nil }
        return blocks[block].slots?[slot]
    }

    /// Whether `tag` belongs to a delivery that the client has not settled, not even in a transaction.
    func contains(_ tag: UInt64) -> Bool {
        guard let (block, slot) = place(of: tag) else { return false }
        return blocks[block].slots?[slot].state == .held
    }

    // MARK: Positions

    /// The slot that a tag has within its block.
    @inline(__always)
    private static func slot(of tag: UInt64) -> Int { Int(tag & UInt64(slotCount - 1)) }

    /// The index in `blocks` and the slot of the delivery with `tag`; nil if there is no such unsettled delivery.
    @inline(__always)
    private func place(of tag: UInt64) -> (block: Int, slot: Int)? {
        guard first < blocks.count else { return nil }
        let number = tag >> Self.blockShift
        var index = first
        let firstNumber = blocks[first].number
        guard number >= firstNumber else { return nil }
        if number != firstNumber {
            // Guess the index, assuming that the block numbers are consecutive. Search only if the guess is wrong.
            let distance = number - firstNumber
            index = distance < UInt64(blocks.count - first) ? first + Int(distance) : blocks.count - 1
            if blocks[index].number != number { index = lowerBound(number) }
            guard index < blocks.count, blocks[index].number == number else { return nil }
        }
        let slot = Self.slot(of: tag)
        guard blocks[index].isOccupied(slot) else { return nil }
        return (index, slot)
    }

    /// The position of the oldest unsettled delivery. It is in the block at `first`, because `first` skips freed
    /// blocks.
    private var oldestPlace: (block: Int, slot: Int)? {
        guard count > 0 else { return nil }
        let bits = blocks[first].bits
        // Find the lowest set bit in the two 64-bit words.
        let lowestSlot = bits[0] != 0 ? bits[0].trailingZeroBitCount : 64 + bits[1].trailingZeroBitCount
        return (first, lowestSlot)
    }

    /// The index of the first block at or after `first` whose number is at least `number`; `blocks.count` if there is
    /// none.
    private func lowerBound(_ number: UInt64) -> Int {
        var low = first
        var high = blocks.count
        while low < high {
            let middle = (low + high) / 2
            if blocks[middle].number < number { low = middle + 1 } else { high = middle }
        }
        return low
    }

    @inline(__always)
    private mutating func remove(_ block: Int, _ slot: Int) {
        count &-= 1
        blocks[block].markFree(slot)
        blocks[block].live &-= 1
        if blocks[block].live == 0 { freeBlock(block) }
    }

    // MARK: Blocks

    /// Makes the block with this number the last one, and gives it storage for its slots.
    @inline(never)
    private mutating func addBlock(_ number: UInt64) {
        let slots = spare ?? .allocate(capacity: Self.slotCount)
        spare = nil
        if let last = blocks.last, last.number == number {
            // The block was freed because all its deliveries were settled, but new tags still belong to it.
            if last.slots == nil { freedCount -= 1 }
            blocks[blocks.count - 1].slots = slots
            first = min(first, blocks.count - 1)
        } else {
            blocks.append(Block(number: number, slots: slots))
        }
    }

    /// Releases the storage of a block that has become empty. The block itself stays in `blocks`, so that the others
    /// keep their indices, until all blocks are empty or too many freed ones have accumulated.
    @inline(never)
    private mutating func freeBlock(_ block: Int) {
        if let slots = blocks[block].slots {
            if spare == nil { spare = slots } else { slots.deallocate() }
        }
        blocks[block].slots = nil
        freedCount += 1
        if count == 0 {
            blocks.removeAll(keepingCapacity: blocks.count <= Self.maxFreedBlocks)
            first = 0
            freedCount = 0
            return
        }
        while first < blocks.count, blocks[first].slots == nil { first += 1 }
        if freedCount > Self.maxFreedBlocks, freedCount > blocks.count / 2 {
            blocks.removeAll { $0.slots == nil }
            first = 0
            freedCount = 0
        }
    }
}
