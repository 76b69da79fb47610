import WarrenBasics
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTopology

/// Follows messages into their queues, and from each queue that overflows to the next.
struct MessageFlow {
    typealias Part = TopologyExcerpt.Part

    /// Messages on their way to an exchange.
    struct Batch: Hashable {
        let exchange: ObjectID
        /// The routing key; nil if the messages keep their original keys, which are not known here.
        let key: String?
        let count: Int
        var isExact = true
        /// The queues that have already dead-lettered these messages. The messages are not delivered to these queues
        /// again, which ends a dead-letter cycle.
        var origins: Set<QueueID> = []
    }

    /// The maximum number of batches that are followed. A dense topology has too many paths to follow all dead letters.
    private static let maxBatches = 1_000

    private var batches: [Batch] = []
    /// The new ready counts of the queues that the messages reach.
    private var readyCounts: [QueueID: Int] = [:]

    mutating func send(_ batch: Batch) { batches.append(batch) }

    /// Adds `count` ready messages to a queue that drops its oldest messages when full. Records the overflow, and
    /// follows it as a batch of dead letters if the queue has a dead-letter exchange.
    ///
    /// - Parameters:
    ///   - isExact: False if `count` is only an estimate.
    ///   - origins: The queues that have already dead-lettered these messages.
    mutating func add(
        _ count: Int, to queue: QueueInfo, _ rules: QueueRules, isExact: Bool, after origins: Set<QueueID> = [],
        in changed: ChangedTopology, _ effects: inout SideEffects
    ) throws(Part) {
        guard let readyBefore = readyCounts[queue.id] ?? queue.messagesReady else {
            return effects.warn(.unknownCount, of: queue.name)
        }
        let total = [readyBefore, count].saturatedSum
        let delayed = try changed.topology.broker().has(.limitCountsDelayed) ? queue.messagesDelayed ?? 0 : 0
        let countedTotal = [total, delayed].saturatedSum
        let droppable = try changed.topology.broker().has(.limitDropsDelayed) ? countedTotal : total
        let excess = min(droppable, rules.excess(of: countedTotal, in: queue))
        readyCounts[queue.id] = max(0, total - excess)
        guard excess > 0 else { return }
        var overflow = effects.overflows[queue.id] ?? SideEffects.Overflow()
        overflow.count = [overflow.count, excess].saturatedSum
        let hasConsumers = (queue.consumers ?? 0) != 0
        // The count is only an estimate if it depends on message sizes, or if consumers may take messages meanwhile.
        overflow.isExact = overflow.isExact && isExact && rules.maxBytes == nil && !hasConsumers
        if let exchange = rules.deadLetterExchange {
            let batch = Batch(
                exchange: ObjectID(vhost: queue.vhost, name: exchange), key: rules.deadLetterKey, count: excess,
                isExact: overflow.isExact, origins: origins.union([queue.id]))
            try deadLetter(batch, from: queue, updating: &overflow, in: changed, &effects)
        }
        effects.overflows[queue.id] = overflow
    }

    /// Adds a batch of dead letters to those that ``deliver(in:_:)`` will route, and records in `overflow` whether
    /// they reach another queue.
    private mutating func deadLetter(
        _ batch: Batch, from queue: QueueInfo, updating overflow: inout SideEffects.Overflow,
        in changed: ChangedTopology, _ effects: inout SideEffects
    ) throws(Part) {
        let otherTargets = try changed.targets(of: batch.exchange, key: batch.key).filter { id, _ in id != queue.id }
        overflow.isDeadLettered = !otherTargets.isEmpty
        let hasUncertainTarget = otherTargets.values.contains { isCertain in !isCertain }
        let hasCertainTarget = otherTargets.values.contains { isCertain in isCertain }
        if hasUncertainTarget { overflow.isExact = false }
        if overflow.isDeadLettered, !hasCertainTarget { effects.warn(.unknownRoute, of: queue.name) }
        batches.append(batch)
    }

    /// Routes each batch to its queues, and records the overflows and dead letters that result.
    mutating func deliver(in changed: ChangedTopology, _ effects: inout SideEffects) throws(Part) {
        var batchIndex = 0
        // Delivering a batch may append more batches, if a target queue overflows in turn.
        while batchIndex < min(batches.count, Self.maxBatches) {
            let batch = batches[batchIndex]
            batchIndex += 1
            let sortedTargets = try changed.targets(of: batch.exchange, key: batch.key).sorted { $0.key < $1.key }
            for (id, isCertain) in sortedTargets where !batch.origins.contains(id) {
                try deliver(batch, to: id, isExact: batch.isExact && isCertain, in: changed, &effects)
            }
        }
        if batchIndex < batches.count {
            effects.notChecked.insert("the dead letters of some queues (too many overflow)")
        }
    }

    /// Adds a batch to one queue. A full queue either refuses the excess or pushes out older messages. If the batch
    /// consists of dead letters, records how many of them the queue accepts and refuses.
    private mutating func deliver(
        _ batch: Batch, to id: QueueID, isExact: Bool, in changed: ChangedTopology, _ effects: inout SideEffects
    ) throws(Part) {
        // What the queue of a tail drops is only a copy.
        guard !id.name.hasPrefix(TailOrder.queuePrefix) else { return }
        var refusedCount = 0
        if let rules = try changed.rules(of: id), rules.limitsLength, let queue = try changed.countedQueue(id) {
            if rules.refusesWhenFull {
                let total = [readyCounts[id] ?? queue.messagesReady ?? 0, batch.count].saturatedSum
                refusedCount = min(batch.count, rules.excess(of: total, in: queue))
                readyCounts[id] = total - refusedCount
            } else {
                try add(batch.count, to: queue, rules, isExact: isExact, after: batch.origins, in: changed, &effects)
            }
        }
        // A batch without origins is the user's own publish. That is not a side effect, and the status message reports
        // its outcome.
        guard !batch.origins.isEmpty else { return }
        if refusedCount > 0 {
            effects.refusedDeadLetters[id] = [effects.refusedDeadLetters[id] ?? 0, refusedCount].saturatedSum
        }
        if refusedCount < batch.count {
            effects.deadLetters[id] = [effects.deadLetters[id] ?? 0, batch.count - refusedCount].saturatedSum
        }
    }
}

extension QueueRules {
    /// How many of `ready` messages exceed the length limits. For the byte limit this is an estimate, based on the mean
    /// size of the messages in `queue`.
    fileprivate func excess(of ready: Int, in queue: QueueInfo) -> Int {
        var capacity = maxLength ?? .max
        if let maxBytes, let bytes = queue.messageBytesReady, let ready = queue.messagesReady, ready > 0, bytes > 0 {
            // The broker counts the bytes of delayed messages as ready.
            let count = [ready, queue.messagesDelayed ?? 0].saturatedSum
            let meanSize = max(1, bytes / count)
            capacity = min(capacity, maxBytes / meanSize)
        }
        // The count comes from the broker, and a negative one could make the subtraction overflow.
        let validReady = max(0, ready)
        return max(0, validReady - capacity)
    }
}
