import WarrenManagementModel
import WarrenTopology

/// The queues and routes of a broker as they will be after some changes.
struct ChangedTopology {
    typealias Part = TopologyExcerpt.Part

    let topology: TopologyExcerpt
    var edits = TopologyEdits()
    /// The rules of the queues whose policies change.
    var newRules: [QueueID: QueueRules] = [:]

    /// The rules that a queue has after the changes; nil if it does not exist then.
    func rules(of id: QueueID) throws(Part) -> QueueRules? {
        if let rules = newRules[id] { return rules }
        let broker = try topology.broker().traits
        var queue = try topology.settings(of: id)
        if queue == nil { queue = try newQueue(id) }
        return queue.map { QueueRules($0, on: broker) }
    }

    /// A queue with its counts; nil if it neither exists nor is declared.
    func countedQueue(_ id: QueueID) throws(Part) -> QueueInfo? {
        if let queue = try topology.queueWithStatistics(id) { return queue }
        return try newQueue(id)
    }

    /// The queues that a message may reach; a nil `key` stands for any. The value is true if it is certain to reach that queue.
    func targets(of exchange: ObjectID, key: String?) throws(Part) -> [QueueID: Bool] {
        func id(_ name: String) -> ObjectID { ObjectID(vhost: exchange.vhost, name: name) }
        let routingKeys = key.map { [Array($0.utf8)] }
        let route = try Route(from: exchange.name, keys: routingKeys) { name throws(Part) in
            try routingExchange(id(name))
        } hasQueue: { name throws(Part) in
            try topology.settings(of: id(name)) != nil || edits.newQueues[id(name)] != nil
        }
        let reachedQueues = route.queues.map { name -> (QueueID, Bool) in
            let isCertain = route.certainQueues.contains(name)
            return (id(name.wrappedValue), isCertain)
        }
        return Dictionary(uniqueKeysWithValues: reachedQueues).filter { !edits.deletedQueues.contains($0.key) }
    }

    /// An exchange with the bindings that it has after the changes; nil if it does not exist then.
    func routingExchange(_ id: ObjectID) throws(Part) -> RoutingExchange? {
        let newBindings = edits.newBindings.filter { $0.sourceID == id }
        // A declaration takes effect only if no exchange has that name yet.
        if let info = edits.newExchanges[id], try topology.exchange(info.id) == nil {
            return RoutingExchange(info, alternate: info.alternateExchange, bindings: newBindings)
        }
        guard !edits.deletedExchanges.contains(id), let info = try topology.exchange(id) else {
            return nil
        }
        let remainingBindings = try topology.bindings(.fromExchange(info.id)).filter {
            !edits.removedBindings.contains($0)
        }
        return RoutingExchange(
            info, alternate: try topology.alternate(of: info), bindings: remainingBindings + newBindings)
    }

    /// A queue that the changes declare, as yet empty, with the policies that it will have.
    private func newQueue(_ id: QueueID) throws(Part) -> QueueInfo? {
        guard var queue = edits.newQueues[id] else { return nil }
        queue.messagesReady = 0
        let policies = edits.applied(to: try topology.policies(in: id.vhost), in: id.vhost)
        return PolicyIndex(policies, on: try topology.broker()).applied(to: queue)
    }
}
