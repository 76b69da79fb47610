import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The effects of closing connections.
extension SideEffectFinder {

    /// Records the effects of closing connections: their consumers are cancelled, their exclusive and auto-delete
    /// queues are deleted, and their unacknowledged messages are requeued.
    mutating func close(_ connections: [ConnectionInfo]) throws(Part) {
        var cancelledByQueue: [(QueueID, [ConsumerInfo])] = []
        for vhost in Set(connections.compactMap(\.vhost)).sorted() {
            cancelledByQueue += try cancelConsumers(of: connections, in: vhost)
        }
        // `cancelConsumers` has added the queues that go with the connections to these two lists.
        try delete(queues: (effects.exclusiveQueues + effects.autoDeleteQueues).map(\.id))
        for (id, consumers) in cancelledByQueue {
            let acknowledgingConsumers = consumers.filter { $0.ackRequired != false }
            if !edits.deletedQueues.contains(id) {
                try warnOfDeliveries(to: consumers, from: id)
                if acknowledgingConsumers.contains(where: { $0.active != false }) { requeuingQueues.append(id) }
            }
            try requeue(heldBy: acknowledgingConsumers, in: id)
        }
    }

    /// Records which queues of a vhost are deleted or expire when the connections close. Returns the cancelled
    /// consumers of each queue.
    private mutating func cancelConsumers(of connections: [ConnectionInfo], in vhost: String) throws(Part)
        -> [(QueueID, [ConsumerInfo])]
    {
        let closedNames = Set(connections.map(\.name))
        var cancelledByQueue: [(QueueID, [ConsumerInfo])] = []
        let vhostConsumers = try topology.consumers(in: vhost)
        if vhostConsumers == nil { effects.notChecked.insert("consumers (the broker does not list them)") }
        let consumersByQueue = Dictionary(grouping: vhostConsumers ?? [], by: \.queue)
        for queue in try topology.queues(in: vhost) where findsExclusiveQueues || queue.exclusive != true {
            let queueConsumers = consumersByQueue[queue.id] ?? []
            let cancelledConsumers = queueConsumers.filter { consumer in
                guard let connectionName = consumer.channelDetails?.connectionName else { return false }
                return closedNames.contains(connectionName)
            }
            if !cancelledConsumers.isEmpty { cancelledByQueue.append((queue.id, cancelledConsumers)) }
            let hasUnknownConsumers = vhostConsumers == nil || queueConsumers.contains(where: \.hasUnknownConnection)
            if queue.exclusive == true {
                try delete(exclusive: queue, consumedBy: queueConsumers, ifOwnerIsAmong: connections)
            } else if queue.autoDelete == true, hasUnknownConsumers {
                warn(.unknownConsumers, of: queue.name)
            } else if !cancelledConsumers.isEmpty {
                try cancel(cancelledConsumers, of: queueConsumers.count, on: queue)
            }
        }
        return cancelledByQueue
    }

    /// Warns if cancelling these consumers may lose the messages that they hold, either because they use automatic
    /// acks, or because one more requeue may exceed the queue's delivery limit.
    private mutating func warnOfDeliveries(to consumers: [ConsumerInfo], from id: QueueID) throws(Part) {
        guard let queue = try topology.settings(of: id), queue.type != .stream else { return }
        if consumers.contains(where: { $0.ackRequired == false }) { warn(.automaticAcks, of: id.name) }
        let behaviour = QueueBehaviour(queue, on: try topology.broker())
        // At the default limit, one more requeue rarely drops a message. With a dead-letter exchange, a message that
        // exceeds the limit goes there instead of being dropped.
        guard let limit = behaviour.deliveryLimit?.limit, limit < QueueRules.defaultDeliveryLimit,
            !behaviour.hasDeadLetterExchange
        else { return }
        if consumers.contains(where: { $0.ackRequired != false }) { warn(.returnAtDeliveryLimit, of: id.name) }
    }

    /// Records an exclusive queue as deleted if its owner is one of the closed connections.
    private mutating func delete(
        exclusive queue: QueueInfo, consumedBy consumers: [ConsumerInfo], ifOwnerIsAmong connections: [ConnectionInfo]
    ) throws(Part) {
        // An exclusive queue is always on the same node as its owner.
        let possibleOwners = connections.filter { $0.node == nil || queue.node == nil || $0.node == queue.node }
        guard !possibleOwners.isEmpty else { return }
        // Only the owner can consume from the queue, so any consumer identifies the owner.
        var owner = consumers.compactMap(\.channelDetails?.connectionName).first
        if owner == nil { owner = try topology.owner(of: queue) }
        if owner == nil { warn(.unknownOwner, of: queue.name) }
        let isOwnerClosed = possibleOwners.contains { $0.name == owner }
        if isOwnerClosed, let measuredQueue = try topology.queueWithStatistics(queue.id) {
            effects.exclusiveQueues.append(measuredQueue)
        }
    }

    /// Records what happens to an auto-delete or expiring queue if the cancelled `consumers` are its last ones.
    /// `listedCount` is the number of consumers that the broker lists for it.
    private mutating func cancel(_ consumers: [ConsumerInfo], of listedCount: Int, on queue: QueueInfo) throws(Part) {
        let expires = QueueRules(queue, on: .unknown).expires
        let isDeletedWhenUnused = queue.autoDelete == true || expires != nil
        guard isDeletedWhenUnused, let measuredQueue = try topology.queueWithStatistics(queue.id) else { return }
        // Use the lower count, because RabbitMQ keeps listing a consumer for a while after it is gone.
        let currentConsumerCount = min(listedCount, measuredQueue.consumers ?? .max)
        guard consumers.count >= currentConsumerCount else { return }
        if queue.autoDelete == true {
            effects.autoDeleteQueues.append(measuredQueue)
        } else if let expires {
            warn(.newLoss(LossCondition(kind: .deletedAfterMilliseconds, threshold: expires)), of: queue.name)
        }
    }

    /// Records the overflow that requeueing these consumers' messages causes. Unacknowledged messages count toward a
    /// length limit only once they are requeued.
    private mutating func requeue(heldBy consumers: [ConsumerInfo], in id: QueueID) throws(Part) {
        guard let rules = try changed.rules(of: id), rules.limitsLength, !rules.refusesWhenFull,
            let queue = try topology.queueWithStatistics(id)
        else { return }
        // A queue gets its messages back before it is deleted, and dead-letters the excess. The exception is an
        // auto-delete queue on RabbitMQ, which is deleted first.
        let isDeletedFirst = try topology.broker().has(.autoDeletesBeforeRequeue) && queue.autoDelete == true
        let deadLettersExcess = rules.deadLetterExchange != nil && !isDeletedFirst
        if edits.deletedQueues.contains(id), !deadLettersExcess { return }
        let prefetchLimits = consumers.map { consumer -> Int in
            // A prefetch count of 0 means no limit.
            guard let prefetch = consumer.prefetchCount, prefetch > 0 else { return .max }
            return prefetch
        }
        // The consumers hold at most their prefetch limits, and no more than the queue has unacknowledged.
        let requeuedCount = min(prefetchLimits.saturatedSum, queue.messagesUnacknowledged ?? 0)
        if requeuedCount > 0 { try flow.add(requeuedCount, to: queue, rules, isExact: false, in: changed, &effects) }
    }

}

extension ConsumerInfo {
    /// RabbitMQ can list a new consumer before it knows the consumer's channel and connection.
    fileprivate var hasUnknownConnection: Bool { channelDetails?.connectionName == nil }
}
