import WarrenManagementModel
import WarrenTopology

extension VhostTopology {
    /// The exchanges that route messages to `queue`, and may route the same messages to other queues too. Republishing
    /// a message through one of them could therefore create duplicates.
    ///
    /// A message whose key is the queue's name does not count, because the default exchange serves it equally well.
    func sharedExchanges(feeding queue: String) -> [String] {
        let paths = paths(to: queue)
        return paths.keys.sorted().map(\.wrappedValue).filter { name in
            // Nothing can be republished through an internal exchange.
            guard let exchange = routingExchange(name), exchange.info.internal != true else { return false }
            // A plugin or a headers exchange does not route by key alone, so assume that it may reach other queues.
            let routeOfAnyMessage = route(from: name, keys: nil)
            if routeOfAnyMessage.passesPlugin || exchange.type == "headers" { return true }
            return (paths[name.exact] ?? []).contains { isShared($0, in: exchange, towards: queue) }
        }
    }

    /// Whether a message that follows a binding towards a queue may also follow one that leads elsewhere.
    private func isShared(_ binding: BindingInfo, in exchange: RoutingExchange, towards queue: String) -> Bool {
        // A message whose routing key is the queue's name can be republished through the default exchange, which
        // reaches no other queue. A fanout binding says nothing about the keys of its messages.
        let canUseDefaultExchange = exchange.type != "fanout" && binding.routingKey.exact == queue.exact
        guard !canUseDefaultExchange else { return false }
        return exchange.bindings.contains { other in
            leadsElsewhere(other, than: queue) && other.overlaps(binding, in: exchange)
        }
    }

    /// The bindings that lead to a queue, directly or through other exchanges, grouped by their source exchange.
    /// Bindings from the temporary exchange of a conversion are left out.
    func paths(to queue: String) -> [ExactName: [BindingInfo]] {
        var paths: [ExactName: [BindingInfo]] = [:]
        var pendingBindings = bindings(to: queue, isQueue: true)
        while let binding = pendingBindings.popLast() {
            guard !binding.source.isOfConversion else { continue }
            let isNewExchange = paths[binding.source.exact] == nil
            if isNewExchange { pendingBindings += bindings(to: binding.source, isQueue: false) }
            paths[binding.source.exact, default: []].append(binding)
        }
        return paths
    }

    /// Whether a binding may lead to any queue other than this one, not counting the temporary queues of tails.
    private func leadsElsewhere(_ binding: BindingInfo, than queue: String) -> Bool {
        func isOtherQueue(_ name: String) -> Bool {
            name.exact != queue.exact && !name.hasPrefix(TailOrder.queuePrefix)
        }
        if binding.destinationType == .queue { return isOtherQueue(binding.destination) }
        let routeOfAnyMessage = route(from: binding.destination, keys: nil)
        return routeOfAnyMessage.queues.contains { isOtherQueue($0.wrappedValue) }
    }
}

extension BindingInfo {
    /// Whether one routing key can match both bindings. It is true wherever that cannot be ruled out.
    fileprivate func overlaps(_ other: BindingInfo, in exchange: RoutingExchange) -> Bool {
        switch exchange.type {
        case "direct": return routingKey.exact == other.routingKey.exact
        case "topic":
            // If the patterns are too complex to compare, assume that they overlap.
            guard let sharedPatterns = TopicOverlap.patterns(routingKey, other.routingKey) else { return true }
            return !sharedPatterns.isEmpty
        default: return true
        }
    }
}
