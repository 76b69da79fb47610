/// Drops the oldest messages of queues that exceed their length limit (RabbitMQ, "Queue Length Limit").
extension Node {
    func dropOverLength() {
        var budget = sliceLimit(Limits.sliceEntries)
        for queue in work.dequeueOverLength() {
            guard budget > 0 else {
                work.add(overLength: queue)
                continue
            }
            guard !queue.isDeleted, let classic = queue.stored else { continue }
            // Dead letters may have arrived after this tick's deliveries, and a consumer may be waiting for them.
            classic.deliverWaiting(budget: &budget)
            let isFinished = classic.dropHead(budget: &budget)
            if !isFinished { work.add(overLength: queue) }
        }
    }
}
