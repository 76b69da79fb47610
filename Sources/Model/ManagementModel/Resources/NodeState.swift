/// The state of a cluster node, as the broker reports it or as a console has judged it.
package enum NodeState: String, Hashable, Sendable, Codable {
    /// The node is running and serves clients.
    case running
    /// It runs but cannot reach a majority, so it serves no clients.
    case minority
    /// It is starting, and has not caught up yet.
    case starting
    /// Fault injection has frozen it, until it is resumed (``NodeFault/resume``).
    case paused
    /// The node is not running, and is known to have crashed.
    case crashed
    /// It does not run or cannot be reached; the cause is unknown.
    case down
    /// The node does not answer, but its connections are open: it is frozen, or its machine or network is gone.
    case silent
    /// It answers the console, but does not reach a majority of the nodes. Its clients stay connected and wait.
    case cutOff = "cut off"
    /// It still runs, but in maintenance mode: it takes no clients, and its members of quorum queues are stopped.
    case draining
    /// It no longer runs, and was stopped on purpose: it shut down gracefully, or went away while ``draining``.
    case stopped
    /// It reports a cluster that contains only itself, for example after starting with an empty data directory.
    case stray
    /// The node is connected to its peers, but its members of quorum queues are not running. It may really be
    /// ``stray``, that is, have formed a cluster of its own.
    case degraded
    /// There is no recent information about it.
    case unknown

    /// Whether the non-replicated queues on the node are known to be available.
    package var isServing: Bool { self == .running || self == .draining }
    /// Whether the non-replicated queues on the node are known to be unavailable. In some states, neither this nor
    /// ``isServing`` is true.
    package var isAway: Bool { !isServing && self != .degraded && self != .unknown }

    /// Whether the node runs, but does not reach a majority of the nodes.
    package var isApart: Bool { self == .cutOff || self == .minority }

    /// Whether the node may be part of a majority. One that is starting or in a minority serves no clients, but it runs.
    package var mayVote: Bool { !isAway || self == .minority || self == .starting }

    /// Whether the node runs, but its members of quorum queues and streams do not.
    package var hasStoppedMembers: Bool { self == .draining || self == .degraded }
}
