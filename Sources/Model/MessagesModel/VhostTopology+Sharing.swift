import WarrenManagementModel
import WarrenTopology

extension VhostTopology {
    /// The exchanges that may have delivered a message to a queue, but would not deliver it to that queue alone.
    ///
    /// A message whose key is the queue's name does not count, because the default exchange serves it equally well.
    func sharedExchanges(feeding queue: String) -> [String] {
        let paths = paths(to: queue)
        return paths.keys.sorted().map(\.wrappedValue).filter { name in
            guard let exchange = routingExchange(name), exchange.info.internal != true else { return false }
            if route(from: name, keys: nil).passesPlugin || exchange.type == "headers" { return true }
            return (paths[name.exact] ?? []).contains { isShared($0, in: exchange, towards: queue) }
        }
    }

    /// Whether a message that follows a binding towards a queue may also follow one that leads elsewhere.
    private func isShared(_ binding: BindingInfo, in exchange: RoutingExchange, towards queue: String) -> Bool {
        guard exchange.type == "fanout" || binding.routingKey.exact != queue.exact else { return false }
        return exchange.bindings.contains {
            leadsElsewhere($0, than: queue) && $0.overlaps(binding, in: exchange)
        }
    }

    /// The bindings that lead to a queue, directly or through other exchanges, grouped by their source exchange.
    func paths(to queue: String) -> [ExactName: [BindingInfo]] {
        var paths: [ExactName: [BindingInfo]] = [:]
        var pendingBindings = bindings(to: queue, isQueue: true)
        while let binding = pendingBindings.popLast() {
            guard !binding.source.isOfConversion else { continue }
            if paths[binding.source.exact] == nil { pendingBindings += bindings(to: binding.source, isQueue: false) }
            paths[binding.source.exact, default: []].append(binding)
        }
        return paths
    }

    private func leadsElsewhere(_ binding: BindingInfo, than queue: String) -> Bool {
        let reachedQueues =
            binding.destinationType == .queue
            ? [binding.destination] : route(from: binding.destination, keys: nil).queues.map(\.wrappedValue)
        return reachedQueues.contains { $0.exact != queue.exact && !$0.hasPrefix(TailOrder.queuePrefix) }
    }
}

extension BindingInfo {
    /// Whether one routing key can match both bindings.
    fileprivate func overlaps(_ other: BindingInfo, in exchange: RoutingExchange) -> Bool {
        switch exchange.type {
        case "direct": routingKey.exact == other.routingKey.exact
        case "topic": TopicOverlap.patterns(routingKey, other.routingKey)?.isEmpty != true
        default: true
        }
    }
}
