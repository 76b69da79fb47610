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
        let known = Dictionary(before.findings(on: broker).map { ($0.key, $0.severity) }, uniquingKeysWith: max)
        return findings(on: broker).filter { $0.severity > (known[$0.key] ?? .note) }
            .sorted { ($1.severity, $0.rule.rawValue, $0.subject.id) < ($0.severity, $1.rule.rawValue, $1.subject.id) }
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
