import WarrenBasics
package import WarrenManagementModel

/// The tail of a queue has a copy of each binding that leads to the queue, so it gets what the queue gets.
extension TailPlan {
    /// - Throws: The endpoint's error, for example if the queue does not exist.
    static func read(ofQueue queue: QueueID, at endpoint: any Inspecting) async throws(EndpointError) -> TailPlan {
        // RabbitMQ lists the default binding even of a queue that does not exist.
        _ = try await endpoint.queue(vhost: queue.vhost, name: queue.name)
        let bindings = try await endpoint.reader.bindings(.toQueue(queue))
        let names = bindings.map(\.source).filter { !$0.isEmpty }.distinctNames
        guard names.count <= BrokerReader.maxSingleReads else {
            return try TailPlan(copying: bindings, from: try await endpoint.reader.exchanges(in: queue.vhost))
        }
        let results = await names.mapAtOnce { name throws(EndpointError) in
            try await endpoint.reader.exchange(ObjectID(vhost: queue.vhost, name: name))
        }
        let exchanges = try results.map { result throws(EndpointError) in try result.get() }
        return try TailPlan(copying: bindings, from: exchanges.compactMap { $0 })
    }

    /// Plans the tail of the queue to which the `originals` lead. `exchanges` include their sources.
    /// - Throws: If the queue has too many bindings.
    package init(copying originals: [BindingInfo], from exchanges: [ExchangeInfo]) throws(EndpointError) {
        let safeExchanges = exchanges.filter { $0.type != nil && Self.refusal(of: $0) == nil }
        let safeNames = Set(safeExchanges.map(\.name.exact))
        let copies = originals.filter { safeNames.contains($0.source.exact) }
            .map { Binding(exchange: $0.source, key: $0.routingKey, arguments: $0.arguments) }
        guard copies.count <= Self.maxBindings else {
            throw Self.refused("it would need \(copies.count) bindings, more than \(Self.maxBindings)")
        }
        self.init(bindings: Set(copies))
        uncopiedExchanges =
            originals.map(\.source).filter { !$0.isEmpty && !safeNames.contains($0.exact) }.distinctNames.sorted()
    }
}

extension TailPlan {
    /// Says which messages a tail with this plan does not get; nil if it gets all.
    package func blindSpot(of order: TailOrder) -> String? {
        guard order.source == .queue else {
            return uncopiedBindingCount == 0 ? nil : "Messages that go only to other exchanges are not shown."
        }
        let plugins = uncopiedExchanges.isEmpty ? "" : ", or through \(Figures.some(uncopiedExchanges)) (a plugin),"
        return "Messages that come through the default exchange\(plugins) are not shown."
    }
}

extension BrokerReader {
    /// - Throws: `notFound` if the exchange does not exist.
    package func existingExchange(_ id: ObjectID) async throws(EndpointError) -> ExchangeInfo {
        if let exchange = try await exchange(id) { return exchange }
        throw .notFound(id.name.isEmpty ? "vhost '\(id.vhost)'" : "exchange '\(id.name)' in vhost '\(id.vhost)'")
    }
}
