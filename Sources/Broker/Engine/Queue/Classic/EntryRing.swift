/// A first-in, first-out queue of trivial entries, stored in blocks of a fixed size.
///
/// Growing and shrinking move no entry and touch one block, so a queue with millions of entries takes no more time per
/// tick than an empty one. A ring that never held an entry uses no memory. `Deque` takes three times as long to append
/// and copies everything when it grows.
struct EntryRing<Entry: BitwiseCopyable>: ~Copyable {
    /// Shifting a position right by this many bits divides it by `blockEntries`.
    private static var shift: Int { 7 }
    private static var blockEntries: Int { 1 << shift }
    /// The maximum number of freed blocks at the front of `blocks` before the array is compacted.
    private static var maxDeadBlocks: Int { 1024 }

    private var blocks: ContiguousArray<UnsafeMutablePointer<Entry>> = []
    /// Position of the first live block in `blocks`.
    private var firstBlock = 0
    /// Position of the first entry in the first live block.
    private var head = 0
    private(set) var count = 0
    /// An emptied block, kept for reuse.
    private var spare: UnsafeMutablePointer<Entry>?

    deinit {
        for block in blocks[firstBlock...] { block.deallocate() }
        spare?.deallocate()
    }

    var isEmpty: Bool { count == 0 }

    /// Memory held, in bytes.
    var residentBytes: Int {
        let allocatedBlocks = blocks.count - firstBlock + (spare == nil ? 0 : 1)
        return allocatedBlocks * Self.blockEntries * MemoryLayout<Entry>.stride
    }

    @inline(__always)
    mutating func append(_ entry: Entry) {
        // `slot` counts from the start of the first live block. The shift gives its block, and the mask its offset.
        let slot = head &+ count
        let block = firstBlock &+ (slot >> Self.shift)
        if block == blocks.count { addBlock() }
        blocks[block][slot & (Self.blockEntries - 1)] = entry
        count &+= 1
    }

    @inline(__always)
    var first: Entry {
        precondition(count > 0)
        return blocks[firstBlock][head]
    }

    /// The entry at an index, counted from the first. The shift selects its block, and the mask its offset in the
    /// block.
    subscript(index: Int) -> Entry {
        get {
            precondition(index >= 0 && index < count)
            return blocks[firstBlock + ((head + index) >> Self.shift)][(head + index) & (Self.blockEntries - 1)]
        }
        set {
            precondition(index >= 0 && index < count)
            blocks[firstBlock + ((head + index) >> Self.shift)][(head + index) & (Self.blockEntries - 1)] = newValue
        }
    }

    /// Finds the index of the first entry whose key is at least `key` by binary search; `count` if there is none. Keys
    /// must be strictly ascending. If they have no gaps, no search is needed.
    func firstPlace(from key: UInt64, by keyOf: (Entry) -> UInt64) -> Int {
        guard count > 0, key > keyOf(first) else { return 0 }
        var low = 1
        var high = count
        let distance = key - keyOf(first)
        // Each key is at least 1 higher than the previous one, so the wanted index is at most `distance`.
        if distance < UInt64(count) {
            high = Int(distance)
            if keyOf(self[high]) == key { return high }
        }
        while low < high {
            let middle = (low + high) / 2
            if keyOf(self[middle]) < key { low = middle + 1 } else { high = middle }
        }
        return low
    }

    @inline(__always)
    mutating func removeFirst() {
        precondition(count > 0)
        count &-= 1
        // If the ring is now empty, reuse the current block from its beginning.
        head = count == 0 ? 0 : head &+ 1
        if head == Self.blockEntries { dropFirstBlock() }
    }

    @inline(never)
    private mutating func addBlock() {
        blocks.append(spare ?? .allocate(capacity: Self.blockEntries))
        spare = nil
    }

    /// Gives up the first block, whose entries have all been removed. Its pointer stays in `blocks` until most of that
    /// array is unused, so that the other pointers rarely have to move.
    @inline(never)
    private mutating func dropFirstBlock() {
        head = 0
        discard(blocks[firstBlock])
        firstBlock += 1
        if firstBlock == blocks.count {
            blocks.removeAll(keepingCapacity: true)
            firstBlock = 0
        } else if firstBlock > Self.maxDeadBlocks, firstBlock > blocks.count / 2 {
            blocks.removeFirst(firstBlock)
            firstBlock = 0
        }
    }

    private mutating func discard(_ block: UnsafeMutablePointer<Entry>) {
        if spare == nil { spare = block } else { block.deallocate() }
    }
}
