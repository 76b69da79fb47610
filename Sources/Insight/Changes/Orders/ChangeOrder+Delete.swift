package import WarrenManagementModel
import WarrenMessagesModel

extension ChangeOrder {
    /// Deletes a queue with its messages. `ifEmpty` and `ifUnused` restrict the deletion to an empty or unused queue. Each
    /// also applies if the confirmed plan showed the queue that way.
    package static func deleteQueue(_ id: QueueID, ifEmpty: Bool = false, ifUnused: Bool = false) -> ChangeOrder {
        var order = ChangeOrder(
            words: Words(verb: "delete", inProgress: "Deleting", queue: id.name),
            target: id, operations: [.deleteQueue(id)], kind: .deletion,
            logged: ["if_empty": .bool(ifEmpty), "if_unused": .bool(ifUnused)],
            readBlastRadius: QueueRemoval(deleting: id).readOne,
            perform: deletion(of: id, ifEmpty: ifEmpty, ifUnused: ifUnused), evidence: .queue(id, exists: false))
        order.performAsConfirmed = { radius in
            deletion(
                of: id, ifEmpty: ifEmpty || radius.ownConsequences[.deletionOfMessages(id)] == nil,
                ifUnused: ifUnused || radius.ownConsequences[.cancellationOfConsumers(id)] == nil)
        }
        return order
    }

    private static func deletion(of id: QueueID, ifEmpty: Bool, ifUnused: Bool) -> Work {
        { clients throws(EndpointError) in
            let endpoint = clients.endpoint
            var brokerChecks = false
            if ifEmpty || ifUnused {
                // RabbitMQ accepts `if-empty` and `if-unused` for classic queues only, so any other is asked just before.
                let type = try await endpoint.reader.queue(id, with: .settings).type
                brokerChecks = type == nil || type == .classic
                if ifEmpty { try await endpoint.reader.requireNoMessages(in: id) }
                if !brokerChecks, let length = try await clients.length(of: id) {
                    if ifEmpty, length.ready > 0 {
                        throw .notBegun("the deletion", reason: "the queue is no longer empty")
                    }
                    if ifUnused, length.consumers > 0 {
                        throw .notBegun("the deletion", reason: "the queue now has a consumer")
                    }
                }
            }
            try await endpoint.deleteQueue(
                vhost: id.vhost, name: id.name, ifEmpty: ifEmpty && brokerChecks, ifUnused: ifUnused && brokerChecks)
            return .accepted
        }
    }
}

extension Undo {
    /// Declares a deleted queue again, then the exchanges and bindings that went with it. `bindings` and `exchanges` may
    /// include those that were deleted with other queues.
    package static func declaring(_ queue: QueueInfo, bindings: [BindingInfo], exchanges: [ExchangeInfo] = []) -> Undo {
        // Add no type for a classic queue. If it was first declared without one, the broker would otherwise refuse its
        // clients' declarations (406).
        let settings = QueueSettings(
            durable: queue.durable ?? true, autoDelete: queue.autoDelete ?? false,
            type: queue.type == .classic ? nil : queue.type, arguments: queue.arguments)

        var ownBindings = bindings.filter { $0.destinationScope == .toQueue(queue.id) }
        var ownExchanges: [ExchangeInfo] = []
        // An auto-delete exchange went with its last binding, and took the bindings that led to it along.
        while let exchange = exchanges.first(where: { exchange in
            !ownExchanges.contains(exchange) && ownBindings.contains { $0.sourceID == exchange.id }
        }) {
            ownExchanges.append(exchange)
            ownBindings += bindings.filter { $0.destinationScope == .toExchange(exchange.id) }
        }
        let declarations = ownExchanges.map {
            ChangeOrder.declareExchange(
                $0.id,
                ExchangeSettings(
                    type: $0.type ?? "direct", durable: $0.durable ?? true, autoDelete: true,
                    internal: $0.internal ?? false, arguments: $0.arguments))
        }
        return Undo(
            targets: [queue.id],
            steps: [.restoreQueue(queue.id, settings)] + declarations + ownBindings.map(ChangeOrder.bind),
            refusal: queue.exclusive == true ? "\(queue.name) was exclusive: only its client can declare it again" : nil
        )
    }
}
