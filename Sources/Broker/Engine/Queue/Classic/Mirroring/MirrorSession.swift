internal import DequeModule
internal import WarrenBasics
internal import WarrenJournal

/// The leader's session with one mirror: the operations that are still to be sent, in order, and the last one that the
/// mirror has acknowledged.
final class MirrorSession {
    /// An operation that has not been sent.
    struct Item {
        enum Content {
            /// A new message. The item holds one reference to the record.
            case message(RecordPosition, sequence: UInt64, wallExpiry: UInt64, flags: UInt8)
            case ended([UInt64])
            case endedRanges([ClosedRange<UInt64>])
            case delivered(UInt64)
        }

        let operation: UInt64
        let content: Content
        let byteCount: Int
    }

    enum Phase {
        /// The mirror is not up yet.
        case waiting
        /// The mirror has been asked which messages it lacks.
        case comparing
        /// The messages that the mirror lacks are being read from the leader's disk.
        case fetching
        case streaming
    }

    let node: UInt32
    let number: UInt64
    /// The leader's metadata index when the session began. The mirror handles the session's frames only once it has
    /// applied the metadata up to this index.
    let index: UInt64
    var phase = Phase.waiting
    /// Whether confirms wait for the mirror: it is in sync, or is about to be.
    var isAwaitedByConfirms: Bool
    /// All operations up to this one have been acknowledged by the mirror.
    private(set) var acknowledged: UInt64
    /// Whether the mirror has acknowledged anything in this session. Until then it may not know that it is a mirror,
    /// and may hold an old copy of the queue.
    private(set) var hasAnswered = false
    /// How many heartbeats the leader's node had sent when the session began; nil once the mirror has sent any frame.
    var silentSinceHeartbeat: UInt64?
    /// Whether the mirror has answered an earlier session, and so knows that it is a mirror. If it falls behind,
    /// publishers are then paused instead of the session being closed.
    var hasAnsweredEarlierSession = false
    /// The operation that a new mirror must acknowledge to be in sync; nil until confirms start to wait for the mirror.
    var inSyncOperation: UInt64?
    /// The number of messages from before the mirror joined that are still in the queue. As long as there are any, the
    /// mirror is not in sync.
    var olderMessageCount = 0
    /// The highest arrival number that a message counted in `olderMessageCount` can have.
    var lastArrivalBeforeJoin: UInt64 = 0
    private var items = Deque<Item>()
    /// The approximate number of bytes waiting to be sent.
    private(set) var waitingBytes = 0
    /// The operations that have been sent but not acknowledged, with their sizes in bytes.
    private var inFlight = Deque<(operation: UInt64, bytes: Int)>()
    private var inFlightBytes = 0
    /// The index of the next chunk to send of the first message in `items`; 0 if none of its chunks has been sent.
    private var nextChunk = 0
    /// Whether the first item is a chunked message that has been sent in part.
    private var isMessagePartlySent = false
    private var isFetchingChunk = false

    /// The estimated bytes that an item takes besides its content.
    private static let overheadBytes = 64
    /// A record with a chunked body holds the body's id instead of the body. This is the size of that id.
    private static let bodyIDBytes = 8

    /// Creates a session. If confirms wait for the mirror, it must acknowledge every operation. Otherwise it is a new
    /// mirror and is sent only the operations after `operation`, so the earlier ones count as acknowledged.
    init(node: UInt32, number: UInt64, index: UInt64, isAwaitedByConfirms: Bool, after operation: UInt64) {
        self.node = node
        self.number = number
        self.index = index
        self.isAwaitedByConfirms = isAwaitedByConfirms
        acknowledged = isAwaitedByConfirms ? 0 : operation
    }

    /// Whether the mirror lacks messages from before it joined.
    var isBehind: Bool { olderMessageCount > 0 }

    /// Queues an operation for sending. `byteCount` is the approximate size of its content.
    func append(_ operation: UInt64, _ content: Item.Content, byteCount: Int) {
        items.append(Item(operation: operation, content: content, byteCount: byteCount + Self.overheadBytes))
        waitingBytes += byteCount + Self.overheadBytes
    }

    /// Queues the messages that the mirror lacks ahead of all other operations, all under the number `operation`.
    func prepend(_ contents: [(content: Item.Content, byteCount: Int)], as operation: UInt64) {
        for (content, byteCount) in contents.reversed() {
            items.prepend(Item(operation: operation, content: content, byteCount: byteCount + Self.overheadBytes))
            waitingBytes += byteCount + Self.overheadBytes
        }
    }

    /// Records that the mirror has acknowledged everything up to `operation`. `latestOperation` is the leader's latest
    /// one, and serves only as a check: an acknowledgement beyond it is ignored, and false is returned.
    func acknowledge(_ operation: UInt64, through latestOperation: UInt64) -> Bool {
        guard operation <= latestOperation else { return false }
        hasAnswered = true
        acknowledged = max(acknowledged, operation)
        while let first = inFlight.first, first.operation <= operation {
            inFlight.removeFirst()
            inFlightBytes -= first.bytes
        }
        return true
    }

    /// Counts all operations that have been sent as acknowledged. If nothing is waiting to be sent, that is every
    /// operation up to the leader's `latestOperation`.
    func acknowledgeSent(through latestOperation: UInt64) {
        guard phase == .streaming else { return }
        var lastSentOperation = latestOperation
        if let firstUnsent = items.first {
            // `max` prevents an underflow, because the leader prepends missing messages as operation 0.
            lastSentOperation = max(firstUnsent.operation, 1) - 1
        }
        acknowledged = max(acknowledged, lastSentOperation)
    }

