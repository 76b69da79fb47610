import DrillModel
import ManagementModel

/// Builds a timeline for a broker that records none: one event for each difference between two polls. The change
/// happened after the request of the earlier poll was sent and before the answer of the later one came; the event keeps
/// both times.
struct LeadershipLog: Sendable {
    /// When a poll began and ended, milliseconds.
    struct Poll: Hashable, Sendable {
        var from: Double
        var to: Double

        init(from: Double, to: Double) { (self.from, self.to) = (from, to) }

        /// A poll that ended now and took `time`.
        init(endedAt now: Duration, after time: Duration) {
            to = now / .milliseconds(1)
            from = to - time / .milliseconds(1)
        }
    }

    /// A watched queue, and the earliest time at which its leader can change next.
    private struct Known {
        var queue: QueueLeadership
        var at: Double
        /// Whether the last poll found no leader although all nodes were up.
        var isMoving = false
    }

    /// The newest Raft term of a queue, and between which times it began; nil if no earlier term was seen.
    private struct Term {
        var number: Int
        var seenAt: Double
        var began: Poll?
    }

    private var nodes: [ClusterNode] = []
    /// Milliseconds since each node started, from the last list.
    private var uptimes: [String: Int] = [:]
    private var terms: [QueueID: Term] = [:]
    /// The nodes that were away, until their members of all watched queues have the leaders' logs.
    private var catchingUp: Set<String> = []
    /// When the last poll of the nodes began.
    private var nodesAt: Double?
    private var queues: [Known] = []
    private var events: [ClusterTimeline.Event] = []

    /// Maximum number of events; the oldest are dropped first.
    private static let maxEvents = FailoverRecording.maxEvents
    /// How long a node that is up again may need to recover its queues, milliseconds.
    private static let recovery = 60_000.0

    /// The names of the nodes that do not serve.
    private var down: Set<String> { Set(nodes.filter { !$0.isServing }.map(\.name)) }

    /// The watched queues as they were last seen.
    var leaderships: [QueueLeadership] { queues.map(\.queue) }

    subscript(id: QueueID) -> QueueLeadership? { queues.first { $0.queue.id == id }?.queue }

    // MARK: Polls

    /// Compares a list of nodes with the last one. `judged`: the states to take instead of those in the list.
    mutating func see(_ listed: [NodeInfo], judged: [String: ClusterNode] = [:], _ poll: Poll) {
        // Two requests may overlap: ignore the answer to the older one.
        guard poll.from >= nodesAt ?? -.infinity else { return }
        // The uptime of a node that restarted between two polls begins again at 0.
        let restarted = listed.filter { $0.running == true && $0.uptime ?? .max < uptimes[$0.name] ?? 0 }.map(\.name)
        uptimes = Dictionary(listed.compactMap { node in node.uptime.map { (node.name, $0) } }) { $1 }
        see(
            judged: listed.map { judged[$0.name] ?? ClusterNode(name: $0.name, state: $0.state) }, restarted: restarted,
            poll)
        nodesAt = poll.from
    }

    /// Compares the states of the nodes with the last ones. A queue whose leader's node has gone has no leader, even if
    /// the broker still reports one.
    mutating func see(judged seen: [ClusterNode], restarted: [String] = [], _ poll: Poll) {
        let before = nodes
        nodes = seen
        for node in seen {
            guard let old = before.first(where: { $0.name == node.name })?.state else { continue }
            let isRestarted = old.isServing && node.isServing && restarted.contains(node.name)
            guard old != node.state || isRestarted else { continue }
            var time = Poll(from: nodesAt ?? poll.from, to: poll.to)
            if let since = node.since, !isRestarted { time = Poll(from: node.notBefore ?? since, to: since) }
            for (kind, text) in Self.changes(from: old, to: node, isRestarted: isRestarted) {
                append(kind, node.name, time, since: time.from, text: text)
            }
            if node.state != .running { catchingUp.insert(node.name) }
            // A queue without replicas was away at least as long as its node.
            for (place, known) in queues.enumerated() where !old.isServing && known.queue.members == [node.name] {
                queues[place].at = max(known.at, time.from)
            }
            guard isRestarted || !node.isServing else { continue }
            if !isRestarted { uptimes[node.name] = nil }
            for (place, known) in queues.enumerated() {
                let queue = known.queue.without(isRestarted ? [] : [node.name])
                queues[place].queue = queue
                guard let leader = known.queue.leader, leader == node.name || queue.leader == nil else { continue }
                append(queue.isReplicated ? .leaderLost : .unavailable, leader, time, since: time.from, queue)
                queues[place].queue.leader = nil
                // The next leader may have been elected already.
                queues[place].at = time.from
            }
        }
    }

