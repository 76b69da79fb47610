internal import WarrenManagementModel

/// Replicas of quorum queues.
extension ManagementAPI {
    private struct ReplicaBody: Decodable {
        let node: String
    }

    func replicas(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        return try .json(try await clusterEndpoint().replicas(vhost: id.vhost, queue: id.name))
    }

    func addReplica(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        try await clusterEndpoint().addReplica(
            vhost: id.vhost, queue: id.name, node: try request.json(ReplicaBody.self).node)
        return .done
    }

    func removeReplica(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        try await clusterEndpoint().removeReplica(
            vhost: id.vhost, queue: id.name, node: try request.json(ReplicaBody.self).node)
        return .done
    }

    func transferLeader(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        try await clusterEndpoint().transferLeader(
            vhost: id.vhost, queue: id.name, to: try request.json(ReplicaBody.self).node)
        return .done
    }

    func rebalanceLeaders(_ request: APIRequest) async throws -> APIReply {
        try await clusterEndpoint().rebalanceLeaders()
        return .done
    }

    /// The endpoint, if it is a cluster. Throws 404 if it is a single node.
    private func clusterEndpoint() throws(APIFailure) -> any ReplicaInspecting {
        try (endpoint as? any ReplicaInspecting).orNotFound()
    }
}
