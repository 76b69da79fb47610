import Testing
import WarrenBasics

@testable import WarrenEngine

@Suite("fields in bytes")
struct ByteTests {
    static let fields: [UInt8] = [1, 3, 2, 4, 5, 6, 7, 15, 14, 13, 12, 11, 10, 9, 8]

    @Test("numbers are little-endian unless another order is asked for")
    func order() throws {
        var written = [UInt8](repeating: 0, count: Self.fields.count)
        try written.withUnsafeMutableBytes {
            var writer = ByteWriter(try #require($0.baseAddress), count: $0.count)
            writer.write(UInt8(1))
            writer.write(UInt16(0x0203))
            writer.write(UInt32(0x0405_0607), .big)
            writer.write(UInt64(0x0809_0A0B_0C0D_0E0F))
        }
        #expect(written == Self.fields)
        written.withUnsafeBytes {
            var reader = ByteReader($0)
            let read = (reader.uint8(), reader.uint16(), reader.uint32(.big), reader.uint64())
            #expect(read == (1, 0x0203, 0x0405_0607, 0x0809_0A0B_0C0D_0E0F))
        }
    }

    @Test("a read beyond the end gives nothing and uses nothing", arguments: [-1, 8, 15, 16, Int.max])
    func beyondTheEnd(offset: Int) {
        Self.fields.withUnsafeBytes {
            var reader = ByteReader($0, at: offset)
            let read = [reader.uint64() != nil, reader.bytes(8) != nil, reader.bytes(-1) != nil]
            #expect(read == [false, false, false])
            #expect(reader.remaining == (offset == 8 ? 7 : 0))
        }
    }

    @Test("the fixed fields of a message lie in memory as journals hold them")
    func messageLayout() {
        typealias Fixed = MemoryLayout<MessageRecord.FixedFields>
        let fields: [PartialKeyPath<MessageRecord.FixedFields>] = [\.bodyBytes, \.headerBytes, \.keyBytes, \.flags]
        #expect(fields.map { Fixed.offset(of: $0) } == [0, 8, 12, 14])
        #expect(Fixed.size == MessageRecord.fixedBytes)
        #expect(MemoryLayout<MessageRecord.MemoryFields>.size == MessageRecord.memoryBytes)
    }
}
