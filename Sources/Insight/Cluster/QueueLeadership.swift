package import WarrenManagementModel

/// The leader of a queue and the state of its members at one moment.
package struct QueueLeadership: Hashable, Sendable, Codable {
    package var id: QueueID
    /// "classic", "quorum" or "mirrored".
    package var type: QueueType
    /// The leader's node; nil while the queue has no leader.
    package var leader: String?
    /// The nodes that hold the queue's contents.
    package var members: [String]
    /// The members that are up.
    package var online: [String]
    /// Whether it survives a restart of its node; nil if the broker does not say.
    package var isDurable: Bool?
    /// The Raft term that the leader reports; nil if that is unknown.
    package var term: Int?
    /// The state that each member reports of itself; empty if the broker does not tell.
    package var replicas: [ReplicaStatus] = []

    /// The end of the leader's log in an earlier reading; nil if this is the first. Under load, every member is a few
    /// entries behind the present end, so only an earlier one tells a working disk from a stalled one.
    package var earlierLogEnd: Int?

    /// Combines the queue's own state and that of its members.
    package init(_ queue: QueueInfo, replicas: [ReplicaStatus] = []) {
        id = queue.id
        isDurable = queue.durable
        let mirrors = queue.mirrors ?? []
        type = mirrors.isEmpty ? (queue.type ?? .classic) : .mirrored
        members = queue.members ?? ([queue.node].compactMap { $0 } + mirrors)
        leader = queue.isDown ? nil : (queue.leader ?? queue.node)
        online = queue.online ?? (queue.isDown ? [] : members)
        apply(replicas)
    }

    /// Applies what the members report about themselves, if there are any reports.
    mutating func apply(_ replicas: [ReplicaStatus]) {
        self.replicas = replicas
        if !replicas.isEmpty {
            // A deposed leader may still call itself the leader, so the claim with the highest term wins.
            let leaderReplica = replicas.filter { $0.state == "leader" }.max { ($0.term ?? 0) < ($1.term ?? 0) }
            leader = leaderReplica?.node
            term = leaderReplica?.term
            // Prefer the members' reports. The queue's own lists are older, and count the stopped member of a drained
            // node as online.
            members = replicas.map(\.node)
            online = replicas.filter(\.isUp).map(\.node)
        }
        // A leader that has lost its majority still calls itself the leader, but it cannot confirm anything.
        if isInMinority { leader = nil }
    }

    /// Whether the queue needs a majority of its members, and fewer are up.
    var isInMinority: Bool { Self.isMinority(type: type, online: online, of: members) }

    /// Whether a replicated queue of this type needs a majority, and at most half of its members are online.
    static func isMinority(type: QueueType, online: [String], of members: [String]) -> Bool {
        type.needsMajority && members.count > 1 && type.spareMembers(online: online.count, of: members.count) < 0
    }

    /// Whether several nodes hold the queue's contents.
    var isReplicated: Bool { type != .classic || members.count > 1 }

    /// Whether it works only while most of its members are up.
    var needsMajority: Bool { type.needsMajority }

    /// The index of the last entry in the leader's log, or in the longest log if there is no leader.
    var logEnd: Int? {
        replicas.first { $0.node == leader }?.lastLogIndex ?? replicas.compactMap(\.lastLogIndex).max()
    }

    /// The members that are running and take part in elections. Brokers without non-voters report no membership.
    package var voters: [String] {
        online.filter { node in (replicas.first { $0.node == node }?.membership ?? "voter") == "voter" }
    }

    /// The voters that have written the leader's log to disk, up to ``earlierLogEnd`` or to its present end. If no
    /// member reports its log, all voters qualify.
    package var caughtUp: [String] {
        guard let logEnd else { return voters }
        let target = min(logEnd, earlierLogEnd ?? logEnd)
        return voters.filter { node in
            replicas.contains { $0.node == node && ($0.lastWritten ?? .min) >= target }
        }
    }

    /// Whether a voter is behind in a first reading, which may be due only to the entries that are on their way.
    package var needsSecondReading: Bool { earlierLogEnd == nil && caughtUp != voters }

    /// How many log entries each member is behind the leader. Members that do not report their log are left out.
    package var lag: [(node: String, entries: Int)] {
        guard let newestIndex = logEnd else { return [] }
        return replicas.compactMap { replica -> (node: String, entries: Int)? in
            guard let lastIndex = replica.lastWritten ?? replica.lastLogIndex else { return nil }
            return (replica.node, max(0, newestIndex.saturating(minus: lastIndex)))
        }
    }
}

extension [QueueLeadership] {
    /// These readings, with the ``QueueLeadership/earlierLogEnd`` of each taken from the readings before them.
    package func following(_ earlier: [QueueLeadership]) -> [QueueLeadership] {
        let earlierByQueue = Dictionary(earlier.map { ($0.id, $0) }) { $1 }
        return map { reading in
            var reading = reading
            reading.earlierLogEnd = earlierByQueue[reading.id]?.logEnd
            return reading
        }
    }
}

extension QueueInfo {
    /// Whether the state says that the queue serves no clients.
    package var isDown: Bool { ["down", "stopped", "crashed", "minority"].contains(self.state) }
}

extension Int {
    /// Subtracts `other`, and returns `Int.min` or `Int.max` instead of overflowing.
    package func saturating(minus other: Int) -> Int {
        let (result, overflows) = subtractingReportingOverflow(other)
        guard overflows else { return result }
        return other > 0 ? .min : .max
    }
}
