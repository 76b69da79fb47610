internal import WarrenAMQP
internal import WarrenJournal
internal import WarrenManagementModel

/// Reads messages from the head of a classic queue for the management API, a limited amount per tick.
final class ClassicFetch {
    /// The bytes that each message counts for in addition to its body, so that even empty messages use up a tick's
    /// budget.
    private static let messageOverheadBytes = 256

    private let queue: Queue
    private let classic: ClassicQueue
    private let count: Int
    private let mode: AckMode
    /// The most bytes of each body to return; nil for whole bodies.
    private let truncate: Int?
    private var entriesToRequeue: [QueueEntry] = []
    private(set) var messages: [FetchedMessage] = []
    private var fetchedBytes = 0

    init(_ classic: ClassicQueue, count: Int, mode: AckMode, truncate: Int?) {
        self.classic = classic
        queue = classic.queue
        self.count = count
        self.mode = mode
        self.truncate = truncate.map { max(0, $0) }
    }

    /// Reads and settles the messages. `completed` is called with them on the loop.
    func begin(
        in node: Node, _ completed: @escaping (Result<[FetchedMessage], ProtocolException>) -> Void
    ) {
        // Start with an ordinary `get` and put its message back. The `get` marks the queue as used, and is only
        // answered once the first message can be taken.
        node.request(.get(queue: queue.name, noAck: false), in: queue.virtualHost.name) { [self] answer in
            switch answer {
            case .got(let first, let source):
                source.putBack(first)
                fetchAll(in: node, completed)
            case .failed(let exception): completed(.failure(exception))
            // The queue has no message to give.
            default: completed(.success([]))
            }
        }
    }

    /// Reads the first batch of messages now, and any others in later ticks.
    private func fetchAll(in node: Node, _ completed: @escaping (Result<[FetchedMessage], ProtocolException>) -> Void) {
        let isComplete = fetchSome(in: node)
        if isComplete { return completed(.success(messages)) }
        node.scheduleTask(
            .control { [self] node in
                let isFinished = fetchSome(in: node)
                guard isFinished else { return false }
                completed(.success(messages))
                return true
            })
    }

    /// Reads as many messages as one tick allows, and returns whether all messages have been read and settled.
    func fetchSome(in node: Node) -> Bool {
        var sliceBytesLeft = Limits.outboundBytesPerTick
        // Stop early after a disk failure or during shutdown, because pending reads would never complete. Also stop if
        // the queue was deleted or another node now leads it.
        let mustStop = node.store.failure != nil || node.isShuttingDown || queue.isDeleted || !queue.isLocal
        while !mustStop, messages.count < count, fetchedBytes < Limits.fetchedBodyBytes {
            guard let entry = classic.popFirst() else {
                // The queue gave no message although it may have some: the next one is still being read from the
                // journal, or expired messages used up this tick's budget. Then try again in the next tick.
                // But do not wait for a queue that is held back while a new mirror synchronises. That mirror may itself
                // be waiting for the messages that this fetch has taken.
                if classic.readyCount > 0, !classic.isHeldBack { return false }
                break
            }
            // If part of the body must first be read from the disk, try again in a later tick.
            guard node.hasBody(entry, upTo: truncate) else {
                queue.putBack(entry)
                return false
            }
            let message = node.message(entry, in: queue, truncate: truncate)
            messages.append(message)
            fetchedBytes += message.payload.count
            countAndSettle(entry, in: node)
            sliceBytesLeft -= message.payload.count + Self.messageOverheadBytes
            if sliceBytesLeft <= 0 { return false }
        }
        requeueHeldEntries()
        return true
    }

    /// Requeues the messages that `mode` leaves in the queue. They are held until the end so that none is read twice.
    private func requeueHeldEntries() {
        queue.pendingGets -= entriesToRequeue.count
        for entry in entriesToRequeue { queue.requeue(entry) }
        entriesToRequeue = []
    }

