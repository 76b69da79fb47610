internal import WarrenManagementModel

/// Replicas of quorum queues.
extension ManagementAPI {
    private struct ReplicaBody: Decodable {
        let node: String
    }

    func replicas(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        return try .json(try await replicaEndpoint().replicas(vhost: id.vhost, queue: id.name))
    }

    func addReplica(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        try await replicaEndpoint().addReplica(
            vhost: id.vhost, queue: id.name, node: try request.json(ReplicaBody.self).node)
        return .done
    }

    func removeReplica(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        try await replicaEndpoint().removeReplica(
            vhost: id.vhost, queue: id.name, node: try request.json(ReplicaBody.self).node)
        return .done
    }

    func transferLeader(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        try await replicaEndpoint().transferLeader(
            vhost: id.vhost, queue: id.name, to: try request.json(ReplicaBody.self).node)
        return .done
    }

    func rebalanceLeaders(_ request: APIRequest) async throws -> APIReply {
        try await replicaEndpoint().rebalanceLeaders()
        return .done
    }

    /// Returns the endpoint if it can manage the replicas of quorum queues, and throws 404 otherwise.
    private func replicaEndpoint() throws(APIFailure) -> any ReplicaInspecting {
        try (endpoint as? any ReplicaInspecting).orNotFound()
    }
}
