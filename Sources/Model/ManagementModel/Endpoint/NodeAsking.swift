/// An endpoint that has cheap ways to ask single nodes. They still answer while a silent node makes every list hang, and
/// they use connections of their own, so that they wait behind no other request.
package protocol NodeAsking: Sendable {
    /// The other nodes whose addresses the last overview has shown.
    var neighbours: [String] { get }

    /// Asks one of ``neighbours``, or with nil the endpoint's own address, whether it serves. No login is sent.
    func heartbeat(of neighbour: String?) async -> Heartbeat

    /// The members of a quorum queue as the endpoint's node reaches them. RabbitMQ 4.3 waits 2 s for each silent member, and
    /// earlier releases 12 s.
    /// - Throws: ``EndpointError/notFound(_:)`` also if the broker has no such request (RabbitMQ before 3.13).
    func members(of queue: QueueID) async throws(EndpointError) -> [ReplicaStatus]

    /// What the broker is and who the user is, without its overview. Its statistics and its size are not known. The
    /// release is empty if the broker has no `/api/version`, as RabbitMQ 3.
    func identity() async throws(EndpointError) -> EndpointCapabilities

    /// Some quorum queues by the Prometheus port, for a console that has no list of queues; empty if none is found.
    func quorumQueues() async -> [QueueID]

    /// The nodes with only their names and whether they run. RabbitMQ 4 answers after 10 s if one is silent.
    /// RabbitMQ 3.13 answers after 5 s, and lists that one as running.
    func bareNodes() async throws(EndpointError) -> [NodeInfo]

    /// The Raft terms of the quorum queues on a node, from its Prometheus port. Nil if that gives none.
    func terms(on node: String) async -> [QueueID: Int]?

    /// The counts of the queues that these nodes store or lead, from their Prometheus ports. Nil if none answers.
    func depths(on nodes: [String]) async -> [QueueCounts.Entry]?
}

/// What a node answers when it is asked whether it serves.
package enum Heartbeat: String, Hashable, Sendable, Codable {
    /// It serves, or it answers and has no check that tells more.
    case answers
    /// It answers that it takes no clients: it starts, or is drained.
    case outOfService = "out of service"
    /// Its port refuses connections, or there is no route to it.
    case refused
    /// Nothing came within ``limit``.
    case silent

    /// How long an answer may take. It usually takes 2 ms.
    package static let limit = Duration.milliseconds(2_800)
}
