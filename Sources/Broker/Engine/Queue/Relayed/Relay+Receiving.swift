internal import DequeModule
internal import WarrenAMQP
internal import WarrenManagementModel

/// Handles what the home sends on a relay.
extension Relay {
    /// The size of the class and method ids, with which the payload of every method frame begins.
    private static var methodIDBytes: Int { 4 }

    /// Handles one AMQP frame from the home. Header and body frames are ignored unless their channel is in the middle
    /// of receiving a message.
    func receive(_ frame: ParsedFrame) throws(ClusterFrame.Failure) {
        switch frame.type {
        case .heartbeat: return
        case .method:
            guard frame.payload.count >= Self.methodIDBytes else { throw .malformed }
            if frame.channel == 0 { return try receiveOnConnection(frame.payload) }
            // Frames for a closed or unknown channel are ignored.
            guard let channel = channels[frame.channel] else { return }
            try receiveMethod(frame.payload, on: channel)
        case .header:
            guard let channel = channels[frame.channel], channel.content != nil else { return }
            try receiveHeader(frame.payload, on: channel)
        case .body:
            guard let channel = channels[frame.channel], channel.content != nil else { return }
            guard channel.content?.assembly.header != nil else { throw .malformed }
            let fitsBodySize = channel.content?.assembly.append(frame.payload, in: node) == true
            guard fitsBodySize else { throw .malformed }
            finishIfWhole(channel)
        }
    }

    /// Handles a method on channel 0. Only `connection.close` matters, and it ends the relay.
    private func receiveOnConnection(_ payload: UnsafeRawBufferPointer) throws(ClusterFrame.Failure) {
        guard let method = try? Method.decode(payload) else { throw .malformed }
        guard case .connectionClose(let close) = method else { return }
        let exception = ProtocolException(close.replyCode, close.replyText)
        let client = connection
        lost()
        // The code `connectionForced` means that the home is stopping. Any other code is an error caused by the client.
        if exception.code != .connectionForced { client?.fail(exception) }
    }

    /// Handles a method frame on a channel. Methods that begin a message, and the relay's own `RelayMoved`, have their
    /// own decoders.
    private func receiveMethod(
        _ payload: UnsafeRawBufferPointer, on channel: RelayChannel
    ) throws(ClusterFrame.Failure) {
        guard let id = MethodID(payload: payload) else { throw .malformed }
        if let content = channel.content {
            // Only the closing of the channel may interrupt a message.
            guard id == ChannelClose.id || id == ChannelCloseOK.id else { throw .malformed }
            content.assembly.abandon(in: node)
            channel.content = nil
        }
        if id == BasicDeliver.id || id == BasicGetOK.id { return try beginContent(payload, id, on: channel) }
        if id == RelayMoved.id { return try receiveMoved(payload, on: channel) }
        guard let method = try? Method.decode(payload) else { throw .malformed }
        if channel.isClosing { handleWhileClosing(method, on: channel) } else { try handle(method, on: channel) }
    }

    /// Completes the closing handshake, and ignores all other methods.
    private func handleWhileClosing(_ method: Method, on channel: RelayChannel) {
        switch method {
        case .channelCloseOK: closed(channel)
        case .channelClose: send(ChannelCloseOK(), on: channel)
        default: break
        }
    }

    /// Handles a method from the home on an open channel: a confirm, a cancellation, the closing of the channel, or the
    /// answer to a request or a commit.
    private func handle(_ method: Method, on channel: RelayChannel) throws(ClusterFrame.Failure) {
        switch method {
        case .basicAck(let ack): receiveConfirm(ack.deliveryTag, multiple: ack.multiple, isRefused: false, on: channel)
        case .basicNack(let nack):
            receiveConfirm(nack.deliveryTag, multiple: nack.multiple, isRefused: true, on: channel)
        case .channelClose(let close):
            send(ChannelCloseOK(), on: channel)
            closedByHome(channel, ProtocolException(close.replyCode, close.replyText))
        case .basicCancel(let cancel): cancelledByHome(cancel.consumerTag, on: channel)
        case .basicCancelOK(let cancelOK): cancelConfirmed(cancelOK.consumerTag, on: channel)
        case .basicConsumeOK(let consumeOK): try consumerAccepted(consumeOK.consumerTag, on: channel)
        case .basicGetEmpty: answer(channel, .empty)
        case .queueDeclareOK(let declareOK):
            answer(
                channel,
                .declared(
                    queue: declareOK.queue, messages: Int(declareOK.messageCount),
                    consumers: Int(declareOK.consumerCount)))
        case .queuePurgeOK(let purgeOK): answer(channel, .removed(messages: Int(purgeOK.messageCount)))
        case .queueDeleteOK(let deleteOK): deletionConfirmed(messages: Int(deleteOK.messageCount), on: channel)
        case .txCommitOK:
            guard let waiter = channel.commits.popFirst() else { throw .malformed }
            waiter?.partEnded(isDone: true, in: node)
        default: break
        }
    }

