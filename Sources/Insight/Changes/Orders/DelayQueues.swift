import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Finds the messages that a purge does not reach, because they wait in a delay queue and arrive later. Celery's tasks
/// with a countdown do that.
enum DelayQueues {
    /// The sentence for the confirmation; none if no such message waits.
    static func sentences(leadingTo targets: [QueueID], at source: PlanSource) async throws(EndpointError) -> [String] {
        var delayQueues: [QueueInfo] = []
        for (vhost, ids) in Dictionary(grouping: targets, by: \.vhost.exact).sorted(by: { $0.key < $1.key }) {
            delayQueues += try await read(in: vhost.wrappedValue, leadingTo: ids, at: source.endpoint)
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
        // A purge must stay quick, so a vhost that does not fit on one page is searched only for the usual word.
        var request = QueuePageRequest(pageSize: EndpointCapabilities.largestPage, vhost: vhost, withStatistics: false)
        // On a small broker the topology costs less than waiting to see whether it is needed.
        let isSmallBroker = try await endpoint.capabilities().initialTotals.queues ?? .max <= request.pageSize
        let (firstPage, earlyTopology) = try await concurrently { [request] () throws(EndpointError) in
            try await endpoint.queues(request)
        } and: {
            isSmallBroker ? try? await VhostTopology.read(vhost, at: endpoint) : nil
        }
        var page = firstPage
        if page.filteredCount > page.items.count {
            request.nameFilter = "delay"
            page = try await endpoint.queues(request)
        }
        let holding = page.items.filter { $0.messages ?? 0 > 0 && !targets.contains($0.id) }
        let schedulingNames = targets.flatMap { FrameworkProfile.schedulingQueues(of: $0.name) }
        let scheduling = holding.filter { schedulingNames.contains(name: $0.name) }

        func isNamedForDelays(_ queue: QueueInfo) -> Bool { FrameworkProfile.Purpose.delayQueue.matches(queue.name) }
        let candidates = holding.filter { isNamedForDelays($0) || $0.arguments["x-message-ttl"] != nil }
        guard !candidates.isEmpty else { return scheduling }
        let topology = if let earlyTopology { earlyTopology } else { try await VhostTopology.read(vhost, at: endpoint) }
        let targetNames = targets.map(\.name)
        let upstream = topology.upstream(of: targetNames, areQueues: true).queues
        let sources = candidates.filter {
            upstream.contains($0.name.exact) && !topology.endsDelay(of: $0.name, outside: targetNames)
        }

        // A queue with a TTL that has consumers is a work queue.
        let unnamed = try await PlanSource(endpoint).queues(sources.filter { !isNamedForDelays($0) }.map(\.id))
        return scheduling + sources.filter(isNamedForDelays) + unnamed.filter { $0.consumers == 0 }
    }
}

extension VhostTopology {
    /// Whether the dead letters of a delay queue certainly come to rest in other queues than `names`.
    fileprivate func endsDelay(of queue: String, outside names: [String]) -> Bool {
        guard rules(of: queue)?.deadLetterKey != nil, let routes = deadLetterRoutes(of: queue)?.routes else {
            return false
        }
        return routes.flatMap(\.queues).map(\.wrappedValue).allSatisfy { next in
            let isDelayQueue = rules(of: next)?.messageTTL != nil || FrameworkProfile.Purpose.delayQueue.matches(next)
            return !isDelayQueue && !names.contains(name: next)
        }
    }
}
