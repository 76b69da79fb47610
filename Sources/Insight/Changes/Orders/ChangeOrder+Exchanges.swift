import WarrenBasics
package import WarrenManagementModel

extension ChangeOrder {
    package static func declareExchange(_ id: ObjectID, _ settings: ExchangeSettings) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "declare", inProgress: "Declaring", noun: "exchange", title: id.name),
            target: id, operations: [.declareExchange(id, settings)],
            logged: [
                "type": .string(settings.type), "durable": .bool(settings.durable),
                "auto_delete": .bool(settings.autoDelete), "internal": .bool(settings.internal),
                "arguments": .object(settings.arguments),
            ],
            perform: { clients throws(EndpointError) in
                try await clients.endpoint.declareExchange(vhost: id.vhost, name: id.name, settings: settings)
                return .accepted
            }, evidence: .exchange(id, exists: true))
    }

    package static func deleteExchange(_ id: ObjectID) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "delete", inProgress: "Deleting", noun: "exchange", title: id.name),
            target: id, operations: [.deleteExchange(id)],
            readBlastRadius: { source, effects throws(EndpointError) in
                guard try await source.endpoint.reader.exchange(id) != nil else {
                    throw .notFound("exchange '\(id.name)' in vhost '\(id.vhost)'")
                }
                // Only a list has the rate that shows whether the exchange has publishers.
                let similar = try await Pager.readAll("exchanges", id: \.id) { page, size throws(EndpointError) in
                    try await source.endpoint.exchanges(
                        ListRequest(page: page, pageSize: size, nameFilter: id.name, vhost: id.vhost))
                }
                return .deleting(exchange: similar.items.first { $0.id == id }, effects: effects)
            },
            perform: { clients throws(EndpointError) in
                try await clients.endpoint.deleteExchange(vhost: id.vhost, name: id.name, ifUnused: false)
                return .accepted
            },
            evidence: .exchange(id, exists: false))
    }

    /// Publishes one message to the exchange `id`.
    package static func publish(_ id: ObjectID, _ message: OutgoingMessage) -> ChangeOrder {
        ChangeOrder(
            words: Words(publishingTo: id, key: message.routingKey),
            target: id, operations: [.publish(to: id, key: message.routingKey)],
            logged: ["routing_key": .string(message.routingKey), "payload_bytes": .integer(message.payload.count)],
            request: message,
            readBlastRadius: { _, _ in
                BlastRadius { age in
                    ["The message goes to a queue with a length limit (\(age))."]
                }
            },
            perform: { clients throws(EndpointError) in
                .published(routed: try await clients.endpoint.publish(message, vhost: id.vhost, exchange: id.name))
            })
    }
}

extension BlastRadius {
    /// Describes the deletion of an exchange, with a warning if it has publishers. `exchange` is nil if its statistics
    /// could not be found.
    package static func deleting(exchange: ExchangeInfo?, effects: SideEffects) -> BlastRadius {
        BlastRadius(effects: effects) { age in
            var sentences = [
                "\(effects.bindings.isEmpty ? "Nothing is bound to it" : "Deletes the exchange") (\(age))."
            ]
            if let rate = exchange?.publishIn?.rate, rate > 0 {
                sentences.append(
                    "It receives \(Figures.rate(rate)) messages/s. The publishers' channels will be closed.")
            }
            return sentences
        }
    }
}