    /// Handles `queue.delete-ok`. The waiting request is answered once this node has applied the deletion too. A
    /// channel that was opened only for that request is closed.
    private func deletionConfirmed(messages: Int, on channel: RelayChannel) {
        guard let question = channel.question else { return }
        channel.question = nil
        question.relayed.answerOnceDeleted(.removed(messages: messages), for: question.origin)
        if channel.client == nil { close(channel) }
    }

    /// Handles `basic.cancel-ok`: forgets the consumer, and answers the client if it asked for the cancellation.
    private func cancelConfirmed(_ tag: String, on channel: RelayChannel) {
        channel.consumers[tag] = nil
        channel.leaving[tag] = nil
        let tagThatClientCancels = channel.question?.cancelled
        let isAskedByClient = tagThatClientCancels.exact == tag.exact
        if isAskedByClient { answer(channel, .done) }
    }

    /// Handles `basic.consume-ok`, for a new consumer or for one that has moved to this home.
    private func consumerAccepted(_ tag: String, on channel: RelayChannel) throws(ClusterFrame.Failure) {
        if let movedConsumer = channel.attaching.removeValue(forKey: tag) {
            return movedConsumerAccepted(movedConsumer, on: channel)
        }
        guard let question = channel.question, let consumer = question.consumer else { throw .malformed }
        channel.consumers[tag] = consumer
        answer(channel, .consuming(consumer, question.queue))
    }

    /// Handles a `basic.cancel` from the home, which means that the queue was deleted or has a new leader.
    private func cancelledByHome(_ tag: String, on channel: RelayChannel) {
        guard let consumer = channel.consumers.removeValue(forKey: tag), !consumer.isCancelled,
            let client = channel.client.flatMap(node.channel)
        else { return }
        let movesToNextLeader = consumer.queue.keeps(consumer)
        if movesToNextLeader {
            // The mirrored queue has a new leader. Normally the consumer moves when that change reaches this node's
            // metadata. But if the same home has become the leader again, the change may have arrived already, so
            // schedule the move here too.
            relays.attachLater(to: consumer.queue, after: homeIndex)
        } else {
            client.queueDeleted(under: consumer)
        }
    }

    /// Called when the home has accepted a consumer that moved there after a change of leader. Cancels the consumer
    /// again if it has ended or the queue has moved since.
    private func movedConsumerAccepted(_ consumer: Consumer, on channel: RelayChannel) {
        let isStillWanted = !consumer.isCancelled && consumer.queue.relayed?.home == home
        if isStillWanted {
            channel.consumers[consumer.tag] = consumer
        } else {
            channel.leaving[consumer.tag] = consumer
            send(BasicCancel(consumerTag: consumer.tag), on: channel)
        }
    }

    /// Handles `RelayMoved`: the home no longer leads the queue that a request was for, or is about to delete that
    /// queue. The request is sent again as soon as this node knows the current leader.
    private func receiveMoved(
        _ payload: UnsafeRawBufferPointer, on channel: RelayChannel
    ) throws(ClusterFrame.Failure) {
        var reader = WireReader(payload.dropFirst(Self.methodIDBytes))
        guard let moved = try? RelayMoved(decoding: &reader) else { throw .malformed }
        guard !channel.isClosing else { return }
        if let consumer = channel.attaching.removeValue(forKey: moved.consumerTag) {
            // The request was to move a consumer here. Try again once this node's metadata is as new as the home's.
            return relays.attachLater(to: consumer.queue, after: homeIndex)
        }
        guard let question = channel.question else { return }
        guard let request = question.request else {
            // There is no request to retry, as when this node published a message itself and the home refused it.
            return answer(channel, .failed(.noQueue(question.queue.name, question.queue.virtualHost.name)))
        }
        channel.question = nil
        question.relayed.askAgain(request, from: question.origin, after: homeIndex)
        if channel.client == nil { close(channel) }
    }

    /// Answers the request that waits on a channel. A channel that was opened only for that request is then closed.
    private func answer(_ channel: RelayChannel, _ answer: NodeAnswer) {
        guard let question = channel.question else { return }
        channel.question = nil
        node.answer(question.origin, answer)
        if channel.client == nil { close(channel) }
    }

