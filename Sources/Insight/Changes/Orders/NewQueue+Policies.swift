import WarrenManagementModel
import WarrenTopology

extension NewQueue {
    /// The policies that are missing, each with the keys of the policy that it outranks. A new dead-letter queue gets one
    /// if another policy would make it drop messages, because a pattern for work queues often matches `NAME.dlq` too.
    /// - Throws: `notBegun` if a policy of the same name is in the way.
    func missingPolicies(at endpoint: any Inspecting) async throws(EndpointError) -> [PolicyInfo] {
        let broker = try await endpoint.capabilities()
        let maySetPolicies = broker.hasPolicies && broker.user?.has(.policymaker) != false
        guard maySetPolicies || policyKeys.queue.isEmpty else {
            throw .notPermitted(reason: "settings by policy require the policymaker tag")
        }
        guard maySetPolicies, deadLetters != nil || !policyKeys.queue.isEmpty else { return [] }
        let existing = try await endpoint.reader.policies(in: id.vhost)
        let index = PolicyIndex(existing, on: broker)

        func policy(for id: QueueID, _ edit: (inout [String: JSONValue]) -> Void) throws(EndpointError) -> PolicyInfo? {
            var queue = QueueInfo(vhost: id.vhost, name: id.name)
            queue.type = type
            var policy = PolicyInfo(named: id.name, onlyFor: queue, outranking: index)
            let current = policy.definition
            edit(&policy.definition)
            guard policy.definition != current else { return nil }
            // A policy cannot be empty, and this key changes nothing without a limit.
            if policy.definition.isEmpty { policy.definition["overflow"] = "reject-publish" }
            if existing.contains(where: { $0.id == policy.id && !$0.isOperator }) {
                throw .notBegun(
                    "the declaration", reason: "\(id.name) needs a policy of its own, but one of that name exists")
            }
            return policy
        }

        var policies: [PolicyInfo?] = []
        if let deadLetters, try await endpoint.reader.existingQueue(deadLetters.id, with: .statistics) == nil {
            policies.append(
                try policy(for: deadLetters.id) { definition in
                    for key in SideEffectReader.limitKeys { definition[key] = nil }
                    definition.merge(policyKeys.deadLetters) { $1 }
                })
        }
        policies.append(try policy(for: id) { $0.merge(policyKeys.queue) { $1 } })
        return policies.compactMap { $0 }
    }
}
