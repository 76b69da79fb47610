internal import WarrenAMQP
internal import WarrenBasics
internal import WarrenJournal

/// How much has been sent of a large message body that takes several ticks. The channel sends nothing else meanwhile,
/// because no other frame may come between the frames of a message (AMQP 0-9-1 §4.2.6).
struct BodyCursor {
    /// The message's record. It is retained, so that an early acknowledgement does not free the record.
    let record: RecordPosition
    let shape: MessageRecord.Shape
    var sent = 0
    /// Whether the next chunk of the body is being read back from the disk.
    var isFetching = false
}

/// Sends messages to the client with `basic.deliver`, `basic.get-ok` and `basic.return`.
extension Channel {
    /// The number of bytes that a frame adds to its payload: 1 for the type, 2 for the channel, 4 for the size and 1
    /// for the end marker.
    private static var framingBytes: Int { 8 }
    /// The size in bytes of the fixed fields of `basic.deliver`: 4 for the method id, 8 for the delivery tag and 1 for
    /// the redelivered flag.
    private static var deliverFixedBytes: Int { 13 }

    /// Writes `basic.deliver` and the content of a message that was just taken from the consumer's queue, and records
    /// the delivery. The frames are copied straight from the stored record, because this runs for every message.
    @inline(__always)
    func deliver(_ entry: QueueEntry, from queue: Queue, to consumer: Consumer) {
        // Read the unowned reference only once, because each read costs a retain and a release.
        let node: Node = node
        lastDeliveryTag &+= 1
        let isRedelivered = entry.isRedelivered
        let bytes = UnsafeRawPointer(node.store.memory.bytes(of: entry.record))
        let shape = MessageRecord.shape(of: bytes)

        // Reserve buffer space once for the method frame, the header frame and, if the body fits into one frame, the
        // body frame.
        let tagBytes = consumer.encodedTag.count
        let exchangeAndKeyBytes = MessageRecord.visibleKeyBytes(of: bytes, shape)
        let methodBytes = tagBytes &+ exchangeAndKeyBytes &+ Self.deliverFixedBytes
        let isOneFrame = shape.bodyBytes <= Int(connection.frameMax) - Self.framingBytes && !shape.isChunked
        let bodyFrameBytes = isOneFrame && shape.bodyBytes > 0 ? shape.bodyBytes &+ Self.framingBytes : 0
        let methodAndHeaderBytes = methodBytes &+ shape.headerBytes &+ 2 * Self.framingBytes
        var frames = connection.outbound.append(size: methodAndHeaderBytes &+ bodyFrameBytes)
        beginFrame(&frames, .method, methodBytes)
        frames.write(BasicDeliver.id.rawValue, .big)
        // The base address is not nil, because an encoded tag contains at least its length byte.
        consumer.encodedTag.withUnsafeBytes { frames.write(from: $0.baseAddress.unsafelyUnwrapped, count: tagBytes) }
        frames.write(lastDeliveryTag, .big)
        frames.write(isRedelivered ? 1 as UInt8 : 0)
        frames.write(from: bytes + shape.keyOffset, count: exchangeAndKeyBytes)
        frames.write(FrameEnd.octet)
        beginFrame(&frames, .header, shape.headerBytes)
        frames.write(from: bytes + shape.headerOffset, count: shape.headerBytes)
        frames.write(FrameEnd.octet)
        if bodyFrameBytes > 0 {
            beginFrame(&frames, .body, shape.bodyBytes)
            frames.write(from: bytes + shape.bodyOffset, count: shape.bodyBytes)
            frames.write(FrameEnd.octet)
        } else if shape.bodyBytes > 0 {
            // The body needs several frames, and perhaps several ticks.
            sendBody(entry.record, shape)
        }
        // Sending the body ends the channel if reading it from the disk fails.
        guard phase == .open else { return queue.requeue(entry) }
        node.noteDirty(connection)
        recordDelivery(entry, from: queue, to: consumer, isAutomaticAck: consumer.isAutomaticAck, in: node)
    }

    /// Delivers a message that was relayed by a node which has since gone down. No node would deliver it later, so it
    /// is sent even if the outbound buffer is full. If a long body is being sent on this channel, the delivery is
    /// queued behind it, because their frames must not be interleaved (AMQP 0-9-1 §4.2.6).
    func deliverLast(_ entry: QueueEntry, to consumer: Consumer) {
        guard sending == nil else { return lastDeliveries.append((entry, consumer, consumer.queue)) }
        deliver(entry, from: consumer.queue, to: consumer)
    }

