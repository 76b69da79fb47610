internal import Journal

/// Large bodies on disk. Each chunk is a record of its own, written as soon as it has come, and read back when it is
/// sent. A chunk counts once a message names its body.
extension Node {
    /// A new id for a body in chunks. It is unique: it follows the size of the journal, which only grows.
    func newBodyID() -> UInt64 {
        lastBody = max(lastBody + 1, journal.appended.rawValue)
        return lastBody
    }

    /// Writes a chunk down; returns where. It counts as needed until `forgetChunk`.
    func journalChunk(_ memory: RecordPosition, _ index: Int, byteCount: Int, of body: UInt64) -> JournalLocation {
        journalChunk(
            UnsafeRawBufferPointer(start: segments.bytes(of: memory), count: byteCount), index, of: body)
    }

    func journalChunk(_ bytes: UnsafeRawBufferPointer, _ index: Int, of body: UInt64) -> JournalLocation {
        let target = journal.append(kind: RecordKind.chunk.rawValue, byteCount: 16 + bytes.count)
        target.storeBytes(of: body.littleEndian, as: UInt64.self)
        target.storeBytes(of: UInt64(index).littleEndian, toByteOffset: 8, as: UInt64.self)
        if let start = bytes.baseAddress { (target + 16).copyMemory(from: start, byteCount: bytes.count) }
        segmentUse.add(1, to: journal.segment)
        keptBytes += Self.keptBytes(bytes.count)
        return journal.location
    }

    /// Journals the chunks that are not journaled yet, before the message that names them. Stops when `limit` bytes
    /// wait for the disk. Returns whether all chunks are journaled.
    @discardableResult
    func journalChunks(
        of position: RecordPosition, _ shape: MessageRecord.Shape, pendingBytes limit: Int = .max
    ) -> Bool {
        let record = segments.bytes(of: position)
        var id = MessageRecord.bodyID(of: record, shape)
        if id == 0 {
            id = newBodyID()
            MessageRecord.setBodyID(id, of: record, shape)
            chunkedBodies[id] = position
        }
        for index in 0..<shape.chunkCount {
            var chunk = MessageRecord.chunk(index, of: record, shape)
            guard chunk.location == .none, let memory = chunk.memory else { continue }
            guard journal.pendingBytes < limit else { return false }
            let count = MessageRecord.chunkBytes(index, of: shape.bodyBytes)
            chunk.location = journalChunk(memory, index, byteCount: count, of: id)
            MessageRecord.setChunk(index, to: chunk, of: record, shape)
        }
        return true
    }

    /// Frees a chunk, in memory and in the journal.
    func forgetChunk(_ chunk: MessageRecord.Chunk, byteCount: Int) {
        if let memory = chunk.memory { segments.release(memory) }
        guard chunk.location != .none else { return }
        segmentUse.remove(from: UInt32(truncatingIfNeeded: chunk.location.segment))
        keptBytes -= Self.keptBytes(byteCount)
    }

    /// Frees all chunks of a body.
    func releaseChunks(of record: UnsafeRawPointer) {
        let shape = MessageRecord.shape(of: record)
        for index in 0..<shape.chunkCount {
            forgetChunk(
                MessageRecord.chunk(index, of: record, shape),
                byteCount: MessageRecord.chunkBytes(index, of: shape.bodyBytes))
        }
        chunkedBodies[MessageRecord.bodyID(of: record, shape)] = nil
    }

    // MARK: Cold chunks

    /// The memory of a chunk; nil if it must be read back. Then this starts reading, and calls `ready` at the end.
    func chunkMemory(
        _ index: Int, of record: RecordPosition, _ shape: MessageRecord.Shape, ready: @escaping (Node) -> Void
    ) -> RecordPosition? {
        let bytes = UnsafeRawPointer(segments.bytes(of: record))
        let chunk = MessageRecord.chunk(index, of: bytes, shape)
        if let memory = chunk.memory { return memory }
        if chunkWaiters[chunk.location] != nil {
            chunkWaiters[chunk.location]?.append(ready)
            return nil
        }
        chunkWaiters[chunk.location] = [ready]
        // Retained until the chunk has been read, and until this returns: the storage may answer at once.
        segments.retain(record, by: 2)
        defer { release(record) }
        let count = MessageRecord.chunkBytes(index, of: shape.bodyBytes)
        fetch([JournalFetch.Piece(at: chunk.location, expectedBytes: 16 + count)]) { fetch, node in
            node.take(fetch, index, of: record, shape)
            node.release(record)
            for ready in node.chunkWaiters.removeValue(forKey: chunk.location) ?? [] { ready(node) }
        }
        return MessageRecord.chunk(index, of: segments.bytes(of: record), shape).memory
    }

    /// Whether all chunks of a body are in memory. If not, starts reading the first missing one, and calls `ready` at the
    /// end; without `ready` it only looks.
    func hasChunks(of record: RecordPosition, ready: ((Node) -> Void)?) -> Bool {
        let bytes = UnsafeRawPointer(segments.bytes(of: record))
        let shape = MessageRecord.shape(of: bytes)
        let missing = (0..<shape.chunkCount).first { MessageRecord.chunk($0, of: bytes, shape).memory == nil }
        // If the storage answers at once, `ready` has gone on already.
        if let missing, let ready { _ = chunkMemory(missing, of: record, shape, ready: ready) }
        return missing == nil
    }

    private func take(
        _ fetch: JournalFetch, _ index: Int, of record: RecordPosition, _ shape: MessageRecord.Shape
    ) {
        let bytes = segments.bytes(of: record)
        var chunk = MessageRecord.chunk(index, of: bytes, shape)
        // Another read may have been faster, or the journal has moved the chunk.
        guard chunk.memory == nil, chunk.location == fetch.pieces[0].location else { return }
        let count = MessageRecord.chunkBytes(index, of: shape.bodyBytes)
        let id = MessageRecord.bodyID(of: bytes, shape)
        do throws(StorageError) {
            let memory = try fetch.withRecord(0) { found -> RecordPosition? in
                guard found.kind == RecordKind.chunk.rawValue, found.payload.number(at: 0) == id,
                    found.payload.number(at: 8) == UInt64(index), found.payload.count == 16 + count,
                    let start = found.payload.baseAddress
                else { return nil }
                let memory = segments.allocate(count)
                segments.bytes(of: memory).copyMemory(from: start + 16, byteCount: count)
                return memory
            }
            guard let memory else { return misplaced(chunk.location) }
            chunk.memory = memory
            MessageRecord.setChunk(index, to: chunk, of: bytes, shape)
        } catch {
            storageFailed(error)
        }
    }

    /// Frees the memory of a chunk that is on disk.
    func coolChunk(_ index: Int, of record: RecordPosition, _ shape: MessageRecord.Shape) {
        let bytes = segments.bytes(of: record)
        var chunk = MessageRecord.chunk(index, of: bytes, shape)
        guard let memory = chunk.memory, chunk.location != .none, chunk.location < journal.readable else { return }
        segments.release(memory)
        chunk.memory = nil
        MessageRecord.setChunk(index, to: chunk, of: bytes, shape)
    }

    /// Frees the memory of all chunks of a body that are on disk.
    func coolChunks(of record: RecordPosition) {
        let shape = MessageRecord.shape(of: segments.bytes(of: record))
        for index in 0..<shape.chunkCount { coolChunk(index, of: record, shape) }
    }
}
