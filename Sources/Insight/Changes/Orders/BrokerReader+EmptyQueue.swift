import WarrenBasics
package import WarrenManagementModel

extension BrokerReader {
    /// Checks that a queue is empty before it is deleted, because the broker's own `if-empty` ignores
    /// unacknowledged messages.
    /// - Throws: ``EndpointError/notBegun(_:reason:)`` if the queue has ready or unacknowledged messages, or if the
    ///   broker does not report its message count.
    package func requireNoMessages(in id: QueueID) async throws(EndpointError) {
        var queue = try await fresh.queue(id, with: .counts)
        // RabbitMQ counts the messages of a stream only in its statistics.
        if queue.type == .stream, queue.messages == nil { queue = try await fresh.queue(id, with: .statistics) }
        if queue.messages == 0 { return }
        guard let ready = queue.messagesReady, let unacked = queue.messagesUnacknowledged else {
            throw .notBegun("the deletion", reason: "the broker does not report whether the queue is empty")
        }
        let held = (queue.messages ?? 0) &- ready &- unacked
        let counts = "\(ready.grouped) ready and \(unacked.grouped) unacknowledged"
        let rest = held > 0 ? ", and \(held.grouped) scheduled or kept as dead letters" : ""
        throw .notBegun("the deletion", reason: "the queue is not empty: " + counts + rest)
    }
}
