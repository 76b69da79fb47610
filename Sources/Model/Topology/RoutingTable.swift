import WarrenBasics
package import WarrenManagementModel

/// The exchanges, bindings and queue names of a broker or of a definitions file: all that is needed to find a
/// ``Route``.
package struct RoutingTable: Sendable {
    /// The exchanges by virtual host and name.
    package let exchanges: [ObjectID: RoutingExchange]
    /// The bindings that lead to each queue, without those of the default exchange.
    package let bindingsToQueue: [QueueID: [BindingInfo]]
    private let queues: Set<QueueID>

    /// `policies` supplies the alternate exchanges that are set by a policy.
    package init(queues: [QueueID], exchanges: [ExchangeInfo], bindings: [BindingInfo], policies: PolicyIndex) {
        // Leave out the bindings of the default exchange, because `Route` finds those queues by their names.
        let bindings = bindings.filter { !$0.source.isEmpty }
        let bindingsBySource = Dictionary(grouping: bindings, by: \.sourceID)
        self.queues = Set(queues)
        var exchangesByID: [ObjectID: RoutingExchange] = [:]
        for exchange in exchanges {
            exchangesByID[exchange.id] = RoutingExchange(
                exchange, alternate: policies.alternate(of: exchange), bindings: bindingsBySource[exchange.id] ?? [])
        }
        self.exchanges = exchangesByID
        bindingsToQueue = Dictionary(grouping: bindings.filter { $0.destinationType == .queue }, by: \.destinationID)
    }

    /// Whether an exchange exists. The default exchange always does.
    package func hasExchange(_ id: ObjectID) -> Bool { id.name.isEmpty || exchanges[id] != nil }

    /// The route of a message from the exchange `start`. Pass nil as `keys` for any message. The search ends at `limit`
    /// queues.
    package func route(from start: ObjectID, keys: [RoutingKey]?, limit: Int = .max) -> Route {
        Route(from: start.name, keys: keys, limit: limit) {
            exchanges[ObjectID(vhost: start.vhost, name: $0)]
        } hasQueue: {
            queues.contains(QueueID(vhost: start.vhost, name: $0))
        }
    }

    /// The routing keys with which messages enter a queue; nil stands for keys that cannot be known. A queue without
    /// bindings gets its messages through the default exchange, by its name.
    package func keys(into queue: QueueID) -> [String?] {
        guard let bindings = bindingsToQueue[queue] else { return [queue.name] }
        return bindings.map { exchanges[$0.sourceID]?.onlyKey(of: $0) }.uniqued()
    }
}
