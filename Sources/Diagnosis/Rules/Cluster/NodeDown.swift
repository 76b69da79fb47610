import Formatting
import ManagementModel

/// A node does not serve clients.
struct NodeDown: Rule {
    static let kind = Problem.Kind.nodeDown
    static let explains: Set<Problem.Kind> = [
        .partition, .queueDown, .noConsumer, .unconfirmed, .silentPublisher, .connectionChurn, .shovelStopped,
        .federationDown,
    ]

    let state: FaultState.State
    let serving: Int
    let nodes: Int

    static func find(in facts: Facts) -> [Finding] {
        let nodes = facts.observed.nodes
        return nodes.filter { $0.state != .running }.map { node in
            let cause = Self(state: node.state, serving: nodes.count(where: \.state.isServing), nodes: nodes.count)
            return cause.finding(
                cause.isPlanned ? .warning : .critical, BrokerObject(.node, node.name),
                lasted: node.since.map { facts.now - $0 } ?? 0)
        }
    }

    private var isPlanned: Bool { state == .draining || state == .stopped }

    var summary: String {
        switch state {
        case .minority: "cut off from the majority"
        case .cutOff: "cut off from the other nodes"
        case .silent: "silent: it does not answer"
        case .stopped: "stopped on purpose"
        case .draining: "in maintenance: takes no clients"
        default: state.rawValue
        }
    }

    var evidence: [String] { ["\(serving) of \(nodes.counting("node")) serve clients."] }

    var outlook: String? {
        serving * 2 > nodes
            ? "Quorum queues go on with their other members. Classic queues on this node are unavailable."
            : "Without a majority, quorum queues and changes of the topology wait."
    }

    var remedies: [Remedy] {
        [
            Remedy(
                .restartNode,
                state == .minority || state == .cutOff
                    ? "Repair the network between the nodes." : "Bring the node back.")
        ]
    }
}
