internal import WarrenAMQP
internal import WarrenJournal

/// A publish whose content comes in several frames. Each part of the body is copied straight to its final place in the
/// message's record. A body larger than `Limits.chunkBytes` goes into chunks instead, which become a message only when
/// the last chunk is complete.
struct PublishAssembly {
    private static let persistentDeliveryMode: UInt8 = 2

    /// The route; nil for a delivery that another node sends to a consumer on this node.
    let route: CachedRoute?
    /// The encoded exchange name and routing key, followed by any `BCC` keys, as `MessageRecord` stores them.
    private var key: [UInt8]
    let isMandatory: Bool
    private(set) var header: [UInt8]?
    /// The additional routing keys from the `CC` and `BCC` headers.
    private(set) var copies: [[UInt8]] = []
    private(set) var bodyBytes = 0
    private var isPersistent = false
    /// Milliseconds to live, if any.
    private var lifetime: UInt64?
    /// The number of body bytes received so far.
    private(set) var received = 0
    private var record: RecordPosition?
    private var shape: MessageRecord.Shape?
    /// The body's id in the journal, if its chunks are written as they come; otherwise 0.
    private var bodyID: UInt64 = 0

    init(route: CachedRoute?, key: [UInt8], isMandatory: Bool) {
        self.route = route
        self.key = key
        self.isMandatory = isMandatory
    }

    private var isChunked: Bool { bodyBytes > Limits.chunkBytes }
    var isWhole: Bool { header != nil && received == bodyBytes }
    /// Whether each chunk of the body is written to the journal as soon as it has arrived.
    var isWrittenAsItComes: Bool { bodyID != 0 }

    /// Stores the content header of a publisher's message and allocates the message's record. `CC`, `BCC` and direct
    /// reply-to are resolved first; see `Addressing`.
    ///
    /// - Parameter replyAddress: The address for direct replies to the publisher; nil if it does not consume any.
    /// - Throws: If the expiration or the addresses are invalid, or if the header does not fit into a frame.
    mutating func begin(
        published payload: UnsafeRawBufferPointer, scan: ContentHeaderScan, replyAddress: String?, in node: Node,
        isTransactional: Bool = false
    ) throws(ProtocolException) {
        let lifetime = try Expiration.milliseconds(scan.expiration)
        // For a message that another node has sent, the publisher's own node has already handled the addresses.
        let isFromOwnClient = route?.isRelayed == false
        guard scan.hasAddresses, isFromOwnClient else {
            try Self.checkHeader(bytes: payload.count)
            return begin(header: payload, scan: scan, lifetime: lifetime, in: node, isTransactional: isTransactional)
        }
        let addressing = try Addressing(payload, replyAddress: replyAddress)
        try Self.checkHeader(bytes: addressing.header.count)
        copies = addressing.copies
        // `BCC` has been removed from the header, so the record keeps its keys after the routing key.
        key += addressing.blindCopies.shortStrings
        addressing.header.withUnsafeBytes {
            begin(header: $0, scan: scan, lifetime: lifetime, in: node, isTransactional: isTransactional)
        }
    }

    /// Rejects a header that exceeds a frame, which consumers and other nodes would refuse. A header can be that large
    /// if it comes from the management API, or after a reply address has been inserted.
    private static func checkHeader(bytes: Int) throws(ProtocolException) {
        guard bytes > Limits.headerBytes else { return }
        throw ProtocolException(
            .preconditionFailed,
            "invalid message: its properties have \(bytes) bytes; \(Limits.headerBytes) fit into a frame")
    }

    /// Stores a content header unchanged, and allocates the message's record. For a large body, the record gets an
    /// empty table of chunks, which `append` fills. `lifetime` is the message's TTL in milliseconds.
    mutating func begin(
        header payload: UnsafeRawBufferPointer, scan: ContentHeaderScan, lifetime: UInt64?, in node: Node,
        isTransactional: Bool = false
    ) {
        self.lifetime = lifetime
        header = Array(payload)
        // The size has already been checked against `Limits.messageBytes`.
        bodyBytes = Int(clamping: scan.bodySize)
        isPersistent = scan.deliveryMode == Self.persistentDeliveryMode
        let newRecord = node.store.memory.allocate(
            MessageRecord.byteCount(key: key.count, header: payload.count, body: bodyBytes, isChunked: isChunked))
        writeKeyAndHeader(to: newRecord, in: node)
        record = newRecord
        let bytes = node.store.memory.bytes(of: newRecord)
        let shape = MessageRecord.shape(of: bytes)
        self.shape = shape
        guard isChunked else { return }
        // If the message will be journaled, register its body now, so that each chunk can be written while the next one
        // arrives.
        if isPersistent, node.store.journal.keepsBytes, let route,
            route.queues(for: payload).contains(where: { Self.isJournaled(for: $0, isTransactional: isTransactional) })
        {
            bodyID = node.store.bodies.register(newRecord)
        }
        // A body that was not registered keeps the id 0. It gets a real id if the message is journaled later.
        MessageRecord.setBodyID(bodyID, of: bytes, shape)
        for index in 0..<shape.chunkCount { MessageRecord.setChunk(index, to: MessageRecord.Chunk(), of: bytes, shape) }
    }

