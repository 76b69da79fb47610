package import WarrenManagementModel

/// Queues that are joined by dead-letter exchanges. No counter shows a dead letter, so only their common ``Balance``
/// tells whether a message that has left one of them is lost.
package struct QueueGroup: Sendable {
    /// The queues that messages leave without an ack, sorted by name.
    package private(set) var sources: [QueueID]
    /// The queues that their dead letters can reach, in any number of steps.
    package private(set) var targets: Set<QueueID> = []

    /// Sorted by name.
    package var queues: [QueueID] { targets.union(sources).sorted() }

    /// Follows the dead letters of each source, and joins the sources that have a queue in common.
    ///
    /// Other queues that dead-letter into the same targets need not be among the sources, because their dead letters
    /// can only make a loss look smaller.
    ///
    /// - Parameter targets: The queues that the dead letters of a queue may reach; nil if it cannot be counted.
    /// - Returns: The groups, and the sources whose dead letters lead to a queue that cannot be counted.
    package static func all(from sources: [QueueID], targets: (QueueID) -> [QueueID]?) -> (
        groups: [QueueGroup], uncounted: [QueueID]
    ) {
        // Each group is kept under one of its sources.
        var groups: [QueueID: QueueGroup] = [:]
        var keysByQueue: [QueueID: QueueID] = [:]
        var uncounted: [QueueID] = []
        for source in sources {
            guard var group = QueueGroup(source, targets: targets) else {
                uncounted.append(source)
                continue
            }
            // The largest group takes in the others, so that a queue rarely gets a new key.
            let overlapping = Set(group.queues.compactMap { keysByQueue[$0] })
            let key = overlapping.max { groups[$0]?.size ?? 0 < groups[$1]?.size ?? 0 } ?? source
            for other in overlapping.subtracting([key]).compactMap({ groups.removeValue(forKey: $0) }) {
                group.merge(other)
            }
            for queue in group.sources + group.targets { keysByQueue[queue] = key }
            if overlapping.isEmpty { groups[key] = group } else { groups[key]?.merge(group) }
        }
        for key in groups.keys { groups[key]?.sources.sort() }
        return (groups.values.sorted { $0.sources[0] < $1.sources[0] }, uncounted)
    }

    private var size: Int { sources.count + targets.count }

    private mutating func merge(_ other: QueueGroup) {
        sources += other.sources
        targets.formUnion(other.targets)
    }

    private init?(_ source: QueueID, targets targetsOf: (QueueID) -> [QueueID]?) {
        sources = [source]
        var pending = [source]
        while let queue = pending.popLast() {
            guard let next = targetsOf(queue) else { return nil }
            for target in next where targets.insert(target).inserted { pending.append(target) }
        }
    }
}

extension RoutingTable {
    /// Every queue that a dead letter of a queue may reach, sorted by name. Nil if they are not all known, or if one
    /// dead letter can become several.
    package func balanceTargets(of queue: QueueID, _ rules: QueueRules) -> [QueueID]? {
        var routes = deadLetterRoutes(of: queue, rules)
        // A message that came through the default exchange has the queue's name as its key.
        if rules.deadLetterExchange != nil, rules.deadLetterKey == nil {
            routes.append(deadLetterRoute(of: queue, rules, key: queue.name))
        }
        let areKnown = routes.allSatisfy { $0.route.isComplete && !$0.route.passesPlugin }
        let copies = routes.contains { $0.route.certainQueues.count > 1 }
        guard areKnown, !copies else { return nil }
        return Set(routes.flatMap { $0.queueIDs(in: queue.vhost) }).sorted()
    }

    /// Whether each dead letter of a queue is certain to be routed to a queue.
    package func routesAllDeadLetters(of queue: QueueID, _ rules: QueueRules) -> Bool {
        let routes = deadLetterRoutes(of: queue, rules)
        return !routes.isEmpty && routes.allSatisfy { !$0.route.certainQueues.isEmpty }
    }

}
