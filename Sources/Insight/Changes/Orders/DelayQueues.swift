import WarrenAudit
import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Finds the messages that a purge does not reach, because they wait in a delay queue and arrive later. Celery's tasks
/// with a countdown do that.
enum DelayQueues {
    /// The sentence for the confirmation; none if no such message waits.
    ///
    /// No request tells which queues send their dead letters somewhere, so only the lists of a whole vhost show all delay
    /// queues. On a large broker they are read if single objects show a sign of one, or if `isThorough` is set and other
    /// queues hold messages.
    static func sentences(leadingTo targets: [QueueID], isThorough: Bool, at source: PlanSource)
        async throws(EndpointError) -> [String]
    {
        let endpoint = source.endpoint
        if try await !endpoint.reader.isBrokerSmall(), try await !seesSignOfDelays(around: targets, at: endpoint) {
            guard try await othersHoldMessages(than: targets, at: endpoint) else { return [] }
            guard isThorough else { return ["Not checked: whether messages in other queues will arrive later."] }
        }
        var delayQueues: [QueueInfo] = []
        for (vhost, ids) in Dictionary(grouping: targets, by: \.vhost.exact).sorted(by: { $0.key < $1.key }) {
            delayQueues += try await read(in: vhost.wrappedValue, leadingTo: ids, at: endpoint)
        }
        guard !delayQueues.isEmpty else { return [] }
        let count = delayQueues.compactMap(\.messages).saturatedSum
        return [
            "Not purged: up to \(count.counting("message")) that may arrive later from \(Figures.some(delayQueues.map(\.name), limit: 3))."
        ]
    }

    private static func read(in vhost: String, leadingTo targets: [QueueID], at endpoint: any Inspecting)
        async throws(EndpointError) -> [QueueInfo]
    {
        let reader = endpoint.reader.noting(ListGaps())
        let topology = VhostTopology(vhost, in: try await reader.view(of: vhost, with: .counts))
        func holding(_ name: String) -> ViewedQueue? {
            let queue = topology.view[QueueID(vhost: vhost, name: name)]
            return queue.flatMap { $0.info.messages ?? 0 > 0 && !targets.contains($0.id) ? $0 : nil }
        }
        let targetNames = targets.map(\.name)
        let scheduling = targetNames.flatMap(FrameworkProfile.schedulingQueues).compactMap(holding)
        let upstream = topology.upstream(of: targetNames, areQueues: true).queues.sorted().map(\.wrappedValue)
        let candidates = upstream.compactMap(holding).filter { $0.onlyDelays && !$0.endsDelay(outside: targets) }
        // Only the statistics show whether a candidate has consumers, which would make it a work queue.
        let unconsumed = try await PlanSource(endpoint).queues(candidates.map(\.id)).filter { $0.consumers ?? 0 == 0 }
        return scheduling.map(\.info) + unconsumed
    }

    /// According to the statistics; true if there are none.
    private static func othersHoldMessages(than targets: [QueueID], at endpoint: any Inspecting)
        async throws(EndpointError) -> Bool
    {
        guard let total = try await endpoint.overview().queueTotals.messages?.value else { return true }
        return total
            > (try await endpoint.reader.queues(targets, with: .statistics)).compactMap(\.messages).saturatedSum
    }

    private static func seesSignOfDelays(around targets: [QueueID], at endpoint: any Inspecting)
        async throws(EndpointError) -> Bool
    {
        guard targets.count <= BrokerReader.maxSingleReads else { return true }
        let answers = await targets.mapAtOnce { target throws(EndpointError) in
            try await concurrently { () throws(EndpointError) in
                try await !endpoint.reader.queues(companions(of: target), with: .statistics).isEmpty
            } and: { () throws(EndpointError) in
                var reader = SideEffectReader(endpoint: endpoint)
                return try await reader.answer { topology throws(TopologyExcerpt.Part) in
                    try topology.showsDelays(around: target)
                }
            }
        }
        for answer in answers {
            let (hasCompanion, hasRoute) = try answer.get()
            if hasCompanion || hasRoute { return true }
        }
        return false
    }

    /// The usual names of a queue's delay queues.
    private static func companions(of id: QueueID) -> [QueueID] {
        let separator = id.name.last { ".-_".contains($0) } ?? "."
        let names =
            ["retry", "delay"].map { "\(id.name)\(separator)\($0)" } + FrameworkProfile.schedulingQueues(of: id.name)
        return names.map { QueueID(vhost: id.vhost, name: $0) }
    }
}

extension TopologyExcerpt {
    /// Whether a queue's dead letters go on from the queue that they reach, or whether one of the two exchanges before it
    /// is named for delays, as those of Celery and NServiceBus are.
    fileprivate func showsDelays(around id: QueueID) throws(Part) -> Bool {
        guard let queue = try settings(of: id) else { return false }
        let broker = try broker().traits
        let behind = try definitions(of: id.vhost, behind: [queue]).queues
        if behind.contains(where: { QueueRules($0, on: broker).deadLetterExchange != nil }) { return true }
        var sources = try bindings(.toQueue(id)).map(\.sourceID)
        for source in Set(sources) { sources += try bindings(.toExchange(source)).map(\.sourceID) }
        if sources.contains(where: { QueueRole(suggestedBy: $0.name) == .delay }) { return true }
        for name in FrameworkProfile.retryExchanges where try exchange(ObjectID(vhost: id.vhost, name: name)) != nil {
            return true
        }
        return false
    }
}

extension ViewedQueue {
    /// Whether the dead letters of this delay queue certainly come to rest in other queues than `targets`.
    fileprivate func endsDelay(outside targets: [QueueID]) -> Bool {
        rules.deadLetterKey != nil && deadLetterTargets.allSatisfy { !$0.onlyDelays && !targets.contains($0.id) }
    }
}
