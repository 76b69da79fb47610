import NIOHTTP1
package import WarrenManagementModel

/// Lists and changes the members of quorum queues. RabbitMQ 3.13 and later support these requests, and so does Warren.
extension RemoteEndpoint: ReplicaInspecting {
    private struct ReplicaBody: Encodable {
        let node: String
    }

    /// The members of a quorum queue's group.
    /// - Throws: `EndpointError.notFound` also if the broker does not know this request (RabbitMQ before 3.13).
    package func replicas(vhost: String, queue: String) async throws(EndpointError) -> [ReplicaStatus] {
        try await get(Self.path(vhost, queue) + "/status", Self.title(vhost, queue), tag: "monitoring")
    }

    package func addReplica(vhost: String, queue: String, node: String) async throws(EndpointError) {
        try await changeMember(.POST, "/replicas/add", vhost: vhost, queue: queue, node: node)
    }

    package func removeReplica(vhost: String, queue: String, node: String) async throws(EndpointError) {
        try await changeMember(.DELETE, "/replicas/delete", vhost: vhost, queue: queue, node: node)
    }

    /// Makes the member on `node` the leader of a quorum queue. Only Warren supports this request.
    package func transferLeader(vhost: String, queue: String, to node: String) async throws(EndpointError) {
        try await changeMember(.PUT, "/leader", vhost: vhost, queue: queue, node: node)
    }

    /// Spreads the leaders of quorum queues evenly over the nodes. RabbitMQ continues the work after this call has
    /// returned. RabbitMQ 3 also moves mirrored classic queues, which may lose messages.
    /// - Throws: `forbidden` without the tag administrator.
    package func rebalanceLeaders() async throws(EndpointError) {
        try await send(
            HTTPTransport.Request(
                method: .POST, path: "/api/rebalance/queues", resource: "the queues' leaders", doing: "moving",
                tagNeeded: "administrator"))
    }

    /// Sends a request about the member on `node` to the quorum queue's path plus `pathSuffix`.
    private func changeMember(
        _ method: HTTPMethod, _ pathSuffix: String, vhost: String, queue: String, node: String
    ) async throws(EndpointError) {
        try await send(
            HTTPTransport.Request(
                method: method, path: Self.path(vhost, queue) + pathSuffix, resource: Self.title(vhost, queue),
                doing: "changing", tagNeeded: "administrator", body: try HTTPTransport.encode(ReplicaBody(node: node))))
    }

    private static func path(_ vhost: String, _ queue: String) -> String {
        "/api/queues/quorum/\(vhost.percentEncoded)/\(queue.percentEncoded)"
    }

    private static func title(_ vhost: String, _ queue: String) -> String { "queue '\(queue)' in vhost '\(vhost)'" }
}
