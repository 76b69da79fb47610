import WarrenBasics
package import WarrenCluster
internal import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMonitor

/// The state of a cluster, read for the confirmation before a fault is injected or leaders are rebalanced.
package struct ClusterSnapshot: Hashable, Sendable {
    /// The maximum number of queues in a snapshot. It equals the largest page that one request can return.
    static let queueLimit = EndpointCapabilities.largestPage

    package var queues: [QueueInfo]
    /// The total number of queues on the broker, which may be more than `queues` holds.
    var queueCount: Int
    package var nodes: [ClusterNode]
    package var links: [FaultState.Link] = []

    /// Reads nodes, queues and injected faults. `fault` is the fault that is about to be injected, if any.
    ///
    /// - Throws: The endpoint's error, or `notFound` if a node of the fault does not exist.
    package static func read(
        _ endpoint: any Inspecting, for fault: Fault? = nil
    ) async throws(EndpointError) -> ClusterSnapshot {
        var faultState: FaultState?
        // Check the capability first, because a remote endpoint conforms to `FaultInjecting` even if its broker cannot
        // inject faults.
        if try await endpoint.capabilities().injectsFaults {
            faultState = try await (endpoint as? any FaultInjecting)?.faults()
        }
        var nodes = faultState?.nodes.map { ClusterNode(name: $0.name, state: $0.state) } ?? []
        var page = Page<QueueInfo>(whole: [])
        do throws(EndpointError) {
            // The fault state already lists the nodes. Any other broker must be asked for them.
            if faultState == nil {
                nodes = try await endpoint.nodes().map { ClusterNode(name: $0.name, state: $0.state) }
            }
            page = try await endpoint.reader.firstQueues(queueLimit, in: nil, with: .statistics)
        } catch {
            // If no node is serving, listing the queues may fail. Ignore that, so that the user can still restart the
            // nodes.
            let isClusterKnownDown = faultState != nil && !nodes.contains(where: \.isServing)
            guard isClusterKnownDown else { throw error }
        }
        let snapshot = ClusterSnapshot(
            queues: page.items, queueCount: page.totalCount, nodes: nodes, links: faultState?.links ?? [])
        for name in fault?.nodes ?? [] where !snapshot.nodes.contains(where: { $0.name == name }) {
            throw .notFound("node '\(name)'")
        }
        return snapshot
    }

    /// Reads the cluster for the confirmation of rebalancing the leaders, and checks that rebalancing is safe.
    ///
    /// - Throws: If the broker would move mirrored classic queues too. RabbitMQ 3 moves such a queue by deleting every
    ///   copy but the one on the new node, and that copy may lack messages
    ///   (`rabbit_mirror_queue_misc:transfer_leadership`).
    static func readLeaders(_ endpoint: any Inspecting) async throws(EndpointError) -> ClusterSnapshot {
        let broker = try await endpoint.capabilities()
        if broker.has(.spreadingDropsMirrors) {
            let policies = try await endpoint.reader.policies(in: nil)
            if policies.contains(where: { $0.definition["ha-mode"] != nil }) {
                throw .notBegun(
                    "spreading the leaders",
                    reason: "\(broker.productTitle) would move mirrored queues too and may lose their messages; "
                        + "run rabbitmq-queues rebalance quorum")
            }
        }
        return try await read(endpoint)
    }

    /// What a fault would do, in whole sentences. `age` is the text that says how old this snapshot is.
    package func sentences(for fault: Fault, age: String) -> [String] {
        let impact = FaultImpact(of: fault, queues: queues, nodes: nodes, links: links)
        var sentences: [String] = []
        if impact.stopsCluster {
            sentences.append("The cluster loses its majority: all replicated queues stop until a node is back.")
        }
        sentences += Self.queueSentences(for: fault, impact)
        if impact.isHarmless {
            sentences.append(fault.isRepair ? fault.repairSentence : "No queue stops and none loses its leader.")
        }
        if let caveat = Self.caveat(for: fault) { sentences.append(caveat) }
        sentences.append(dataAgeSentence(age))
        return sentences
    }

    /// One sentence for each way in which the fault affects queues.
    private static func queueSentences(for fault: Fault, _ impact: FaultImpact) -> [String] {
        func sentence(_ queues: [QueueID], _ singular: String, _ plural: String) -> String? {
            guard !queues.isEmpty else { return nil }
            let effect = queues.count == 1 ? singular : plural
            return Self.list(queues) + " " + effect
        }
        let endsNodeProcess: Bool =
            switch fault {
            case .node(_, .crash), .node(_, .powerLoss), .node(_, .restart): true
            default: false
            }
        let lostQueues: [QueueID] = endsNodeProcess ? impact.transient : []
        let sentences: [String?] = [
            sentence(
                impact.losesMajority, "loses its majority and stops; confirmed messages are kept.",
                "lose their majority and stop; confirmed messages are kept."),
            sentence(
                impact.losesLeader, "loses its leader; another member takes over.",
                "lose their leaders; other members take over."),
            sentence(
                impact.unavailable, "has no replica and is unavailable until the node is back.",
                "have no replicas and are unavailable until the node is back."),
            sentence(
                lostQueues, "is not durable, and is lost with its messages.",
                "are not durable, and are lost with their messages."),
        ]
        return sentences.compactMap { $0 }
    }

    private static func caveat(for fault: Fault) -> String? {
        switch fault {
        case .node(_, .powerLoss): "Data that was not synced to disk is lost. Confirmed messages were synced."
        case .link(_, _, .cut): "Clients on either node may be unable to reach queues led by the other."
        case .link(_, _, .slow): "Confirms that need both nodes take \(LinkFault.slowMilliseconds) ms longer each way."
        default: nil
        }
    }

    /// How many quorum queues each node leads, and what rebalancing the leaders does.
    func leaderSentences(age: String) -> [String] {
        let leaders = queues.filter { $0.type == .quorum }.compactMap(\.leader)
        let counts = nodes.filter(\.isServing).map { node -> String in
            let ledQueueCount = leaders.count { $0 == node.name }
            return "\(node.name) \(ledQueueCount)"
        }
        return [
            "Leaders of quorum queues: " + counts.joined(separator: ", ") + ".",
            "Leaders move until they are spread evenly. A queue's confirms pause while its"
                + " leader moves. Nothing is lost.", dataAgeSentence(age),
        ]
    }

    /// Says how old the snapshot is, and how many queues it covers if that is not all of them.
    private func dataAgeSentence(_ age: String) -> String {
        let isPartial = queues.count < queueCount
        let scope = isPartial ? "Only \(queues.count.grouped) of \(queueCount.grouped) queues" : "All queues"
        return "\(scope) were considered (\(age))."
    }

    /// Names the first few queues and counts the rest: "a, b, c and 4 more".
    package static func list(_ queues: [QueueID]) -> String {
        Figures.some(queues.map(\.name), limit: 3)
    }
}

extension Fault {
    /// The nodes that the fault affects.
    package var nodes: [String] {
        switch self {
        case .node(let name, _): [name]
        case .link(let one, let other, _): [one, other]
        }
    }

    /// Whether it repairs something instead of breaking it.
    package var isRepair: Bool {
        switch self {
        case .node(_, .resume), .node(_, .heal), .node(_, .restart), .link(_, _, .heal): true
        default: false
        }
    }

    fileprivate var repairSentence: String {
        switch self {
        case .node(_, .restart): "The node starts, catches up with the others, and then accepts clients."
        case .node(_, .resume): "The node continues and catches up with the others."
        default: "The links work again at full speed, and the followers catch up."
        }
    }
}
