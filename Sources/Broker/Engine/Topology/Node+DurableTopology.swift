internal import WarrenJournal

/// The part of the topology that survives a restart.
extension Node {
    /// Whether a change affects durable objects and must be journaled. Declaring an object that exists, or deleting one
    /// that does not, needs no record. So call this before the change is applied.
    func needsJournaling(_ change: TopologyChange) -> Bool {
        // The journal of a node without durability stores nothing.
        guard store.journal.keepsBytes else { return false }
        func host(_ name: String) -> VirtualHost? { topology.virtualHosts[name] }
        func isDurable(_ binding: Binding, of exchange: String, in vhost: String) -> Bool {
            guard let host = host(vhost), host.exchanges[exchange]?.settings.isDurable == true else { return false }
            return self.isDurable(binding.destination, in: host)
        }
        switch change {
        case .declareVirtualHost(let name): return host(name) == nil
        case .deleteVirtualHost(let name): return host(name) != nil
        case .declareExchange(let vhost, let exchange, let settings):
            return settings.isDurable && host(vhost)?.exchanges[exchange] == nil
        case .deleteExchange(let vhost, let exchange, _):
            return host(vhost)?.exchanges[exchange]?.settings.isDurable == true
        case .declareQueue(let vhost, let queue, let settings):
            let survivesRestart = settings.isDurable && settings.exclusiveOwner == nil
            return survivesRestart && host(vhost)?.queuesByName[queue] == nil
        case .deleteQueue(let vhost, let queue, _): return host(vhost)?.queuesByName[queue]?.isDurable == true
        case .bind(let vhost, let exchange, let binding):
            guard isDurable(binding, of: exchange, in: vhost) else { return false }
            return host(vhost)?.exchanges[exchange]?.has(binding) == false
        case .unbind(let vhost, let exchange, let binding): return isDurable(binding, of: exchange, in: vhost)
        case .setPolicy(let vhost, let policy):
            guard let host = host(vhost) else { return false }
            return host.policies[policy.name] != policy
        case .clearPolicy(let vhost, let policy): return host(vhost)?.policies[policy] != nil
        case .setSetting, .clearSetting: return true
        // This only announces that an import is running or is over, and changes no object.
        case .importing: return false
        }
    }

    /// The changes that recreate the durable topology, in an order in which they can be applied.
    var durableTopology: [IndexedChange] {
        var changes = settingChanges(of: nil)
        // A replay starts with the vhost "/", so its deletion must be recorded.
        if topology.virtualHosts["/"] == nil { changes.append((topology.index, .deleteVirtualHost(name: "/"))) }
        for host in topology.sortedVirtualHosts {
            changes += changesToRecreateDurableObjects(of: host)
        }
        return changes
    }

    /// The changes that recreate a vhost with its settings, policies and durable objects.
    private func changesToRecreateDurableObjects(of host: VirtualHost) -> [IndexedChange] {
        var changes: [IndexedChange] = []
        changes.append((topology.index, .declareVirtualHost(name: host.name)))
        changes += settingChanges(of: host)
        for policy in host.policies.sorted {
            changes.append((topology.index, .setPolicy(virtualHost: host.name, policy)))
        }
        let exchanges = host.sortedExchanges.filter { $0.settings.isDurable && !$0.isSystem }
        for exchange in exchanges {
            let declaration = TopologyChange.declareExchange(
                virtualHost: host.name, name: exchange.name, settings: exchange.settings)
            changes.append((topology.index, declaration))
        }
        // A queue's id is the index of its declaration, so each queue is declared under its original index.
        for queue in host.queuesByName.values.sorted(by: { $0.id < $1.id }) where queue.isDurable {
            changes.append(
                (queue.id, .declareQueue(virtualHost: host.name, name: queue.name, settings: queue.settings)))
        }
        for exchange in host.sortedExchanges where exchange.settings.isDurable {
            for binding in exchange.bindings where isDurable(binding.destination, in: host) {
                changes.append(
                    (topology.index, .bind(virtualHost: host.name, exchange: exchange.name, binding)))
            }
        }
        return changes
    }

    private func isDurable(_ destination: Destination, in host: VirtualHost) -> Bool {
        switch destination {
        case .queue(let name): host.queuesByName[name]?.isDurable == true
        case .exchange(let name): host.exchanges[name]?.settings.isDurable == true
        }
    }
}
