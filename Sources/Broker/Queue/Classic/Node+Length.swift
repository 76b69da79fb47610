/// Queues over their length (RabbitMQ, "Queue Length Limit").
extension Node {
    /// Notes a queue over its length limit. Its oldest messages are dropped after this tick's deliveries.
    func noteOverLength(_ queue: Queue) { overLength.append(queue) }

    func dropOverLength() {
        guard !overLength.isEmpty else { return }
        var budget = slice(Limits.sliceEntries)
        let queues = overLength
        overLength.removeAll(keepingCapacity: true)
        for (place, queue) in queues.enumerated() {
            if budget <= 0 {
                overLength += queues[place...]
                break
            }
            guard !queue.isDeleted, let classic = queue.stored else { continue }
            // Dead letters may have come after the deliveries, and a consumer may wait for them.
            classic.deliverWaiting(budget: &budget)
            if !classic.dropHead(budget: &budget) { overLength.append(queue) }
        }
    }
}
