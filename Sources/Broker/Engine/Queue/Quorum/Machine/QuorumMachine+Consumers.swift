/// Consumers: their deliveries and settlements, and how they subscribe and end.
extension QuorumMachine {
    /// The maximum number of cancelled consumers that may stay in the rotation without causing a cleanup.
    private static var maxCancelledInRotation: Int { 64 }

    // MARK: Deliveries

    /// Delivers messages to the consumers in turn, until messages or credit run out. Then drops the messages at the
    /// head that have expired or exceed the length limit.
    @inline(__always)
    mutating func serve(effects: inout QuorumEffects) {
        if readyCount > 0, !rotation.isEmpty { deliver(effects: &effects) }
        // The limits are suspended while they may still change, for example during a policy rollout.
        let dropsOldestWhenFull = limits.limitsLength && !limits.rejectsPublishes && !limits.isSuspended
        if dropsOldestWhenFull {
            // Drop expired messages first, because that may already bring the queue within its limit.
            if hasExpiring { dropExpired() }
            dropOverLength()
        }
        if hasExpiring { dropExpired() }
    }

    /// Gives one message at a time to the first consumer in the rotation. That consumer then goes behind the others of
    /// its priority, or leaves the rotation if it has no credit left.
    private mutating func deliver(effects: inout QuorumEffects) {
        while readyCount > 0, let consumer = rotation.first {
            guard !consumer.isCancelled, consumer.hasCredit else {
                leaveRotation(consumer)
                continue
            }
            if hasExpiring { dropExpired() }
            guard let entry = removeHead() else { return }
            assign(entry, to: consumer, effects: &effects)
            if consumer.isAutomaticAck { totals.deliveredNoAck &+= 1 } else { totals.delivered &+= 1 }
            if !consumer.hasCredit {
                leaveRotation(consumer)
            } else if rotation.count > 1 {
                rotation.insertByPriority(rotation.removeFirst())
            }
        }
    }

    /// Removes `consumer`, which must be the first in the rotation.
    private mutating func leaveRotation(_ consumer: QuorumConsumer) {
        rotation.removeFirst()
        consumer.isInRotation = false
        if consumer.isCancelled { cancelledInRotation -= 1 }
    }

    /// Makes a message the consumer's next unacknowledged delivery, and records the delivery in `effects`.
    @inline(__always)
    private mutating func assign(_ entry: QuorumEntry, to consumer: QuorumConsumer, effects: inout QuorumEffects) {
        let sequence = consumer.nextSequence
        consumer.nextSequence &+= 1
        consumer.held.append(entry, sequence)
        unackedCount &+= 1
        unackedBytes &+= Int(entry.bodyBytes)
        if entry.deliveryCount > 0 { totals.redelivered &+= 1 }
        effects.deliver(entry, in: batches, to: consumer, sequence)
    }

    /// Applies a `basic.get`: hands the first ready message to the pseudo-consumer that the command names, and answers
    /// with the delivery's sequence. The pseudo-consumer is created with its first delivery.
    mutating func get(
        _ command: QuorumCommand, _ bytes: UnsafeRawBufferPointer, _ commandNumber: UInt64, of origin: QuorumOrigin,
        effects: inout QuorumEffects
    ) {
        let id = command.consumerID(bytes)
        let existingConsumer = origin.consumer(id)
        if let existingConsumer, !existingConsumer.isForGets {
            return answer(commandNumber, of: origin, .consumerExists, effects: &effects)
        }
        // If the queue has ended a pseudo-consumer that the node still uses, do not recreate it. The new one would
        // number its deliveries from 1 again, and the node would confuse them with the old ones.
        let mustExist = command.flags & QuorumBatch.Flags.known != 0
        if mustExist, existingConsumer == nil {
            return answer(commandNumber, of: origin, .forgotten, effects: &effects)
        }
        guard let entry = removeHead() else {
            totals.gotEmpty &+= 1
            return answer(commandNumber, of: origin, .empty, effects: &effects)
        }
        let isAutomaticAck = command.flags & QuorumBatch.Flags.automaticAck != 0
        let consumer = existingConsumer ?? addPseudoConsumer(id, to: origin, isAutomaticAck: isAutomaticAck)
        if isAutomaticAck { totals.gotNoAck &+= 1 } else { totals.got &+= 1 }
        let sequence = consumer.nextSequence
        assign(entry, to: consumer, effects: &effects)
        answer(commandNumber, of: origin, .got, sequence, UInt64(readyCount), effects: &effects)
    }