    /// Whether this node journals a persistent message for `queue`. A transaction also journals messages for queues on
    /// other nodes.
    private static func isJournaled(for queue: Queue, isTransactional: Bool) -> Bool {
        guard queue.isDurable else { return false }
        return queue.isLocal || isTransactional
    }

    private func writeKeyAndHeader(to record: RecordPosition, in node: Node) {
        key.withUnsafeBytes { key in
            (header ?? []).withUnsafeBytes { header in
                _ = MessageRecord.begin(
                    node.store.memory.bytes(of: record), key: key, header: header, bodyBytes: bodyBytes,
                    isChunked: isChunked)
            }
        }
    }

    /// Appends the next part of the body. Returns false if the body would be longer than the header announced.
    mutating func append(_ payload: UnsafeRawBufferPointer, in node: Node) -> Bool {
        guard let record, let shape, received + payload.count <= bodyBytes else { return false }
        guard let start = payload.baseAddress else { return true }
        guard isChunked else {
            let destination = node.store.memory.bytes(of: record) + shape.bodyOffset + received
            destination.copyMemory(from: start, byteCount: payload.count)
            received += payload.count
            return true
        }
        appendToChunks(payload, of: record, shape, in: node)
        return true
    }

    /// Copies part of a large body into its chunks, allocating each chunk when its first byte arrives. If
    /// `isWrittenAsItComes`, each chunk is journaled as soon as it is complete.
    private mutating func appendToChunks(
        _ payload: UnsafeRawBufferPointer, of record: RecordPosition, _ shape: MessageRecord.Shape, in node: Node
    ) {
        guard let start = payload.baseAddress else { return }
        var copiedBytes = 0
        while copiedBytes < payload.count {
            let index = received / Limits.chunkBytes
            let offset = received % Limits.chunkBytes
            let size = MessageRecord.chunkBytes(index, of: bodyBytes)
            var chunk = MessageRecord.chunk(index, of: node.store.memory.bytes(of: record), shape)
            let memory = chunk.memory ?? node.store.memory.allocate(size)
            chunk.memory = memory
            let count = min(payload.count - copiedBytes, size - offset)
            (node.store.memory.bytes(of: memory) + offset).copyMemory(from: start + copiedBytes, byteCount: count)
            copiedBytes += count
            received += count
            let isChunkComplete = offset + count == size
            if isChunkComplete, isWrittenAsItComes {
                chunk.location = node.store.bodies.journalChunk(memory, index, byteCount: size, of: bodyID)
            }
            MessageRecord.setChunk(index, to: chunk, of: node.store.memory.bytes(of: record), shape)
        }
    }

    /// The memory allocated so far for the record and its chunks. A body without chunks counts in full from the start,
    /// because the record reserves space for it.
    var heldBytes: Int {
        guard let header else { return 0 }
        let recordBytes = MessageRecord.byteCount(
            key: key.count, header: header.count, body: bodyBytes, isChunked: isChunked)
        guard isChunked else { return recordBytes }
        return recordBytes + min(bodyBytes, MessageRecord.chunkCount(received) * Limits.chunkBytes)
    }

    /// The assembled message. It is valid only once `isWhole` is true.
    var message: PublishedMessage {
        PublishedMessage(
            record: record, bodyBytes: bodyBytes, isPersistent: isPersistent, lifetime: lifetime,
            isMandatory: isMandatory)
    }

    /// Routes the complete message, with any `CC` and `BCC` keys added to `route`, and returns it ready for
    /// `Node.publish`.
    func publish(on route: CachedRoute) -> Publish {
        let header = header ?? []
        let route = route.including(copies, header: header)
        return Publish(message: message, route: route, queues: header.withUnsafeBytes { route.queues(for: $0) })
    }

    /// Frees an incomplete message.
    func abandon(in node: Node) {
        if let record { node.store.release(record) }
    }
}
