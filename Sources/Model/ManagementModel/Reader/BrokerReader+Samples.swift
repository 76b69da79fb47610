extension BrokerReader {
    package typealias QueueWithPast = (queue: QueueInfo, past: KeptCounters)

    /// The most queues whose samples are in one reply. Those of each have about 26 kB.
    private static let maxBatchCount = 40
    /// The most bytes of the names in one request, each with a separator. Since 4.2.6, RabbitMQ refuses a name filter of
    /// more than 1,024 characters.
    private static let maxBatchBytes = 1_000
    /// How many batches are requested at the same time.
    private static let batchesAtOnce = 6

    /// The first queues whose samples fit into one request.
    package static func firstBatch(of ids: some Sequence<QueueID>) -> [QueueID] {
        var batch: [QueueID] = []
        var bytes = 0
        for id in ids.prefix(maxBatchCount) {
            bytes += id.name.utf8.count + 1
            if bytes > maxBatchBytes, !batch.isEmpty { break }
            batch.append(id)
        }
        return batch
    }

    /// The queues with the broker's samples of their last ten minutes; empty if the broker keeps none. A queue is left
    /// out only if it does not exist. With a `deadline`, so is one whose request fails or would begin too late.
    package func samples(of ids: [QueueID], until deadline: ContinuousClock.Instant? = nil) async throws(EndpointError)
        -> [QueueID: QueueWithPast]
    {
        let broker = try await endpoint.capabilities()
        guard broker.has(.keptCounters), broker.keepsHistory, let source = endpoint as? any Surveying else {
            return [:]
        }
        let isLarge = try await !isBrokerSmall()
        let areFewAmongMany = isLarge && ids.count <= Self.maxSingleReads
        var found: [QueueID: QueueWithPast] = [:]
        var pending = ids[...]
        while !pending.isEmpty {
            if let deadline, .now >= deadline { break }
            var batches: [[QueueID]] = []
            while !pending.isEmpty, batches.count < Self.batchesAtOnce {
                batches.append(Self.firstBatch(of: pending))
                pending = pending.dropFirst(batches[batches.count - 1].count)
            }
            let answers = await batches.mapAtOnce { batch throws(EndpointError) in
                let together = areFewAmongMany ? [] : try await Self.readTogether(batch, at: source)
                // Queues of the same names in other vhosts can crowd one out of its batch.
                let missing = Set(batch).subtracting(together.map(\.queue.id)).sorted()
                return together + (try await Self.readSingly(missing, at: source))
            }
            for answer in answers {
                if case .failure = answer, deadline != nil { continue }
                for item in try answer.get() { found[item.queue.id] = item }
            }
        }
        return found
    }

    /// Empty if the broker, or a proxy before it, refuses the filter.
    private static func readTogether(_ ids: [QueueID], at source: any Surveying) async throws(EndpointError)
        -> [QueueWithPast]
    {
        do throws(EndpointError) { return try await source.queuesWithPast(ids) } catch .refused { return [] }
    }

    private static func readSingly(_ ids: [QueueID], at source: any Surveying) async throws(EndpointError)
        -> [QueueWithPast]
    {
        let answers = await ids.mapAtOnce { id throws(EndpointError) -> QueueWithPast? in
            do throws(EndpointError) {
                let answer = try await source.queueWithSamples(id, span: KeptCounters.span, step: KeptCounters.step)
                return (answer.queue, answer.samples)
            } catch .notFound {
                return nil
            }
        }
        return try answers.map { answer throws(EndpointError) in try answer.get() }.compactMap { $0 }
    }
}
