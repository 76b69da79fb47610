/// An endpoint that can make cheap requests to single nodes. They still work when one unresponsive node makes the
/// management API's lists hang. They use their own connections, so they never wait for another request.
package protocol NodeAsking: Sendable {
    /// The cluster's other nodes, as far as the last overview revealed their addresses.
    var neighbours: [String] { get }

    /// Checks whether a node is serving. Pass one of ``neighbours``, or nil for the node that the endpoint is connected
    /// to. No credentials are sent.
    func heartbeat(of neighbour: String?) async -> Heartbeat

    /// Asks for the alarms, and whether the endpoint's node and its ``neighbours`` accept new clients.
    func healthChecks() async -> HealthChecks

    /// The status of each member of a quorum queue, as seen from the node that the endpoint is connected to. RabbitMQ
    /// 4.3 waits 2 s for each unresponsive member, and earlier releases wait 12 s.
    /// - Throws: ``EndpointError/notFound(_:)`` if the queue does not exist, or if the broker does not support this
    ///   request (RabbitMQ before 3.13).
    func members(of queue: QueueID) async throws(EndpointError) -> [ReplicaStatus]

    /// The capabilities that can be read without `/api/overview`: the broker's product and the logged-in user. The
    /// statistics and the size of the broker remain unknown. The version is empty if the broker has no `/api/version`,
    /// as in RabbitMQ 3.
    func identity() async throws(EndpointError) -> EndpointCapabilities

    /// Finds quorum queues through the Prometheus port, for a console that cannot list queues. The result may be
    /// incomplete or empty.
    func quorumQueues() async -> [QueueID]

    /// Lists the nodes with only their names and whether they are running. If a node is unresponsive, RabbitMQ 4
    /// replies after 10 s. RabbitMQ 3.13 replies after 5 s, and lists the unresponsive node as running.
    func bareNodes() async throws(EndpointError) -> [NodeInfo]

    /// The Raft terms of the quorum queues on a node, from its Prometheus port; nil if the port reports none.
    func terms(on node: String) async -> [QueueID: Int]?

    /// The message counts of the queues that these nodes store or lead, read from the nodes' Prometheus ports. Nil if
    /// none of the nodes answers.
    func depths(on nodes: [String]) async -> [QueueCounts.Entry]?
}

/// The result of checking whether a node is serving.
package enum Heartbeat: String, Hashable, Sendable, Codable {
    /// The node is serving, or it responds but does not support the `is-in-service` health check.
    case answers
    /// The node reports that it accepts no clients, because it is starting or drained.
    case outOfService = "out of service"
    /// Its port refuses connections, or there is no route to it.
    case refused
    /// There was no response within ``limit``.
    case silent

    /// The timeout of the check. A node usually responds within 2 ms.
    package static let limit = Duration.milliseconds(2_800)
}

extension Inspecting {
    /// The nodes and whether each is running, by the request that a silent node delays least. Empty if the user may not
    /// list them.
    package func visibleNodes() async throws(EndpointError) -> [NodeInfo] {
        guard try await capabilities().user?.has(.monitoring) != false else { return [] }
        do throws(EndpointError) {
            if let asking = self as? any NodeAsking { return try await asking.bareNodes() }
            return try await nodes()
        } catch let error where error.isRefusal {
            return []
        }
    }
}
