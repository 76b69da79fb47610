internal import WarrenJournal

/// The part of the topology that survives a restart.
extension Node {
    /// Whether a change affects durable objects and must be journaled. Call it before the change is applied.
    func needsJournaling(_ change: TopologyChange) -> Bool {
        guard store.journal.keepsBytes else { return false }
        func host(_ name: String) -> VirtualHost? { topology.virtualHosts[name] }
        func isDurable(_ binding: Binding, of exchange: String, in name: String) -> Bool {
            guard let host = host(name), host.exchanges[exchange]?.settings.isDurable == true else { return false }
            return self.isDurable(binding.destination, in: host)
        }
        switch change {
        case .declareVirtualHost(let name): return host(name) == nil
        case .deleteVirtualHost(let name): return host(name) != nil
        case .declareExchange(let name, let exchange, let settings):
            return settings.isDurable && host(name)?.exchanges[exchange] == nil
        case .deleteExchange(let name, let exchange, _):
            return host(name)?.exchanges[exchange]?.settings.isDurable == true
        case .declareQueue(let name, let queue, let settings):
            return settings.isDurable && settings.exclusiveOwner == nil && host(name)?.queuesByName[queue] == nil
        case .deleteQueue(let name, let queue, _): return host(name)?.queuesByName[queue]?.isDurable == true
        case .bind(let name, let exchange, let binding):
            return isDurable(binding, of: exchange, in: name) && host(name)?.exchanges[exchange]?.has(binding) == false
        case .unbind(let name, let exchange, let binding): return isDurable(binding, of: exchange, in: name)
        case .setPolicy(let name, let policy):
            guard let host = host(name) else { return false }
            return host.policies[policy.name] != policy
        case .clearPolicy(let name, let policy): return host(name)?.policies[policy] != nil
        case .setSetting, .clearSetting: return true
        case .importing: return false
        }
    }

    /// The changes that recreate the durable topology, in an order in which they can be applied.
    var durableTopology: [IndexedChange] {
        var changes = settingChanges(of: nil)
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
