/// An endpoint that can make cheap requests to single nodes. These requests still work while an unresponsive node makes
/// every list hang. They use their own connections, so they never wait for another request.
package protocol NodeAsking: Sendable {
    /// The other nodes whose addresses the last overview has shown.
    var neighbours: [String] { get }

    /// Checks whether a node is serving: one of ``neighbours``, or the endpoint's own if that is nil. No credentials
    /// are sent.
    func heartbeat(of neighbour: String?) async -> Heartbeat

    /// The members of a quorum queue as the endpoint's node reaches them. RabbitMQ 4.3 waits 2 s for each silent member, and
    /// earlier releases 12 s.
    /// - Throws: ``EndpointError/notFound(_:)`` also if the broker has no such request (RabbitMQ before 3.13).
    func members(of queue: QueueID) async throws(EndpointError) -> [ReplicaStatus]

    /// The broker's product and the user, read without the overview. The statistics and the size of the broker remain
    /// unknown. The version is empty if the broker has no `/api/version`, as in RabbitMQ 3.
    func identity() async throws(EndpointError) -> EndpointCapabilities

    /// Some quorum queues, found through the Prometheus port, for a console that cannot list queues. May be empty.
    func quorumQueues() async -> [QueueID]

    /// The nodes with only their names and whether they run. RabbitMQ 4 answers after 10 s if one is silent.
    /// RabbitMQ 3.13 answers after 5 s, and lists that one as running.
    func bareNodes() async throws(EndpointError) -> [NodeInfo]

    /// The Raft terms of the quorum queues on a node, from its Prometheus port; nil if the port reports none.
    func terms(on node: String) async -> [QueueID: Int]?

    /// The counts of the queues that these nodes store or lead, from their Prometheus ports. Nil if none answers.
    func depths(on nodes: [String]) async -> [QueueCounts.Entry]?
}

/// The result of checking whether a node is serving.
package enum Heartbeat: String, Hashable, Sendable, Codable {
    /// The node is serving, or it responds and has no more specific health check.
    case answers
    /// The node reports that it accepts no clients, because it is starting or drained.
    case outOfService = "out of service"
    /// Its port refuses connections, or there is no route to it.
    case refused
    /// There was no response within ``limit``.
    case silent

    /// How long an answer may take. It usually takes 2 ms.
    package static let limit = Duration.milliseconds(2_800)
}
