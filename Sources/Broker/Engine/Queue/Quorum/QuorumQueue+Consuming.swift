internal import WarrenAMQP
internal import WarrenJournal

/// Consumers and requests of this node's clients.
extension QuorumQueue {
    // MARK: Requests

    /// Carries out a client's request for this queue; see `Queue.carryOut`. Returns nil if the answer comes later,
    /// which is usual because most requests go through the log.
    func carryOut(_ request: NodeRequest, from origin: Origin) throws(ProtocolException) -> NodeAnswer? {
        switch request {
        case .declareQueue: askForCount(origin)
        case .purgeQueue:
            addRequest(QuorumRequest(kind: .purge, origin: origin)) { $0.purge() }
        case .consume(_, let consume, let prefetch): return try attach(consume, prefetch, origin)
        case .get(_, let isAutomaticAck):
            try checkGetIsSupported()
            return get(isAutomaticAck: isAutomaticAck, origin)
        case .deleteQueue(_, let ifUnused, let ifEmpty):
            try checkDeletionIsSupported(ifUnused: ifUnused, ifEmpty: ifEmpty)
            return node.proposeDeletion(of: queue, from: origin)
        // `Queue.carryOut` is not called for these requests.
        case .declareExchange, .deleteExchange, .bind, .unbind, .cancel, .reap: return .done
        }
        return nil
    }

    private func checkDeletionIsSupported(ifUnused: Bool, ifEmpty: Bool) throws(ProtocolException) {
        // RabbitMQ: "rabbit_quorum_queue:delete/4".
        for (flag, isSet) in [("unused", ifUnused), ("empty", ifEmpty)] where isSet {
            throw .notImplemented(
                "cannot delete queue '\(queue.name)' in vhost '\(queue.virtualHost.name)'. queue.delete operations "
                    + "with if-\(flag) flag set are not supported by quorum queues")
        }
    }

    private func checkGetIsSupported() throws(ProtocolException) {
        guard !queue.settings.hasSingleActiveConsumer else {
            throw ProtocolException(
                .resourceLocked,
                "cannot obtain access to locked queue '\(queue.name)' in vhost '\(queue.virtualHost.name)'. "
                    + "basic.get operations are not supported by quorum queues with single active consumer")
        }
    }

    /// Asks for the number of ready messages. Goes through the log, so that the count includes what this node's clients
    /// have published before.
    private func askForCount(_ origin: Origin) {
        // `deleteIf` deletes nothing: it only asks whether the queue may be deleted, and its answer has the count.
        addRequest(QuorumRequest(kind: .count, origin: origin)) { $0.deleteIf(unused: false, empty: false) }
    }

    /// The numbers of ready messages and of consumers according to this node's member, which may lag slightly. A node
    /// without a member returns the last message count that the leader reported, and counts only its own consumers.
    var counts: (messages: Int, consumers: Int) {
        guard let member else { return (readyCount, queue.consumers.count) }
        return (member.machine.readyCount, member.machine.consumerCount)
    }

    /// Carries out a `basic.consume`. Returns nil because the leader's answer comes later, or `.done` if the channel
    /// has closed meanwhile.
    ///
    /// - Throws: `NOT_IMPLEMENTED` if the channel has a global prefetch limit.
    private func attach(
        _ consume: BasicConsume, _ prefetch: Int, _ origin: Origin
    ) throws(ProtocolException) -> NodeAnswer? {
        guard case .channel(let reference) = origin, let channel = openChannel(reference) else { return .done }
        guard channel.channelPrefetch == 0 else {
            throw .notImplemented(
                "queue '\(queue.name)' in vhost '\(queue.virtualHost.name)' does not support global qos")
        }
        let consumer = Consumer(consume, channel: channel, queue: queue, prefetch: prefetch)
        attach(consumer, of: reference, origin)
        return nil
    }

    /// The requesting channel, if it is still open. A subscription must not start on a closed channel, because nothing
    /// would ever end it.
    private func openChannel(_ reference: ChannelReference) -> Channel? {
        node.channel(reference).flatMap { $0.phase == .open ? $0 : nil }
    }

