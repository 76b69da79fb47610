import WarrenManagementModel

/// Whether a majority of the nodes is up, and which queues one more failure would stop.
package struct StillSafe: Sendable {
    /// Nodes that serve.
    package var up: Int
    /// All nodes.
    package var total: Int
    /// Queues that cannot serve clients: their only node, or too many of their members, are down.
    package var stopped: [String]
    /// Those of the stopped queues that have lost their majority.
    package var inMinority: [String]
    /// Replicated queues that one more failure would stop.
    package var next: [String]
    /// Queues without replicas, each with its node.
    package var alone: [(queue: String, node: String)]
    /// Messages lost so far; nil if nothing counts them.
    package var lost: Int?
    private let countsOnlyProbe: Bool
    /// Why counting nodes proves nothing; nil if it does.
    private let doubt: String?
    private let hasUnknownNodes, hasAllNodes: Bool

    /// Whether the nodes that serve are a majority.
    package var hasMajority: Bool { up * 2 > total }
    /// Whether it promises anything: the nodes are known, are a majority, and reach each other.
    package var isSafe: Bool { total > 1 && hasMajority && !hasUnknownNodes && doubt == nil && inMinority.isEmpty }

    /// Evaluates the present of a log.
    package init(_ recording: ClusterLog) {
        let cluster = recording.cluster
        let serving = cluster.nodes.filter(\.isServing).map(\.name)
        (up, total) = (serving.count, cluster.nodes.count)
        hasUnknownNodes = cluster.nodes.contains { !$0.isServing && !$0.isAway }
        hasAllNodes = cluster.hasAllNodes
        doubt =
            if cluster.isSplit {
                "Split brain: restarting a side loses the messages that only it has."
            } else if cluster.cutLinks.contains(where: { $0.between.allSatisfy(serving.contains) }) {
                "A link is cut: queues may stall."
            } else if !cluster.hasAllNodes {
                "Only the nodes of the watched quorum queues are known."
            } else {
                cluster.unconfirmedLinks.first.map { "It is not known whether \($0[0]) and \($0[1]) reach each other." }
            }
        stopped = []
        inMinority = recording.queues.filter(\.isInMinority).map(\.id.name)
        next = []
        alone = []
        (lost, countsOnlyProbe) = (recording.clients?.lost, recording.isPolled)
        for queue in recording.queues {
            let online = queue.online.count
            switch queue.type {
            case .quorum, .stream:
                let needed = queue.members.count / 2 + 1
                if online < needed {
                    stopped.append(queue.id.name)
                } else if online == needed {
                    next.append(queue.id.name)
                }
            case .mirrored:
                if online == 0 { stopped.append(queue.id.name) } else if online == 1 { next.append(queue.id.name) }
            default:
                guard let node = queue.leader ?? queue.members.first else { continue }
                if !serving.contains(node), queue.leader == nil {
                    stopped.append(queue.id.name)
                } else {
                    alone.append((queue.id.name, node))
                }
            }
        }
    }

    /// The whole text.
    package var sentence: String { text(isFull: true) }

    /// The text without the number of nodes, and without queues that are stopped or have no replicas.
    package var shortSentence: String { text(isFull: false) }

    private func text(isFull: Bool) -> String {
        guard total > 0 else { return "No data about the nodes yet." }
        guard !hasUnknownNodes else { return "Safety is unknown: \(up) of \(total) nodes are known to be up." }
        guard total > 1 else {
            return "Single node: all queues stop while it is down. A cluster of three survives one failure."
        }
        guard hasMajority else {
            return "\(up) of \(total) is not a majority: quorum queues and declarations are stopped"
                + (losses ?? "; confirmed messages are kept.")
        }
        guard inMinority.isEmpty else {
            return
                "\(up) of \(total) nodes are up, but too few members of \(Self.list(inMinority)) are: no confirms until "
                + "a majority is back."
        }
        var sentence = doubt ?? (isFull ? "Still safe: \(up) of \(total) is a majority." : "Still safe.")
        if isFull, !stopped.isEmpty { sentence += " Stopped: \(Self.list(stopped))." }
        let losesMajority = hasAllNodes && (up - 1) * 2 <= total
        if losesMajority || !next.isEmpty {
            sentence += " If one more node fails, " + (next.isEmpty ? "the cluster" : Self.list(next))
            sentence += next.count > 1 ? " stop" : " stops"
            sentence += losses ?? "."
        } else if doubt != nil {
            sentence += " If a node fails, replicated queues may stop."
        } else {
            sentence += " If one node fails, no replicated queue stops."
            if isFull, let first = alone.first {
                sentence +=
                    alone.count == 1
                    ? " \(first.queue) is stored only on \(first.node)."
                    : " \(Self.list(alone.map(\.queue))) have no replica."
            }
        }
        return sentence
    }

    /// The end of a sentence, with the number of messages lost so far; nil if nothing counts them.
    private var losses: String? {
        guard let lost else { return nil }
        if countsOnlyProbe { return "; the probe has lost \(lost == 0 ? "nothing" : "\(lost)")." }
        return lost == 0 ? "; nothing is lost." : "; \(lost) lost so far."
    }

    private static func list(_ names: [String]) -> String {
        guard names.count > 2 else { return names.joined(separator: " and ") }
        return names.prefix(2).joined(separator: ", ") + " and \((names.count - 2).counting("other watched queue"))"
    }
}
