import WarrenBasics
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor

extension ChangeOrder {
    /// Removes a queue's ready messages. Only AMQP returns their number, so it is used if it certainly leads to the
    /// same broker. `isReviewed` says whether a person reads the plan first.
    package static func purgeQueue(_ id: QueueID, isReviewed: Bool = true) -> ChangeOrder {
        var removal = QueueRemoval(purging: id)
        removal.isReviewed = isReviewed
        var order = ChangeOrder(
            words: Words(verb: "purge", inProgress: "Purging", queue: id.name),
            target: id, operations: [.purgeQueue(id)], kind: .purge,
            readBlastRadius: removal.readOne,
            perform: { clients throws(EndpointError) in try await purge(id, at: clients) }, evidence: .emptyQueue(id))
        order.performAsConfirmed = { radius in
            { clients throws(EndpointError) in
                let isSelective = radius.selectivelyPurged.contains(id) && !clients.permit.risks.contains(.lostMessages)
                guard isSelective else { return try await purge(id, at: clients) }
                return try await purgeSelectively(
                    id, isRequired: radius.harms.contains { $0.names.contains(name: id.name) }, at: clients)
            }
        }
        order.actsAtOnce = true
        order.permissions = [(id.name, .purge)]
        return order
    }

    private static func purge(_ id: QueueID, at clients: any BrokerClients) async throws(EndpointError) -> OrderResult {
        let endpoint = clients.endpoint
        if let purger = clients.mover as? any QueuePurging, let count = try await purger.purge(id, at: endpoint) {
            return .removed(count)
        }
        // If this fails, the result says that the count is unknown.
        let estimate = try? await endpoint.reader.queue(id, with: .counts).messagesReady
        if Task.isCancelled { throw .notBegun("the purge", reason: "it was stopped") }
        let count = try await endpoint.purgeQueue(vhost: id.vhost, name: id.name)
        return count.map(OrderResult.removed) ?? .purgedAbout(estimate)
    }

    /// Consumes the ready messages, which leaves the delayed ones and the waiting dead letters alone. Unless that
    /// `isRequired`, because the queue is known to have some, the broker's purge stands in where AMQP cannot be used.
    private static func purgeSelectively(_ id: QueueID, isRequired: Bool, at clients: any BrokerClients)
        async throws(EndpointError) -> OrderResult
    {
        let order = MoveOrder(from: id, to: .nowhere)
        let tally: MoveTally
        do { tally = try await clients.move(order) } catch {
            guard !isRequired, error != .cancelled else { throw error }
            return try await purge(id, at: clients)
        }
        return tally.isComplete && !Task.isCancelled ? .removed(tally.moved) : .moved(tally, by: order)
    }
}
