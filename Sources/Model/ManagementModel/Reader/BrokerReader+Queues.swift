import WarrenBasics

/// What a reading of a queue has besides its name, type and arguments.
package enum QueueFigures: Sendable {
    /// Its policy.
    case settings
    /// Its message counts of this moment, and the name of its policy. RabbitMQ may leave out the policy's definition.
    case counts
    /// Everything, up to the interval of the statistics old.
    case statistics
    /// The number and size of its messages, for a tenth of the bytes of ``statistics``. The settings may be missing.
    case contents
}

extension BrokerReader {
    package func queues(in vhost: String?, with figures: QueueFigures = .settings) async throws(EndpointError)
        -> [QueueInfo]
    {
        try await list("queues", id: \.id) { () throws(EndpointError) in
            try await endpoint.allQueues(in: vhost, with: figures)
        } orPages: { page, size throws(EndpointError) in
            try await endpoint.queues(QueuePageRequest(page, size, in: vhost, with: figures))
        }
    }

    /// - Throws: ``EndpointError/notFound(_:)`` if the queue does not exist.
    package func queue(_ id: QueueID, with figures: QueueFigures) async throws(EndpointError) -> QueueInfo {
        let single = try await asking { () throws(EndpointError) in try await endpoint.singleQueue(id, with: figures) }
        if let single { return single }
        let namesakes = try await list("queues", id: \.id) {
            nil
        } orPages: { page, size throws(EndpointError) in
            var request = QueuePageRequest(page, size, in: id.vhost, with: figures)
            request.nameFilter = id.name
            return try await endpoint.queues(request)
        }
        guard let queue = namesakes.first(where: { $0.id == id }) else {
            throw .notFound("queue '\(id.name)' in vhost '\(id.vhost)'")
        }
        return queue
    }

    /// Like ``queue(_:with:)``, but nil if the queue does not exist.
    package func existingQueue(_ id: QueueID, with figures: QueueFigures) async throws(EndpointError) -> QueueInfo? {
        do throws(EndpointError) { return try await queue(id, with: figures) } catch .notFound { return nil }
    }

    /// Those of the queues that exist, in the order of `ids`.
    package func queues(_ ids: [QueueID], with figures: QueueFigures) async throws(EndpointError) -> [QueueInfo] {
        guard ids.count > Self.maxSingleReads else {
            let results = await ids.mapAtOnce { id throws(EndpointError) in try await existingQueue(id, with: figures) }
            return try results.map { result throws(EndpointError) in try result.get() }.compactMap { $0 }
        }
        var listed: [QueueID: QueueInfo] = [:]
        for vhost in ids.map(\.vhost).distinctNames {
            for queue in try await queues(in: vhost, with: figures) { listed[queue.id] = queue }
        }
        return ids.compactMap { listed[$0] }
    }

    /// The first queues and the number of all, for a caller that says how many it has looked at.
    package func firstQueues(_ count: Int, in vhost: String?, with figures: QueueFigures) async throws(EndpointError)
        -> Page<QueueInfo>
    {
        try await asking { () throws(EndpointError) in
            try await endpoint.queues(QueuePageRequest(1, count, in: vhost, with: figures))
        }
    }

    /// Fills in how many bytes each queue holds and how many of them are persistent, which RabbitMQ 4 lists only on
    /// request.
    package func addByteCounts(to queues: inout [QueueInfo], in vhost: String?) async throws(EndpointError) {
        let holding = try await self.queues(in: vhost, with: .contents).filter { $0.messages ?? 0 > 0 }
        let contents = Dictionary(holding.map { ($0.id, $0) }) { $1 }
        for index in queues.indices {
            guard let content = contents[queues[index].id] else { continue }
            queues[index].messageBytes = content.messageBytes
            queues[index].messageBytesPersistent = content.messageBytesPersistent
        }
    }

    /// The settings of every queue, in a form that is small enough to be kept.
    package func queueOutlines() async throws(EndpointError) -> [QueueOutline] {
        try await list("queues", id: \.id) { () throws(EndpointError) in
            if let outlines = try await endpoint.allQueueOutlines() { return outlines }
            return try await endpoint.allQueues(in: nil, with: .settings).map {
                $0.replacingItems(by: $0.items.map(QueueOutline.init))
            }
        } orPages: { number, size throws(EndpointError) in
            let page = try await endpoint.queues(QueuePageRequest(number, size, in: nil, with: .settings))
            return page.replacingItems(by: page.items.map(QueueOutline.init))
        }
    }

    /// The counts of every queue from the management API. ``QueueCounting`` is cheaper, if the endpoint supports it.
    package func queueCounts() async throws(EndpointError) -> [QueueCounts.Entry] {
        try await list("queues", id: \.id) { () throws(EndpointError) in
            try await endpoint.allQueueCounts()
        } orPages: { number, size throws(EndpointError) in
            // Only one page of full queues is in memory at a time.
            let page = try await endpoint.queues(QueuePageRequest(number, size, in: nil, with: .statistics))
            return page.replacingItems(by: page.items.map { QueueCounts.Entry($0) })
        }
    }
}

extension QueuePageRequest {
    fileprivate init(_ page: Int, _ size: Int, in vhost: String?, with figures: QueueFigures) {
        let needsStatistics = figures == .statistics || figures == .contents
        self.init(page: page, pageSize: size, vhost: vhost, withStatistics: needsStatistics)
    }
}
