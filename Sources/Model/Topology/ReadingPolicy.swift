package import WarrenManagementModel

/// The policy with which one reader lifts the delivery limit of a queue while it holds messages that a requeue would
/// drop. Each reader has its own, because the first to finish would remove a shared one too early.
package enum ReadingPolicy {
    private static let prefix = "warren.reading."

    package static func isName(_ policy: String?) -> Bool { policy?.hasPrefix(prefix) == true }

    /// A new policy for a queue. Its limit is a huge number, because RabbitMQ 3 takes -1 as 0.
    package static func make(for queue: QueueInfo, outranking policies: PolicyIndex) -> PolicyInfo {
        let name = prefix + String(UInt32.random(in: .min ... .max), radix: 16)
        var policy = PolicyInfo(named: name, onlyFor: queue, outranking: policies)
        policy.definition["delivery-limit"] = .integer(QueueRules.unreachableDeliveryLimit)
        return policy
    }

    /// Why a policy cannot lift the delivery limit of a queue; nil if it can.
    /// - Throws: If the queue has an operator policy, and that cannot be read.
    package static func obstacle(for queue: QueueInfo, at endpoint: any Inspecting) async throws(EndpointError)
        -> String?
    {
        let broker = try await endpoint.capabilities()
        let liftedRules = QueueRules(
            type: queue.type, arguments: queue.arguments,
            policy: ["delivery-limit": .integer(QueueRules.unreachableDeliveryLimit)], on: broker.traits)
        if liftedRules.deliveryLimit != nil { return "it is an argument of the queue" }
        guard broker.hasPolicies else { return "the broker has no policies" }
        if broker.user?.has(.policymaker) == false { return "that requires the policymaker tag" }
        guard let name = queue.operatorPolicy else { return nil }
        let operatorPolicy = try await endpoint.reader.policies(in: queue.vhost).first {
            $0.isOperator && $0.name.exact == name.exact
        }
        return operatorPolicy?.definition["delivery-limit"] == nil ? nil : "the operator policy \(name) sets it"
    }

    /// The queue as it is once all readers have removed their policies. No reader can rely on that of another.
    static func ignored(in queue: QueueInfo, at endpoint: any Inspecting) async throws(EndpointError) -> QueueInfo {
        guard isName(queue.policy) else { return queue }
        let others = try await endpoint.reader.policies(in: queue.vhost).filter { !isName($0.name) }
        let choice = PolicyIndex(others, on: try await endpoint.capabilities()).choice(for: queue)
        var queue = queue
        queue.policy = choice.policy
        queue.effectivePolicyDefinition = choice.definition
        queue.deliveryLimit = nil
        return queue
    }

    /// The delivery limit that the broker reports for a queue now; nil if it has none.
    package static func limitInForce(of id: QueueID, at endpoint: any Inspecting) async throws(EndpointError) -> Int? {
        let broker = try await endpoint.capabilities()
        let queue = try await QueueBehaviour.readWithEffectivePolicy(id, at: endpoint, on: broker)
        return QueueRules(queue, on: broker.traits).deliveryLimit
    }
}
