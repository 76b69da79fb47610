/// Drops the oldest messages of queues that exceed their length limit (RabbitMQ, "Queue Length Limit").
extension Node {
    /// Drops as many messages as one tick allows. Queues that are not finished stay on the work list for the next tick.
    func dropOverLength() {
        var budget = sliceLimit(Limits.sliceEntries)
        for queue in work.dequeueOverLength() {
            guard budget > 0 else {
                work.add(overLength: queue)
                continue
            }
            guard !queue.isDeleted, let classic = queue.stored else { continue }
            // Deliver before dropping: dead letters may have arrived after this tick's deliveries, and a message
            // that a waiting consumer can take should not be dropped.
            classic.deliverWaiting(budget: &budget)
            let isFinished = classic.dropHead(budget: &budget)
            if !isFinished { work.add(overLength: queue) }
        }
    }
}
