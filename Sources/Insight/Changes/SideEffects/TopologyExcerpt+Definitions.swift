import WarrenAudit
import WarrenManagementModel
import WarrenTopology

extension TopologyExcerpt {
    /// Everything that is declared in a vhost.
    func definitions(of vhost: String) throws(Part) -> VhostDefinitions {
        VhostDefinitions(
            queues: try queues(in: vhost), exchanges: try exchanges(in: vhost),
            bindings: try bindings(.all(vhost: vhost)),
            policies: try policies(in: vhost), forwarders: try forwarders().withDerivedLinks)
    }

    /// As much of a vhost as the audit needs to judge queues that are only declared.
    ///
    /// Nothing is bound to a new queue, so only the default exchange can bring it the dead letters of others. They have
    /// reached no queue until now, so the new one can only help them. Their sources are in no reply but the list of all
    /// queues, which is read if `listsQueues` is set, or if a new queue could drop them again.
    func definitions(of vhost: String, aroundQueuesAddedBy edits: TopologyEdits, listsQueues: Bool) throws(Part)
        -> VhostDefinitions
    {
        let broker = try broker()
        let policies = try policies(in: vhost)
        let index = PolicyIndex(policies, on: broker)
        let newQueues = edits.newQueues.values.filter { $0.vhost.exact == vhost.exact }.map { declared in
            var queue = declared
            queue.effectivePolicyDefinition = index.choice(for: declared).definition
            return queue
        }
        let mayDropDeadLetters = newQueues.contains { queue in
            let rules = QueueRules(queue, on: broker.traits)
            let isTemporary = queue.durable == false || queue.autoDelete == true
            // The default delivery limit takes 20 failures.
            let hasDeliveryLimit = rules["delivery-limit"] != nil && rules.deliveryLimit != nil
            let hasLimit = rules.limitsLength || rules.messageTTL != nil || rules.expires != nil || hasDeliveryLimit
            return rules.deadLetterExchange == nil && (isTemporary || hasLimit)
        }
        let listed = listsQueues || mayDropDeadLetters ? try queues(in: vhost) : []
        let possibleSources = listed.filter { QueueRules($0, on: broker.traits).deadLetterExchange == "" }
        var definitions = try definitions(of: vhost, behind: newQueues + possibleSources)
        if !listed.isEmpty { definitions.queues = listed }
        definitions.policies = policies
        definitions.forwarders = try forwarders().withDerivedLinks
        return definitions
    }

    /// The objects that the dead letters of some queues can pass, without those queues themselves. They are read singly,
    /// so this costs the same beside any number of other queues.
    ///
    /// - Parameter sources: Queues of `vhost` with the definitions of their policies. They need not exist yet.
    func definitions(of vhost: String, behind sources: [QueueInfo]) throws(Part) -> VhostDefinitions {
        let broker = try broker().traits
        var found = VhostDefinitions(queues: [], exchanges: [], bindings: [], policies: [], forwarders: Forwarders())
        var visitedQueues = Set(sources.map(\.id))
        var visitedExchanges: Set<ObjectID> = []

        func routingExchange(_ name: String) throws(Part) -> RoutingExchange? {
            guard let info = try exchange(ObjectID(vhost: vhost, name: name)) else { return nil }
            let outgoing = try bindings(.fromExchange(info.id))
            if visitedExchanges.insert(info.id).inserted {
                found.exchanges.append(info)
                found.bindings += outgoing
            }
            return RoutingExchange(info, alternate: try alternate(of: info), bindings: outgoing)
        }

        var pending = sources
        while let queue = pending.popLast() {
            let rules = QueueRules(queue, on: broker)
            guard let exchange = rules.deadLetterExchange else { continue }
            var keys: [String?] = [rules.deadLetterKey ?? queue.name]
            // Without a key of the queue, a dead letter keeps the one with which it came in.
            if rules.deadLetterKey == nil, try settings(of: queue.id) != nil {
                for binding in try bindings(.toQueue(queue.id)) {
                    keys.append(try routingExchange(binding.source)?.onlyKey(of: binding))
                }
            }
            for key in keys {
                let route = try Route(from: exchange, keys: key.map { [Array($0.utf8)] }, exchange: routingExchange) {
                    name throws(Part) in
                    try settings(of: QueueID(vhost: vhost, name: name)) != nil
                }
                for name in route.queues {
                    let id = QueueID(vhost: vhost, name: name.wrappedValue)
                    guard visitedQueues.insert(id).inserted, let target = try settings(of: id) else { continue }
                    found.queues.append(target)
                    pending.append(target)
                }
            }
        }
        return found
    }
}
