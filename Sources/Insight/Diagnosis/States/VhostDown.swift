import WarrenBasics
import WarrenManagementModel

/// A vhost is stopped on a running node, which then refuses its clients. RabbitMQ 4.3 still lists its quorum queues as
/// running.
struct VhostDown: ProblemRule {
    static let kind = Problem.Kind.vhostDown
    static let layer = Layer.state
    static let needs = [Source.vhosts]
    static let explains: Set<Problem.Kind> = [.queueDown, .noConsumer, .workWaits, .notRecovered, .silentPublisher]

    let vhost: String
    let nodes: [String]

    static func find(in facts: Facts) -> [Detection] {
        candidates(facts).compactMap { cause, since in
            // A vhost is also stopped for a moment while it is created or deleted, so a second list must agree.
            guard (facts.observed.readAt[.vhosts] ?? since) > since else { return nil }
            let queues = facts.observed.queues.ids.filter { $0.vhost.exact == cause.vhost.exact }.sorted()
            let objects =
                cause.nodes.map { BrokerObject(.node, $0) }
                + queues.filter { cause.affects($0, facts) }.map(BrokerObject.queue)
            return cause.detection(
                .critical, BrokerObject(.vhost, cause.vhost), with: objects, lasted: facts.now - since)
        }
    }

    static func doubts(in facts: Facts) -> [Doubt] {
        candidates(facts).map { Doubt(subject: BrokerObject(.vhost, $0.cause.vhost), lists: [.vhosts]) }
    }

    /// The vhosts that are listed as stopped, except on nodes that have a problem of their own.
    private static func candidates(_ facts: Facts) -> [(cause: Self, since: Seconds)] {
        let absentNodes = Set(facts.observed.nodes.filter { !$0.state.isServing }.map(\.name))
        return facts.observed.vhostStops.compactMap { name, since in
            let nodes = (facts.observed.vhosts[name]?.info.stoppedOn ?? []).filter { !absentNodes.contains($0) }
            return nodes.isEmpty ? nil : (Self(vhost: name.wrappedValue, nodes: nodes), since)
        }
    }

    /// Whether a queue of the vhost is on one of the nodes, and is down or has messages waiting.
    private func affects(_ id: QueueID, _ facts: Facts) -> Bool {
        guard let queue = facts.observed.queues.records[id]?.info, let node = queue.node, nodes.contains(node) else {
            return false
        }
        return !queue.isServing || queue.messages.asCount > 0
    }

    var summary: String { "stopped on \(nodes.listed): its clients are refused there" }

    var figure: String { "stopped on \(nodes.count.brief("node"))" }
    var size: Double { Double(nodes.count) }
    var evidence: [String] { ["The broker reports the vhost as stopped, although the node is running."] }
    var outlook: String? { "Unless the node is still starting, the vhost stays stopped until it is restarted." }

    var remedies: [Remedy] {
        [
            Remedy("Find the cause in the broker's log, such as a message store that cannot be read or written."),
            Remedy("Then run rabbitmqctl restart_vhost for this vhost on \(nodes.listed)."),
        ]
    }
}