    /// Creates a subscription for a consumer, and asks the leader to add it to the queue. `origin` gets the answer.
    private func attach(_ consumer: Consumer, of channel: ChannelReference, _ origin: Origin) {
        let subscription = QuorumSubscription(
            id: node.quorum.newConsumerID(), owner: .channel(channel), consumer: consumer)
        consumer.subscription = subscription.id
        subscriptions[subscription.id] = subscription
        // Register the subscription, so that it is ended when its channel closes.
        node.quorum.note(subscription.id, of: channel, self)
        // A consumer with automatic acknowledgement has no prefetch limit of its own. This node acks its deliveries as
        // it passes them on, so a fixed prefetch limits how many the leader sends ahead.
        let prefetch = consumer.isAutomaticAck ? Limits.quorumAutomaticAckWindow : consumer.prefetch
        addRequest(QuorumRequest(kind: .attach(subscription), origin: origin)) {
            $0.attach(
                subscription.id, tag: consumer.tag.utf8, prefetch: UInt32(clamping: prefetch),
                isExclusive: consumer.isExclusive, isAutomaticAck: consumer.isAutomaticAck, priority: consumer.priority)
        }
    }

    /// Sends a `basic.get` to the leader. All gets of one channel share a pseudo-consumer, which holds their deliveries
    /// and is created here if needed. Returns nil if the answer comes later.
    private func get(isAutomaticAck: Bool, _ origin: Origin) -> NodeAnswer? {
        switch origin {
        case .channel(let channel): guard openChannel(channel) != nil else { return .done }
        // Each request of the control plane gets a pseudo-consumer of its own, which ends after the answer.
        case .control: break
        // The node itself never asks for a message.
        case .node, .check: return .empty
        }
        let id = pseudoConsumerIDs[origin] ?? node.quorum.newConsumerID()
        if pseudoConsumerIDs[origin] == nil {
            pseudoConsumerIDs[origin] = id
            subscriptions[id] = QuorumSubscription(id: id, owner: origin, consumer: nil)
            if case .channel(let channel) = origin { node.quorum.note(id, of: channel, self) }
        }
        guard let subscription = subscriptions[id] else { return .empty }
        addRequest(QuorumRequest(kind: .get(subscription, isAutomaticAck: isAutomaticAck), origin: origin)) {
            $0.get(id, isAutomaticAck: isAutomaticAck, isKnown: subscription.isAttached)
        }
        return nil
    }

    /// Whether any subscription must ask the leader for deliveries that it may have missed.
    var hasConsumerBehind: Bool {
        // order-free: whether any element matches does not depend on the order of iteration.
        subscriptions.values.contains { $0.mustResume }
    }

    /// Completes the request with this command number. The meaning of `value` and `second` depends on the answer; see
    /// `QuorumAnswer`.
    func completeRequest(_ number: UInt64, _ answer: QuorumAnswer, _ value: UInt64, _ second: UInt64) {
        guard let index = requests.firstIndex(where: { $0.number == number }) else { return }
        let request = requests.remove(at: index).request
        discardAppliedBatches()
        switch (request.kind, answer) {
        // `askForCount` gets the count by asking whether the queue may be deleted.
        case (.count, .mayDelete):
            readyCount = Int(clamping: value)
            node.answer(
                request.origin, .declared(queue: queue.name, messages: readyCount, consumers: counts.consumers))
        // The leader considered this node down and forgot the answer. It is safe to ask again, because counting has no
        // side effects.
        case (.count, .forgotten): askForCount(request.origin)
        case (.purge, .purged):
            readyCount = 0
            node.answer(request.origin, .removed(messages: Int(clamping: value)))
        case (.get(let subscription, let isAutomaticAck), .got):
            let sequence = value
            readyCount = Int(clamping: second)
            expectDelivery(sequence, of: subscription, for: request.origin, isAutomaticAck: isAutomaticAck)
        case (.get(let subscription, _), .empty): answerEmptyGet(of: subscription, for: request.origin)
        case (.get(let subscription, let isAutomaticAck), .forgotten):
            // The leader considered this node down and requeued the channel's messages: `get` starts again.
            if subscriptions[subscription.id] === subscription { reattach(subscription) }
            if let immediateAnswer = get(isAutomaticAck: isAutomaticAck, request.origin) {
                node.answer(request.origin, immediateAnswer)
            }
        case (.attach(let subscription), .attached): consumerAccepted(subscription, for: request.origin)
        case (.attach(let subscription), .inExclusiveUse): consumerRefused(subscription, for: request.origin)
        case (.prepare(let preparation), _):
            // If the answer is `forgotten`, the leader considered this node down, so some of the deliveries may have
            // gone back to the queue.
            let missingDeliveries = value
            preparation.answered(isWhole: answer == .prepared && missingDeliveries == 0, in: node)
        // The leader has forgotten the consumer or knows its id already, so subscribe again under a new id.
        case (.attach(let subscription), _): reattach(subscription, origin: request.origin)
        case (_, _): node.answer(request.origin, .failed(unknownOutcome))
        }
    }

