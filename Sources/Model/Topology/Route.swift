package import WarrenManagementModel

/// A routing key as it is on the wire. AMQP does not require it to be valid UTF-8.
package typealias RoutingKey = [UInt8]

/// The queues that a message reaches from an exchange, through exchange bindings and alternate exchanges.
///
/// Where the route depends on something that is not known, such as the message's headers, a queue is among ``queues``
/// but not among ``certainQueues``.
package struct Route: Hashable, Sendable {
    /// One hop of a message from an exchange: along a binding, or to the exchange's alternate exchange.
    package enum Step: Hashable, Sendable {
        case binding(BindingInfo)
        case alternate(of: ExactName)
    }

    /// Every queue that the message may reach, in the order in which they were found.
    package private(set) var queues: [ExactName] = []
    /// Those of ``queues`` that the message is certain to reach.
    package private(set) var certainQueues: Set<ExactName> = []
    /// False if the message may also reach queues that are not listed.
    package private(set) var isComplete = true
    /// Whether the message passes an exchange of a plugin, which may delay, drop or forward it.
    package private(set) var passesPlugin = false

    /// Whether the message passes an exchange that chooses among several destinations by a hash of all its keys.
    package private(set) var hashesAllKeys = false

    /// Whether the message is certain to reach all of ``queues`` and no others, without a plugin that could delay it.
    package var isExact: Bool { isComplete && !passesPlugin && certainQueues.count == queues.count }

    /// Follows a message from the exchange `start` to its queues, within one virtual host. A destination is certain
    /// only if every step on the way to it is certain.
    ///
    /// - Parameters:
    ///   - keys: Its routing key and the keys in its `CC` and `BCC` headers; nil stands for any message.
    ///   - headers: Its headers; nil stands for any.
    ///   - limit: The search ends at this many queues, or at twice as many exchanges.
    ///   - follow: Called for each step that the message may take.
    ///   - exchange: Looks up an exchange by its name.
    ///   - hasQueue: Tells whether a queue exists.
    /// - Throws: Whatever `exchange` and `hasQueue` throw.
    package init<Failure>(
        from start: String, keys: [RoutingKey]?, headers: [String: JSONValue]? = nil, limit: Int = .max,
        follow: (Step) -> Void = { _ in },
        exchange: (String) throws(Failure) -> RoutingExchange?, hasQueue: (String) throws(Failure) -> Bool
    ) throws(Failure) {
        var pendingExchanges = [(name: start, isCertain: true)]
        var certaintyByExchange = [start.exact: true]
        var seenQueues: Set<ExactName> = []
        func visit(exchange name: String, isCertain: Bool) {
            // Visit each exchange once, and a second time only if a certain path to it is found after an uncertain one.
            if let wasCertain = certaintyByExchange[name.exact], wasCertain || !isCertain { return }
            certaintyByExchange[name.exact] = isCertain
            pendingExchanges.append((name, isCertain))
        }
        func add(queue name: String, isCertain: Bool) {
            if seenQueues.insert(name.exact).inserted { queues.append(name.exact) }
            if isCertain { certainQueues.insert(name.exact) }
        }
        while let (name, isCertain) = pendingExchanges.popLast() {
            // The default exchange routes each key to the queue of that name.
            if name.isEmpty {
                if keys == nil { isComplete = false }
                let queueNames = (keys ?? []).compactMap { String(validating: $0, as: UTF8.self) }
                for queue in queueNames where try hasQueue(queue) {
                    add(queue: queue, isCertain: isCertain)
                }
                continue
            }
            guard let currentExchange = try exchange(name) else { continue }
            if !currentExchange.isBuiltIn { passesPlugin = true }
            if !currentExchange.routesByBindings { isComplete = false }
            if currentExchange.plugin?.hashesAllKeys == true, currentExchange.bindings.count > 1 {
                hashesAllKeys = true
            }
            var isCertainlyRouted = false
            var mayBeRouted = false
            for (binding, certainlyMatches) in currentExchange.bindings(matching: keys, headers: headers) {
                let exchangeCount = certaintyByExchange.count
                let isWithinLimit = queues.count < limit && exchangeCount / 2 < limit
                guard isWithinLimit else {
                    isComplete = false
                    return
                }
                isCertainlyRouted = isCertainlyRouted || certainlyMatches
                mayBeRouted = true
                follow(.binding(binding))
                if binding.destinationType == .queue {
                    add(queue: binding.destination, isCertain: isCertain && certainlyMatches)
                } else if try exchange(binding.destination) == nil {
                    // The destination is unknown, so the route may continue. A definitions file may bind to an exchange
                    // that only a client declares.
                    isComplete = false
                } else {
                    visit(exchange: binding.destination, isCertain: isCertain && certainlyMatches)
                }
            }
            // The alternate exchange gets the messages that match no binding. That is certain only if no binding can
            // match.
            if !isCertainlyRouted, let alternate = currentExchange.alternate {
                follow(.alternate(of: name.exact))
                visit(exchange: alternate, isCertain: isCertain && !mayBeRouted)
            }
        }
    }
}
