import Testing
import WarrenBasics
import WarrenJournal

@Suite("Records in memory")
struct VolatileSegmentsTests {
    @Test("a record keeps its bytes until its last reference is released")
    func references() {
        let segments = VolatileSegments()
        let record = segments.allocate(100)
        segments.bytes(of: record).initializeMemory(as: UInt8.self, repeating: 7, count: 100)
        segments.retain(record, by: 2)
        segments.release(record)
        segments.release(record)
        let other = segments.allocate(100)
        segments.bytes(of: other).initializeMemory(as: UInt8.self, repeating: 9, count: 100)
        #expect((0..<100).allSatisfy { segments.bytes(of: record).load(fromByteOffset: $0, as: UInt8.self) == 7 })
        segments.release(record)
        segments.release(other)
    }

    @Test("records never overlap, whatever their sizes and the order of their release")
    func noOverlap() {
        let seed = UInt64.random(in: .min ... .max)
        var random = SplitMix64(seed: seed)
        let segments = VolatileSegments()
        var held: [(record: RecordPosition, size: Int, mark: UInt8)] = []
        for step in 0..<3_000 {
            let isFull = held.count > 500
            let releasesByChance = !isFull && !held.isEmpty && random.next() % 3 == 0
            if isFull || releasesByChance {
                let gone = held.remove(at: Int(random.next() % UInt64(held.count)))
                let bytes = segments.bytes(of: gone.record)
                let intact = (0..<gone.size).allSatisfy {
                    bytes.load(fromByteOffset: $0, as: UInt8.self) == gone.mark
                }
                #expect(intact, "seed \(seed) step \(step)")
                segments.release(gone.record)
            } else {
                let size = random.next() % 300 == 0 ? 1_500_000 : Int(random.next() % 3000)
                let mark = UInt8(truncatingIfNeeded: random.next())
                let record = segments.allocate(size)
                segments.bytes(of: record).initializeMemory(as: UInt8.self, repeating: mark, count: size)
                held.append((record, size, mark))
            }
        }
    }

    @Test("memory goes back to the system when a backlog is gone")
    func givesBack() {
        let segments = VolatileSegments()
        let records = (0..<100_000).map { _ in segments.allocate(1000) }
        #expect(segments.residentBytes > 100_000_000)
        for record in records { segments.release(record) }
        #expect(segments.residentBytes <= 10 * VolatileSegments.segmentBytes)
    }

    @Test("the segment of packed records is given up with the last of them")
    func packedAndGone() {
        let segments = VolatileSegments()
        let packed = segments.relocate(segments.allocate(100))
        #expect(segments.occupiedBytes == 2 * VolatileSegments.segmentBytes)
        segments.release(packed)
        #expect(segments.occupiedBytes == VolatileSegments.segmentBytes)
    }

    @Test("a consumer that keeps up needs one segment")
    func rewinds() {
        let segments = VolatileSegments()
        for _ in 0..<100_000 { segments.release(segments.allocate(1000)) }
        #expect(segments.residentBytes == VolatileSegments.segmentBytes)
    }
}
