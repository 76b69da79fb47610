package import WarrenManagementModel

/// The bindings of a tail's temporary queue.
///
/// A binding changes routing: a message that only the tail gets is no longer returned to a mandatory publisher, nor
/// passed to the alternate exchange. So the plan copies the bindings that lead to queues, and every message that the
/// tail gets has reached a queue anyway. Only ``TailOrder/takesUnroutable`` binds more.
package struct TailPlan: Hashable, Sendable {
    /// One binding from an exchange to the temporary queue.
    package struct Binding: Hashable, Sendable {
        @ExactName package var exchange: String
        @ExactName package var key: String
        package var arguments: [String: JSONValue]

        package init(exchange: String, key: String, arguments: [String: JSONValue] = [:]) {
            self.exchange = exchange
            self.key = key
            self.arguments = arguments
        }
    }

    package var bindings: Set<Binding>
    /// How many exchange-to-exchange bindings the tail does not copy. A message that follows such a binding may be
    /// unroutable in the end, and a copied binding would make it count as routed.
    package var uncopiedBindingCount: Int
    /// For the tail of a queue: the exchanges of plugins that are bound to it. Their bindings are not copied.
    package internal(set) var uncopiedExchanges: [String] = []

    /// The maximum number of bindings that a tail creates.
    package static let maxBindings = 1_000
    package init(bindings: Set<Binding>, uncopiedBindingCount: Int = 0) {
        self.bindings = bindings
        self.uncopiedBindingCount = uncopiedBindingCount
    }

    /// Why an exchange cannot be tailed in any way; nil if it can. Only the four standard types are known to deliver a
    /// copy to an additional binding without taking the message from another queue.
    package static func refusal(of exchange: ExchangeInfo) -> String? {
        if exchange.name.isEmpty { return "the default exchange allows no bindings, so its messages cannot be copied" }
        guard let type = exchange.type else { return nil }
        let isStandardType = ["direct", "fanout", "topic", "headers"].contains(type)
        if isStandardType { return nil }
        return "an exchange of type \(type) may route messages to the tail instead of its queues"
    }

    /// Reads the bindings of the exchange or the queue, and makes the plan.
    /// - Throws: The endpoint's error, or as ``init(_:_:bindings:)``.
    package static func read(_ order: TailOrder, at endpoint: any Inspecting) async throws(EndpointError) -> TailPlan {
        if order.source == .queue { return try await read(ofQueue: order.target, at: endpoint) }
        var exchange = try await endpoint.reader.existingExchange(order.target)
        if order.takesUnroutable {
            let policies = exchange.policy == nil ? [] : try await endpoint.reader.policies(in: exchange.vhost)
            let broker = try await endpoint.capabilities()
            let index = PolicyIndex(policies, on: broker)
            // `catchAllBinding` refuses an exchange that has an alternate exchange, but looks only at the arguments. So
            // put the alternate exchange there even if a policy sets it.
            exchange.arguments["alternate-exchange"] = index.alternate(of: exchange).map(JSONValue.string)
            let policySettings = index.definition(exchange.policy, in: exchange.vhost)
            // Only on LavinMQ could the new binding also affect the exchanges that route to this one.
            let incoming =
                broker.has(.bindingsAffectUpstreamExchanges)
                ? try await endpoint.reader.bindings(.toExchange(exchange.id)) : []
            try checkSources(policySettings, incoming: incoming)
        }
        return try TailPlan(order, exchange, bindings: try await endpoint.reader.bindings(.fromExchange(exchange.id)))
    }

    /// Throws if a catch-all binding could divert messages from the alternate exchange of another exchange.
    ///
    /// - The upstream of a federated exchange is at risk, because federation copies the binding to it.
    /// - On LavinMQ 2.9, so is any exchange that routes to the tailed one. It uses its alternate exchange whenever a
    ///   message reaches no queue in the end, and with the binding the message would reach the tail's queue.
    ///
    /// - Parameter settings: The definition of the tailed exchange's policy.
    /// - Parameter incoming: The bindings from other exchanges to the tailed one.
    static func checkSources(_ settings: [String: JSONValue], incoming: [BindingInfo]) throws(EndpointError) {
        if settings.keys.contains(where: { $0.hasPrefix("federation-upstream") }) {
            throw refused("the exchange is federated, so \"unroutable\" would change the routing of its upstream")
        }
        if let source = incoming.first?.source {
            throw refused("\"unroutable\" could take messages from an alternate exchange of \(source)")
        }
    }

    /// Plans the tail's bindings. `allBindings` are the existing bindings whose source is the exchange.
    /// - Throws: ``EndpointError/notBegun(_:reason:)`` if the tail would take messages from a queue or delete the
    ///   exchange, or if the key does not fit the exchange.
    package init(_ order: TailOrder, _ exchange: ExchangeInfo, bindings allBindings: [BindingInfo])
        throws(EndpointError)
    {
        if let reason = Self.refusal(of: exchange) { throw Self.refused(reason) }
        guard let type = exchange.type else { throw Self.refused("the broker does not report the exchange type") }
        let ignoresKeys = type == "fanout" || type == "headers"
        if !order.key.isEmpty, ignoresKeys {
            throw Self.refused("a \(type) exchange ignores keys; leave the key empty, and filter the messages")
        }
        // Ignore the bindings of other tails. Two tails that copied each other's bindings would keep them after the
        // real queues are gone.
        let originals = allBindings.filter {
            $0.destinationType == .exchange || !$0.destination.hasPrefix(TailOrder.queuePrefix)
        }
        if order.takesUnroutable {
            self.init(bindings: [try Self.catchAllBinding(order.key, exchange, isBound: !originals.isEmpty)])
            return
        }
        let toQueues = try Self.copies(
            of: originals.filter { $0.destinationType == .queue }, in: exchange, key: order.key)
        let toExchanges = try Self.copies(
            of: originals.filter { $0.destinationType == .exchange }, in: exchange, key: order.key)
        guard toQueues.count <= Self.maxBindings else {
            throw Self.refused("it would need \(toQueues.count) bindings, more than \(Self.maxBindings); specify a key")
        }
        self.init(bindings: toQueues, uncopiedBindingCount: toExchanges.subtracting(toQueues).count)
    }

    /// The bindings that select exactly those messages that match both the tail's `key` and one of the `originals`. An
    /// empty key matches all messages. For a fanout or a headers exchange, `key` must be empty.
    private static func copies(
        of originals: [BindingInfo], in exchange: ExchangeInfo, key: String
    ) throws(EndpointError) -> Set<Binding> {
        let type = exchange.type
        if type == "headers" {
            return Set(originals.map { Binding(exchange: exchange.name, key: "", arguments: $0.arguments) })
        }
        let keys = originals.map { type == "fanout" ? "" : $0.routingKey }.distinctNames
        if key.isEmpty { return Set(keys.map { Binding(exchange: exchange.name, key: $0) }) }
        if type == "direct" { return keys.contains(name: key) ? [Binding(exchange: exchange.name, key: key)] : [] }
        // For a topic exchange, bind the overlap of the key with each original pattern.
        var copies: Set<Binding> = []
        for bindingKey in keys {
            guard let sharedPatterns = TopicOverlap.patterns(bindingKey, key) else {
                throw refused("the key and the binding \(bindingKey) overlap in too many ways; use fewer # in the key")
            }
            copies.formUnion(sharedPatterns.map { Binding(exchange: exchange.name, key: $0) })
        }
        return copies
    }

    /// The binding that matches every message with the key, routable or not. `isBound` says whether the exchange has
    /// bindings other than those of tails.
    /// - Throws: If the binding would divert messages or cause the exchange to be deleted, or if a direct exchange is
    ///   given no key.
    private static func catchAllBinding(_ key: String, _ exchange: ExchangeInfo, isBound: Bool) throws(EndpointError)
        -> Binding
    {
        if let alternate = exchange.alternateExchange {
            throw refused(
                "it would divert unroutable messages from the alternate exchange; tail \(alternate) to see them")
        }
        if exchange.autoDelete == true, !isBound {
            throw refused("the exchange is auto-delete and has no bindings, so ending the tail would delete it")
        }
        switch exchange.type {
        case "direct" where key.isEmpty: throw refused("a direct exchange has no wildcard key; specify a key")
        case "topic" where key.isEmpty: return Binding(exchange: exchange.name, key: "#")
        case "headers": return Binding(exchange: exchange.name, key: "", arguments: ["x-match": "all"])
        default: return Binding(exchange: exchange.name, key: key)
        }
    }

    static func refused(_ reason: String) -> EndpointError { .notBegun("the tail", reason: reason) }
}
