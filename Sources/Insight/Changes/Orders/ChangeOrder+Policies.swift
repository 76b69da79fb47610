import WarrenBasics
package import WarrenManagementModel

extension ChangeOrder {
    package static func setPolicy(_ policy: PolicyInfo) -> ChangeOrder {
        ChangeOrder(
            words: Words(
                verb: "set", inProgress: "Setting", noun: policy.isOperator ? "operator policy" : "policy",
                title: policy.title),
            target: policy.id, operations: [.setPolicy(policy)],
            logged: [
                "pattern": .string(policy.pattern), "apply_to": .string(policy.appliesTo),
                "priority": .integer(policy.priority), "definition": .object(policy.definition),
            ],
            readBlastRadius: { _, effects in
                let reach = policy.reach(queueCount: effects.queuesUnderSetPolicies)
                return BlastRadius { age in ["Applies \(policy.settings) to \(reach) (\(age))."] }
            },
            perform: { clients throws(EndpointError) in
                try await PolicyStaging(endpoint: clients.endpoint).set(policy)
                return .accepted
            }, evidence: .policy(policy))
    }

    package static func clearPolicy(_ id: ObjectID) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "clear", inProgress: "Clearing", noun: "policy", title: id.name),
            target: id, operations: [.clearPolicy(id, isOperator: false)],
            readBlastRadius: { source, _ throws(EndpointError) in
                try await .clearing(policy: id, isOperator: false, at: source.endpoint)
            },
            perform: { clients throws(EndpointError) in
                try await clients.endpoint.clearPolicy(vhost: id.vhost, name: id.name)
                return .accepted
            },
            evidence: .targetIsGone)
    }

    package static func clearOperatorPolicy(_ id: ObjectID) -> ChangeOrder {
        clear("operator policy", Setting.ID(.operatorPolicy, vhost: id.vhost, name: id.name)) {
            endpoint throws(EndpointError) in
            try await .clearing(policy: id, isOperator: true, at: endpoint)
        }
    }

    /// Replaces a policy with `strippedPolicy`, the same policy without its mirroring keys, or clears it if no key is
    /// left. Fails if the policy has changed since the checklist was read.
    package static func stripMirroring(leaving strippedPolicy: PolicyInfo) -> ChangeOrder {
        var order: ChangeOrder =
            if !strippedPolicy.definition.isEmpty {
                .setPolicy(strippedPolicy)
            } else if strippedPolicy.isOperator {
                .clearOperatorPolicy(strippedPolicy.id)
            } else {
                .clearPolicy(strippedPolicy.id)
            }
        order.perform = { [perform = order.perform] clients throws(EndpointError) in
            var currentPolicy = try await clients.endpoint.reader.policies(in: strippedPolicy.vhost).first {
                $0.id == strippedPolicy.id && $0.isOperator == strippedPolicy.isOperator
            }
            // Strip the broker's current policy in the same way. The two are then equal unless it has been edited.
            let settings = currentPolicy?.definition.withoutMirroring ?? [:]
            currentPolicy?.definition = settings
            guard currentPolicy == strippedPolicy else {
                throw .notBegun("the change", reason: "the policy has changed since the checklist was read")
            }
            return try await perform(clients)
        }
        return order
    }
}

extension BlastRadius {
    package static func clearing(
        policy id: ObjectID, isOperator: Bool, at endpoint: any Inspecting
    ) async throws(EndpointError) -> BlastRadius {
        let reading = try await PolicyReach.read(endpoint, id, isOperator: isOperator)
        return BlastRadius { reading.sentences(age: $0) }
    }
}

extension PolicyInfo {
    /// Its name, marked if it is an operator policy.
    package var title: String { isOperator ? "\(name) (operator)" : name }

    /// The policy's definition as `key=value` pairs, sorted by key.
    package var settings: String {
        definition.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: " ")
    }

    /// What the policy applies to, such as "22 queues". `queueCount` is nil if it is unknown.
    fileprivate func reach(queueCount: Int?) -> String {
        let queues = queueCount?.counting("queue") ?? "an unknown number of queues"
        return switch appliesTo {
        case "exchanges": "the matching exchanges"
        case "all" where !isOperator: "\(queues) and the matching exchanges"
        default: queues
        }
    }

    fileprivate var fields: [String: JSONValue] {
        definition.merging([
            "pattern": .string(pattern), "apply-to": .string(appliesTo), "priority": .integer(priority),
        ]) { $1 }
    }

    /// Whether the broker reports this policy as the queue's policy or operator policy. The pattern is not checked.
    package func applies(to queue: QueueInfo) -> Bool {
        queue.vhost.exact == vhost.exact && (isOperator ? queue.operatorPolicy : queue.policy).exact == name.exact
    }
}

extension Baseline {
    /// For a form that sets `policy`, and began with `original`; nil if it adds one.
    package init(_ policy: PolicyInfo, replacing original: PolicyInfo?) {
        self.init(original: original?.fields, replacement: policy.fields) { endpoint throws(EndpointError) in
            try await endpoint.reader.policies(in: policy.vhost).first {
                $0.id == policy.id && $0.isOperator == policy.isOperator
            }?.fields
        }
    }
}
