/// An endpoint that shows and changes the replicas of quorum queues.
///
/// Every call throws an ``EndpointError``: ``EndpointError/notFound(_:)`` if there is no such queue or node, and
/// ``EndpointError/refused(_:reason:)`` with the broker's reason.
package protocol ReplicaInspecting: Sendable {
    /// The members of a quorum queue's group, in the order of the nodes.
    /// - Throws: `notFound` if the queue does not exist.
    func replicas(vhost: String, queue: String) async throws(EndpointError) -> [ReplicaStatus]

    /// Adds `node` to the members of a quorum queue.
    func addReplica(vhost: String, queue: String, node: String) async throws(EndpointError)

    /// Removes `node` from the members of a quorum queue.
    func removeReplica(vhost: String, queue: String, node: String) async throws(EndpointError)

    /// Makes `node`, which must be a member, the leader of a quorum queue.
    func transferLeader(vhost: String, queue: String, to node: String) async throws(EndpointError)

    /// Moves leaders of quorum queues until they are spread about evenly over the nodes. Returns when the moves have
    /// begun.
    func rebalanceLeaders() async throws(EndpointError)
}
