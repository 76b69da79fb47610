import Testing
import WarrenAMQP

@Suite("Properties of a message that is passed on")
struct HeaderRewritingTests {
    private func rewritten(
        _ header: [UInt8], _ change: (_ name: String) -> HeaderChange
    ) throws(WireError) -> [UInt8] {
        let guarded = GuardedBytes(header)
        defer { withExtendedLifetime(guarded) {} }
        var writer = WireWriter()
        try ContentHeader.rewriteProperties(of: guarded.bytes, into: &writer) {
            change(String(decoding: $0, as: UTF8.self))
        }
        return Array(writer.bytes)
    }

    @Test("what is not changed stays byte for byte, also what is no text and what RabbitMQ alone reads as a number")
    func verbatim() throws {
        // Properties: content-type, headers, delivery-mode, correlation-id "a\xFFb".
        // Headers: z is L (a type that is written as l), n is V.
        let headers: [UInt8] = [1, 0x7A, 0x4C, 0, 0, 0, 0, 0, 0, 0, 9, 1, 0x6E, 0x56]
        let properties =
            [0xB4, 0, 1, 0x74, 0, 0, 0, UInt8(headers.count)] + headers + [2, 3, 0x61, 0xFF, 0x62] as [UInt8]
        let header = [0, 60, 0, 0, 0, 0, 0, 0, 0, 0, 0, 5] + properties
        #expect(try rewritten(header) { _ in .keep } == properties)
        #expect(
            try rewritten(header) { $0 == "n" ? .rename("m") : .keep }
                == properties.map { $0 == 0x6E ? 0x6D : $0 })
    }

    @Test("headers are left out and renamed where they stand, and all others stay")
    func changed() throws {
        var generator = RandomBytes(seed: RandomBytes.seed())
        for _ in 0..<500 {
            var header = ContentHeader(bodySize: 7, properties: generator.properties())
            var expected = header.properties
            var headers = header.properties.headers ?? [:]
            headers["x-acquired-count"] = .int64(3)
            headers["CC"] = .array([.string("a")])
            header.properties.headers = headers
            headers["x-acquired-count"] = nil
            expected.headers = FieldTable(headers, renaming: "CC", to: "x-cc")
            let bytes = try rewritten(payload(of: header)) {
                switch $0 {
                case "x-acquired-count": .drop
                case "CC": .rename("x-cc")
                default: .keep
                }
            }
            #expect(
                bytes == written { expected.encode(into: &$0) }, "WARREN_FUZZ_SEED=\(generator.seed)")
        }
    }

    @Test("a message whose only headers were the broker's goes on without headers")
    func onlyCounters() throws {
        let counted = ContentHeader(
            bodySize: 0, properties: BasicProperties(headers: ["x-acquired-count": .int64(1)], deliveryMode: 2))
        let plain = written { BasicProperties(deliveryMode: 2).encode(into: &$0) }
        #expect(try rewritten(payload(of: counted)) { _ in .drop } == plain)
        // The publisher sent this empty table: it stays.
        let empty = ContentHeader(bodySize: 0, properties: BasicProperties(headers: [:]))
        #expect(try rewritten(payload(of: empty)) { _ in .drop } == written { empty.properties.encode(into: &$0) })
    }

    @Test("what is no content header is refused")
    func malformed() {
        #expect(throws: WireError.truncated) { try rewritten([0, 60, 0, 0]) { _ in .keep } }
        #expect(throws: WireError.malformed) {
            try rewritten([0, 50, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]) { _ in .keep }
        }
    }
}

extension FieldTable {
    /// The same pairs in the same order, one of them under another name.
    fileprivate init(_ table: FieldTable, renaming old: String, to new: String) {
        self.init()
        for pair in table.pairs { self[pair.name == old ? new : pair.name] = pair.value }
    }
}
