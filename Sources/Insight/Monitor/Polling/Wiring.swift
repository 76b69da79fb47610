package import WarrenManagementModel

/// What connects exchanges, queues and clients: the bindings and the consumers. Brokers send both lists without paging,
/// so a large broker is asked for only a part of them.
package struct Wiring: Equatable, Sendable, Codable {
    /// All bindings are read only if the broker has at most this many queues. A larger broker is asked only for the
    /// bindings of its `maxExchanges` busiest exchanges.
    package static let maxQueues = EndpointCapabilities.largestPage
    static let maxExchanges = 6
    /// The maximum number of consumers that are listed. A longer list would be too costly for the broker, and is not
    /// requested.
    package static let maxConsumers = 2_000

    /// The bindings, grouped by source exchange. Those of the default exchange are left out.
    package private(set) var bindings: [ObjectID: [BindingInfo]] = [:]
    /// Whether the bindings of all exchanges were read.
    package private(set) var hasAllBindings = false
    private var consumers: [QueueID: [ConsumerInfo]] = [:]
    /// Why the consumers are unknown; nil if they were read.
    package private(set) var consumersGap: String?

    /// Groups the bindings by exchange and the consumers by queue. Pass nil for a list that the broker has refused.
    package init(bindings: [BindingInfo]?, consumers: [ConsumerInfo]?) {
        if consumers == nil { consumersGap = "consumers not listed" }
        hasAllBindings = bindings != nil
        for binding in bindings ?? [] where !binding.source.isEmpty {
            self.bindings[ObjectID(vhost: binding.vhost, name: binding.source), default: []].append(binding)
        }
        for consumer in consumers ?? [] {
            if let id = consumer.queue { self.consumers[id, default: []].append(consumer) }
        }
    }

    /// The bindings whose source is `exchange`; nil if they are unknown.
    package func bindings(from exchange: ObjectID) -> [BindingInfo]? {
        bindings[exchange] ?? (hasAllBindings ? [] : nil)
    }

    /// The consumers of a queue; nil if none were listed for it, or if the list is outdated because the queue now
    /// reports a different number of consumers.
    package func consumers(of queue: QueueInfo) -> [ConsumerInfo]? {
        guard let listedConsumers = consumers[queue.id], listedConsumers.count == queue.consumers else { return nil }
        return listedConsumers
    }

    /// Reads the bindings and consumers of a vhost, or of all vhosts. A part that the broker refuses is left out.
    ///
    /// - Throws: If the broker does not answer.
    package static func read(_ endpoint: any Inspecting, vhost: String?) async throws(EndpointError) -> Wiring {
        let totals = try await endpoint.overview().objectTotals
        let hasManyQueues = (totals.queues ?? 0) > maxQueues
        if hasManyQueues { return try await readBusiestExchanges(endpoint, vhost: vhost) }
        let (consumers, consumersGap) = try await readConsumers(of: vhost, total: totals.consumers ?? 0, at: endpoint)
        let allBindings = try await bindings(.all(vhost: vhost), at: endpoint)
        var wiring = Wiring(bindings: allBindings, consumers: consumers)
        wiring.consumersGap = consumersGap
        return wiring
    }

    /// Reads only the bindings of the busiest exchanges, for a broker with many queues. The consumers are not needed,
    /// because each queue is then read individually when it is shown, and that answer includes its consumers.
    private static func readBusiestExchanges(_ endpoint: any Inspecting, vhost: String?) async throws(EndpointError)
        -> Wiring
    {
        var wiring = Wiring(bindings: nil, consumers: [])
        let busiestExchanges = try await exchangesByTraffic(in: vhost, at: endpoint)
        for exchange in busiestExchanges.prefix(maxExchanges) {
            wiring.bindings[exchange.id] = try await bindings(.fromExchange(exchange.id), at: endpoint)
        }
        return wiring
    }

    /// Reads the consumers. If the broker refuses, or if `total` (the number in all vhosts) is too high, returns an
    /// empty list with the reason in `gap`.
    private static func readConsumers(of vhost: String?, total: Int, at endpoint: any Inspecting)
        async throws(EndpointError) -> (consumers: [ConsumerInfo], gap: String?)
    {
        guard total <= maxConsumers else { return ([], "too many consumers") }
        do throws(EndpointError) {
            return (try await endpoint.reader.consumers(in: vhost), nil)
        } catch let error where !error.isUnanswered {
            return ([], "consumers not listed")
        }
    }

    /// The named exchanges that get messages, the busiest first.
    private static func exchangesByTraffic(in vhost: String?, at endpoint: any Inspecting) async throws(EndpointError)
        -> [ExchangeInfo]
    {
        try await endpoint.exchanges(ListRequest(vhost: vhost)).items
            .filter { !$0.name.isEmpty && ($0.publishIn?.rate ?? 0) > 0 }
            .sorted { ($0.publishIn?.rate ?? 0) > ($1.publishIn?.rate ?? 0) }
    }

    /// Reads bindings. Returns nil if the broker refuses the request, so that they are shown as unknown.
    private static func bindings(
        _ scope: BindingScope, at endpoint: any Inspecting
    ) async throws(EndpointError) -> [BindingInfo]? {
        do throws(EndpointError) {
            return try await endpoint.reader.bindings(scope)
        } catch let error where !error.isUnanswered {
            return nil
        }
    }
}
