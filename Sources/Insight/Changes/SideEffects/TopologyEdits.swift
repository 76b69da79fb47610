import WarrenAudit
import WarrenManagementModel
import WarrenTopology

/// How the declarations of a broker differ after some changes, including what the broker deletes by itself.
struct TopologyEdits {
    struct PolicyKey: Hashable {
        let id: ObjectID
        let isOperator: Bool
    }

    /// The queues that are declared, including the quorum queues that conversions create.
    var newQueues: [QueueID: QueueInfo] = [:]
    /// The exchanges that are declared. A declaration is ignored if an exchange with that name already exists.
    var newExchanges: [ObjectID: ExchangeInfo] = [:]
    var newBindings: [BindingInfo] = []
    var deletedQueues: Set<QueueID> = []
    var deletedExchanges: Set<ObjectID> = []
    var removedBindings: Set<BindingInfo> = []
    /// The policies that are set. A cleared policy has the value nil.
    var policies: [PolicyKey: PolicyInfo?] = [:]
    /// The parameters of shovels and federation. A cleared parameter has the value null.
    var parameters: [ParameterInfo] = []

    /// The vhosts in which the edits may change how messages are routed. A new exchange counts only if it has an
    /// alternate exchange.
    var vhosts: [String] {
        let objects: [[ObjectID]] = [
            Array(newQueues.keys), newExchanges.values.filter { $0.alternateExchange != nil }.map(\.id),
            newBindings.map(\.sourceID), Array(deletedQueues),
            Array(deletedExchanges),
            removedBindings.map(\.sourceID), policies.keys.map(\.id),
        ]
        return (objects.joined().map(\.vhost) + parameters.compactMap(\.vhost)).distinctNames.sorted()
    }

    /// Whether the edits declare queues, and change nothing else.
    var onlyAddsQueues: Bool {
        let addsNothingElse = newExchanges.isEmpty && newBindings.isEmpty && policies.isEmpty && parameters.isEmpty
        return addsNothingElse && deletedQueues.isEmpty && deletedExchanges.isEmpty && removedBindings.isEmpty
    }

    var vhostsWithNewPolicies: [String] { policies.keys.map(\.id.vhost).distinctNames.sorted() }

    /// Whether the edits overwrite or clear this policy.
    func replaces(_ policy: PolicyInfo) -> Bool {
        policies[PolicyKey(id: policy.id, isOperator: policy.isOperator)] != nil
    }

    /// The policies that a vhost has after the edits, given those that it has now.
    func applied(to old: [PolicyInfo], in vhost: String) -> [PolicyInfo] {
        let keptPolicies = old.filter { !replaces($0) }
        let newPolicies = policies.values.compactMap { $0 }.filter { $0.vhost.exact == vhost.exact }
        return keptPolicies + newPolicies
    }

    /// The definitions that a vhost has after the edits, given those that it has now.
    func applied(to old: VhostDefinitions, in vhost: String, on broker: EndpointCapabilities) -> VhostDefinitions {
        var new = old
        new.policies = applied(to: old.policies, in: vhost)
        // A new queue replaces the one with its name, as in a conversion.
        new.queues.removeAll { deletedQueues.contains($0.id) || newQueues[$0.id] != nil }
        new.queues += newQueues.values.filter { $0.vhost.exact == vhost.exact }
        new.exchanges.removeAll { deletedExchanges.contains($0.id) }
        // Declaring an exchange that already exists changes nothing.
        let existingIDs = Set(new.exchanges.map(\.id))
        new.exchanges += newExchanges.values.filter { $0.vhost.exact == vhost.exact && !existingIDs.contains($0.id) }
        new.bindings.removeAll(where: removedBindings.contains)
        new.bindings += newBindings.filter { $0.vhost.exact == vhost.exact }
        for parameter in parameters { new.forwarders.apply(parameter) }

        let hasNewPolicies = new.policies != old.policies
        assignPolicies(in: &new, hasNewPolicies: hasNewPolicies, on: broker)
        return new
    }

    /// Works out which policy applies to each new queue and exchange, or to all of them if the policies have changed.
    private func assignPolicies(in new: inout VhostDefinitions, hasNewPolicies: Bool, on broker: EndpointCapabilities) {
        let policyIndex = PolicyIndex(new.policies, on: broker)
        for (index, queue) in new.queues.enumerated() where hasNewPolicies || newQueues[queue.id] != nil {
            let choice = policyIndex.choice(for: queue)
            new.queues[index].policy = choice.policy
            new.queues[index].effectivePolicyDefinition = choice.definition
        }
        for (index, exchange) in new.exchanges.enumerated() where hasNewPolicies || newExchanges[exchange.id] != nil {
            new.exchanges[index].policy = policyIndex.matching(exchange.id, .exchange)?.name
        }
    }
}
