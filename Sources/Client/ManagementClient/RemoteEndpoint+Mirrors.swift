import NIOHTTP1
package import WarrenManagementModel

/// Synchronises mirrored classic queues, which only RabbitMQ 3 and Warren have.
extension RemoteEndpoint: MirrorSynchronising {
    /// Begins to copy the queue's messages to the mirrors that lack them.
    package func synchroniseMirrors(vhost: String, queue: String) async throws(EndpointError) {
        try await act("sync", on: QueueID(vhost: vhost, name: queue))
    }

    /// Stops copying the queue's messages to its mirrors.
    package func cancelSynchronisation(vhost: String, queue: String) async throws(EndpointError) {
        try await act("cancel_sync", on: QueueID(vhost: vhost, name: queue))
    }

    private func act(_ action: String, on queue: QueueID) async throws(EndpointError) {
        try await send(
            HTTPTransport.Request(
                method: .POST, path: Self.path("queues", queue) + "/actions", resource: Self.title("queue", queue),
                doing: "synchronising", tagNeeded: "administrator", body: try HTTPTransport.encode(["action": action])))
    }
}
