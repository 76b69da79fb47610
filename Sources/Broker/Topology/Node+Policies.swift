internal import Management

/// Applies policies to queues and exchanges. An object's policy follows from the metadata alone, so that all nodes
/// agree on it. It is looked up when policies or objects change, never for a message.
extension Node {
    /// The policy that counts for a queue; nil without any.
    func effectivePolicy(of queue: Queue) -> Policy? {
        queue.policyChoice.current(
            in: queue.virtualHost.policies, for: queue.name, queue.settings.isQuorum ? .quorumQueue : .classicQueue)
    }

    /// The policy that counts for an exchange; nil without any.
    func effectivePolicy(of exchange: Exchange, in host: VirtualHost) -> Policy? {
        exchange.policyChoice.current(in: host.policies, for: exchange.name, .exchange)
    }

    /// A queue's policy has changed, or a new queue has one. Called on every node, once for each change.
    func policyChanged(of queue: Queue, from old: Policy?, to new: Policy?) {
        queue.policyChanged(to: new)
        cluster?.mirrors.review()
    }

    /// The same for an exchange.
    func policyChanged(of exchange: Exchange, in host: VirtualHost, from old: Policy?, to new: Policy?) {
        // The policy may set another alternate exchange, which makes cached routes stale.
        topologyVersion += 1
    }

    /// Applies a queue's policy if it has changed.
    func tellPolicy(to queue: Queue) {
        let (old, new) = (queue.policyChoice.told, effectivePolicy(of: queue))
        guard old != new else { return }
        queue.policyChoice.told = new
        policyChanged(of: queue, from: old, to: new)
    }

    /// Applies an exchange's policy if it has changed.
    func tellPolicy(to exchange: Exchange, in host: VirtualHost) {
        let (old, new) = (exchange.policyChoice.told, effectivePolicy(of: exchange, in: host))
        guard old != new else { return }
        exchange.policyChoice.told = new
        policyChanged(of: exchange, in: host, from: old, to: new)
    }

    // MARK: Changes

    /// Replaces a vhost's policies by those of a snapshot.
    func replacePolicies(_ policies: [Policy], in host: VirtualHost) {
        let names = Set(policies.map(\.name.exact))
        var changes = 0
        for policy in host.policies.sorted where !names.contains(policy.name.exact) && host.policies.clear(policy.name)
        {
            changes += 1
        }
        for policy in policies where host.policies.set(policy) { changes += 1 }
        if changes > 0 { tellPolicies(in: host) }
    }

    func setPolicy(_ policy: Policy, in host: VirtualHost) -> Answer {
        if host.policies.set(policy) { tellPolicies(in: host) }
        return .done
    }

    /// Clearing a missing policy succeeds: the endpoint has checked before that it exists.
    func clearPolicy(_ name: String, in host: VirtualHost) -> Answer {
        if host.policies.clear(name) { tellPolicies(in: host) }
        return .done
    }

    /// Applies the policies of a vhost to all its objects: the first slice at once, the others one a tick.
    func tellPolicies(in host: VirtualHost) {
        var exchanges = host.sortedExchanges[...]
        var queues = host.queuesByName.values.sorted { $0.id < $1.id }[...]
        func tellSome(_ node: Node) -> Bool {
            var budget = Limits.policyStepsPerSlice
            while budget > 0, let exchange = exchanges.popFirst() {
                budget -= host.policies.cost(of: exchange.name)
                if host.exchanges[exchange.name] === exchange { node.tellPolicy(to: exchange, in: host) }
            }
            while budget > 0, let queue = queues.popFirst() {
                budget -= host.policies.cost(of: queue.name)
                if !queue.isDeleted { node.tellPolicy(to: queue) }
            }
            return exchanges.isEmpty && queues.isEmpty
        }
        // After a restart there is little to do: a rewritten journal sets policies before it declares their objects.
        if !tellSome(self) { later(.control { tellSome($0) }) }
    }
}
