package import WarrenManagementModel

extension Inspecting {
    /// Like `queue(vhost:name:)`, but returns nil instead of throwing if the queue does not exist.
    package func existingQueue(_ id: QueueID) async throws(EndpointError) -> QueueInfo? {
        do throws(EndpointError) { return try await queue(vhost: id.vhost, name: id.name) } catch .notFound {
            return nil
        }
    }
}
