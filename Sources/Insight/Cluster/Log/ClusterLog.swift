package import WarrenManagementModel

/// What is known of a cluster and what has happened to it: node states, cut links, elections and unavailable queues as
/// events, and the confirms of the watched queues. Warren's own cluster sends these as timelines. For any other broker,
/// a ``ClusterObserver`` derives them from polls. Only the last minute of confirms and a limited number of events are
/// kept.
///
/// ```swift
/// var log = ClusterLog()
/// log.merge(try await endpoint.timeline(seconds: 30))
/// let incident = log.incidents.last
/// ```
///
/// `NodeWatch` decides which node is asked what, ``NodeEvidence`` judges the answers, and ``ClusterObserver`` writes
/// the changes into this log, from which everything reads. `ClusterWatch` in the monitor connects them. ``FlowWatch``
/// collects each queue's traffic, and ``DeliveryPause`` is what that proves. `Tests/Tools/incidents` makes the
/// fixtures, and `FailoverSimulationTests.swift` compares the log with true histories.
package struct ClusterLog: Hashable, Sendable {
    /// How long confirms are kept. This is twice as long as an endpoint keeps them, so that nothing is lost between
    /// responses.
    static let span = Milliseconds(seconds: Double(ClusterTimeline.secondsMax)) * 2
    /// The longest span of confirms in a frozen copy of the log.
    private static let frozenSpan = span * 2
    static let maxEvents = 400
    /// The number of leader changes that are kept for each queue.
    static let maxLeaders = 100
    /// A response that showed a queue without a leader counts as recent for this long.
    private static let maxLeaderlessAge: Milliseconds = 12_000

    /// A watched queue.
    package struct Queue: Hashable, Sendable {
        package var id: QueueID
        /// "classic", "quorum" or "mirrored".
        package var type: QueueType
        /// The leader's node; nil while the queue has no leader.
        package var leader: String?
        /// The nodes that hold the queue's contents.
        package var members: [String]
        /// The members that are up.
        package var online: [String]
        /// Nil if confirms are not measured.
        package var track: ConfirmTrack?
        /// The leaders seen, with the time from which each was seen.
        package var leaders: [Leadership] = []
        /// When a poll last showed the queue without a leader; 0 if its leader is merely unknown. Nil if it has a
        /// leader, or if the log is not built from polls. See ``ClusterTimeline/Queue/leaderlessAt``.
        package var leaderlessAt: Milliseconds?
        /// Set only in a copy of the log that was frozen to keep an incident on the screen. Such a copy stops recording
        /// confirms once `track` is full, and this is the time of the first confirm after that.
        var recoveredAt: Milliseconds?

        /// Whether several nodes hold the queue's contents.
        package var isReplicated: Bool { type != .classic || members.count > 1 }
        /// Whether it is uncertain that the queue has no leader: the polls name none, but no recent one has shown the
        /// queue to be leaderless either.
        package func isLeaderUnknown(at now: Milliseconds) -> Bool {
            guard let leaderlessAt else { return false }
            let wasNeverSeenLeaderless = leaderlessAt == 0
            return wasNeverSeenLeaderless || now - leaderlessAt > ClusterLog.maxLeaderlessAge
        }
        /// Whether the queue has no leader because too few of its members are up.
        package var isInMinority: Bool {
            let isLeaderMerelyUnknown = leaderlessAt == 0
            let isKnownToBeLeaderless = leader == nil && !isLeaderMerelyUnknown
            return isKnownToBeLeaderless && QueueLeadership.isMinority(type: type, online: online, of: members)
        }
    }

    /// One entry in the history of a queue's leaders: the time from which a node was the leader. `leader` is nil if the
    /// queue had none.
    package struct Leadership: Hashable, Sendable {
        package var from: Milliseconds
        package var leader: String?
    }

    /// The time of the cluster's latest response.
    package private(set) var now: Milliseconds = 0
    /// The wall-clock time at ``now``, in seconds since 1970.
    package private(set) var wallClock: Double = 0
    package var cluster = Cluster()
    /// The watched queues, in the order in which the latest response listed them.
    package private(set) var queues: [Queue] = []
    /// The traffic of the queues that are or were watched. Only a polled log has any.
    package var flows: [QueueFlow] = []
    /// The events, oldest first.
    package private(set) var events: [ClusterTimeline.Event] = []
    /// Whether old events have had to make room for new ones.
    package private(set) var hasDroppedEvents = false
    /// The message counts of the test clients that Warren runs against the cluster; nil if none are running.
    package var clients: ClusterTimeline.Clients?
    /// The precision of the times: the width of a bucket, or the polling interval.
    package var precision = Milliseconds(ClusterTimeline.bucketMilliseconds)
    /// The time of the first poll, before which nothing is known. Nil if the broker records its timeline itself.
    private var firstPoll: Milliseconds?
    /// Whether the log is built from polls. Its `clients` are then those of the probe, the console's own test traffic.
    package private(set) var isPolled = false
    /// Short for `cluster.nodes`.
    package var nodes: [ClusterNode] { cluster.nodes }
    package var isEmpty: Bool { nodes.isEmpty && queues.isEmpty && events.isEmpty }

    package init(isPolled: Bool = false) { self.isPolled = isPolled }

    /// Merges a timeline into the log.
    ///
    /// - Parameter isPolled: Whether the timeline was built from polls, so that nothing is known from before the first
    ///   one.
    package mutating func merge(_ answer: ClusterTimeline, isPolled: Bool = false) {
        // The clock went back, so the cluster has restarted. Drop the old times.
        if answer.now < now { self = ClusterLog() }
        self.isPolled = isPolled
        advance(to: answer.now, wallClock: answer.wallClock)
        clients = answer.clients
        merge(answer.events)
        setStates(answer.nodes.map { ($0.name, $0.state) })
        // Only Warren's own timeline needs this correction.
        update(isPolled ? answer.queues : answer.queues.map(withMinorityNodesOffline))
    }

    /// Marks a queue's members as offline if their nodes are in a minority. Warren lists a member as online while its
    /// node runs, but such a node has closed its clients' connections. If that leaves the queue without a majority,
    /// its leader is cleared too.
    private func withMinorityNodesOffline(_ queue: ClusterTimeline.Queue) -> ClusterTimeline.Queue {
        guard queue.type.needsMajority, queue.online.contains(where: { cluster[$0]?.state == .minority }) else {
            return queue
        }
        var queue = queue
        queue.online.removeAll { cluster[$0]?.state == .minority }
        if QueueLeadership.isMinority(type: queue.type, online: queue.online, of: queue.members) { queue.leader = nil }
        return queue
    }

    /// If `answer` does not reach back to the previous timeline, records the time between them as unobserved, and then
    /// the state in which each node was found. Call this before merging `answer`.
    package mutating func noteGap(before answer: ClusterTimeline) {
        let timelineStart = answer.now - Milliseconds(seconds: Double(ClusterTimeline.secondsMax))
        let previousTimelineEnd = now
        let hasPreviousTimeline = previousTimelineEnd > 0
        guard hasPreviousTimeline, previousTimelineEnd < timelineStart else { return }
        append(Event(at: previousTimelineEnd, kind: .observed, node: "", state: .unknown))
        for node in answer.nodes {
            // Look for an event of the node itself that would give a running node a new state.
            let hasChangedState = answer.events.contains {
                $0.node == node.name && $0.queue == nil && $0.state(after: .running) != nil
            }
            // The current state held at the start of the timeline only if no event has changed it since.
            if hasChangedState { continue }
            append(Event(at: timelineStart, kind: .observed, node: node.name, state: node.state))
        }
    }

    /// Applies the current faults of Warren's own cluster.
    package mutating func merge(_ faults: FaultState) {
        setStates(faults.nodes.map { ($0.name, $0.state) })
        cluster.cutLinks = faults.links.filter(\.isCut)
    }

    /// Replaces the nodes with those that a cluster reports about itself. For a node that is not running, the logged
    /// events supply the time at which its state began.
    package mutating func setStates(_ states: [(name: String, state: NodeState)]) {
        cluster.nodes = states.map { name, state in
            if let existingNode = cluster[name], existingNode.state == state, existingNode.since != nil {
                return existingNode
            }
            var node = ClusterNode(name: name, state: state)
            if state != .running, let period = periods(ofNode: name).last, period.end == nil {
                node.since = period.from
                node.notBefore = period.isBeginUnknown ? nil : period.begin.earliest
            }
            return node
        }
    }

    /// Moves the log's clock to `time`.
    mutating func advance(to time: Milliseconds, wallClock: Double) {
        now = time
        self.wallClock = wallClock
        // A poll counts as the first one only if it has shown a node or a queue, so keep moving the time until then.
        let knowsNothing = nodes.isEmpty && queues.isEmpty
        if isPolled, firstPoll == nil || knowsNothing { firstPoll = now }
    }

    /// Inserts an event in the order of time, and drops an old event if the log is full.
    mutating func append(_ event: Event) {
        let predecessorIndex = events.lastIndex { $0.at <= event.at }
        events.insert(event, at: predecessorIndex.map { $0 + 1 } ?? 0)
        guard events.count > Self.maxEvents else { return }
        // Drop the oldest queue event if queue events fill more than half of the log, and otherwise the oldest node
        // event. Elections are frequent, and must not push out the failures that caused them.
        let dropsQueueEvent = events.count { $0.queue != nil } > Self.maxEvents / 2
        let droppedIndex = events.firstIndex { dropsQueueEvent ? $0.queue != nil : $0.queue == nil }
        events.remove(at: droppedIndex ?? 0)
        hasDroppedEvents = true
    }

    /// Replaces the watched queues with these reports. A queue that was already watched keeps its history, to which the
    /// reported leader and confirms are added.
    mutating func update(_ watched: [ClusterTimeline.Queue]) {
        queues = watched.map { report in
            let id = QueueID(vhost: report.vhost, name: report.name)
            var queue =
                queues.first { $0.id == id }
                ?? Queue(
                    id: id, type: report.type, leader: report.leader, members: report.members, online: report.online)
            queue.type = report.type
            queue.members = report.members
            queue.online = report.online
            queue.leader = report.leader
            queue.leaderlessAt = report.leaderlessAt
            recordLeader(report.leader, of: &queue)
            Self.recordConfirms(from: report, of: &queue)
            return queue
        }
    }

    /// Adds a leader to the queue's history, unless it is already the latest one.
    private func recordLeader(_ leader: String?, of queue: inout Queue) {
        if queue.leaders.isEmpty || queue.leaders.last?.leader != leader {
            // If two answers have the same time, keep only the leader from the one that arrived later.
            if queue.leaders.last?.from == now { queue.leaders.removeLast() }
            queue.leaders.append(Leadership(from: now, leader: leader))
            if queue.leaders.count > Self.maxLeaders { queue.leaders.removeFirst() }
        }
    }

    private static func recordConfirms(from report: ClusterTimeline.Queue, of queue: inout Queue) {
        guard !report.confirms.isEmpty else { return }
        if queue.track == nil {
            queue.track = ConfirmTrack(start: report.start, confirms: report.confirms)
        } else {
            queue.track?.merge(start: report.start, confirms: report.confirms, keeping: Self.span)
        }
    }

    /// Adds the events of a newer timeline. An event that is already in the log is updated instead, and a second report
    /// of the same leader loss is skipped.
    private mutating func merge(_ newer: [ClusterTimeline.Event]) {
        // A later answer may repeat an event with more text, such as the number of publishes that wait on all nodes. So
        // compare events without their text.
        func withoutText(_ event: ClusterTimeline.Event) -> ClusterTimeline.Event {
            var event = event
            event.text = ""
            return event
        }
        let indexByEvent = Dictionary(events.enumerated().map { (withoutText($0.element), $0.offset) }) { $1 }
        // Only in a timeline that the broker records itself do several members report the same loss.
        let mayRepeatLosses = !isPolled
        var newEvents: [Event] = []
        for event in newer {
            if let index = indexByEvent[withoutText(event)] {
                events[index] = event
                continue
            }
            let isRepeatedLoss = mayRepeatLosses && isSameLoss(event, among: events + newEvents)
            if !isRepeatedLoss { newEvents.append(event) }
        }
        for event in newEvents { append(event) }
    }

    /// Whether an event is a second report of a leader loss that is already in the log. The deposed leader notices the
    /// loss later than the other members, so a timeline that begins between the two reports contains only the later
    /// one.
    private func isSameLoss(_ event: ClusterTimeline.Event, among loggedEvents: [ClusterTimeline.Event]) -> Bool {
        guard event.kind == .leaderLost else { return false }
        let earlierEvents = loggedEvents.filter {
            $0.node == event.node && $0.queue.exact == event.queue.exact && $0.vhost.exact == event.vhost.exact
                && $0.at <= event.at
        }
        guard let lastChange = earlierEvents.last(where: { $0.kind == .leaderLost || $0.kind == .leaderElected }) else {
            return false
        }
        // If the node was elected again since its last loss, this is another one.
        return lastChange.kind == .leaderLost && lastChange.term == event.term
            && event.at - lastChange.at <= Incident.consequenceSpan
    }

    /// Continues a copy of the log that was frozen to keep an incident on the screen. It takes the time, the nodes and
    /// the later events from `newer`, but drops none of its old confirms. Once a queue's track is full, only the time
    /// of the queue's next confirm is noted, in `recoveredAt`.
    package mutating func catchUp(with newer: ClusterLog) {
        guard newer.now >= now else { return }
        now = newer.now
        wallClock = newer.wallClock
        cluster = newer.cluster
        clients = newer.clients
        flows = newer.flows
        merge(newer.events)
        for index in queues.indices {
            guard let newerQueue = newer.queues.first(where: { $0.id == queues[index].id }) else { continue }
            Self.extend(&queues[index], from: newerQueue)
        }
    }

    /// Copies a queue's leaders and members, and appends its newer confirms to its track.
    ///
    /// A full track takes no more confirms, so it cannot show the end of an outage that is still going on. The time of
    /// the first confirm that does not fit is therefore kept in `recoveredAt`.
    private static func extend(_ queue: inout Queue, from newerQueue: Queue) {
        queue.leader = newerQueue.leader
        queue.leaders = newerQueue.leaders
        queue.leaderlessAt = newerQueue.leaderlessAt
        queue.members = newerQueue.members
        queue.online = newerQueue.online
        if let track = newerQueue.track {
            let hasRoomAfterExtending = queue.track?.extend(by: track, atMost: Self.frozenSpan) == true
            if hasRoomAfterExtending { return }
        }
        guard queue.recoveredAt == nil, let lastConfirm = queue.track?.lastConfirm else { return }
        queue.recoveredAt = newerQueue.track?.firstConfirm(after: lastConfirm)
    }

    /// The time of the first poll of `queue`, or of the nodes if `queue` is nil. Returns nil if the broker records its
    /// timeline itself.
    package func knownSince(_ queue: Queue? = nil) -> Milliseconds? {
        guard let firstPoll else { return nil }
        guard let queueFirstSeenAt = queue?.leaders.first?.from else { return firstPoll }
        return max(firstPoll, queueFirstSeenAt)
    }

    /// Wall-clock time of a recorded time, seconds since 1970.
    package func wallClock(at time: Milliseconds) -> Double { wallClock - (now - time).inSeconds }
}
