internal import WarrenAMQP

/// A namespace of exchanges and queues (RabbitMQ, "Virtual Hosts").
final class VirtualHost {
    let name: String
    /// Whether this is the nameless vhost of the node's internal queues, which no client can use.
    var isInternal: Bool { name.isEmpty }
    private(set) var exchanges = NameTable<Exchange>()
    private(set) var queuesByName = NameTable<Queue>()
    var policies = Policies()
    /// The vhost's permissions, limits, operator policies and description.
    var settings = SettingTable()
    /// Whether `Setting.tracing` is set.
    var isTracing = false
    /// The message counts of the channels that this node's clients have closed in the vhost.
    var endedChannels = MessageCounters()
    var samples = CounterSamples(MessageCounters())

    /// Creates a virtual host with the predeclared exchanges (AMQP 0-9-1 §3.1.3).
    init(name: String) {
        self.name = name
        for kind in ExchangeKind.allCases {
            add(Exchange(name: "amq.\(kind.rawValue)", settings: ExchangeDefinition(kind: kind, isDurable: true)))
        }
        // AMQP 0-9-1 §3.1.3.4 calls the headers exchange `amq.match`, so that exists beside `amq.headers`.
        add(Exchange(name: "amq.match", settings: ExchangeDefinition(kind: .headers, isDurable: true)))
        add(
            Exchange(
                name: Firehose.exchange, settings: ExchangeDefinition(kind: .topic, isDurable: true, isInternal: true)))
        // The default exchange is a direct one. Every queue is bound to it by its name.
        add(Exchange(name: "", settings: ExchangeDefinition(kind: .direct, isDurable: true)))
    }

    /// Durable exchanges that were deleted since `TopologyJournal.journalDeletedExchanges` last ran.
    var deletedExchanges: [String] = []
    /// Bindings by destination, each with its source exchange, oldest first.
    private var incoming: [Destination: [(source: Exchange, binding: Binding)]] = [:]

    func add(_ exchange: Exchange) { exchanges[exchange.name] = exchange }
    func add(_ queue: Queue) { queuesByName[queue.name] = queue }

    /// Breaks the reference cycles between the vhost and its queues when the node is deallocated.
    func dissolve() { queuesByName.removeAll() }

    /// How many message copies the vhost's exchanges have routed to queues, including exchanges that have since been
    /// deleted.
    var routed: UInt64 {
        // order-free: a sum is the same in any order.
        exchanges.values.reduce(routedByDeletedExchanges) { $0 &+ $1.counters.publishOut }
    }
    private var routedByDeletedExchanges: UInt64 = 0

    // MARK: Bindings

    /// Adds a binding, unless an identical one exists. Returns whether it is new.
    func bind(_ source: Exchange, _ binding: Binding) -> Bool {
        guard source.bind(binding) else { return false }
        incoming[binding.destination, default: []].append((source, binding))
        return true
    }

    /// Removes a binding, and its source exchange if that is auto-delete and has no other binding.
    func unbind(_ source: Exchange, _ binding: Binding) {
        guard source.unbind(binding) else { return }
        incoming[binding.destination]?.removeAll { $0.source === source && $0.binding == binding }
        if incoming[binding.destination]?.isEmpty == true { incoming[binding.destination] = nil }
        if source.isAbandoned { removeExchange(source) }
    }

    /// The bindings to a destination, oldest first.
    func bindings(to destination: Destination) -> [(source: Exchange, binding: Binding)] {
        incoming[destination] ?? []
    }

    /// Removes a queue, the bindings to it, and any auto-delete exchanges that lose their last binding as a result.
    func removeQueue(_ name: String) {
        queuesByName[name] = nil
        for exchange in unbindAll(from: .queue(name)) { removeExchange(exchange) }
    }

    /// Removes an exchange and the bindings from and to it. Auto-delete exchanges that lose their last binding as a
    /// result are removed too, recursively.
    func removeExchange(_ exchange: Exchange) {
        // A list instead of recursion: clients can make chains long enough to overflow the stack.
        var pending = [exchange]
        while let exchange = pending.popLast() {
            // Skip an exchange that has been removed already.
            guard exchanges[exchange.name] === exchange else { continue }
            exchanges[exchange.name] = nil
            routedByDeletedExchanges &+= exchange.counters.publishOut
            if exchange.settings.isDurable { deletedExchanges.append(exchange.name) }
            forgetBindings(from: exchange)
            pending += unbindAll(from: .exchange(exchange.name))
        }
    }