    /// The error for a request whose answer was lost, and that cannot safely be repeated.
    private var unknownOutcome: ProtocolException {
        ProtocolException(
            .internalError, "queue '\(queue.name)' in vhost '\(queue.virtualHost.name)': what came of it is not known")
    }

    /// Starts a consumer that the leader has added to the queue.
    private func consumerAccepted(_ subscription: QuorumSubscription, for origin: Origin) {
        guard let consumer = subscription.consumer else { return }
        subscription.isAttached = true
        // Now that the leader knows the consumer, it can be asked for any deliveries that were missed.
        if subscription.isBehind { resume(subscription) }
        // The origin is `.node` when `reattach` has subscribed the consumer again. No client waits for an answer then.
        if case .node = origin { return resume(consumer) }
        node.answer(origin, .consuming(consumer, queue))
    }

    /// Ends a consumer that the leader has refused because of exclusive use.
    private func consumerRefused(_ subscription: QuorumSubscription, for origin: Origin) {
        // The subscription is gone if its channel has closed meanwhile.
        guard subscriptions[subscription.id] === subscription else { return }
        forget(subscription)
        if case .node = origin, let consumer = subscription.consumer {
            // `reattach` has failed, because another consumer has subscribed while this node could not be reached. No
            // client waits for an answer, so cancel the consumer as if its queue had been deleted.
            return consumer.channel.queueDeleted(under: consumer)
        }
        node.answer(origin, .failed(node.exclusiveUseError(queue)))
    }

    /// Tells `origin` that its `basic.get` found the queue empty. The pseudo-consumer of a control plane request ends
    /// with this answer.
    private func answerEmptyGet(of subscription: QuorumSubscription, for origin: Origin) {
        // Do not set `isAttached`, because the leader creates the pseudo-consumer only with its first delivery.
        readyCount = 0
        requeueEarlyDeliveries(subscription)
        if case .control = origin { end(subscription.id) }
        node.answer(origin, .empty)
    }

    /// Called when the leader has answered a `basic.get` with the `sequence` of its delivery. Keeps the request until
    /// that delivery arrives, or answers it at once if the delivery came first.
    private func expectDelivery(
        _ sequence: UInt64, of subscription: QuorumSubscription, for origin: Origin, isAutomaticAck: Bool
    ) {
        // If the channel has ended before the answer came, the message is requeued when its pseudo-consumer ends.
        guard subscriptions[subscription.id] === subscription else { return node.answer(origin, .empty) }
        subscription.isAttached = true
        subscription.pendingGets[sequence] = (origin, readyCount, isAutomaticAck)
        if let delivery = subscription.earlyDeliveries.removeValue(forKey: sequence) {
            delivery.message.withUnsafeBytes { answerGet(subscription, sequence, delivery.count, $0) }
        }
    }

    /// Removes a subscription from this node's tables, without telling the leader.
    private func forget(_ subscription: QuorumSubscription) {
        subscriptions[subscription.id] = nil
        node.quorum.forget(subscription.id, of: subscription.owner)
        let isForGets = subscription.consumer == nil
        if isForGets { pseudoConsumerIDs[subscription.owner] = nil }
    }

    /// Subscribes a consumer again under a new id, after the leader has considered this node down, requeued the
    /// consumer's deliveries and forgotten the consumer. A subscription for `basic.get` is only ended, and so is one
    /// whose consumer or channel is gone.
    ///
    /// - Parameter origin: Who gets the answer to the new subscription. By default no client waits for it.
    func reattach(_ subscription: QuorumSubscription, origin: Origin = .node) {
        // If a client's `basic.consume` has not been answered yet, the new subscription answers it.
        let origin = removeAttachRequest(for: subscription) ?? origin
        forget(subscription)
        addCommand { $0.end(subscription.id, delivered: subscription.delivered) }
        // A `basic.get` that still waits for its delivery will not receive it any more.
        for (_, pendingGet) in subscription.pendingGets.sorted(by: { $0.key < $1.key }) {
            node.answer(pendingGet.origin, .empty)
        }
        guard let consumer = subscription.consumer else { return }
        let hasNewerSubscription = consumer.subscription != subscription.id
        guard !hasNewerSubscription, !consumer.isCancelled else { return }
        guard case .channel(let channel) = subscription.owner, openChannel(channel) != nil else { return }
        let isStarted = subscription.isStarted
        attach(consumer, of: channel, origin)
        // `consumer.subscription` now names the new subscription.
        subscriptions[consumer.subscription]?.isStarted = isStarted
    }

