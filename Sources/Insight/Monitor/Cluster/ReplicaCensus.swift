import WarrenBasics
package import WarrenCluster
internal import WarrenDiagnosis
package import WarrenManagementModel
import WarrenTopology

/// The queues of a broker with the nodes that hold them, as the evidence for a ``StopCheck``.
package struct ReplicaCensus: Sendable {
    /// The number of queues whose member status is requested concurrently.
    private static let concurrency = 4

    package let queues: [QueueInfo]
    /// The Raft status that the members report, for those quorum queues for which it was requested.
    var statuses: [QueueLeadership]
    /// The quorum queues whose Raft status was requested, but not returned by the broker.
    let unverified: [QueueID]
    /// A clause that explains why some queues are missing from the census; nil if none are missing.
    package let omission: String?
    /// The dead letters that go to the node's queues without replicas. The console does not read them.
    var inflows: [DeadLetterInflow] = []
    /// The auto-delete queues that only get a framework's optional events, as far as their bindings were read.
    var eventQueues: Set<QueueID> = []

    /// A polled list of every queue in all vhosts, with the status of each quorum queue that has a member on `node`.
    package static func list(around node: String) -> PolledList<ReplicaCensus> {
        PolledList(
            "replicas", fetch: { endpoint, _ throws(EndpointError) in try await read(endpoint, around: node) },
            receive: { census, previous, _, _ in census.statuses = census.statuses.following(previous?.statuses ?? []) }
        )
    }

    /// Lists all queues, and then requests the member status of the replicated quorum queues on `node`, a few at a
    /// time.
    private static func read(_ endpoint: any Inspecting, around node: String) async throws(EndpointError) -> Self {
        let user = try await endpoint.capabilities().user
        let vhosts = try await endpoint.reader.vhosts()
        var queues = try await endpoint.reader.queues(in: nil, with: .statistics)
        func isOnlyOnNode(_ queue: QueueInfo) -> Bool {
            let copies = queue.members ?? [queue.node].compactMap { $0 } + (queue.mirrors ?? [])
            return copies == [node]
        }
        if queues.contains(where: { isOnlyOnNode($0) && $0.messages != 0 && $0.messageBytesPersistent == nil }) {
            try await endpoint.reader.addByteCounts(to: &queues, in: nil)
        }
        let replicatedQueues = queues.filter {
            $0.type == .quorum && ($0.members?.count ?? 0) > 1 && $0.members?.contains(node) == true
        }
        var statuses: [QueueLeadership] = []
        for start in stride(from: 0, to: replicatedQueues.count, by: concurrency) {
            let results = await replicatedQueues[start...].prefix(concurrency).mapAtOnce {
                queue throws(EndpointError) in
                try await QueueLeadership.ask(endpoint, aboutListed: queue)
            }
            for result in results { statuses.append(try result.get()) }
        }
        var census = Self(
            queues: queues, statuses: statuses, unverified: statuses.filter(\.replicas.isEmpty).map(\.id),
            omission: omission(for: user, among: vhosts))
        try await census.readRoutes(into: queues.filter(isOnlyOnNode), at: endpoint)
        return census
    }

    /// Fills in ``inflows`` and ``eventQueues``, and reads the routing only if there can be any.
    private mutating func readRoutes(into targets: [QueueInfo], at endpoint: any Inspecting) async throws(EndpointError)
    {
        let broker = try await endpoint.capabilities()
        let autoDeleteQueues = queues.filter(\.mayLoseMessagesWithConsumer)
        let hasDeadLetters = queues.contains { QueueRules($0, on: broker.traits).deadLetterExchange != nil }
        let mayHaveInflows = hasDeadLetters && !targets.isEmpty
        guard mayHaveInflows || !autoDeleteQueues.isEmpty else { return }
        let view = BrokerView(
            on: broker, queues: queues, exchanges: try await endpoint.reader.exchanges(in: nil),
            bindings: try await endpoint.reader.bindings(.all(vhost: nil)), policies: [])
        inflows = try await DeadLetterInflow.read(into: targets, among: queues, in: view, at: endpoint)

        func getsOnlyEvents(_ id: QueueID) -> Bool {
            view.routing.bindingsToQueue[id]?.allSatisfy { FrameworkProfile.Purpose.optionalEvents.matches($0.source) }
                == true
        }
        eventQueues = Set(autoDeleteQueues.map(\.id).filter(getsOnlyEvents))
    }

    /// Whether a queue's framework can do without the messages that pass through it.
    func isOptional(_ id: QueueID) -> Bool {
        eventQueues.contains(id) || FrameworkProfile.Purpose.optionalEvents.matches(id.name)
    }

    /// A clause that explains which queues the user may not read; nil if the user may read all of them.
    fileprivate static func omission(for user: EndpointUser?, among vhosts: [VhostInfo]) -> String? {
        if let user, !user.has(.monitoring) {
            return "user \(user.name) lacks the monitoring tag, and may not see all queues"
        }
        let closedVhosts = vhosts.filter(\.isClosed).map(\.name)
        return closedVhosts.isEmpty ? nil : "the user may not read the queues of vhost \(closedVhosts.listed)"
    }
}

extension MonitorState {
    /// A census of the queues that the console has loaded. Only the watched queues have a member status.
    package var loadedReplicas: Sample<ReplicaCensus> {
        queues.map { page in
            let isFiltered = listedQueues.vhost != nil || !listedQueues.nameFilter.isEmpty
            let isPartial = !page.isWhole || isFiltered || counted != nil
            let partialReason =
                isPartial ? "only \(page.items.count.counting("queue")) of this view could be checked" : nil
            return ReplicaCensus(
                queues: page.items, statuses: leadership.value ?? [], unverified: [],
                omission: partialReason ?? ReplicaCensus.omission(for: capabilities?.user, among: vhosts.value ?? []))
        }
    }

    /// Whether a majority of the nodes is up, and which of the loaded queues one more failure would stop.
    package var stillSafe: StillSafe {
        let census = loadedReplicas.value
        return StillSafe(
            clusterLog, listed: census?.queues ?? [], hasAllQueues: census.map { $0.omission == nil } ?? false)
    }
}
