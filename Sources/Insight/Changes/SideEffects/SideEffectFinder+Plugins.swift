import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// What changes do at the exchanges of plugins, as seen on RabbitMQ 4.3.6.
extension SideEffectFinder {
    /// Records what the new and the removed bindings do besides connecting or disconnecting their own destinations.
    mutating func findEffectsOfPluginBindings() throws(Part) {
        let added = Dictionary(grouping: edits.newBindings, by: \.sourceID)
        let sources = Set(added.keys).union(edits.removedBindings.map(\.sourceID)).subtracting(edits.deletedExchanges)
        for id in sources.sorted() {
            // An exchange that these changes declare has neither keys nor a history yet.
            guard let info = try topology.exchange(id) else { continue }
            let exchange = RoutingExchange(info, alternate: nil, bindings: [])
            guard !exchange.hasBuiltInRouting, !exchange.type.isEmpty else { continue }
            guard let plugin = exchange.plugin else {
                warn(.unknownExchangeType(exchange.type), of: id.name)
                continue
            }
            let before = try topology.bindings(.fromExchange(id))
            let new = (added[id] ?? []).filter { binding in !before.contains(where: binding.isSameBinding) }
            let kept = before.filter { !edits.removedBindings.contains($0) }
            warnOfBindings(of: info, plugin, before: before, kept: kept, new: new)
        }
    }

    private mutating func warnOfBindings(
        of exchange: ExchangeInfo, _ plugin: PluginExchange, before: [BindingInfo], kept: [BindingInfo],
        new: [BindingInfo]
    ) {
        // Keys can only overtake each other if there was a queue for them, and still is.
        let movesKeys = !before.isEmpty && !(kept + new).isEmpty
        switch plugin.bindingEffect {
        case .nothing: break
        case .rehashesRing:
            let hasOtherDestinations = Set(before.map(\.destinationScope)) != Set((kept + new).map(\.destinationScope))
            if movesKeys, hasOtherDestinations { warn(.rehashedOnRing, of: exchange.name) }
        case .rehashesByModulus:
            if movesKeys, kept != before || !new.isEmpty { warn(.rehashedByModulus, of: exchange.name) }
        case .replaysHistory:
            let length =
                exchange.arguments["x-recent-history-length"]?.integerValue ?? PluginExchange.defaultHistoryLength
            for binding in new {
                warn(.historyReplayed(exchange: exchange.name, length: length), of: binding.destination)
            }
        }
    }

    /// Warns about the sharded exchanges that lose their policy, or get fewer shards.
    mutating func warnOfShards(in vhost: String, before: PolicyIndex, after: PolicyIndex) throws(Part) {
        for exchange in try topology.exchanges(in: vhost) where exchange.policy != nil {
            func shards(under policies: PolicyIndex) -> Int? {
                policies.matching(exchange.id, .exchange)?.definition["shards-per-node"]?.integerValue
            }
            guard let oldCount = shards(under: before) else { continue }
            guard let newCount = shards(under: after) else {
                warn(.shardsUnbound, of: exchange.name)
                continue
            }
            if newCount < oldCount { warn(.shardsStranded, of: exchange.name) }
        }
    }
}

extension BindingInfo {
    fileprivate func isSameBinding(as other: BindingInfo) -> Bool {
        destinationScope == other.destinationScope && routingKey.exact == other.routingKey.exact
            && arguments == other.arguments
    }
}
