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
        var page = try await endpoint.queues(request)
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
        let upstream = try await VhostTopology.read(vhost, at: endpoint).upstream(
            of: targets.map(\.name), areQueues: true
        ).queues
        let sources = candidates.filter { upstream.contains($0.name.exact) }

        // A queue with a TTL that has consumers is a work queue.
        let unnamed = try await PlanSource(endpoint).queues(sources.filter { !isNamedForDelays($0) }.map(\.id))
        return scheduling + sources.filter(isNamedForDelays) + unnamed.filter { $0.consumers == 0 }
    }
}
