/// One member of a quorum queue's group, as it sees itself: an item of `/api/queues/quorum/VHOST/NAME/status` (RabbitMQ
/// 3.13 and later, Warren).
package struct ReplicaStatus: Hashable, Sendable, Codable {
    package var node: String
    /// "leader", "follower", "candidate", "pre_vote", or why nothing is known, such as "noproc".
    package var state: String?
    /// Whether the member takes part in elections, such as "voter" or "promotable".
    package var membership: String?
    /// The latest Raft term that this member has seen.
    package var term: Int?
    /// The index of the last entry in this member's log, even if that entry is not on disk yet.
    package var lastLogIndex: Int?
    /// The index of the last log entry that this member has written to disk.
    package var lastWritten: Int?
    package var commitIndex: Int?
    package var lastApplied: Int?
    /// The index of the last log entry in this member's snapshot; nil before its first snapshot.
    package var snapshotIndex: Int?

    /// Whether the member runs and answers. Only the state shows this, because the stopped member on a drained node
    /// still reports its log indexes.
    package var isUp: Bool { !["noproc", "noconnection", "nodedown", "timeout", "unknown"].contains(state) }

    package init(node: String) { self.node = node }

    enum CodingKeys: String, CodingKey {
        case node = "Node Name"
        case state = "Raft State"
        case membership = "Membership"
        case term = "Term"
        case lastLogIndex = "Last Log Index"
        case lastWritten = "Last Written"
        case commitIndex = "Commit Index"
        case lastApplied = "Last Applied"
        case snapshotIndex = "Snapshot Index"
    }

    /// Reads the status leniently; only the node's name is required.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        node = try container.decode(String.self, forKey: .node)
        state = container.text(.state)
        membership = container.word(.membership)
        term = container.count(.term)
        lastLogIndex = container.count(.lastLogIndex)
        lastWritten = container.count(.lastWritten)
        commitIndex = container.count(.commitIndex)
        lastApplied = container.count(.lastApplied)
        // RabbitMQ writes -1 before the first snapshot.
        snapshotIndex = container.count(.snapshotIndex).flatMap { $0 < 0 ? nil : $0 }
    }
}
