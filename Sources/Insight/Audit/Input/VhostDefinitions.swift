package import WarrenManagementModel
package import WarrenTopology

/// What is declared in one vhost, either now or after a change that is being considered.
package struct VhostDefinitions: Sendable {
    package var queues: [QueueInfo]
    package var exchanges: [ExchangeInfo]
    package var bindings: [BindingInfo]
    /// The policies and the operator policies.
    package var policies: [PolicyInfo]
    package var forwarders: Forwarders

    package init(
        queues: [QueueInfo], exchanges: [ExchangeInfo], bindings: [BindingInfo], policies: [PolicyInfo],
        forwarders: Forwarders
    ) {
        self.queues = queues
        self.exchanges = exchanges
        self.bindings = bindings
        self.policies = policies
        self.forwarders = forwarders
    }

    /// The warnings and critical findings that `before` does not have, or has with a lower severity. The worst come
    /// first.
    package func findings(addedSince before: VhostDefinitions, on broker: EndpointCapabilities) -> [Finding] {
        let earlierSeverities = Dictionary(
            before.findings(on: broker).map { ($0.key, $0.severity) }, uniquingKeysWith: max)
        let newFindings = findings(on: broker).filter { finding in
            guard let earlierSeverity = earlierSeverities[finding.key] else { return finding.severity > .note }
            return finding.severity > earlierSeverity
        }
        return newFindings.sorted { left, right in
            if left.severity != right.severity { return left.severity > right.severity }
            return (left.rule.rawValue, left.subject.id) < (right.rule.rawValue, right.subject.id)
        }
    }

    private func findings(on broker: EndpointCapabilities) -> [Finding] {
        var snapshot = BrokerSnapshot(source: "", broker: broker)
        snapshot.queues = queues
        snapshot.exchanges = exchanges
        snapshot.bindings = bindings
        snapshot.policies = policies
        snapshot.forwarders = forwarders
        return Auditor(snapshot).findings
    }
}
