import WarrenManagementModel

/// A running node accepts no new clients. ``NodeDown`` reports it, because such a node is not up for them.
struct ClientsRefused: ProblemRule {
    static let kind = NodeDown.kind
    static let layer = NodeDown.layer

    let refusal: ClientRefusal

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.health.refusals.compactMap { refusal in
            let state = facts.observed.nodes.first { $0.name == refusal.node }?.state
            guard state == nil || state == .running else { return nil }
            let subject = refusal.node.map { BrokerObject(.node, $0) } ?? .broker
            var detection = Self(refusal: refusal).detection(.critical, subject, lasted: 0)
            detection.isBeginKnown = facts.observedFor > facts.periods.recent
            return detection
        }
    }

    var summary: String { (refusal.node == nil ? "a node " : "") + "refuses new clients: \(refusal.reason.text)" }

    var figure: String { "refuses new clients" }

    var evidence: [String] {
        switch refusal.reason {
        case .reported: ["It fails the health check ready-to-serve-clients."]
        case .closedPort:
            ["It is running and lists its listeners, but its AMQP and management ports refuse connections."]
        }
    }

    var outlook: String? { "Open connections continue, but a client that loses its connection cannot return to it." }

    var remedies: [Remedy] {
        switch refusal.reason {
        case .reported:
            [Remedy("If it is at connection_max, close connections that are not needed, or raise the limit.")]
        case .closedPort:
            [
                Remedy("If its listeners were suspended, run rabbitmqctl resume_listeners on it."),
                Remedy("If a firewall rejects only this machine, mute this problem."),
            ]
        }
    }
}