    /// Passes the home's `basic.ack` or `basic.nack` on to the client, under the client's own publish numbers. Also
    /// reports confirmed publishes to the node's recorder, for the queues that it watches.
    private func receiveConfirm(_ tag: UInt64, multiple: Bool, isRefused: Bool, on channel: RelayChannel) {
        // A channel without a client carries a single publish of the node itself.
        guard channel.client != nil else { return answer(channel, isRefused ? .failed(.queueIsFull) : .done) }
        let numbers = channel.removeUnconfirmed(tag, multiple: multiple)
        let watchedQueueIDs = channel.removeWatchedQueues(of: numbers)
        guard !numbers.isEmpty, let client = channel.client.flatMap(node.channel), client.phase == .open else {
            return
        }
        for number in numbers { client.settleConfirms(number, through: number, isRefused: isRefused) }
        guard !isRefused else { return }
        for queue in watchedQueueIDs { node.recorder?.confirmed(queue: queue, count: 1, at: node.now) }
    }

    /// The home has closed a channel with an error. The error goes to the waiting request, or closes the client's
    /// channel.
    private func closedByHome(_ channel: RelayChannel, _ exception: ProtocolException) {
        let question = channel.question
        // End the channel without sending `channel.close`: forget it, and then release what it holds.
        channel.isClosing = true
        closed(channel)
        drop(channel)
        if let question {
            node.answer(question.origin, .failed(exception))
        } else if let client = channel.client.flatMap(node.channel) {
            // The error does not belong to the method that the client sent last, so it must not name that method.
            client.currentMethod = nil
            client.fail(exception)
            node.noteDirty(client.connection)
        }
    }

    // MARK: Contents

    /// Reads a `basic.deliver` or `basic.get-ok`, and prepares the channel for the message that follows.
    private func beginContent(
        _ payload: UnsafeRawBufferPointer, _ id: MethodID, on channel: RelayChannel
    ) throws(ClusterFrame.Failure) {
        do throws(WireError) {
            var reader = WireReader(payload)
            _ = try reader.readUInt32()  // class and method ids
            let isDelivery = id == BasicDeliver.id
            var consumer: Consumer?
            if isDelivery {
                let name = try reader.readShortString()
                consumer = channel.consumers[name] ?? channel.leaving[name]
            }
            let tag = try reader.readUInt64()
            let isRedelivered = try reader.readUInt8() != 0
            let keyStart = payload.count - reader.remaining
            _ = try reader.readShortBytes()  // exchange
            _ = try reader.readShortBytes()  // routing key
            // The message's record stores the exchange and the routing key together, as they are on the wire.
            let key = Array(payload[keyStart..<payload.count - reader.remaining])
            // A `basic.get-ok` ends with the number of messages that are still ready.
            if !isDelivery { channel.question?.relayed.updateReadyCount(Int(try reader.readUInt32())) }
            // A closing channel has dropped its question, so the line above leaves that number unread.
            guard reader.remaining == 0 || channel.isClosing else { throw .malformed }
            channel.content = RelayChannel.Content(
                purpose: isDelivery ? .delivery(consumer) : .answer, tag: tag, isRedelivered: isRedelivered,
                assembly: PublishAssembly(route: nil, key: key, isMandatory: false))
        } catch {
            throw .malformed
        }
    }

    /// Handles the content header of the message that `beginContent` has started. An empty message is then complete.
    private func receiveHeader(
        _ payload: UnsafeRawBufferPointer, on channel: RelayChannel
    ) throws(ClusterFrame.Failure) {
        guard channel.content?.assembly.header == nil, let scan = try? ContentHeaderScan(payload: payload),
            scan.bodySize <= Limits.messageBytes
        else { throw .malformed }
        channel.content?.assembly.begin(header: payload, scan: scan, lifetime: nil, in: node)
        finishIfWhole(channel)
    }

    /// If the channel's message has arrived completely, queues it for its consumer or answers the waiting `basic.get`.
    private func finishIfWhole(_ channel: RelayChannel) {
        guard let content = channel.content, content.assembly.isWhole, let record = content.assembly.message.record
        else {
            return
        }
        channel.content = nil
        let entry = QueueEntry(
            deliveryTag: content.tag, relay: number, record: record,
            bodyBytes: UInt32(clamping: content.assembly.bodyBytes),
            flags: content.isRedelivered ? QueueEntry.redelivered : 0)
        switch content.purpose {
        case .delivery(let consumer?) where !channel.isClosing:
            arrived(Delivery(entry: entry, consumer: consumer, channel: channel))
        case .answer where channel.question != nil:
            if let question = channel.question { answer(channel, .got(entry, question.queue)) }
        default:
            // No client is waiting for the message any more. The home requeues it when the channel closes.
            node.store.release(record)
        }
    }
}

extension ProtocolException {
    /// Recreates the error that another node closed a connection or channel with. The reply text starts with the name
    /// of the code, as in "NOT_FOUND - ", which is removed here.
    init(_ code: UInt16, _ text: String) {
        let code = ReplyCode(rawValue: code) ?? .internalError
        let prefix = code.name + " - "
        self.init(code, text.hasPrefix(prefix) ? String(text.dropFirst(prefix.count)) : text)
    }
}