    /// Removes the bindings of a deleted exchange from `incoming`.
    private func forgetBindings(from exchange: Exchange) {
        // One pass removes all of the exchange's bindings to a destination, so each destination is visited once.
        var seenDestinations: Set<Destination> = []
        for binding in exchange.bindings where seenDestinations.insert(binding.destination).inserted {
            incoming[binding.destination]?.removeAll { $0.source === exchange }
            if incoming[binding.destination]?.isEmpty == true { incoming[binding.destination] = nil }
        }
    }

    /// Removes the bindings to a destination. Returns the auto-delete exchanges that have no binding left.
    private func unbindAll(from destination: Destination) -> [Exchange] {
        var abandoned: [Exchange] = []
        for (source, binding) in incoming.removeValue(forKey: destination) ?? [] {
            if source.unbind(binding), source.isAbandoned { abandoned.append(source) }
        }
        return abandoned
    }

    // MARK: Routing

    /// The queues for a message published to `exchange`, each once: through bindings, exchanges bound to exchanges, and
    /// alternate exchanges where no binding matches (RabbitMQ, "Exchange to Exchange Bindings", "Alternate Exchanges").
    /// Each exchange is visited once, so that cycles end.
    ///
    /// `copies` are the additional routing keys from `CC` and `BCC`. `headers` is called at most once, if a headers
    /// exchange is on the way; `usedHeaders` says whether it was.
    func route(
        from exchange: Exchange, _ routingKey: UnsafeRawBufferPointer, copies: [[UInt8]] = [],
        headers: () -> FieldTable?
    ) -> (queues: [Queue], usedHeaders: Bool) {
        var targetQueues: [Queue] = []
        var seenQueues: Set<UInt64> = []
        var seenExchanges: Set<ObjectIdentifier> = []
        var pendingExchanges: [Exchange] = []
        var messageHeaders: FieldTable?
        var usedHeaders = false
        // Most messages pass one exchange and reach one queue. For those the sets stay empty, and cost nothing.
        func visitLater(_ nextExchange: Exchange?) {
            guard let nextExchange, nextExchange !== exchange,
                seenExchanges.insert(ObjectIdentifier(nextExchange)).inserted
            else {
                return
            }
            pendingExchanges.append(nextExchange)
        }
        func addTarget(_ queue: Queue?) {
            // The first queue is not stored in `seenQueues`, so it is compared separately.
            guard let queue, queue !== targetQueues.first else { return }
            let isNew = targetQueues.isEmpty || seenQueues.insert(queue.id).inserted
            if isNew { targetQueues.append(queue) }
        }
        // The first exchange is kept out of `pendingExchanges`, so that the usual case allocates no array.
        var startExchange: Exchange? = exchange
        while let current = startExchange.take() ?? pendingExchanges.popLast() {
            if current.settings.kind == .headers, !usedHeaders {
                usedHeaders = true
                messageHeaders = headers()
            }
            var destinations = destinations(of: current, routingKey, headers: messageHeaders)
            // Only direct and topic exchanges look at routing keys.
            if !copies.isEmpty, current.settings.kind == .direct || current.settings.kind == .topic {
                for key in copies {
                    destinations += key.withUnsafeBytes { self.destinations(of: current, $0, headers: nil) }
                }
            }
            for destination in destinations {
                switch destination {
                case .queue(let name): addTarget(queuesByName[name])
                case .exchange(let name): visitLater(exchanges[name])
                }
            }
            if destinations.isEmpty, let name = current.alternate(under: policies) { visitLater(exchanges[name]) }
        }
        return (targetQueues, usedHeaders)
    }

    /// The destinations that one exchange routes a message to. For the default exchange, that is the queue that the
    /// routing key names.
    private func destinations(of exchange: Exchange, _ routingKey: UnsafeRawBufferPointer, headers: FieldTable?)
        -> [Destination]
    {
        guard exchange.name.isEmpty else { return exchange.destinations(routingKey, headers: headers) }
        let name = String(decoding: routingKey, as: UTF8.self)
        return queuesByName[name] == nil ? [] : [.queue(name)]
    }

    /// Exchanges in the order of their names.
    var sortedExchanges: [Exchange] { exchanges.sortedValues }
}
