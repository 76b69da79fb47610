internal import WarrenBasics
internal import WarrenJournal

/// Bodies over `Limits.chunkBytes`, which are stored in chunks. Each chunk is a record of its own in the journal,
/// written as soon as it has arrived, and read from disk again if it is not in memory when it must be sent. A chunk
/// takes effect only when a message's record refers to its body.
final class LargeBodies {
    /// The id of a body that has not been given one yet.
    private static let noID: UInt64 = 0

    /// Unowned: the store outlives its parts.
    private unowned(unsafe) let store: MessageStore
    /// Maps the id of each journaled body to the in-memory record of its message.
    private var records: [UInt64: RecordPosition] = [:]
    private var lastID: UInt64 = 0
    /// Chunks that are being read from disk, and the callbacks that wait for each.
    private var waiters: [JournalLocation: [(Node) -> Void]] = [:]

    init(_ store: MessageStore) { self.store = store }

    /// Whether no message has a chunked body in the journal.
    var isEmpty: Bool { records.isEmpty }

    /// The record of the message that has the body with this id.
    subscript(id: UInt64) -> RecordPosition? {
        get { records[id] }
        set { records[id] = newValue }
    }

    /// Notes an id that recovery found in the journal, so that new ids are higher.
    func reserve(_ id: UInt64) { lastID = max(lastID, id) }

    /// Gives the body of a message an id. Ids are unique even across restarts, because each is at least the journal's
    /// current position, which only grows.
    func register(_ record: RecordPosition) -> UInt64 {
        lastID = max(lastID + 1, store.journal.appended.rawValue)
        records[lastID] = record
        return lastID
    }

    /// Journals chunk `index` of the body with id `body` from memory, and returns its location. The chunk counts as
    /// needed until `forgetChunk`.
    func journalChunk(_ memory: RecordPosition, _ index: Int, byteCount: Int, of body: UInt64) -> JournalLocation {
        journalChunk(
            UnsafeRawBufferPointer(start: store.memory.bytes(of: memory), count: byteCount), index, of: body)
    }

    /// Journals the bytes of a chunk, counts them as needed, and returns their location.
    func journalChunk(_ bytes: UnsafeRawBufferPointer, _ index: Int, of body: UInt64) -> JournalLocation {
        var writer = store.append(.chunk, byteCount: ChunkRecord.headerBytes + bytes.count)
        writer.write(body)
        writer.write(UInt64(index))
        writer.write(bytes)
        store.keep(bodyBytes: bytes.count, in: store.journal.segment)
        return store.journal.location
    }

    /// Journals those chunks of a message that are not journaled yet, and gives the body an id if it has none. Call
    /// this before journaling the message itself. Stops once `limit` bytes are waiting to be written. Returns whether
    /// all chunks are journaled.
    @discardableResult
    func journalChunks(
        of position: RecordPosition, _ shape: MessageRecord.Shape, pendingBytes limit: Int = .max
    ) -> Bool {
        let record = store.memory.bytes(of: position)
        var id = MessageRecord.bodyID(of: record, shape)
        if id == Self.noID {
            id = register(position)
            MessageRecord.setBodyID(id, of: record, shape)
        }
        for index in 0..<shape.chunkCount {
            var chunk = MessageRecord.chunk(index, of: record, shape)
            guard chunk.location == .none, let memory = chunk.memory else { continue }
            guard store.journal.pendingBytes < limit else { return false }
            let count = MessageRecord.chunkBytes(index, of: shape.bodyBytes)
            chunk.location = journalChunk(memory, index, byteCount: count, of: id)
            MessageRecord.setChunk(index, to: chunk, of: record, shape)
        }
        return true
    }

    /// Frees a chunk, in memory and in the journal.
    func forgetChunk(_ chunk: MessageRecord.Chunk, byteCount: Int) {
        if let memory = chunk.memory { store.memory.release(memory) }
        guard chunk.location != .none else { return }
        store.unkeep(bodyBytes: byteCount, in: chunk.location.segment)
    }

