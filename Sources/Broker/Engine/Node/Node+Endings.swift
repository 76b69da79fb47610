/// Cleans up after channels and consumers that have ended. A large cleanup is spread over several ticks.
extension Node {
    /// Requeues the unacknowledged deliveries of a channel that has ended. The first batch is requeued at once, unless
    /// this tick has already requeued a full batch. The rest follows in later ticks.
    /// - Parameters:
    ///   - unacked: The channel's deliveries. It is left empty.
    ///   - consumers: The consumers to keep alive meanwhile, because the deliveries do not retain them.
    ///   - exceptPending: Whether to skip the deliveries that a running commit is settling.
    func requeue(_ unacked: inout Unacked, keeping consumers: [Consumer], exceptPending: Bool) {
        let count = unacked.count
        // Move the deliveries out by swapping, because `Unacked` cannot be copied.
        var deliveries = Unacked()
        swap(&deliveries, &unacked)
        let returning = Returning(deliveries, consumers, exceptPending: exceptPending)
        let slice = sliceLimit(Limits.sliceEntries)
        let mayStartInThisTick = work.mayGiveBack(count, slice: slice)
        guard mayStartInThisTick else { return scheduleTask(.giveBack(returning)) }
        let isDone = returning.continueReturning(in: self)
        if !isDone { scheduleTask(.giveBack(returning)) }
    }

    /// Marks all the consumers as cancelled at once, and then removes them from their queues: the first batch now, the
    /// others in later ticks. A reply queue, or an auto-delete queue that loses its last consumer, is deleted.
    func cancel(_ consumers: [Consumer]) {
        // Store each queue with its consumer, because a consumer does not retain its queue.
        // order-free: `consumers` is an array.
        var remainingConsumers = consumers.filter { !$0.isCancelled }.map { (consumer: $0, queue: $0.queue) }[...]
        for (consumer, queue) in remainingConsumers { queue.cancel(consumer) }
        let sliceSize = sliceLimit(Limits.consumersPerSlice)
        inSlices { node in
            for (consumer, queue) in remainingConsumers.prefix(sliceSize) {
                queue.remove(consumer)
                node.topology.releaseIfUnreferenced(queue)
                if queue.isForReplies { node.endReplies(to: queue) }
                if queue.isAbandoned { node.submit(.reap(queueID: queue.id), from: .node, in: queue.virtualHost) }
            }
            remainingConsumers = remainingConsumers.dropFirst(sliceSize)
            return remainingConsumers.isEmpty
        }
    }

    /// Calls `step` once now, and again in later ticks until it returns true.
    private func inSlices(_ step: @escaping (Node) -> Bool) {
        if !step(self) { scheduleTask(.control(step)) }
    }

    /// Tells the consumers of a deleted queue that they have ended. Consumers that another node serves are told by that
    /// node.
    func notifyConsumers(ofDeleted queue: Queue) {
        let relayed = queue.relayed
        var remainingConsumers = queue.consumers.all[...]
        let sliceSize = sliceLimit(Limits.consumersPerSlice)
        inSlices { [queue] _ in
            for consumer in remainingConsumers.prefix(sliceSize) where !consumer.isCancelled {
                if let relayed, relayed.homeWillReportEnd(of: consumer) { continue }
                consumer.channel.queueDeleted(under: consumer)
            }
            remainingConsumers = remainingConsumers.dropFirst(sliceSize)
            // The work also ends early if the queue has no consumers left. That test makes the closure retain `queue`,
            // which it must, because the consumers do not retain their queue.
            return remainingConsumers.isEmpty || queue.consumers.isEmpty
        }
    }
}