    /// The events between two states of a node.
    private static func changes(
        from old: ClusterNode.State, to node: ClusterNode, isRestarted: Bool
    ) -> [(ClusterTimeline.Event.Kind, text: String)] {
        let isPlanned = old == .draining || node.state == .stopped
        let stop = (ClusterTimeline.Event.Kind.nodeDown, isPlanned ? Loss.maintenanceStop : "")
        if isRestarted { return [stop, (.nodeServing, "")] }
        return switch (old, node.state) {
        case (.cutOff, .running): [(.healed, "")]
        case (_, .running): [(.nodeServing, "")]
        case (_, .draining): [(.drained, "")]
        case (_, .starting): [(.nodeUp, old == .silent ? "answers again" : "")]
        case (_, .cutOff): [(.cut, "it \(node.evidence)")]
        case (_, .silent): [(.nodeDown, Loss.silence)]
        case (.down, _), (.stopped, _), (.silent, _): []
        default: [stop]
        }
    }

    /// Compares the leaders of the watched queues with the last poll. They are requested shortly before the nodes.
    /// `asked`: all queues that were requested; a queue that does not exist is not among those `seen`. `watched`: the
    /// queues to keep, if not all of them were requested.
    mutating func see(_ seen: [QueueLeadership], asked: [QueueID], among watched: [QueueID]? = nil, _ poll: Poll) {
        let down = down
        for queue in seen where !queues.contains(where: { $0.queue.id == queue.id }) { lose(queue) }
        let fresh = (watched ?? asked).compactMap { id -> Known? in
            let known = queues.first { $0.queue.id == id }
            guard asked.contains(id) else { return known }
            guard let queue = seen.first(where: { $0.id == id })?.without(down) else {
                guard let known, mayReturn(known.queue, at: poll.to) else { return nil }
                return Known(queue: known.queue.without(down), at: poll.from)
            }
            // No leader although all nodes are up: the leadership probably moves to another node. Only if the next poll
            // finds no leader either, the leader is lost.
            guard queue.leader == nil, down.isEmpty, var known, known.queue.leader != nil, !known.isMoving else {
                return Known(queue: queue, at: poll.from)
            }
            known.isMoving = true
            return known
        }
        for queue in fresh.map(\.queue) {
            guard let known = queues.first(where: { $0.queue.id == queue.id }), known.queue.leader != queue.leader
            else { continue }
            if let leader = queue.leader {
                // If the old leader's node still runs, there is no loss: the leaders were rebalanced.
                let time = election(of: queue, after: known.at) ?? Poll(from: known.at, to: poll.to)
                // A leader that has its majority again goes on without an election.
                let isElected = queue.isReplicated && (queue.term == nil || queue.term != known.queue.term)
                append(isElected ? .leaderElected : .available, leader, time, since: time.from, queue)
            } else if let leader = known.queue.leader {
                append(queue.isReplicated ? .leaderLost : .unavailable, leader, poll, since: known.at, queue)
            }
        }
        queues = fresh
    }

    /// Takes what the members of one watched queue report.
    mutating func see(_ members: [ReplicaStatus], of id: QueueID, _ poll: Poll) {
        // Two nodes may be asked at once: ignore the answer to the older question.
        guard let known = queues.first(where: { $0.queue.id == id }), poll.from >= known.at, !members.isEmpty else {
            return
        }
        // A queue that is being deleted has stopped all its members on nodes that run. That is no loss of a leader.
        let running = members.filter { member in nodes.contains { $0.name == member.node && $0.state == .running } }
        if running.count > 1, running.allSatisfy({ NodeSignal.Reach($0) == .stopped }) { return }
        var queue = known.queue
        queue.apply(members)
        if let term = queue.term { see(terms: [id: term], poll) }
        let returned = queue.caughtUp.filter { catchingUp.contains($0) && !down.contains($0) }
        see([queue], asked: [id], among: queues.map(\.queue.id), poll)
        for node in returned
        where leaderships.allSatisfy({ $0.replicas.isEmpty || !$0.members.contains(node) || $0.caughtUp.contains(node) }
        ) {
            catchingUp.remove(node)
            append(.caughtUp, node, poll, since: known.at)
        }
    }

