package import WarrenManagementModel

/// One vhost of a ``BrokerView``, in which queues and exchanges go by their names. It follows single messages.
package final class VhostTopology: Sendable {
    package let vhost: String
    package let view: BrokerView

    private var broker: EndpointCapabilities { view.broker }
    private var routing: RoutingTable { view.routing }

    package init(_ vhost: String, in view: BrokerView) {
        self.vhost = vhost
        self.view = view
    }

    package convenience init(
        vhost: String, on broker: EndpointCapabilities, queues: [QueueInfo], exchanges: [ExchangeInfo],
        bindings: [BindingInfo], policies: [PolicyInfo]
    ) {
        self.init(
            vhost,
            in: BrokerView(on: broker, queues: queues, exchanges: exchanges, bindings: bindings, policies: policies))
    }

    private func queue(_ name: ExactName) -> QueueInfo? { view.queues[QueueID(vhost: vhost, name: name.wrappedValue)] }

    /// The most keys that a message may have in its `BCC` header.
    package var maxBlindCopies: Int { broker.has(.limitsExtraKeys) ? 64 : .max }

    /// Whether its quorum queues hold a message back until the time that its publisher has set.
    package var schedulesMessages: Bool { broker.has(.scheduledMessages) }

    /// Whether the user is an administrator, or the broker has no users.
    package var isAdministrator: Bool { broker.user?.has(.administrator) != false }

    /// The rules by which a queue keeps, drops or dead-letters messages; nil if there is no such queue.
    package func behaviour(of queue: ExactName) -> QueueBehaviour? {
        self.queue(queue).map { QueueBehaviour($0, on: broker, in: self) }
    }

    /// How a queue behaves under other policies than those that it was read with.
    package func behaviour(of queue: QueueInfo, under policyList: [PolicyInfo]) -> QueueBehaviour {
        let policies = PolicyIndex(policyList, on: broker)
        var queue = queue
        queue.effectivePolicyDefinition = nil
        // Only the broker can evaluate some patterns, so its choice of such a policy stands.
        let keepsPolicy = policies.ignoredPolicies.contains { $0.policy.name.exact == queue.policy.exact }
        if !keepsPolicy { queue.policy = policies.choice(for: queue).policy }
        return QueueBehaviour(policies.applied(to: queue), on: broker, in: self)
    }

    /// The exchanges that are bound to a queue and pass a message with these keys to it alone. Pass nil for any message.
    package func exchanges(leadingOnlyTo queue: String, keys: [RoutingKey]?) -> [String] {
        bindings(to: queue, isQueue: true).map(\.source).distinctNames.sorted().filter { name in
            let route = route(from: name, keys: keys)
            return exchange(name)?.internal != true && route.isExact && route.queues == [queue.exact]
        }
    }

    /// The exchange with this name; nil if there is none. The default exchange may be missing too.
    package func exchange(_ name: String) -> ExchangeInfo? {
        routing.exchanges[ObjectID(vhost: vhost, name: name)]?.info
    }

    /// The route of a message with these routing keys. Pass nil for any message.
    package func route(from exchange: String, keys: [RoutingKey]?) -> Route {
        routing.route(from: ObjectID(vhost: vhost, name: exchange), keys: keys)
    }

    /// The route of one message, with each step that it takes. The keys in its `CC` and `BCC` headers count too.
    package func trace(from exchange: String, key: String, headers: [String: JSONValue]) -> (
        route: Route, steps: Set<Route.Step>
    ) {
        let extraKeys = ["CC", "BCC"].flatMap { name -> [String] in
            if case .array(let keys)? = headers[name] { keys.compactMap(\.stringValue) } else { [] }
        }
        var steps: Set<Route.Step> = []
        let route = Route(
            from: exchange, keys: ([key] + extraKeys).map { Array($0.utf8) }, headers: headers,
            follow: { steps.insert($0) }, exchange: routingExchange, hasQueue: { queue($0.exact) != nil })
        return (route, steps)
    }

    /// An exchange with its bindings and its alternate exchange; nil if there is none.
    package func routingExchange(_ name: String) -> RoutingExchange? {
        routing.exchanges[ObjectID(vhost: vhost, name: name)]
    }

    /// The bindings that lead to a queue or an exchange, without those of the default exchange.
    package func bindings(to name: String, isQueue: Bool) -> [BindingInfo] {
        if isQueue { return routing.bindingsToQueue[QueueID(vhost: vhost, name: name)] ?? [] }
        let bindingsToExchange = routing.exchanges.values.flatMap(\.bindings).filter {
            $0.destinationType == .exchange && $0.destination.exact == name.exact
        }
        return bindingsToExchange.sorted { ($0.source, $0.routingKey) < ($1.source, $1.routingKey) }
    }

    /// Where the dead letters of a queue go, for each key that they may have; nil if it has no dead-letter exchange.
    package func deadLetterRoutes(of name: String) -> (exchange: String, routes: [Route])? {
        guard let queue = view[QueueID(vhost: vhost, name: name)], let exchange = queue.rules.deadLetterExchange else {
            return nil
        }
        return (exchange, queue.deadLetterRoutes.map(\.route))
    }

    package func rules(of name: String) -> QueueRules? { view[QueueID(vhost: vhost, name: name)]?.rules }

    /// The names of the queues whose dead letters certainly go to the queue `name`, in sorted order.
    package func deadLetterSources(of name: String) -> [String] {
        let candidates = upstream(of: [name], areQueues: true).queues.map(\.wrappedValue)
        return candidates.filter { source in
            guard let routes = deadLetterRoutes(of: source)?.routes else { return false }
            return routes.contains { $0.certainQueues.contains(name.exact) }
        }.sorted()
    }

    /// The queues whose dead letters may reach a queue, also by way of other queues.
    package func possibleDeadLetterSources(of name: String) -> Set<ExactName> {
        upstream(of: [name], areQueues: true).queues.subtracting([name.exact])
    }

    /// Whether a queue may receive the dead letters of other queues, and has no dead-letter exchange of its own.
    package func isDeadLetterQueue(_ name: String) -> Bool {
        rules(of: name)?.deadLetterExchange == nil && !possibleDeadLetterSources(of: name).isEmpty
    }

    /// How the route of a message's dead letter changes if the message gets other routing keys.
    package enum DeadLetterChange: Comparable, Sendable {
        /// The dead letter goes to the same queues, or the old keys led to none.
        case none
        /// The dead letter goes to other queues, or that cannot be ruled out.
        case redirected
        /// The dead letter goes to more queues than before.
        case duplicated
        /// The dead letter reaches no queue, although it did with the old keys.
        case dropped
    }

    /// Compares where a message in the queue `start` is dead-lettered with its old keys and with its new keys. Further
    /// dead-lettering is followed for as long as the queues keep the keys. If the old keys are not known, only a drop
    /// can be detected.
    package func deadLetterChange(in start: ExactName, from oldKeys: [RoutingKey]?, to newKeys: [RoutingKey])
        -> DeadLetterChange
    {
        var pendingQueues = [start]
        var seenQueues = Set([start])
        while let name = pendingQueues.popLast() {
            // Skip a queue that does not dead-letter, or whose dead letter has the same keys in both cases.
            guard let queue = behaviour(of: name), let before = queue.deadLetterRoute(keys: oldKeys),
                let after = queue.deadLetterRoute(keys: newKeys), before.keys != after.keys
            else { continue }
            let wasUnroutable = before.route.queues.isEmpty && before.route.isComplete
            if wasUnroutable { continue }
            let becomesUnroutable = after.route.queues.isEmpty && after.route.isComplete
            if becomesUnroutable { return .dropped }
            // The remaining checks compare the two routes, which requires the old keys.
            guard oldKeys != nil else { continue }
            if before.route.hashesAllKeys { return .redirected }
            if after.route.queues.count > before.route.queues.count { return .duplicated }
            let reachesSameQueues =
                before.route.isComplete && Set(before.route.queues) == Set(after.route.queues)
                && before.route.certainQueues == after.route.certainQueues
            guard reachesSameQueues else { return .redirected }
            pendingQueues += before.route.queues.filter { seenQueues.insert($0).inserted }
        }
        return .none
    }

    /// Whether a message in the queue `start` might be dead-lettered to different queues than before, if it is
    /// republished with that queue's name among its routing keys.
    package func nameMayRedirectDeadLetters(of start: QueueBehaviour) -> Bool {
        let nameAsKey = Array(start.queue.name.utf8)
        return deadLetterRoutesByKey(from: start).contains { queue, routeOfAnyKey in
            // If some destinations are unknown, a redirection cannot be ruled out.
            guard routeOfAnyKey.isComplete else { return true }
            // The key can make a difference only if there are several queues, and the route to them is not certain.
            let keyChoosesQueue = !routeOfAnyKey.isExact && routeOfAnyKey.queues.count > 1
            return keyChoosesQueue && queue.deadLetterRoute(keys: [nameAsKey])?.route.queues.isEmpty == false
        }
    }

    /// Whether the dead letters of a queue pass an exchange that routes by all their keys, even those in `BCC`.
    package func hashesAllKeysOfDeadLetters(of start: QueueBehaviour) -> Bool {
        deadLetterRoutesByKey(from: start).contains { $0.route.hashesAllKeys }
    }

    /// The chain of queues from `start` that dead-letter with the message's own keys, each with the route of any key.
    private func deadLetterRoutesByKey(from start: QueueBehaviour) -> [(queue: QueueBehaviour, route: Route)] {
        var routes: [(queue: QueueBehaviour, route: Route)] = []
        var pendingQueues = [start]
        var seenQueues = Set([start.queue.name.exact])
        while let queue = pendingQueues.popLast() {
            // Skip a queue that gives its dead letters a fixed routing key.
            guard let (route, fixedKeys) = queue.deadLetterRoute(keys: nil), fixedKeys == nil else { continue }
            routes.append((queue, route))
            pendingQueues += route.queues.filter { seenQueues.insert($0).inserted }.compactMap(behaviour(of:))
        }
        return routes
    }

    /// The queues and exchanges from which messages may reach the named ones: through bindings, as unroutable messages
    /// or as dead letters. The result includes the named ones.
    package func upstream(of names: [String], areQueues: Bool) -> (queues: Set<ExactName>, exchanges: Set<ExactName>) {
        let sources = sourcesByDestination()
        var pendingObjects = names.map { Object(name: $0, isQueue: areQueues) }
        var seenObjects = Set(pendingObjects)
        while let object = pendingObjects.popLast() {
            pendingObjects += (sources[object] ?? []).filter { seenObjects.insert($0).inserted }
        }
        return (
            Set(seenObjects.filter(\.isQueue).map(\.name.exact)),
            Set(seenObjects.filter { !$0.isQueue }.map(\.name.exact))
        )
    }

    /// A queue or an exchange.
    private struct Object: Hashable {
        @ExactName var name: String
        var isQueue = false
    }

    /// For each queue and exchange, those that pass messages directly to it.
    private func sourcesByDestination() -> [Object: [Object]] {
        var sources: [Object: [Object]] = [:]
        for exchange in routing.exchanges.values where exchange.info.vhost.exact == vhost.exact {
            var destinations = exchange.bindings.map {
                Object(name: $0.destination, isQueue: $0.destinationType == .queue)
            }
            if let alternate = exchange.alternate { destinations.append(Object(name: alternate)) }
            for object in destinations { sources[object, default: []].append(Object(name: exchange.info.name)) }
        }
        for queue in view.queues.values where queue.vhost.exact == vhost.exact {
            for destination in deadLetterDestinations(of: queue) {
                sources[destination, default: []].append(Object(name: queue.name, isQueue: true))
            }
        }
        return sources
    }

    /// The objects that a queue passes its dead letters to. That is its dead-letter exchange, unless it is the default
    /// exchange, which sends a dead letter straight to the queue that its routing key names.
    private func deadLetterDestinations(of queue: QueueInfo) -> [Object] {
        let rules = QueueRules(queue, on: broker.traits)
        guard let exchange = rules.deadLetterExchange else { return [] }
        guard exchange.isEmpty else { return [Object(name: exchange)] }
        if let key = rules.deadLetterKey { return [Object(name: key, isQueue: true)] }
        // Without a dead-letter routing key, a message keeps the key with which it came into the queue.
        let namedQueues = deadLetterRoutes(of: queue.name)?.routes.flatMap(\.certainQueues) ?? []
        return namedQueues.filter { $0 != queue.name.exact }.map { Object(name: $0.wrappedValue, isQueue: true) }
    }
}
