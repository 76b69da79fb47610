package import WarrenManagementModel

/// Where a queue's dead letters with one routing key go.
package struct DeadLetterRoute: Sendable {
    /// The search for the queues of one route ends at this many, because an exchange may lead to thousands.
    static let maxQueues = 64
    /// A chain of queues that dead-letter into each other is followed for this many steps.
    package static let maxSteps = 8
    /// The routing key of the dead letters; nil if it cannot be known.
    package let key: String?
    /// The route that starts at the dead-letter exchange.
    package let route: Route

    /// The names of the queues that the dead letters may reach; nil if they cannot be known.
    package var queues: [String]? { route.isComplete ? route.queues.map(\.wrappedValue) : nil }

    /// The IDs of ``queues``; empty if they cannot be known.
    package func queueIDs(in vhost: String) -> [QueueID] { (queues ?? []).map { QueueID(vhost: vhost, name: $0) } }
}

extension [DeadLetterRoute] {
    /// The queues that the dead letters of a queue with these routes may reach, sorted by name.
    package func targets(of source: QueueID) -> [QueueID] {
        let names = map(\.route).flatMap { route -> [ExactName] in
            // If the route leads back to the source, the dead-letter exchange also carries ordinary messages, so its
            // other queues may never get a dead letter. Count only those that are certain to get one.
            let leadsBack = route.queues.contains(source.name.exact)
            return leadsBack ? route.queues.filter(route.certainQueues.contains) : route.queues
        }
        return Set(names).sorted().map { QueueID(vhost: source.vhost, name: $0.wrappedValue) }
    }
}

extension RoutingTable {
    /// The routes of a queue's dead letters, one for each routing key that they can have. Empty if the queue has no
    /// dead-letter exchange.
    package func deadLetterRoutes(of queue: QueueID, _ rules: QueueRules) -> [DeadLetterRoute] {
        guard rules.deadLetterExchange != nil else { return [] }
        // Without a key of the queue, each message keeps its own, which a binding with wildcards does not reveal.
        let deadLetterKeys = rules.deadLetterKey.map { [$0] } ?? keys(into: queue)
        return deadLetterKeys.map { deadLetterRoute(of: queue, rules, key: $0) }
    }

    /// A nil `key` finds the route of any message.
    func deadLetterRoute(of queue: QueueID, _ rules: QueueRules, key: String?) -> DeadLetterRoute {
        let exchange = ObjectID(vhost: queue.vhost, name: rules.deadLetterExchange ?? "")
        let routingKeys = key.map { [Array($0.utf8)] }
        return DeadLetterRoute(
            key: key, route: route(from: exchange, keys: routingKeys, limit: DeadLetterRoute.maxQueues))
    }
}