    /// Counts a message that has been read. Then removes it, or holds it to be requeued at the end, as `mode` asks.
    private func countAndSettle(_ entry: QueueEntry, in node: Node) {
        if entry.isRedelivered {
            queue.counters.redeliver &+= 1
            node.statistics.messages.redeliver &+= 1
        }
        switch mode {
        case .remove, .rejectRemove:
            queue.counters.getNoAck &+= 1
            node.statistics.messages.getNoAck &+= 1
            if mode == .remove { node.drop(entry, of: queue) } else { node.reject(entry, of: queue) }
        case .requeue, .rejectRequeue:
            queue.counters.get &+= 1
            node.statistics.messages.get &+= 1
            node.noteDelivered(entry, of: queue)
            entriesToRequeue.append(entry)
            // Count the message as taken, so that a mirror that joins before it is put back knows that it lacks a
            // message.
            queue.pendingGets += 1
        }
    }
}

extension Node {
    /// Whether the first `limit` bytes of a body are in memory; if not, this starts reading a missing chunk from disk.
    fileprivate func hasBody(_ entry: QueueEntry, upTo limit: Int?) -> Bool {
        let shape = store.shape(of: entry.record)
        guard shape.isChunked else { return true }
        let wantedBytes = min(shape.bodyBytes, limit ?? shape.bodyBytes)
        for index in 0..<MessageRecord.chunkCount(wantedBytes) {
            let chunkInMemory = store.bodies.chunkMemory(index, of: entry.record, shape, ready: { _ in })
            if chunkInMemory == nil { return false }
        }
        return true
    }

    /// Describes a message for the management API, with at most `truncate` bytes of its body. Those bytes must already
    /// be in memory.
    func message(_ entry: QueueEntry, in queue: Queue, truncate: Int?) -> FetchedMessage {
        let bytes = UnsafeRawPointer(store.memory.bytes(of: entry.record))
        let shape = MessageRecord.shape(of: bytes)
        let destination = PublishMethod(
            key: UnsafeRawBufferPointer(start: bytes + shape.keyOffset, count: shape.keyBytes))
        let header = UnsafeRawBufferPointer(start: bytes + shape.headerOffset, count: shape.headerBytes)
        let wantedBytes = min(shape.bodyBytes, truncate ?? shape.bodyBytes)
        let payload = copyBody(of: bytes, shape, count: wantedBytes)
        // The header was validated when the message was published.
        let properties = (try? ContentHeader(decoding: header))?.properties
        return FetchedMessage(
            exchange: destination.map { String(decoding: $0.exchange, as: UTF8.self) } ?? "",
            routingKey: destination.map { String(decoding: $0.routingKey, as: UTF8.self) } ?? "",
            redelivered: entry.isRedelivered, payload: payload, payloadBytes: shape.bodyBytes,
            properties: properties?.json ?? [:], messagesLeft: queue.readyCount)
    }

    /// The first `wantedBytes` bytes of a message's body.
    private func copyBody(of bytes: UnsafeRawPointer, _ shape: MessageRecord.Shape, count wantedBytes: Int) -> [UInt8] {
        var payload: [UInt8] = []
        payload.reserveCapacity(wantedBytes)
        if shape.isChunked {
            while payload.count < wantedBytes {
                let index = payload.count / Limits.chunkBytes
                // `hasBody` has made sure that this chunk is in memory.
                guard let chunk = MessageRecord.chunk(index, of: bytes, shape).memory else { break }
                let partBytes = min(Limits.chunkBytes, wantedBytes - payload.count)
                payload += UnsafeRawBufferPointer(
                    start: UnsafeRawPointer(store.memory.bytes(of: chunk)), count: partBytes)
            }
        } else {
            payload += UnsafeRawBufferPointer(start: bytes + shape.bodyOffset, count: wantedBytes)
        }
        return payload
    }
}