    /// Frees all chunks of a body.
    func releaseChunks(of record: UnsafeRawPointer) {
        let shape = MessageRecord.shape(of: record)
        for index in 0..<shape.chunkCount {
            forgetChunk(
                MessageRecord.chunk(index, of: record, shape),
                byteCount: MessageRecord.chunkBytes(index, of: shape.bodyBytes))
        }
        records[MessageRecord.bodyID(of: record, shape)] = nil
    }

    // MARK: Cold chunks

    /// The memory of a chunk, or nil if it must first be read from disk. In that case this starts the read, and calls
    /// `ready` when it is done.
    func chunkMemory(
        _ index: Int, of record: RecordPosition, _ shape: MessageRecord.Shape, ready: @escaping (Node) -> Void
    ) -> RecordPosition? {
        let bytes = UnsafeRawPointer(store.memory.bytes(of: record))
        let chunk = MessageRecord.chunk(index, of: bytes, shape)
        if let memory = chunk.memory { return memory }
        // If the chunk is already being read, wait for that read.
        if waiters[chunk.location] != nil {
            waiters[chunk.location]?.append(ready)
            return nil
        }
        waiters[chunk.location] = [ready]
        // Retain the record twice: once until the chunk has been read, and once until this function returns, because
        // the read may complete synchronously.
        store.memory.retain(record, by: 2)
        defer { store.release(record) }
        let count = MessageRecord.chunkBytes(index, of: shape.bodyBytes)
        store.fetch([JournalFetch.Piece(at: chunk.location, expectedBytes: ChunkRecord.headerBytes + count)]) {
            [self] fetch, node in
            storeFetchedChunk(fetch, index, of: record, shape)
            store.release(record)
            for ready in waiters.removeValue(forKey: chunk.location) ?? [] { ready(node) }
        }
        // This is nil unless the read has completed synchronously.
        return MessageRecord.chunk(index, of: store.memory.bytes(of: record), shape).memory
    }

    /// Whether all chunks of a body are in memory. If not, starts reading the first missing one, and calls `ready` when
    /// it is done. If `ready` is nil, nothing is read.
    func hasChunks(of record: RecordPosition, ready: ((Node) -> Void)?) -> Bool {
        let bytes = UnsafeRawPointer(store.memory.bytes(of: record))
        let shape = MessageRecord.shape(of: bytes)
        let firstMissingIndex = (0..<shape.chunkCount).first { MessageRecord.chunk($0, of: bytes, shape).memory == nil }
        // Return false even if the read completes synchronously, because `ready` has then already continued the
        // caller's work.
        if let firstMissingIndex, let ready { _ = chunkMemory(firstMissingIndex, of: record, shape, ready: ready) }
        return firstMissingIndex == nil
    }

    /// Puts a chunk that has been read from disk into memory. Fails the store if the read failed or found another
    /// record.
    private func storeFetchedChunk(
        _ fetch: JournalFetch, _ index: Int, of record: RecordPosition, _ shape: MessageRecord.Shape
    ) {
        let bytes = store.memory.bytes(of: record)
        var chunk = MessageRecord.chunk(index, of: bytes, shape)
        // Ignore the result if another read was faster, or if compaction has moved the chunk in the meantime.
        guard chunk.memory == nil, chunk.location == fetch.pieces[0].location else { return }
        let count = MessageRecord.chunkBytes(index, of: shape.bodyBytes)
        let id = MessageRecord.bodyID(of: bytes, shape)
        do throws(StorageError) {
            let memory = try fetch.withRecord(0) { journalRecord -> RecordPosition? in
                copyChunk(from: journalRecord, index, ofBody: id, byteCount: count)
            }
            guard let memory else { return store.fail(misplaced: chunk.location) }
            chunk.memory = memory
            MessageRecord.setChunk(index, to: chunk, of: bytes, shape)
        } catch {
            store.fail(error)
        }
    }

    /// Copies a chunk from its journal record into memory; nil if the record does not hold the expected chunk.
    private func copyChunk(from journalRecord: JournalRecord, _ index: Int, ofBody id: UInt64, byteCount count: Int)
        -> RecordPosition?
    {
        guard journalRecord.kind == RecordKind.chunk.rawValue, let chunk = ChunkRecord(journalRecord.payload) else {
            return nil
        }
        let isExpectedChunk = chunk.body == id && chunk.index == UInt64(index) && chunk.bytes.count == count
        guard isExpectedChunk, let start = chunk.bytes.baseAddress else { return nil }
        let memory = store.memory.allocate(count)
        store.memory.bytes(of: memory).copyMemory(from: start, byteCount: count)
        return memory
    }