    /// Writes a frame's header. The caller writes the payload and the end marker.
    @inline(__always)
    private func beginFrame(_ frames: inout ByteWriter, _ type: FrameType, _ payloadBytes: Int) {
        frames.write(type.rawValue)
        frames.write(number, .big)
        frames.write(UInt32(truncatingIfNeeded: payloadBytes), .big)
    }

    /// Records a delivery. With automatic acknowledgement it is settled at once. Otherwise it is held until the client
    /// settles it.
    @inline(__always)
    private func recordDelivery(
        _ entry: QueueEntry, from queue: Queue, to consumer: Consumer?, isAutomaticAck: Bool, in node: Node
    ) {
        if node.topology.isTracing { node.firehose.delivered(entry, from: queue, on: self) }
        if entry.isRedelivered {
            queue.counters.redeliver &+= 1
            node.statistics.messages.redeliver &+= 1
            counters.redeliver &+= 1
        }
        if isAutomaticAck {
            // Without a consumer this is a `basic.get`, which `countGet` has counted already.
            if consumer != nil {
                node.statistics.messages.deliverNoAck &+= 1
                counters.deliverNoAck &+= 1
            }
            node.acknowledge(entry, of: queue)
            return
        }
        countUnacked(entry, from: queue, to: consumer, in: node)
        node.noteDelivered(entry, of: queue)
        var heldEntry = node.store.entryToHold(entry)
        // For a mirrored queue, mark the delivery with this node's current term as leader. After a change of leader the
        // mark no longer matches, which shows that the delivery is stale.
        heldEntry.flags |= queue.termFlag
        let nowSeconds = UInt32(truncatingIfNeeded: node.now.nanoseconds / 1_000_000_000)
        unacked.append(
            UnackedDelivery(
                tag: lastDeliveryTag, entry: heldEntry, queue: Unmanaged.passUnretained(queue),
                consumer: consumer.map { Unmanaged.passUnretained($0) },
                deliveredAt: nowSeconds))
    }

    /// Adds an unacknowledged delivery to the counts of its queue, its consumer and this channel.
    @inline(__always)
    private func countUnacked(_ entry: QueueEntry, from queue: Queue, to consumer: Consumer?, in node: Node) {
        // A delivery that was relayed from the queue's home on another node is counted separately.
        if !entry.isRelayed {
            queue.unackedCount &+= 1
            queue.unackedBytes &+= Int(entry.bodyBytes)
            queue.unackedPersistentBytes &+= entry.persistentBytes
        } else {
            queue.relayedUnacked &+= 1
        }
        if let consumer {
            node.statistics.messages.deliver &+= 1
            counters.deliver &+= 1
            consumer.unacked &+= 1
            // A relayed delivery counts against the channel-wide prefetch on the queue's home node, not here. The test
            // uses `relay`, as settling does, because `isRelayed` also becomes true if a held delivery is `disowned`.
            if entry.relay == nil { channelUnacked &+= 1 }
        }
    }

    /// Answers `basic.get` with a message. If the channel may send nothing more (`isMuted`), the message is put back.
    func sendGetOK(_ entry: QueueEntry, from queue: Queue, noAck: Bool) {
        if isMuted { return queue.putBack(entry) }
        lastDeliveryTag &+= 1
        let bytes = UnsafeRawPointer(node.store.memory.bytes(of: entry.record))
        let shape = MessageRecord.shape(of: bytes)
        let exchangeAndKeyBytes = MessageRecord.visibleKeyBytes(of: bytes, shape)
        connection.outbound.writeFrame(.method, channel: number) { writer in
            writer.write(BasicGetOK.id.rawValue)
            writer.write(lastDeliveryTag)
            writer.write(entry.isRedelivered ? 1 as UInt8 : 0)
            writer.write(UnsafeRawBufferPointer(start: bytes + shape.keyOffset, count: exchangeAndKeyBytes))
            writer.write(UInt32(clamping: queue.readyCount))
        }
        sendContent(entry.record, bytes, shape)
        countGet(from: queue, noAck: noAck)
        // The queue may have been deleted while a long body delayed the answer. The delivery does not retain its queue,
        // so the topology must keep the queue alive.
        if queue.isDeleted, !noAck { node.topology.keepUntilSettled(queue) }
        recordDelivery(entry, from: queue, to: nil, isAutomaticAck: noAck, in: node)
    }

    private func countGet(from queue: Queue, noAck: Bool) {
        if noAck {
            queue.counters.getNoAck &+= 1
            node.statistics.messages.getNoAck &+= 1
            counters.getNoAck &+= 1
        } else {
            queue.counters.get &+= 1
            node.statistics.messages.get &+= 1
            counters.get &+= 1
        }
    }

