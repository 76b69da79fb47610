internal import DequeModule
internal import WarrenAMQP
internal import WarrenJournal

/// The frames and messages that one end of a relay has yet to send. They wait here in order until the other end has
/// room. A message is turned into frames only when it is sent.
struct RelayOutbox: ~Copyable {
    private struct Content {
        let record: RecordPosition
        let channel: UInt16
        let queues: [UInt64]
        let kind: PublishKind
        /// How many bytes of the body have been written to `staged` as frames.
        var stagedBodyBytes = 0
        /// Whether the method and header frames have been written to `staged`.
        var hasBegun = false

        /// The bytes of memory that the queue ids use.
        var idBytes: Int { queues.count * MemoryLayout<UInt64>.stride }
    }

    private enum Item {
        case frames([UInt8])
        case content(Content)
    }

    private var items = Deque<Item>()
    /// Frames that are being sent: the first `stagedUsed` bytes have been sent.
    private var staged: [UInt8] = []
    private var stagedUsed = 0
    private var contentBytes = 0
    private var idBytes = 0
    private var frameBytes = 0
    /// Whether sending waits for a chunk of a large body to be read from disk.
    private var isFetching = false

    /// The estimated bytes that a message takes besides its body.
    private static let overheadBytes = 256

    /// The approximate number of bytes waiting to be sent.
    var byteCount: Int { contentBytes + idBytes + frameBytes + staged.count - stagedUsed }
    /// The bytes of memory that the frames and queue ids use. Messages that are not staged yet do not count.
    var residentBytes: Int { idBytes + frameBytes + staged.count }
    var isEmpty: Bool { items.isEmpty && stagedUsed == staged.count }

    /// Appends encoded frames. They are merged into the last item if that also consists of frames.
    mutating func append(_ frames: some Collection<UInt8>) {
        frameBytes += frames.count
        guard case .frames(var lastFrames)? = items.last else { return items.append(.frames(Array(frames))) }
        // Take the buffer out of `items` first, so that appending to it does not trigger copy-on-write.
        items[items.count - 1] = .frames([])
        lastFrames += frames
        items[items.count - 1] = .frames(lastFrames)
    }

    mutating func append(_ method: some MethodPayload, on channel: UInt16) {
        var writer = WireWriter(capacity: 64)
        writer.writeMethodFrame(method, channel: channel)
        append(writer.bytes)
    }

    /// Appends a message, and takes over one reference to the record.
    mutating func append(
        _ record: RecordPosition, bodyBytes: Int, for queues: [UInt64], on channel: UInt16,
        kind: PublishKind = .ordinary
    ) {
        let content = Content(record: record, channel: channel, queues: queues, kind: kind)
        contentBytes += bodyBytes + Self.overheadBytes
        idBytes += content.idBytes
        items.append(.content(content))
    }

    /// Removes and returns up to `limit` bytes. If a chunk of a body must first be read from disk, `ready` is called
    /// when that read completes.
    mutating func dequeue(_ limit: Int, in node: Node, ready: @escaping () -> Void) -> [UInt8] {
        while staged.count - stagedUsed < limit, !isFetching {
            guard stageNextItem(in: node, ready: ready) else { break }
        }
        let count = min(limit, staged.count - stagedUsed)
        let bytes = Array(staged[stagedUsed..<stagedUsed + count])
        stagedUsed += count
        if stagedUsed == staged.count {
            // Reuse a small buffer, but do not let an idle relay hold on to a large one.
            staged.removeAll(keepingCapacity: staged.count < Limits.idleOutboundBytes)
            stagedUsed = 0
        }
        return bytes
    }