    /// Notes when the terms of the watched queues rise: a member does that when it stands for election, and wins within
    /// milliseconds (Ongaro, "Consensus: Bridging Theory and Practice", §9.6).
    mutating func see(terms seen: [QueueID: Int], _ poll: Poll) {
        terms = terms.filter { self[$0.key] != nil }
        for id in queues.map(\.queue.id) {
            guard let number = seen[id], number >= terms[id]?.number ?? 0 else { continue }
            let old = terms[id]
            let began = old.flatMap { number > $0.number ? Poll(from: $0.seenAt, to: poll.to) : $0.began }
            terms[id] = Term(number: number, seenAt: poll.from, began: began)
        }
    }

    /// Between which times the leader of a queue was elected, if its terms tell.
    private func election(of queue: QueueLeadership, after earliest: Double) -> Poll? {
        guard let term = terms[queue.id], term.number == queue.term, let began = term.began, began.to > earliest else {
            return nil
        }
        let lost = events.last { $0.kind == .leaderLost && $0.queue === queue.id.name && $0.vhost === queue.id.vhost }
        return Poll(from: began.from, to: max(began.to, lost?.at ?? 0))
    }

    /// Whether a queue that the broker does not find may come back with its node. RabbitMQ 3.10 answers 404 for a
    /// classic queue whose node is down. A transient queue does not come back: RabbitMQ deletes it with its node.
    private func mayReturn(_ queue: QueueLeadership, at now: Double) -> Bool {
        guard queue.leader == nil, !queue.isReplicated, let home = queue.members.first else { return false }
        return down.contains(home)
            || events.contains { $0.kind == .nodeServing && $0.node == home && now - $0.at < Self.recovery }
    }

    /// A queue may be watched only since its leader's node went down: records that the queue lost its leader with the node.
    private mutating func lose(_ queue: QueueLeadership) {
        guard let leader = queue.leader, down.contains(leader),
            var event = events.last(where: { [.nodeDown, .cut].contains($0.kind) && $0.node == leader })
        else { return }
        event.text = ""
        event.kind = queue.isReplicated ? .leaderLost : .unavailable
        (event.vhost, event.queue) = (queue.id.vhost, queue.id.name)
        append(event)
    }

    /// Reads the leaders of the watched queues from a queue list while they are not polled: when a node goes down, the
    /// log must know which queues it led. The list may be some seconds old, so it ends a loss only
    /// once all nodes of the queue serve again.
    mutating func learn(_ listed: [QueueInfo], watched: [QueueID], _ poll: Poll) {
        let down = down
        let back = listed.filter {
            self[$0.id].map { $0.leader == nil && down.isDisjoint(with: $0.members) } == true && !$0.isDown
        }
        if !back.isEmpty { see(back.map { QueueLeadership($0) }, asked: back.map(\.id), among: watched, poll) }
        queues = watched.compactMap { id in
            let known = queues.first { $0.queue.id == id }
            if let known, known.queue.leader == nil { return known }
            guard let seen = listed.first(where: { $0.id == id }).map({ QueueLeadership($0).without(down) }),
                seen.leader != nil
            else { return known }
            return Known(queue: seen, at: poll.from)
        }
    }

    private mutating func append(
        _ kind: ClusterTimeline.Event.Kind, _ node: String, _ poll: Poll, since: Double?,
        _ queue: QueueLeadership? = nil, text: String = ""
    ) {
        let cause = queue.flatMap {
            $0.isInMinority ? "only \($0.online.count) of \($0.members.count) members up" : nil
        }
        append(
            ClusterTimeline.Event(
                at: poll.to, notBefore: min(since ?? poll.from, poll.to), kind: kind, node: node,
                vhost: queue?.id.vhost,
                queue: queue?.id.name, term: queue?.term, text: cause ?? text))
    }

    private mutating func append(_ event: ClusterTimeline.Event) {
        events.append(event)
        if events.count > Self.maxEvents { events.removeFirst() }
    }

    // MARK: Timeline

    /// The timeline up to now, with the counts of a probe.
    func timeline(at now: Duration, wallClock: Double, probe: ProbeReading?) -> ClusterTimeline {
        var timeline = ClusterTimeline(now: now / .milliseconds(1), wallClock: wallClock, events: events)
        timeline.nodes = nodes.map { ClusterTimeline.Node(name: $0.name, state: $0.state) }
        timeline.queues = queues.map(\.queue).map {
            ClusterTimeline.Queue(
                vhost: $0.id.vhost, name: $0.id.name, type: $0.type, leader: $0.leader, members: $0.members,
                online: $0.online)
        }
        if let probe, !probe.nodes.isEmpty {
            timeline.clients = .init(confirmed: probe.confirmed, lost: probe.lost, duplicated: probe.duplicated)
        }
        return timeline
    }
}