    /// Returns an unroutable mandatory message to its publisher (AMQP 0-9-1 §1.8.3.8; 312 NO_ROUTE).
    func sendReturn(_ record: RecordPosition) {
        if isMuted { return }
        let bytes = UnsafeRawPointer(node.store.memory.bytes(of: record))
        let shape = MessageRecord.shape(of: bytes)
        let exchangeAndKeyBytes = MessageRecord.visibleKeyBytes(of: bytes, shape)
        connection.outbound.writeFrame(.method, channel: number) { writer in
            writer.write(BasicReturn.id.rawValue)
            writer.write(ReplyCode.noRoute.rawValue)
            writer.writeShortString(ReplyCode.noRoute.name)
            writer.write(UnsafeRawBufferPointer(start: bytes + shape.keyOffset, count: exchangeAndKeyBytes))
        }
        sendContent(record, bytes, shape)
    }

    /// Sends the content header and the body of a stored message. `bytes` points to its record.
    private func sendContent(_ record: RecordPosition, _ bytes: UnsafeRawPointer, _ shape: MessageRecord.Shape) {
        connection.outbound.writeFrame(.header, channel: number) { writer in
            writer.write(UnsafeRawBufferPointer(start: bytes + shape.headerOffset, count: shape.headerBytes))
        }
        sendBody(record, shape)
        node.noteDirty(connection)
    }

    /// Sends as much of a body as fits into the outbound buffer now, and the rest in later ticks. The channel is
    /// suspended until the body is sent and the buffer has room again. It waits for room even after an empty body,
    /// because otherwise a client that never reads could fill the memory with replies.
    private func sendBody(_ record: RecordPosition, _ shape: MessageRecord.Shape) {
        node.store.memory.retain(record)
        sending = BodyCursor(record: record, shape: shape)
        // The connection's later flushes continue the bodies in this list. A body that ends at once is taken out again.
        connection.sendingBodies.append(self)
        continueBody()
        if sending == nil { connection.sendingBodies.removeAll { $0 === self } }
    }

    /// Called when the next chunk of the body has been read from the disk. The connection's next flush sends it.
    private func chunkWasRead() {
        // A closing channel continues too, because its `channel.close` is sent after the body.
        guard phase != .ended, sending != nil else { return }
        sending?.isFetching = false
        node.noteDirty(connection)
    }

    /// Writes frames of the body in `sending` while the outbound buffer has room. A very large body is stored in
    /// chunks, and the writing also stops at a chunk that must first be read from the disk.
    /// - Returns: Whether the channel can resume: the whole body is written and there is still room, or there is no
    ///   longer a body to send.
    @discardableResult
    func continueBody() -> Bool {
        guard var progress = sending else { return true }
        let bytes = UnsafeRawPointer(node.store.memory.bytes(of: progress.record))
        let maxPayloadBytes = Int(connection.frameMax) - Self.framingBytes
        while progress.sent < progress.shape.bodyBytes, connection.hasRoom {
            var count = min(maxPayloadBytes, progress.shape.bodyBytes - progress.sent)
            let source: UnsafeRawPointer
            if progress.shape.isChunked {
                let offset = progress.sent % Limits.chunkBytes
                guard let chunk = fetchCurrentChunk(of: progress) else {
                    progress.isFetching = true
                    break
                }
                count = min(count, Limits.chunkBytes - offset)
                source = UnsafeRawPointer(node.store.memory.bytes(of: chunk)) + offset
            } else {
                source = bytes + progress.shape.bodyOffset + progress.sent
            }
            connection.outbound.writeFrame(.body, channel: number) { writer in
                writer.write(UnsafeRawBufferPointer(start: source, count: count))
            }
            progress.sent += count
        }
        // A disk read above may have failed synchronously, which ends the channel and clears `sending`.
        guard sending != nil else { return true }
        let canResume = progress.sent == progress.shape.bodyBytes && connection.hasRoom
        if canResume {
            sending = nil
            node.store.release(progress.record)
        } else {
            sending = progress
        }
        return canResume
    }

    /// The chunk that holds the next bytes to send, or nil while it is being read from the disk.
    private func fetchCurrentChunk(of progress: BodyCursor) -> RecordPosition? {
        let offset = progress.sent % Limits.chunkBytes
        let index = progress.sent / Limits.chunkBytes
        // If memory is short, free the previous chunk now that it has been sent.
        if offset == 0, index > 0, node.store.isEvicting {
            node.store.bodies.evictChunk(index - 1, of: progress.record, progress.shape)
        }
        guard !progress.isFetching else { return nil }
        return node.store.bodies.chunkMemory(
            index, of: progress.record, progress.shape, ready: { [self] _ in chunkWasRead() })
    }
}