    /// Moves the next item, or a part of it, to `staged`. Returns false if there is no item, or if it must be read from
    /// disk first.
    private mutating func stageNextItem(in node: Node, ready: @escaping () -> Void) -> Bool {
        guard let item = items.first else { return false }
        switch item {
        case .frames(let bytes):
            frameBytes -= bytes.count
            if staged.isEmpty { staged = bytes } else { staged += bytes }
            items.removeFirst()
        case .content(var content):
            let isDone = stageNextFrames(of: &content, in: node, ready: ready)
            if isDone {
                let shape = node.store.shape(of: content.record)
                contentBytes -= shape.bodyBytes + Self.overheadBytes
                idBytes -= content.idBytes
                node.store.release(content.record)
                items.removeFirst()
            } else {
                items[0] = .content(content)
                return !isFetching
            }
        }
        return true
    }

    /// Stages one body frame of a message, preceded by its method and header frames on the first call. Returns whether
    /// the message is now complete. If the next chunk of the body is only on disk, starts reading it and sets
    /// `isFetching` instead.
    private mutating func stageNextFrames(of content: inout Content, in node: Node, ready: @escaping () -> Void) -> Bool
    {
        let bytes = UnsafeRawPointer(node.store.memory.bytes(of: content.record))
        let shape = MessageRecord.shape(of: bytes)
        if !content.hasBegun {
            content.hasBegun = true
            stageMethodAndHeader(of: content, record: bytes, shape)
        }
        guard content.stagedBodyBytes < shape.bodyBytes else { return true }
        var count = min(Int(Limits.frameMax) - FrameHeader.overhead, shape.bodyBytes - content.stagedBodyBytes)
        let source: UnsafeRawPointer
        if shape.isChunked {
            let offsetInChunk = content.stagedBodyBytes % Limits.chunkBytes
            let index = content.stagedBodyBytes / Limits.chunkBytes
            guard let chunk = node.store.bodies.chunkMemory(index, of: content.record, shape, ready: { _ in ready() })
            else {
                isFetching = true
                return false
            }
            count = min(count, Limits.chunkBytes - offsetInChunk)
            source = UnsafeRawPointer(node.store.memory.bytes(of: chunk)) + offsetInChunk
        } else {
            source = bytes + shape.bodyOffset + content.stagedBodyBytes
        }
        stageBodyFrame(UnsafeRawBufferPointer(start: source, count: count), on: content.channel)
        content.stagedBodyBytes += count
        return content.stagedBodyBytes == shape.bodyBytes
    }

    private mutating func stageBodyFrame(_ body: UnsafeRawBufferPointer, on channel: UInt16) {
        var writer = WireWriter(capacity: body.count + FrameHeader.overhead)
        writer.writeFrame(.body, channel: channel) { $0.write(body) }
        staged += writer.bytes
    }

    /// Stages the two frames that come before a message's body.
    private mutating func stageMethodAndHeader(
        of content: Content, record: UnsafeRawPointer, _ shape: MessageRecord.Shape
    ) {
        var writer = WireWriter()
        let key = UnsafeRawBufferPointer(start: record + shape.keyOffset, count: shape.keyBytes)
        writer.writeFrame(.method, channel: content.channel) {
            RelayPublish.encode(key: key, queues: content.queues, kind: content.kind, into: &$0)
        }
        writer.writeFrame(.header, channel: content.channel) {
            $0.write(UnsafeRawBufferPointer(start: record + shape.headerOffset, count: shape.headerBytes))
        }
        staged += writer.bytes
    }

    /// Lets `dequeue` continue, now that the chunk of a large body that it was waiting for has been read from disk.
    mutating func fetched() { isFetching = false }

    /// Drops everything. Returns how many messages were not sent completely, by channel number.
    mutating func discard(in node: Node) -> [UInt16: Int] {
        var messageCounts: [UInt16: Int] = [:]
        while let item = items.popFirst() {
            if case .content(let content) = item {
                node.store.release(content.record)
                messageCounts[content.channel, default: 0] += 1
            }
        }
        staged = []
        stagedUsed = 0
        contentBytes = 0
        idBytes = 0
        frameBytes = 0
        return messageCounts
    }
}
