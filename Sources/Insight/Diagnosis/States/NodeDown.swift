import WarrenBasics
import WarrenManagementModel

/// A node does not serve clients.
struct NodeDown: ProblemRule {
    static let kind = Problem.Kind.nodeDown
    static let layer = Layer.state
    static let explains: Set<Problem.Kind> = [
        .partition, .queueDown, .noConsumer, .workWaits, .unconfirmed, .notRecovered, .silentPublisher,
        .connectionChurn,
        .shovelStopped,
        .federationDown,
    ]

    let node: NodeReport
    /// How many nodes are known to serve clients, how many are known not to, and how many there are.
    let serving, away, nodes: Int
    /// Whether the broker is known to keep its definitions in Mnesia, which keeps working without a majority. False for
    /// RabbitMQ 4, which may or may not use Mnesia.
    let hasMnesia: Bool
    /// Whether one node serves all queues, so that this is a former leader and no majority is needed.
    let hasSingleLeader: Bool

    static func find(in facts: Facts) -> [Detection] {
        let nodes = facts.observed.nodes
        let detections = nodes.filter { $0.state != .running && $0.state != .unknown }.map { node in
            let cause = Self(
                node: node, serving: nodes.count(where: \.state.isServing), away: nodes.count(where: \.state.isAway),
                nodes: nodes.count, hasMnesia: facts.observed.traits.has(.mnesia),
                hasSingleLeader: facts.observed.traits.has(.singleLeader))
            let mayBePlanned = [.draining, .stopped, .starting].contains(node.state)
            var detection = cause.detection(
                mayBePlanned ? .warning : .critical, BrokerObject(.node, node.name),
                lasted: node.since.map { facts.now - $0 } ?? 0)
            // Without a time for the change of state, the log decides whether the beginning is known.
            if node.since != nil { detection.isBeginKnown = node.isSinceExact == true }
            return detection
        }
        return detections + ClientsRefused.find(in: facts)
    }

    var summary: String {
        let observer = node.seenFrom.map { $0.isEmpty ? "the nodes that were asked" : $0 }
        return switch node.state {
        case .minority: "cannot reach a majority of the nodes"
        case .cutOff where node.isSplit == true: "split brain: it has not rejoined since a partition"
        case .cutOff: "cut off from \(observer ?? "the other nodes")"
        case .silent: "silent: it does not answer" + (observer.map { " " + $0 } ?? "")
        case .down: "down" + (observer.map { ", or cut off from " + $0 } ?? "")
        case .stopped: "stopped on purpose"
        case .draining: "in maintenance: refuses clients"
        case .stray: "stray: it is running as a separate cluster"
        case .degraded: "degraded: its quorum queue members are not running"
        default: node.state.rawValue
        }
    }

    var figure: String {
        let state =
            switch node.state {
            case .minority: "in a minority"
            case .cutOff: "cut off"
            case .down where node.seenFrom != nil: "unreachable"
            case .draining: "in maintenance"
            default: node.state.rawValue
            }
        return "\(state); \(serving) of \(nodes) up"
    }

    var evidence: [String] {
        if hasSingleLeader { return ["It used to be the leader, and is not among the followers of the present one."] }
        let stateEvidence = node.evidence.map { ["It \($0)."] } ?? []
        let hasUnknownNodes = serving + away < nodes
        let verb = hasUnknownNodes ? "are known to serve" : "serve"
        return stateEvidence + ["\(serving) of \(nodes.counting("node")) \(verb) clients."]
    }

    var outlook: String? {
        if hasSingleLeader { return "The present leader serves all queues." }
        let mayBeSplit = hasMnesia && node.state == .cutOff
        if node.isSplit == true || mayBeSplit {
            return
                "Both sides accept messages for mirrored queues. "
                + "The side that restarts loses its messages, even with autoheal."
        }
        if node.state == .degraded { return "Its quorum queues can tolerate one less failure." }
        let hasMajority = Quorum(of: nodes).isMet(by: serving)
        if hasMajority {
            let quorumOutlook =
                away > 1
                ? "The other nodes serve a quorum queue only if they have most of its members."
                : "Quorum queues elect leaders among their other members."
            if node.state == .draining { return quorumOutlook }
            return quorumOutlook + " Its classic queues are unavailable to clients of other nodes."
                + " Deliveries may pause where it had the consumers; the Failover panel shows that."
        }
        // Nodes in an unknown state may still make up a majority.
        let hasLostMajority = Quorum(of: nodes).isBlocked(by: away)
        return hasLostMajority ? "Without a majority, quorum queues and topology changes are blocked." : nil
    }

    var remedies: [Remedy] {
        let text =
            switch node.state {
            case _ where node.isSplit == true:
                "Save the messages of the side that you trust less, then restart its nodes."
            case .minority, .cutOff: "Repair the network between the nodes."
            case .stray, .degraded:
                "Check its data directory. If that was lost, remove the node from the cluster and let it join again."
            default: "Bring the node back."
            }
        return [Remedy(.restartNode, text)]
    }
}