    /// Frees the memory of a chunk that is on disk.
    func evictChunk(_ index: Int, of record: RecordPosition, _ shape: MessageRecord.Shape) {
        let bytes = store.memory.bytes(of: record)
        var chunk = MessageRecord.chunk(index, of: bytes, shape)
        guard let memory = chunk.memory else { return }
        let isOnDisk = chunk.location != .none && chunk.location < store.journal.readable
        guard isOnDisk else { return }
        store.memory.release(memory)
        chunk.memory = nil
        MessageRecord.setChunk(index, to: chunk, of: bytes, shape)
    }

    /// Frees the memory of each chunk of a body, provided that the chunk is on disk.
    func evictChunks(of record: RecordPosition) {
        let shape = store.shape(of: record)
        for index in 0..<shape.chunkCount { evictChunk(index, of: record, shape) }
    }

    // MARK: Dead letters

    /// Moves a body's chunks to another record instead of copying them. Nothing else may use the old record.
    func moveChunks(from old: RecordPosition, to new: RecordPosition) {
        let source = store.memory.bytes(of: old)
        let target = store.memory.bytes(of: new)
        let sourceShape = MessageRecord.shape(of: source)
        let targetShape = MessageRecord.shape(of: target)
        guard sourceShape.isChunked, sourceShape.chunkCount == targetShape.chunkCount else { return }
        let id = MessageRecord.bodyID(of: source, sourceShape)
        MessageRecord.setBodyID(id, of: target, targetShape)
        MessageRecord.setBodyID(Self.noID, of: source, sourceShape)
        if id != Self.noID { records[id] = new }
        for index in 0..<sourceShape.chunkCount {
            MessageRecord.setChunk(
                index, to: MessageRecord.chunk(index, of: source, sourceShape), of: target, targetShape)
            MessageRecord.setChunk(index, to: MessageRecord.Chunk(), of: source, sourceShape)
        }
    }

    /// Lets a new record share the chunks of an old one that is still in use. All chunks must be in memory. Only the
    /// memory is shared: the new body has no id or journal locations yet, so it is journaled separately.
    func shareChunks(of old: RecordPosition, with new: RecordPosition) {
        let source = store.memory.bytes(of: old)
        let target = store.memory.bytes(of: new)
        let sourceShape = MessageRecord.shape(of: source)
        let targetShape = MessageRecord.shape(of: target)
        MessageRecord.setBodyID(Self.noID, of: target, targetShape)
        for index in 0..<sourceShape.chunkCount {
            let memory = MessageRecord.chunk(index, of: source, sourceShape).memory
            if let memory { store.memory.retain(memory) }
            MessageRecord.setChunk(index, to: MessageRecord.Chunk(memory: memory), of: target, targetShape)
        }
    }

    // MARK: Compaction

    /// Copies a chunk's record to the journal's end if a message still refers to it at this location. Returns how many
    /// bytes of the chunk were copied, which is 0 if it is obsolete.
    func rewriteChunk(_ record: JournalRecord) -> Int {
        guard let chunkRecord = ChunkRecord(record.payload), let position = records[chunkRecord.body] else { return 0 }
        let id = chunkRecord.body
        let index = chunkRecord.index
        let chunkBytes = chunkRecord.bytes
        let message = store.memory.bytes(of: position)
        let shape = MessageRecord.shape(of: message)
        guard index < UInt64(shape.chunkCount) else { return 0 }
        var chunk = MessageRecord.chunk(Int(index), of: message, shape)
        guard chunk.location == record.location else { return 0 }
        // Journal the copy first, which marks it as needed. Only then give up the old record.
        let location = journalChunk(chunkBytes, Int(index), of: id)
        store.unkeep(bodyBytes: chunkBytes.count, in: record.location.segment)
        chunk.location = location
        MessageRecord.setChunk(Int(index), to: chunk, of: message, shape)
        return chunkBytes.count
    }
}