    /// Adds the consumer that holds a channel's `basic.get` deliveries.
    private func addPseudoConsumer(_ id: UInt64, to origin: QuorumOrigin, isAutomaticAck: Bool) -> QuorumConsumer {
        let consumer = QuorumConsumer(
            node: origin.node, incarnation: origin.incarnation, id: id, isAutomaticAck: isAutomaticAck, isForGets: true)
        origin.add(consumer)
        return consumer
    }

    /// Sends a consumer its deliveries after `sequence` again, at most `limit` of them. A new leader needs this,
    /// because it does not know what the old one has sent.
    func redeliver(
        node: UInt32, incarnation: UInt64, consumer: UInt64, after sequence: UInt64, limit: Int = .max,
        effects: inout QuorumEffects
    ) -> Redelivery {
        guard let origin = origin(node), origin.incarnation == incarnation, let consumer = origin.consumer(consumer)
        else { return .unknown }
        effects.begin()
        var lastSentSequence = sequence
        for _ in 0..<limit {
            guard lastSentSequence < .max, let delivery = consumer.held.first(from: lastSentSequence + 1) else {
                return .whole
            }
            effects.deliver(delivery.entry, in: batches, to: consumer, delivery.sequence)
            lastSentSequence = delivery.sequence
        }
        let hasMore = lastSentSequence < .max && consumer.held.first(from: lastSentSequence + 1) != nil
        return hasMore ? .partial : .whole
    }

    // MARK: Settlements

    /// Applies a `settle` command. Sequences that the consumer no longer holds are skipped. The consumer may have
    /// credit again afterwards, so it returns to the rotation.
    mutating func settle(
        _ command: QuorumCommand, _ bytes: UnsafeRawBufferPointer, of origin: QuorumOrigin
    ) {
        guard let consumer = origin.consumer(command.consumerID(bytes)),
            let how = QuorumSettlement(rawValue: command.flags)
        else { return }
        // As in RabbitMQ, requeued messages go to the back of a queue that has no delivery limit.
        let toEnd = limits.deliveryLimit == nil
        for index in 0..<command.rangeCount {
            guard let range = command.range(bytes, index) else { continue }
            var next = range.lowerBound
            while let entry = consumer.held.popFirst(from: &next, through: range.upperBound) {
                settle(entry, how, toEnd: toEnd)
            }
        }
        enterRotation(consumer)
    }

    /// Settles a delivery that has been removed from its consumer or transaction. With `toEnd`, a requeued message goes
    /// to the back of the queue instead of ahead of the undelivered messages.
    @inline(__always)
    mutating func settle(_ entry: QuorumEntry, _ how: QuorumSettlement, toEnd: Bool) {
        unackedCount &-= 1
        unackedBytes &-= Int(entry.bodyBytes)
        switch how {
        case .ack:
            totals.acked &+= 1
            release(entry)
        case .discard: drop(entry, .rejected)
        case .requeue: takeBack(entry, toEnd: toEnd)
        }
    }

    // MARK: Attaching and ending

    /// Applies an `attach` command: subscribes a consumer, unless its id is taken or exclusive use forbids it, and
    /// answers either way.
    mutating func attach(
        _ command: QuorumCommand, _ bytes: UnsafeRawBufferPointer, _ commandNumber: UInt64, of origin: QuorumOrigin,
        effects: inout QuorumEffects
    ) {
        let id = command.consumerID(bytes)
        let isExclusive = command.flags & QuorumBatch.Flags.exclusive != 0
        guard origin.consumer(id) == nil else {
            return answer(commandNumber, of: origin, .consumerExists, effects: &effects)
        }
        let cannotBeExclusive = isExclusive && consumerCount != 0
        if exclusiveCount != 0 || cannotBeExclusive {
            return answer(commandNumber, of: origin, .inExclusiveUse, effects: &effects)
        }
        let (priority, tag) = command.priorityAndTag(bytes)
        let prefetch = command.size  // An `attach` command keeps the prefetch limit in this field.
        let consumer = QuorumConsumer(
            node: origin.node, incarnation: origin.incarnation, id: id, tag: tag, prefetch: prefetch,
            isExclusive: isExclusive,
            isAutomaticAck: command.flags & QuorumBatch.Flags.automaticAck != 0,
            priority: priority)
        origin.add(consumer)
        consumerCount += 1
        if limits.hasSingleActiveConsumer { succession.append(consumer) }
        if isExclusive { exclusiveCount += 1 }
        answer(commandNumber, of: origin, .attached, effects: &effects)
        enterRotation(consumer)
    }

