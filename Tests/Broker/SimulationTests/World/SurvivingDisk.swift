import WarrenBasics
import WarrenEngine
import WarrenJournal

/// The disk's contents after a crash. `SimulatedStorage` has all written bytes; this class decides what has survived.
final class SurvivingDisk {
    /// How the node ended, which decides what is left of the pending batch.
    enum Ending {
        /// The process ends: the batch may have been written, or a part of it.
        case process
        /// The power fails: any sectors of the pending batch may be there, and files whose removal was not synced are
        /// back.
        case power
    }

    /// Sectors are written whole or not at all.
    static let sectorBytes = 512

    /// Segments that differ from what was written.
    private var survived: [UInt64: [UInt8]] = [:]
    /// Segments that the present node has removed, oldest first; only where they are small.
    private var removed: [(segment: UInt64, bytes: [UInt8])] = []
    private let keepsRemoved: Bool

    init(keepsRemoved: Bool) { self.keepsRemoved = keepsRemoved }

    /// Every segment that there is, by number.
    func contents(of storage: SimulatedStorage) -> [UInt64: [UInt8]] {
        storage.segments.merging(survived) { $1 }
    }

    /// Keeps the segments that `work` removes: after a power loss the file system may have forgotten the removal.
    func keepRemoved<Result>(from storage: SimulatedStorage, _ work: () -> Result) -> Result {
        guard keepsRemoved else { return work() }
        let before = storage.segments
        let result = work()
        for segment in before.keys.sorted() where storage.segments[segment] == nil {
            removed.append((segment, survived[segment] ?? before[segment] ?? []))
        }
        return result
    }

    /// Ends the pending batch and decides what the next start finds. `live` are the segments that the node had. Returns
    /// whether only a part of the batch is there.
    func crash(
        _ ending: Ending, _ storage: SimulatedStorage, live: [UInt64], losesSyncedBatch: Bool,
        _ random: inout SplitMix64
    ) -> Bool {
        let before = storage.segments
        storage.completeSome()
        for segment in survived.keys.sorted() where !live.contains(segment) {
            let bytes = survived.removeValue(forKey: segment) ?? []
            if keepsRemoved, !removed.contains(where: { $0.segment == segment }) { removed.append((segment, bytes)) }
        }
        var isTorn = false
        for segment in storage.segments.keys.sorted() {
            let old = before[segment]?.count ?? 0
            let new = storage.segments[segment] ?? []
            guard new.count > old else { continue }
            let landed = Self.tear(Array(new[old...]), ending, &random)
            isTorn = !landed.isEmpty && landed.count < new.count - old
            if let file = Self.file(holding: new[..<old] + landed, &random) {
                survived[segment] = file
            } else {
                storage.remove(segment: segment)
            }
        }
        if ending == .power, random.chance(50) {
            // Removals reach the disk in their order.
            removed.sort { $0.segment < $1.segment }
            for (segment, bytes) in removed.suffix(random.below(removed.count + 1)) { survived[segment] = bytes }
        }
        removed.removeAll()
        if losesSyncedBatch, let last = before.keys.max(), let bytes = before[last] {
            for segment in storage.segments.keys.sorted() where segment > last { survived[segment] = [] }
            survived[last] = Array(bytes[..<Self.lastBatch(in: bytes)])
        }
        return isTorn
    }

    /// A segment's file after a crash during a write. The file may have been prepared, so that zeros follow the bytes.
    /// It is made before its first write, so without any bytes it may be there or not (nil).
    static func file(holding bytes: some Sequence<UInt8>, _ random: inout SplitMix64) -> [UInt8]? {
        let bytes = Array(bytes)
        if bytes.isEmpty, random.chance(30) { return nil }
        return random.chance(50) ? bytes : bytes + repeatElement(0, count: 2 * sectorBytes)
    }

    /// The bytes of a pending batch that have reached the disk.
    static func tear(_ batch: [UInt8], _ ending: Ending, _ random: inout SplitMix64) -> [UInt8] {
        switch random.below(10) {
        case 0..<3: return []
        case 3..<5: return batch
        case 5..<8: return Array(batch.prefix(random.below(batch.count)))
        default:
            guard ending == .power else { return [] }
            // Sectors that were not written have the zeros with which the file was made.
            var landed = batch
            for start in stride(from: 0, to: batch.count, by: sectorBytes) where random.chance(40) {
                for place in start..<min(start + sectorBytes, batch.count) { landed[place] = 0 }
            }
            return landed
        }
    }

    /// Reads all segments in order, as a start does, and cuts a torn end.
    func read(
        _ storage: SimulatedStorage, _ visit: (JournalRecord) -> Void
    ) throws(StorageError) -> RecoveredJournal {
        var reader = JournalReader()
        do throws(JournalDamage) {
            for segment in Set(storage.segments.keys).union(survived.keys).sorted() {
                let bytes = survived[segment] ?? storage.segments[segment] ?? []
                let whole = try bytes.withUnsafeBufferPointer { bytes throws(JournalDamage) in
                    try reader.read(segment: segment, UnsafeRawBufferPointer(bytes), visit)
                }
                if whole < bytes.count { survived[segment] = Array(bytes[..<whole]) }
            }
            return try reader.finish()
        } catch {
            throw StorageError("\(error)")
        }
    }

    /// Where the last batch of a segment begins; each batch has its length in its header.
    private static func lastBatch(in bytes: [UInt8]) -> Int {
        var start = 0
        while start + 12 <= bytes.count {
            let size = (0..<4).reduce(0) { $0 | Int(bytes[start + 8 + $1]) << ($1 * 8) }
            guard size > 0, start + size < bytes.count else { break }
            start += size
        }
        return start
    }
}

/// Faults planted in the simulated world, so that a test can show that the checks would notice the same from the node.
enum WorldFault {
    /// A power loss also destroys the last batch that was synced.
    case losesSyncedBatch
    /// A binding of a topic exchange takes more than the checker expects.
    case wideTopicBinding
    /// A queue that limits its length is declared without its limit.
    case forgottenLimit
    /// A queue keeps its messages for a shorter time than the checker expects.
    case shortLifetime
    /// The management API takes arguments however deeply they are nested.
    case uncheckedArguments
}
