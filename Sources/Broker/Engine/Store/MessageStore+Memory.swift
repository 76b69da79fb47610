internal import WarrenJournal

/// Copies messages into memory and out of it. A new record has one reference.
extension MessageStore {
    /// The publish number and the publisher of a record for which no confirm waits.
    private static let noPublish: UInt64 = 0
    private static let noPublisher: UInt64 = 0
    /// The id of a large body that has not been given one yet.
    private static let noBodyID: UInt64 = 0

    /// Allocates an in-memory record for a message that was read from the journal.
    func allocate(readBack publish: PublishRecord, at location: JournalLocation) -> RecordPosition {
        let record = memory.allocate(MessageRecord.memoryBytes + publish.message.count)
        let bytes = memory.bytes(of: record)
        MessageRecord.setLocation(location, of: bytes)
        MessageRecord.setPublish(Self.noPublish, by: Self.noPublisher, of: bytes)
        if let start = publish.message.baseAddress {
            (bytes + MessageRecord.memoryBytes).copyMemory(from: start, byteCount: publish.message.count)
        }
        return record
    }

    /// Copies a message that a mirror has received from its leader into a new record. The chunks of a large body are
    /// left empty. Nil if the bytes are malformed.
    func allocate(mirrored message: UnsafeRawBufferPointer) -> (RecordPosition, MessageRecord.Shape)? {
        guard message.count >= MessageRecord.fixedBytes, let start = message.baseAddress else { return nil }
        // The message has no in-memory fields. Pointing before it is safe, because `shape(of:)` never reads them.
        let shape = MessageRecord.shape(of: start - MessageRecord.memoryBytes)
        // The leader does not send the id of a chunked body.
        let bodyIDBytes = shape.isChunked ? MemoryLayout<UInt64>.size : 0
        guard shape.bodyBytes >= 0, UInt64(shape.bodyBytes) <= Limits.messageBytes else { return nil }
        let mustBeChunked = shape.bodyBytes > Limits.chunkBytes
        guard shape.isChunked == mustBeChunked, shape.journaledBytes - bodyIDBytes == message.count else { return nil }
        let record = memory.allocate(
            MessageRecord.byteCount(
                key: shape.keyBytes, header: shape.headerBytes, body: shape.bodyBytes, isChunked: shape.isChunked))
        let bytes = memory.bytes(of: record)
        MessageRecord.setLocation(.none, of: bytes)
        MessageRecord.setPublish(Self.noPublish, by: Self.noPublisher, of: bytes)
        (bytes + MessageRecord.memoryBytes).copyMemory(from: start, byteCount: message.count)
        if shape.isChunked {
            MessageRecord.setBodyID(Self.noBodyID, of: bytes, shape)
            for index in 0..<shape.chunkCount {
                MessageRecord.setChunk(index, to: MessageRecord.Chunk(), of: bytes, shape)
            }
        }
        return (record, shape)
    }

    /// Copies a contiguous body into its record, splitting it into chunks if the record is chunked.
    func storeBody(_ body: UnsafeRawBufferPointer, in record: RecordPosition) {
        guard let source = body.baseAddress else { return }
        let target = memory.bytes(of: record)
        let shape = MessageRecord.shape(of: target)
        guard shape.isChunked else {
            return (target + shape.bodyOffset).copyMemory(from: source, byteCount: body.count)
        }
        MessageRecord.setBodyID(Self.noBodyID, of: target, shape)
        for index in 0..<shape.chunkCount {
            let size = MessageRecord.chunkBytes(index, of: body.count)
            let chunk = memory.allocate(size)
            memory.bytes(of: chunk).copyMemory(from: source + index * Limits.chunkBytes, byteCount: size)
            MessageRecord.setChunk(
                index, to: MessageRecord.Chunk(memory: chunk), of: memory.bytes(of: record), shape)
        }
    }

    /// Makes the record of a message that the broker publishes itself. The caller must store the body afterwards.
    func allocate(key: [UInt8], header: [UInt8], bodyBytes: Int) -> RecordPosition {
        let isChunked = bodyBytes > Limits.chunkBytes
        let record = memory.allocate(
            MessageRecord.byteCount(key: key.count, header: header.count, body: bodyBytes, isChunked: isChunked))
        key.withUnsafeBytes { key in
            header.withUnsafeBytes { header in
                _ = MessageRecord.begin(
                    memory.bytes(of: record), key: key, header: header, bodyBytes: bodyBytes, isChunked: isChunked)
            }
        }
        return record
    }

    /// Gives a new record the body of another one, whose whole body must be in memory. Chunks are shared, not copied.
    func copyBody(of old: RecordPosition, to new: RecordPosition) {
        let shape = shape(of: old)
        guard !shape.isChunked else { return bodies.shareChunks(of: old, with: new) }
        // The old body may be large although it is not chunked, if it comes from a journal of format 1.
        storeBody(
            UnsafeRawBufferPointer(start: memory.bytes(of: old) + shape.bodyOffset, count: shape.bodyBytes), in: new)
    }

    /// The payload of a message's content header. Valid until the record is released or moved.
    func header(of record: RecordPosition) -> UnsafeRawBufferPointer {
        let bytes = memory.bytes(of: record)
        let shape = MessageRecord.shape(of: bytes)
        return UnsafeRawBufferPointer(start: bytes + shape.headerOffset, count: shape.headerBytes)
    }

    /// Calls `read` with a message in one piece, in the format of the journal; nil if a part of a large body is not in
    /// memory.
    @inline(__always)
    func withJournaledBytes<Result>(
        of record: RecordPosition, _ read: (UnsafeRawBufferPointer) -> Result
    ) -> Result? {
        let bytes = UnsafeRawPointer(memory.bytes(of: record))
        let shape = MessageRecord.shape(of: bytes)
        guard shape.isChunked else {
            return read(UnsafeRawBufferPointer(start: bytes + MessageRecord.memoryBytes, count: shape.journaledBytes))
        }
        return withGatheredBytes(bytes, shape, read)
    }

    /// Joins a chunked message into a temporary record without chunks, and calls `read` with that record in the format
    /// of the journal. Nil if a chunk is not in memory.
    private func withGatheredBytes<Result>(
        _ bytes: UnsafeRawPointer, _ shape: MessageRecord.Shape, _ read: (UnsafeRawBufferPointer) -> Result
    ) -> Result? {
        let bodyStart = shape.bodyOffset
        var buffer = [UInt8](repeating: 0, count: bodyStart + shape.bodyBytes)
        let isWhole = buffer.withUnsafeMutableBytes { target -> Bool in
            guard let start = target.baseAddress else { return false }
            let bodyTarget = MessageRecord.begin(
                start, key: UnsafeRawBufferPointer(start: bytes + shape.keyOffset, count: shape.keyBytes),
                header: UnsafeRawBufferPointer(start: bytes + shape.headerOffset, count: shape.headerBytes),
                bodyBytes: shape.bodyBytes, isChunked: false)
            for index in 0..<shape.chunkCount {
                guard let chunk = MessageRecord.chunk(index, of: bytes, shape).memory else { return false }
                (bodyTarget + index * Limits.chunkBytes).copyMemory(
                    from: memory.bytes(of: chunk), byteCount: MessageRecord.chunkBytes(index, of: shape.bodyBytes))
            }
            return true
        }
        guard isWhole else { return nil }
        return buffer.withUnsafeBytes { read(UnsafeRawBufferPointer(rebasing: $0[MessageRecord.memoryBytes...])) }
    }
}