    /// Puts a consumer into the rotation if it may take deliveries and is not there already.
    @inline(__always)
    mutating func enterRotation(_ consumer: QuorumConsumer) {
        guard !consumer.isInRotation, isActive(consumer), consumer.hasCredit else { return }
        consumer.isInRotation = true
        rotation.insertByPriority(consumer)
    }

    /// Whether a consumer gets deliveries. In a queue with a single active consumer, only the first in `succession`
    /// does.
    @inline(__always)
    func isActive(_ consumer: QuorumConsumer) -> Bool {
        guard consumer.isListed else { return false }
        return !limits.hasSingleActiveConsumer || succession.first === consumer
    }

    /// Stops deliveries to a consumer, which keeps its unacknowledged messages. Does nothing if the consumer is
    /// cancelled already, or only holds `basic.get` deliveries.
    mutating func cancel(_ consumer: QuorumConsumer) {
        guard consumer.isListed else { return }
        consumer.isCancelled = true
        consumerCount -= 1
        if consumer.isExclusive { exclusiveCount -= 1 }
        if let index = succession.firstIndex(where: { $0 === consumer }) {
            succession.remove(at: index)
            // If this was the single active consumer, the next one takes over.
            if let next = succession.first { enterRotation(next) }
        }
        guard consumer.isInRotation else { return }
        // The consumer leaves the rotation at its next turn, or together with the others when many are cancelled.
        cancelledInRotation += 1
        if cancelledInRotation > Self.maxCancelledInRotation, cancelledInRotation > rotation.count / 2 {
            rotation.removeAll { $0.isCancelled }
            cancelledInRotation = 0
        }
    }

    /// Stops deliveries to a consumer, and requeues those after sequence `lastDelivered`, which never reached its
    /// client. `.max` means that all of them did.
    mutating func detach(_ consumer: QuorumConsumer, delivered lastDelivered: UInt64) {
        cancel(consumer)
        let haveAllReachedClient = lastDelivered == .max
        if haveAllReachedClient { return }
        takeBack(from: consumer, after: lastDelivered, delivered: lastDelivered, .client)
    }

    /// Stops deliveries to a consumer and requeues all its unacknowledged messages. Only those up to sequence
    /// `lastDelivered` can count towards the delivery limit, and only if `cause` is `.client`.
    mutating func end(
        _ consumer: QuorumConsumer, delivered lastDelivered: UInt64 = .max, _ cause: QuorumReturn = .client
    ) {
        cancel(consumer)
        takeBack(from: consumer, after: 0, delivered: lastDelivered, cause)
    }

    /// Requeues the deliveries after `sequence` that a consumer holds. Those up to `lastDelivered` reached the client,
    /// and are requeued with the given `cause`. Later ones are requeued as `.lost`.
    private mutating func takeBack(
        from consumer: QuorumConsumer, after sequence: UInt64, delivered lastDelivered: UInt64, _ cause: QuorumReturn
    ) {
        var nextSequence = sequence + 1
        while let entry = consumer.held.popFirst(from: &nextSequence, through: .max) {
            unackedCount &-= 1
            unackedBytes &-= Int(entry.bodyBytes)
            // `popFirst` has advanced `nextSequence` past the entry.
            let entrySequence = nextSequence - 1
            let hasReachedClient = entrySequence <= lastDelivered
            takeBack(entry, toEnd: false, hasReachedClient ? cause : .lost)
        }
    }

    /// Ends all consumers of a node, the oldest first, and requeues their deliveries. Nothing is delivered in between,
    /// so a requeued message cannot go to another consumer that is about to end.
    mutating func endConsumers(of origin: QuorumOrigin, _ cause: QuorumReturn = .client) {
        for consumer in origin.removeConsumers() { end(consumer, cause) }
    }
}
