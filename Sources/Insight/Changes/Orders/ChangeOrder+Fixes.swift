package import WarrenAudit
import WarrenBasics
package import WarrenManagementModel

extension ChangeOrder {
    /// Takes the steps that an audit or upgrade rule asks for, in their order. `title` names
    /// `target` in the dialog.
    ///
    /// The steps were computed from an earlier reading of the broker. So that they cannot overwrite a newer policy,
    /// they are checked against the broker before the confirmation, and again before they are sent.
    package static func fix(_ rule: String, of title: String, _ target: ObjectID, by steps: [FixStep]) -> ChangeOrder {
        @Sendable func requireUpToDate(_ endpoint: any Inspecting) async throws(EndpointError) {
            for step in steps { try await step.checkCurrent(at: endpoint) }
        }
        return ChangeOrder(
            words: Words(
                verb: "fix", inProgress: "Fixing", noun: rule,
                title: title),
            target: target, operations: steps.map(\.operation),
            logged: ["rule": .string(rule), "changes": .array(steps.map { .string($0.sentence) })],
            readBlastRadius: { source, _ throws(EndpointError) in
                try await requireUpToDate(source.endpoint)
                return BlastRadius { _ in [steps.map(\.sentence).joined(separator: " ")] }
            },
            perform: { clients throws(EndpointError) in
                try await requireUpToDate(clients.endpoint)
                for step in steps { try await step.send(to: clients.endpoint) }
                return .accepted
            })
    }

    /// Enables a RabbitMQ feature flag. Before the confirmation, it checks that the flag can be enabled and that all
    /// nodes run the same release.
    package static func enableFlag(_ name: String) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "enable", inProgress: "Enabling", noun: "feature flag", title: name),
            target: ObjectID(vhost: "", name: name), operations: [.enableFeatureFlag],
            readBlastRadius: { source, _ throws(EndpointError) in
                let flags = try await (source.endpoint as? any FeatureInspecting)?.featureFlags()
                guard let flag = flags?.first(where: { $0.name == name }) else {
                    throw .notFound("feature flag '\(name)'")
                }
                if let reason = flag.enableRefusal { throw .notBegun("enabling", reason: reason) }
                try await requireOneRelease(at: source.endpoint)
                // The rules are RabbitMQ's (https://www.rabbitmq.com/docs/feature-flags).
                return BlastRadius { _ in
                    [
                        "This cannot be undone. Afterwards no node can run a version without this flag.",
                        "It is enabled on all nodes, with the flags that it depends on. Clients may wait while data is migrated.",
                    ]
                }
            },
            perform: { clients throws(EndpointError) in
                try await clients.endpoint(as: (any FeatureInspecting).self).enableFeatureFlag(name)
                return .accepted
            })
    }

    /// - Throws: If the nodes run different releases, or if a node is stopped, so that its release is unknown.
    private static func requireOneRelease(at endpoint: any Inspecting) async throws(EndpointError) {
        // Check the nodes' versions too, because RabbitMQ does not mark every flag that would break a
        // mixed-version cluster as unavailable (seen with 4.2.5 and 4.3.6).
        let nodes = try await endpoint.nodes()
        let releases = Set(nodes.compactMap(\.version)).sorted()
        guard releases.count < 2 else {
            throw .notBegun(
                "enabling",
                reason: "the nodes run \(releases.joined(separator: " and ")); finish the upgrade first")
        }
        if let stoppedNode = nodes.first(where: { $0.running == false }) {
            throw .notBegun("enabling", reason: "\(stoppedNode.name) is not running, so its release is unknown")
        }
    }
}

extension FeatureFlag {
    /// Why the console does not enable this flag; nil if it can be enabled.
    fileprivate var enableRefusal: String? {
        switch state {
        case "disabled": isExperimental ? "\(name) is experimental" : nil
        case "enabled": "\(name) is already enabled"
        case "state_changing": "\(name) is being enabled"
        default: "not all nodes have \(name); upgrade them first"
        }
    }
}

extension FixStep {
    package var operation: BrokerOperation {
        switch self {
        case .declareQueue(let id, let arguments): .declareQueue(id, QueueSettings(arguments: arguments))
        case .declareFanout(let id): .declareExchange(id, ExchangeSettings(type: "fanout"))
        case .bind(let binding): .bind(binding)
        case .setPolicy(let policy, _): .setPolicy(policy)
        case .addMember, .synchronise: .rearrangeReplicas
        case .spreadLeaders: .moveLeaders
        }
    }

    /// Checks that the step is still based on the broker's current policies.
    /// - Throws: `EndpointError.notBegun` if it would undo a policy change that was made after the audit.
    package func checkCurrent(at endpoint: any Inspecting) async throws(EndpointError) {
        guard case .setPolicy(let policy, let auditedPolicies) = self else { return }
        let currentPolicies = try await endpoint.reader.policies(in: policy.vhost).filter { !$0.isOperator }
        guard Set(currentPolicies) == Set(auditedPolicies) else {
            throw .notBegun("the change", reason: "policies have changed since the audit; run it again")
        }
    }

    /// Sends the request.
    /// - Throws: `EndpointError.notBegun` if the endpoint does not support it, or the broker's error.
    package func send(to endpoint: any Inspecting & Administering) async throws(EndpointError) {
        func require<Feature>(_: Feature.Type) throws(EndpointError) -> Feature {
            guard let feature = endpoint as? Feature else {
                throw .notBegun("the change", reason: "the endpoint does not support it")
            }
            return feature
        }
        switch self {
        case .declareQueue(let id, let arguments):
            try await endpoint.declareQueue(
                vhost: id.vhost, name: id.name, settings: QueueSettings(arguments: arguments))
        case .declareFanout(let id):
            try await endpoint.declareExchange(
                vhost: id.vhost, name: id.name, settings: ExchangeSettings(type: "fanout"))
        case .bind(let binding): try await endpoint.bind(binding)
        case .setPolicy(let policy, _): try await PolicyStaging(endpoint: endpoint).set(policy)
        case .addMember(let id, let node):
            try await Self.addMember(of: id, on: node, at: try require((any ReplicaInspecting).self))
        case .synchronise(let id):
            try await require((any MirrorSynchronising).self).synchroniseMirrors(vhost: id.vhost, queue: id.name)
        case .spreadLeaders: try await require((any ReplicaInspecting).self).rebalanceLeaders()
        }
    }

    /// For how long, and how often, a refused membership change is retried.
    private static let membershipTimeout: Duration = .seconds(15)

    private static let membershipRetryInterval: Duration = .milliseconds(250)

    /// Adds a member, and retries if the broker refuses. A Raft group accepts one membership change at a time, so a
    /// refusal may only mean that the previous change is still in progress.
    private static func addMember(
        of queue: QueueID, on node: String, at endpoint: any ReplicaInspecting
    ) async throws(EndpointError) {
        let deadline = ContinuousClock.now + membershipTimeout
        while true {
            do throws(EndpointError) {
                return try await endpoint.addReplica(vhost: queue.vhost, queue: queue.name, node: node)
            } catch .refused where .now < deadline {
                do { try await Task.sleep(for: membershipRetryInterval) } catch { throw .cancelled }
            }
        }
    }
}
