import WarrenBasics

/// An endpoint that records cluster events and the publisher confirms of watched queues, in enough detail to show a
/// failover. Warren's own cluster is such an endpoint.
package protocol TimelineRecording: Sendable {
    /// Chooses the queues whose confirms are recorded, at most ``ClusterTimeline/watchedMax``. This replaces the
    /// previous choice.
    func watch(_ queues: [QueueID]) async throws(EndpointError)

    /// The events and confirms of the last `seconds` seconds. The timeline goes back at most
    /// ``ClusterTimeline/secondsMax`` seconds.
    func timeline(seconds: Int) async throws(EndpointError) -> ClusterTimeline
}

/// The events of a cluster and the confirms of watched queues: the answer to `GET /api/warren/timeline`. Times are
/// milliseconds on a single monotonic clock for the whole cluster.
package struct ClusterTimeline: Hashable, Sendable, Codable {
    /// The maximum number of watched queues.
    package static let watchedMax = 10
    /// How far back a timeline goes, in seconds.
    package static let secondsMax = 30
    /// The length of each interval (bucket) in which confirms are counted, in milliseconds.
    package static let bucketMilliseconds = 10

    /// When this timeline was produced.
    package var now: Milliseconds
    /// The wall-clock time at `now`, seconds since 1970.
    package var wallClock: Double
    /// All nodes, in the cluster's order.
    package var nodes: [Node]
    /// The watched queues, in the order in which they were passed to `watch`.
    package var queues: [Queue]
    /// The events, oldest first.
    package var events: [Event]
    /// Counts of Warren's own publishers and consumers; nil where none run.
    package var clients: Clients?

    package init(
        now: Milliseconds, wallClock: Double, nodes: [Node] = [], queues: [Queue] = [], events: [Event] = [],
        clients: Clients? = nil
    ) {
        self.now = now
        self.wallClock = wallClock
        self.nodes = nodes
        self.queues = queues
        self.events = events
        self.clients = clients
    }

    package struct Node: Hashable, Sendable, Codable {
        package var name: String
        package var state: NodeState

        package init(name: String, state: NodeState) {
            self.name = name
            self.state = state
        }
    }

    /// A watched queue: its current leader, and its confirms in buckets.
    package struct Queue: Hashable, Sendable, Codable {
        package var vhost: String
        package var name: String
        /// "classic", "quorum", or "mirrored" for a classic queue with mirrors.
        package var type: QueueType
        /// Its leader, or the home node of a classic queue; nil while there is none.
        package var leader: String?
        /// The nodes that hold its contents.
        package var members: [String]
        /// The members that are up.
        package var online: [String]
        /// Time of the beginning of the first bucket.
        package var start: Milliseconds
        /// The number of publisher confirms in each 10 ms bucket, summed over all nodes.
        package var confirms: [Int]
        /// The time of the poll that found the queue without a leader. The queue may have elected one since. Nil if the
        /// poll found a leader, or if the timeline does not come from polling.
        package var leaderlessAt: Milliseconds?

        package init(
            vhost: String, name: String, type: QueueType, leader: String? = nil, members: [String] = [],
            online: [String] = [], start: Milliseconds = 0, confirms: [Int] = []
        ) {
            self.vhost = vhost
            self.name = name
            self.type = type
            self.leader = leader
            self.members = members
            self.online = online
            self.start = start
            self.confirms = confirms
        }
    }

    package struct Event: Hashable, Sendable, Codable {
        package enum Kind: String, Hashable, Sendable, Codable {
            /// A node crashed or lost its power, was paused, or stopped.
            case nodeDown = "node_down"
            /// A node started, or was resumed after a pause.
            case nodeUp = "node_up"
            /// A node has caught up and accepts clients.
            case nodeServing = "node_serving"
            /// A node cannot reach a majority and closed its clients' connections.
            case minority
            /// A node went into maintenance mode.
            case drained
            /// A node was cut off from the others, or fault injection cut or slowed a link.
            case cut
            /// A node or link that was cut off or slowed works normally again.
            case healed
            /// The leader of a queue, or of the metadata, is gone.
            case leaderLost = "leader_lost"
            case leaderElected = "leader_elected"
            /// A mirror became the leader of a mirrored queue.
            case promoted
            /// A queue cannot be used, because its only node is down or in a minority.
            case unavailable
            /// The queue can be used again.
            case available
            /// In a partition, the queue is available only on the small side, whose nodes `text` names.
            case confined
            /// A replica has caught up with the others.
            case caughtUp = "caught_up"
            /// A replica has lost its data; a new one takes its place.
            case dataLost = "data_lost"
            /// A mirrored queue has given up on a synchronised mirror that is down, so publishes no longer wait for
            /// that mirror.
            case mirrorLost = "mirror_lost"
            /// The console has detected that a node is in the event's `state`, which may be `unknown`. A nil
            /// `notBefore` means that it is not known when that state began. An event without a node means that the
            /// console has lost contact with the whole cluster.
            case observed
            /// A node has become a member of the cluster, or is no longer one.
            case joined, removed
            /// A node's uptime shows that it has restarted, although the console never saw it down.
            case restarted
            /// The cluster is still partitioned, although the network between its parts works again.
            case split
        }

        /// When it happened; for an event found by polling, when it was seen.
        package var at: Milliseconds
        /// The earliest time at which it may have happened; nil if `at` is exact.
        package var notBefore: Milliseconds?
        package var kind: Kind
        /// The node that the event happened to, or the node that observed it.
        package var node: String
        /// The queue's vhost, if the event is about a queue.
        package var vhost: String?
        package var queue: String?
        /// The leader's term, if the event is about a leader.
        package var term: Int?
        /// The state of the node after the event, as a console has judged it.
        package var state: NodeState?
        /// The fault behind the event: one that was injected, or a link that a console has found cut or healed.
        package var fault: Fault?
        /// Whether a user caused it on purpose.
        package var isInjected: Bool
        /// Further details, such as "37 publishes wait"; may be empty.
        package var text: String

        package init(
            at: Milliseconds, notBefore: Milliseconds? = nil, kind: Kind, node: String, vhost: String? = nil,
            queue: String? = nil,
            term: Int? = nil, state: NodeState? = nil, fault: Fault? = nil, isInjected: Bool = false,
            text: String = ""
        ) {
            self.at = at
            self.notBefore = notBefore
            self.kind = kind
            self.node = node
            self.vhost = vhost
            self.queue = queue
            self.term = term
            self.state = state
            self.fault = fault
            self.isInjected = isInjected
            self.text = text
        }

        enum CodingKeys: String, CodingKey {
            case at, kind, node, vhost, queue, term, state, fault, text
            case isInjected = "injected"
            case notBefore = "not_before"
        }
    }

    /// Totals of Warren's own publishers and consumers since they began.
    package struct Clients: Hashable, Sendable, Codable {
        package var confirmed: Int
        /// Confirmed messages that should have reached a consumer by now, but have not.
        package var lost: Int
        /// Messages received more than once without being marked as redelivered.
        package var duplicated: Int

        package init(confirmed: Int, lost: Int, duplicated: Int) {
            self.confirmed = confirmed
            self.lost = lost
            self.duplicated = duplicated
        }
    }

    enum CodingKeys: String, CodingKey {
        case now, nodes, queues, events, clients
        case wallClock = "wall_clock"
    }
}

extension ClusterTimeline {
    /// Leaves out the events of a kind that this version does not know.
    package init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        now = try fields.decode(Milliseconds.self, forKey: .now)
        wallClock = try fields.decode(Double.self, forKey: .wallClock)
        nodes = try fields.decode([Node].self, forKey: .nodes)
        queues = try fields.decode([Queue].self, forKey: .queues)
        events = try fields.decode([Skippable<Event>].self, forKey: .events).compactMap(\.value)
        clients = try fields.decodeIfPresent(Clients.self, forKey: .clients)
    }
}