    /// Bytes that the mirror has not acknowledged.
    var backlog: Int { waitingBytes + inFlightBytes }
    /// Whether the next operation can be sent now: it is numbered below `limit`, it does not wait for a disk read, and
    /// the mirror does not have too many unacknowledged bytes.
    func maySend(below limit: UInt64) -> Bool {
        guard phase == .streaming, let nextItem = items.first, nextItem.operation < limit, !isFetchingChunk else {
            return false
        }
        // Finish a partly sent message even if the window is full, because the mirror acknowledges it only once it
        // has all its chunks.
        return inFlightBytes < Limits.mirrorWindowBytes || isMessagePartlySent
    }

    /// Encodes the next operations that are numbered below `limit`, as many as fit into about one frame, and counts
    /// them as in flight. If a chunk must first be read from disk, stops there and calls `ready` when it has been read.
    func write(below limit: UInt64, into bytes: inout [UInt8], in node: Node, ready: @escaping () -> Void) {
        let start = bytes.count
        while bytes.count - start < Limits.relayPieceBytes, let item = items.first, item.operation < limit {
            let itemStart = bytes.count
            let isComplete = write(item, into: &bytes, in: node, ready: ready)
            let writtenBytes = bytes.count - itemStart
            inFlightBytes += writtenBytes
            inFlight.append((item.operation, writtenBytes))
            guard isComplete else { return }
            items.removeFirst()
            waitingBytes -= item.byteCount
        }
    }

    /// Encodes an operation, or the next part of it, and returns whether it is complete. Only a message with a chunked
    /// body takes several calls. `ready` is called when a chunk that was missing has been read from disk.
    private func write(_ item: Item, into bytes: inout [UInt8], in node: Node, ready: @escaping () -> Void) -> Bool {
        func writeOperationHeader(_ kind: MirrorOperation.Kind) {
            bytes.appendNumber(item.operation)
            bytes.append(kind.rawValue)
        }
        switch item.content {
        case .ended(let sequences):
            writeOperationHeader(.ended)
            bytes.appendNumber(UInt32(sequences.count))
            for sequence in sequences { bytes.appendNumber(sequence) }
        case .endedRanges(let ranges):
            for range in ranges {
                writeOperationHeader(.endedRange)
                bytes.appendNumber(range.lowerBound)
                bytes.appendNumber(range.upperBound)
            }
        case .delivered(let lastArrivalNumber):
            writeOperationHeader(.delivered)
            bytes.appendNumber(lastArrivalNumber)
        case .message(let record, let sequence, let wallExpiry, let flags):
            let memory = UnsafeRawPointer(node.store.memory.bytes(of: record))
            let shape = MessageRecord.shape(of: memory)
            if !isMessagePartlySent {
                writeOperationHeader(.message)
                // For a chunked message, leave out the body's id; see `MirrorOperation.Kind.message`.
                let count = shape.journaledBytes - (shape.isChunked ? Self.bodyIDBytes : 0)
                MirrorOperation.Message(sequence: sequence, wallExpiry: wallExpiry, flags: flags, size: count)
                    .encode(into: &bytes)
                bytes += UnsafeRawBufferPointer(start: memory + MessageRecord.memoryBytes, count: count)
                isMessagePartlySent = shape.isChunked
            }
            if shape.isChunked {
                // Write only one chunk per call, because a chunk fills about one frame.
                guard let chunk = nextChunkBytes(of: record, shape, in: node, ready: ready) else { return false }
                writeOperationHeader(.chunk)
                bytes.appendNumber(UInt32(chunk.count))
                bytes += chunk
                let wasLastChunk = advanceChunk(of: shape)
                guard wasLastChunk else { return false }
            }
            node.store.release(record)
        }
        return true
    }

    /// Returns the next chunk of a message's body, or nil if the chunk must first be read from disk. In that case
    /// `ready` is called when the read completes.
    private func nextChunkBytes(
        of record: RecordPosition, _ shape: MessageRecord.Shape, in node: Node, ready: @escaping () -> Void
    ) -> UnsafeRawBufferPointer? {
        guard let chunk = node.store.bodies.chunkMemory(nextChunk, of: record, shape, ready: { _ in ready() }) else {
            isFetchingChunk = true
            return nil
        }
        let count = MessageRecord.chunkBytes(nextChunk, of: shape.bodyBytes)
        return UnsafeRawBufferPointer(start: node.store.memory.bytes(of: chunk), count: count)
    }

    /// Counts a chunk as written. Returns whether it was the message's last one.
    private func advanceChunk(of shape: MessageRecord.Shape) -> Bool {
        nextChunk += 1
        guard nextChunk == shape.chunkCount else { return false }
        nextChunk = 0
        isMessagePartlySent = false
        return true
    }

    /// Called when the chunk that the session waited for has been read from disk. Allows sending again.
    func chunkWasRead() { isFetchingChunk = false }

    /// Ends the session: discards the unsent operations, and releases the messages among them.
    func end(in node: Node) {
        while let item = items.popFirst() {
            if case .message(let record, _, _, _) = item.content { node.store.release(record) }
        }
        waitingBytes = 0
        inFlight.removeAll()
        inFlightBytes = 0
    }
}
