package import WarrenManagementModel

/// Where a queue's dead letters with one routing key go.
package struct DeadLetterRoute: Sendable {
    /// The routing key of the dead letters; nil if it cannot be known.
    package let key: String?
    /// The route that starts at the dead-letter exchange.
    package let route: Route

    /// The names of the queues that the dead letters may reach; nil if they cannot be known.
    package var queues: [String]? { route.isComplete ? route.queues.map(\.wrappedValue) : nil }

    /// The IDs of ``queues``; empty if they cannot be known.
    package func queueIDs(in vhost: String) -> [QueueID] { (queues ?? []).map { QueueID(vhost: vhost, name: $0) } }
}

extension RoutingTable {
    /// The routes of a queue's dead letters through its dead-letter exchange, one for each routing key that they can
    /// have.
    ///
    /// - Parameter key: The queue's dead-letter routing key. If it is nil, each message keeps its own key, which cannot
    ///   be known for a message that arrived through a binding with wildcards.
    /// - Parameter limit: The search of each route ends at this many queues.
    package func deadLetterRoutes(of queue: QueueID, exchange: String, key: String?, limit: Int) -> [DeadLetterRoute] {
        let exchange = ObjectID(vhost: queue.vhost, name: exchange)
        let deadLetterKeys: [String?] = if let key { [key] } else { keys(into: queue) }
        return deadLetterKeys.map { deadLetterKey in
            // A key that cannot be known is nil, which finds the route of any message.
            let routingKeys = deadLetterKey.map { [Array($0.utf8)] }
            return DeadLetterRoute(key: deadLetterKey, route: route(from: exchange, keys: routingKeys, limit: limit))
        }
    }
}
