/// Records that are written in one go and become durable together: a `BatchHeader`, then each record after its
/// `RecordHeader`. The loop fills a batch and hands it to the thread that writes it.
public final class JournalBatch: @unchecked Sendable {
    static let firstCapacity = 1 << 16
    /// An upper bound on the size of a record, large enough for the largest message.
    static let maxRecordBytes = 1 << 30
    /// The maximum capacity, in bytes, that a batch keeps when it is reset. A larger buffer is freed.
    private static var maxRetainedBytes: Int { 1 << 24 }

    @exclusivity(unchecked) private(set) var memory: UnsafeMutableRawPointer
    @exclusivity(unchecked) private var capacity: Int
    /// Bytes in use, the header included.
    @exclusivity(unchecked) public private(set) var byteCount = BatchHeader.byteCount

    /// The number of records in the batch.
    @exclusivity(unchecked) public private(set) var recordCount = 0

    /// The number of the segment that the batch is written to.
    public internal(set) var segment: UInt64 = 0
    /// Where the batch begins in its segment.
    public internal(set) var offset = 0
    /// The journal's position after the batch.
    public internal(set) var end = JournalPosition.zero

    init() {
        capacity = Self.firstCapacity
        memory = .allocate(byteCount: capacity, alignment: 8)
    }

    deinit { memory.deallocate() }

    var isEmpty: Bool { recordCount == 0 }

    /// The bytes to write, after `seal`.
    public var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: memory, count: byteCount) }

    /// Adds a record and returns the memory for its payload, valid until the next record is added.
    @inline(__always)
    func append(kind: UInt8, byteCount payloadBytes: Int) -> UnsafeMutableRawPointer {
        let header = RecordHeader(payloadBytes: payloadBytes, kind: kind)
        let size = header.recordBytes
        if byteCount + size > capacity { grow(toAppend: size) }
        let record = memory + byteCount
        // Zero the record's last 8 bytes, so that any padding after the payload is zero.
        (record + size - 8).storeBytes(of: 0, as: UInt64.self)
        header.write(to: record)
        byteCount += size
        recordCount += 1
        return record + RecordHeader.byteCount
    }

    @inline(never)
    private func grow(toAppend recordBytes: Int) {
        capacity = max(capacity * 2, byteCount + recordBytes)
        let larger = UnsafeMutableRawPointer.allocate(byteCount: capacity, alignment: 8)
        larger.copyMemory(from: memory, byteCount: byteCount)
        memory.deallocate()
        memory = larger
    }

    /// Records where the batch will be written, and writes its `BatchHeader`. `seal` adds the checksum later.
    func close(segment: UInt64, offset: Int, sequence: UInt64, position: UInt64, durable: UInt64) {
        self.segment = segment
        self.offset = offset
        end = JournalPosition(position + UInt64(byteCount))
        BatchHeader(
            batchBytes: byteCount, recordCount: recordCount, segment: segment, sequence: sequence, position: position,
            durable: durable
        ).write(to: memory)
    }

    /// Adds the checksums. This runs on the writer thread, so that the event loop does not spend time on it.
    public func seal() {
        let memory = memory
        let bytes = bytes
        var recordOffset = BatchHeader.byteCount
        while var record = RecordHeader(bytes, at: recordOffset) {
            let payload = memory + recordOffset + RecordHeader.byteCount
            record.checksum = RecordHeader.checksum(
                of: UnsafeRawBufferPointer(start: payload, count: record.payloadBytes))
            record.write(to: memory + recordOffset)
            recordOffset += record.recordBytes
        }
        guard var header = BatchHeader(bytes, at: 0) else {
            preconditionFailure("a batch is closed before it is sealed")
        }
        header.checksum = BatchHeader.checksum(ofBatch: bytes)
        header.write(to: memory)
    }

    /// Empties the batch for the next records, and frees the memory of an unusually large one.
    func reset() {
        byteCount = BatchHeader.byteCount
        recordCount = 0
        guard capacity > Self.maxRetainedBytes else { return }
        memory.deallocate()
        capacity = Self.firstCapacity
        memory = .allocate(byteCount: capacity, alignment: 8)
    }
}