    /// Removes the unanswered request that attaches a subscription, and returns its origin; nil if there is none.
    private func removeAttachRequest(for subscription: QuorumSubscription) -> Origin? {
        let index = requests.firstIndex { _, request in
            if case .attach(let other) = request.kind { other === subscription } else { false }
        }
        guard let index else { return nil }
        let origin = requests.remove(at: index).request.origin
        // The request's batch may have been kept only because the request was unanswered.
        discardAppliedBatches()
        return origin
    }

    // MARK: Deliveries

    /// Passes a delivery from the leader to the consumer with this `id`, or to the `basic.get` that waits for it.
    /// Deliveries are accepted only in the order of their sequences, and duplicates are ignored. `count` is how often
    /// the message has been requeued.
    func receive(_ id: UInt64, _ sequence: UInt64, count: UInt32, _ message: UnsafeRawBufferPointer) {
        guard let subscription = subscriptions[id], sequence > subscription.received else { return }
        guard sequence == subscription.received + 1 else {
            // There is a gap: an earlier delivery was lost, for example in a change of leader. Ask for it again. A
            // subscription that is behind is asking already, and a full one asks once it has room.
            if !subscription.isBehind, !subscription.isFull { resume(subscription) }
            return
        }
        guard let consumer = subscription.consumer else {
            // A subscription without a consumer is for `basic.get`.
            subscription.received = sequence
            return answerGet(subscription, sequence, count, message)
        }
        guard !consumer.isCancelled else {
            // Drop the delivery. When the leader applies the cancellation, it requeues every delivery that has not
            // reached the client.
            subscription.received = sequence
            return
        }
        if subscription.isStarted, subscription.pending.isEmpty,
            consumer.channel.canTakeDelivery(below: Limits.quorumBytesPerTick)
        {
            subscription.received = sequence
            deliver(sequence, count, message, to: consumer, id)
        } else if subscription.hasRoom {
            // Buffer the delivery until the consumer has started and its connection has room.
            subscription.received = sequence
            subscription.hold(sequence, count, message)
            if subscription.isStarted { consumer.channel.connection.noteStalled(consumer) }
        } else {
            // Drop the delivery. `received` stays as it is, so the leader is asked for it again when there is room.
            subscription.isFull = true
        }
    }

    /// Called when the leader reports that it has more deliveries than it has sent. Asks for them at once if the
    /// subscription can take them. Otherwise marks it as full, so that it asks when the consumer has room again.
    func leaderHoldsMore(for subscription: QuorumSubscription) {
        let isForGets = subscription.consumer == nil
        let isWaitingForDeliveries = subscription.isStarted && subscription.pending.isEmpty
        let canTakeMore = isForGets || isWaitingForDeliveries
        subscription.isFull = !canTakeMore
        if canTakeMore { resume(subscription) }
    }

    /// Hands a delivery to the `basic.get` that waits for it, or requeues it if there is none.
    private func answerGet(
        _ subscription: QuorumSubscription, _ sequence: UInt64, _ deliveryCount: UInt32,
        _ message: UnsafeRawBufferPointer
    ) {
        if subscription.pendingGets[sequence] == nil, hasUnansweredGet(subscription) {
            // A new leader may send the old leader's delivery before the answer that says which request it is for.
            subscription.earlyDeliveries[sequence] = QuorumSubscription.Pending(
                sequence: sequence, count: deliveryCount, message: Array(message))
            return
        }
        guard let pendingGet = subscription.pendingGets.removeValue(forKey: sequence),
            let entry = makeEntry(sequence, deliveryCount, message, subscription.id)
        else {
            settle(subscription.id, sequence, .requeue)
            return
        }
        readyCount = pendingGet.ready
        node.answer(pendingGet.origin, .got(entry, queue))
        // With automatic acknowledgement, this node acks the message as soon as it has been sent to the client.
        if pendingGet.isAutomaticAck { settle(subscription.id, sequence, .ack) }
    }

    /// Whether a `basic.get` of this subscription is still waiting for the leader's answer.
    private func hasUnansweredGet(_ subscription: QuorumSubscription) -> Bool {
        requests.contains { if case .get(let other, _) = $0.request.kind { other === subscription } else { false } }
    }

