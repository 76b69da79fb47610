import WarrenBasics
package import WarrenManagementModel

extension ChangeOrder {
    /// Deletes a queue with its messages. `ifEmpty` and `ifUnused` restrict the deletion to an empty or unused queue.
    package static func deleteQueue(_ id: QueueID, ifEmpty: Bool, ifUnused: Bool)
        -> ChangeOrder
    {
        ChangeOrder(
            words: Words(verb: "delete", inProgress: "Deleting", queue: id.name),
            target: id, operations: [.deleteQueue(id)],
            logged: ["if_empty": .bool(ifEmpty), "if_unused": .bool(ifUnused)],
            readBlastRadius: { endpoint, effects throws(EndpointError) in
                let queue = try await endpoint.queue(vhost: id.vhost, name: id.name)
                // Check the protection again here, because the queue list may not include that field.
                if let reason = queue.deletionRefusal { throw .notBegun("the deletion", reason: reason) }
                return .deleting(queue, effects: effects)
            },
            perform: { clients throws(EndpointError) in
                if ifEmpty { try await clients.endpoint.requireNoMessages(in: id) }
                try await clients.endpoint.deleteQueue(
                    vhost: id.vhost, name: id.name, ifEmpty: ifEmpty, ifUnused: ifUnused)
                return .accepted
            },
            evidence: .queue(id, exists: false))
    }
}

extension BlastRadius {
    /// What deleting a queue destroys, with an undo that declares it again. `effects` holds the bindings and
    /// auto-delete exchanges that are deleted with it.
    package static func deleting(_ queue: QueueInfo, effects: SideEffects = SideEffects.empty) -> BlastRadius {
        let ready = queue.messagesReady
        let unacked = queue.messagesUnacknowledged
        return BlastRadius(
            // The counts come from the broker, so let an overflow wrap rather than trap.
            lostMessages: both(ready, unacked).map { $0 &+ $1 &+ queue.heldBack },
            // RabbitMQ accepts `if-empty` and `if-unused` for classic queues only.
            allowsOptions: queue.type == nil || queue.type == .classic,
            undo: .declaring(queue, bindings: effects.bindings, exchanges: effects.exchanges), effects: effects
        ) { age in
            var sentences = [
                "Deletes the queue with \(countText(ready)) ready and \(countText(unacked)) unacked (\(age))."
            ]
            sentences += Self.sentences(heldBack: queue.heldBack)
            if let consumers = queue.consumers, consumers > 0 {
                sentences.append(consumers == 1 ? "1 consumer is cancelled." : "\(consumers) consumers are cancelled.")
            }
            if queue.durable == true { sentences.append("Its messages cannot be restored.") }
            return sentences
        }
    }

    private static func countText(_ count: Int?) -> String { count.map(\.grouped) ?? "an unknown number of" }
}

extension Undo {
    /// Declares a deleted queue again, then the exchanges and bindings that went with it.
    package static func declaring(_ queue: QueueInfo, bindings: [BindingInfo], exchanges: [ExchangeInfo] = []) -> Undo {
        // Add no type for a classic queue. If it was first declared without one, the broker would otherwise refuse its
        // clients' declarations (406).
        let settings = QueueSettings(
            durable: queue.durable ?? true, autoDelete: queue.autoDelete ?? false,
            type: queue.type == .classic ? nil : queue.type, arguments: queue.arguments)
        let declarations = exchanges.map {
            ChangeOrder.declareExchange(
                $0.id,
                ExchangeSettings(
                    type: $0.type ?? "direct", durable: $0.durable ?? true, autoDelete: true,
                    internal: $0.internal ?? false, arguments: $0.arguments))
        }
        let exchangesText = exchanges.isEmpty ? "" : ", \(exchanges.count.counting("auto-delete exchange"))"
        return Undo(
            target: queue.id, hint: "declares it again",
            question: "Declare \(queue.name) again?", button: "Declare",
            sentences: [
                "Restores the queue\(exchangesText) and \(bindings.count.counting("binding")).",
                "Its messages are gone, and its consumers must subscribe again.",
            ],
            steps: [.restoreQueue(queue.id, settings)] + declarations + bindings.map(ChangeOrder.bind),
            refusal: queue.exclusive == true
                ? "\(queue.name) was exclusive: only its client can declare it again" : nil)
    }
}