    /// Requeues the `basic.get` deliveries that arrived ahead of their answer, once no request is waiting for them.
    private func requeueEarlyDeliveries(_ subscription: QuorumSubscription) {
        guard !subscription.earlyDeliveries.isEmpty, !hasUnansweredGet(subscription) else { return }
        let sequences = subscription.earlyDeliveries.keys.sorted()
        subscription.earlyDeliveries = [:]
        for sequence in sequences { settle(subscription.id, sequence, .requeue) }
    }

    /// Copies a delivered message into the node's store, and returns the entry that the channel keeps for it; nil if
    /// the message is malformed. `deliveryCount` becomes the `x-delivery-count` header, which is left out if it is nil.
    private func makeEntry(
        _ sequence: UInt64, _ deliveryCount: UInt32?, _ message: UnsafeRawBufferPointer, _ subscriptionID: UInt64
    ) -> QueueEntry? {
        guard let (record, bodyBytes) = node.store.allocate(delivered: message, count: deliveryCount) else {
            return nil
        }
        let isRedelivered = (deliveryCount ?? 0) > 0
        return QueueEntry(
            sequence: sequence, subscription: subscriptionID, record: record, bodyBytes: UInt32(clamping: bodyBytes),
            flags: isRedelivered ? QueueEntry.redelivered : 0)
    }

    /// Sends a delivery to a consumer's client, and acks it at once if the consumer uses automatic acknowledgement.
    /// `count` is how often the message has been requeued, and `id` is the subscription's id.
    private func deliver(
        _ sequence: UInt64, _ count: UInt32, _ message: UnsafeRawBufferPointer, to consumer: Consumer, _ id: UInt64
    ) {
        // A first delivery to a consumer has no `x-delivery-count` header, as in RabbitMQ. A malformed message stays
        // unacknowledged in the queue.
        let headerCount = count == 0 ? nil : count
        guard let entry = makeEntry(sequence, headerCount, message, id) else { return }
        consumer.channel.deliver(entry, from: consumer.queue, to: consumer)
        consumer.wasServed = true
        if consumer.isAutomaticAck { settle(id, sequence, .ack) }
    }

    /// Called when a consumer has started or can take deliveries again. Sends it the buffered deliveries that fit into
    /// its connection. Once the buffer is empty, asks the leader for any that were held back or dropped.
    func resume(_ consumer: Consumer) {
        let id = consumer.subscription
        guard let subscription = subscriptions[id] else { return }
        subscription.isStarted = true
        while consumer.channel.canTakeDelivery(below: Limits.quorumBytesPerTick), let delivery = subscription.popFirst()
        {
            delivery.message.withUnsafeBytes { deliver(delivery.sequence, delivery.count, $0, to: consumer, id) }
        }
        if !subscription.pending.isEmpty {
            consumer.channel.connection.noteStalled(consumer)
        } else if subscription.isFull {
            // The buffer has drained, so there is room for the deliveries that did not fit into it.
            subscription.isFull = false
            resume(subscription)
        }
    }

    // MARK: Ending

    /// Answers a request that was still waiting when the queue was deleted.
    func answerAfterDeletion(_ request: QuorumRequest) {
        // The deliveries were deleted with the queue, so the transaction has nothing to settle here and may go ahead.
        if case .prepare(let preparation) = request.kind { return preparation.answered(isWhole: true, in: node) }
        node.answer(request.origin, .failed(.noQueue(queue.name, queue.virtualHost.name)))
    }

    /// Called when a consumer has been cancelled while its channel stays open. Ends its subscription, or only stops its
    /// deliveries if the client still has some to settle.
    func stopped(_ consumer: Consumer) {
        guard let subscription = subscriptions[consumer.subscription] else { return }
        guard consumer.unacked > 0 else { return end(subscription.id) }
        addCommand { $0.detach(subscription.id, delivered: subscription.delivered) }
        subscription.dropPending()
    }

    /// Ends the subscription with this id. The queue requeues the deliveries that it holds.
    func end(_ id: UInt64) {
        guard let subscription = subscriptions[id] else { return }
        forget(subscription)
        // A shutdown is not the client's fault, so report nothing as delivered. The requeued messages then do not count
        // towards the delivery limit.
        addCommand { $0.end(id, delivered: node.isShuttingDown ? 0 : subscription.delivered) }
    }
}
