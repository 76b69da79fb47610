public import ManagementModel

/// The recorded history of a cluster, merged from many answers: confirms and leaders of the watched queues, and events.
/// Bounded to the last minute of confirms and a maximum number of events.
///
/// ```swift
/// var recording = FailoverRecording()
/// recording.merge(try await endpoint.timeline(seconds: 30))
/// let loss = recording.losses.last
/// ```
public struct FailoverRecording: Hashable, Sendable {
    /// How long confirms are kept, milliseconds: twice what an endpoint keeps, so that nothing is lost between answers.
    static let span = Double(ClusterTimeline.secondsMax) * 2_000
    /// Maximum number of events.
    static let maxEvents = 400
    /// Maximum number of leader changes for each queue.
    static let maxLeaders = 100

    /// A watched queue.
    public struct Queue: Hashable, Sendable {
        /// The queue's vhost and name.
        public var id: QueueID
        /// "classic", "quorum" or "mirrored".
        public var type: String
        /// The leader's node; nil while the queue has no leader.
        public var leader: String?
        /// The nodes that hold the queue's contents.
        public var members: [String]
        /// The members that are up.
        public var online: [String]
        /// Nil if confirms are not measured.
        public var track: ConfirmTrack?
        /// The leaders seen, with the time from which each was seen.
        var leaders: [Leadership] = []
        /// The first confirm after the end of a full `track`, which has no room for it; see
        /// ``FailoverRecording/follow(_:)``.
        var recoveredAt: Double?

        /// Whether several nodes hold the queue's contents.
        public var isReplicated: Bool { type != "classic" || members.count > 1 }
        /// Whether the queue has no leader because too few of its members are up.
        public var isInMinority: Bool {
            leader == nil && QueueLeadership.isMinority(type: type, online: online, of: members)
        }
    }

    /// The leader of a queue from a time on; nil for no leader.
    struct Leadership: Hashable, Sendable {
        var from: Double
        var leader: String?
    }

    /// The time of the last answer, milliseconds.
    public private(set) var now: Double = 0
    /// Wall-clock time of the last answer, seconds since 1970.
    public private(set) var wallClock: Double = 0
    /// The nodes, in the order of the last answer.
    public private(set) var nodes: [ClusterTimeline.Node] = []
    /// The watched queues, in the order of the last answer.
    public private(set) var queues: [Queue] = []
    /// The events, oldest first.
    public private(set) var events: [ClusterTimeline.Event] = []
    /// The counts of Warren's own clients; nil if none run.
    public private(set) var clients: ClusterTimeline.Clients?
    /// The precision of the times, milliseconds: the width of a bucket, or the polling interval.
    public var precision = Double(ClusterTimeline.bucketMilliseconds)
    /// Time of the first poll, if the recording is built from polls: nothing is known of the time before. Nil if the
    /// broker records its timeline itself.
    private var firstPoll: Double?
    /// Whether the recording is built from polls. Its `clients` are then those of the probe.
    var isPolled: Bool { firstPoll != nil }
    /// Whether nothing has been recorded.
    public var isEmpty: Bool { nodes.isEmpty && queues.isEmpty && events.isEmpty }

    /// Creates an empty recording.
    public init() {}

    /// Merges an answer. `isPolled`: the answer is built from polls, so nothing is known of the time before the first
    /// one.
    public mutating func merge(_ answer: ClusterTimeline, isPolled: Bool = false) {
        // The clock went back, so the cluster has restarted. Drop the old times.
        if answer.now < now { self = FailoverRecording() }
        now = answer.now
        if isPolled, firstPoll == nil { firstPoll = now }
        wallClock = answer.wallClock
        nodes = answer.nodes
        clients = answer.clients
        merge(answer.events)
        queues = answer.queues.map { seen in
            let id = QueueID(vhost: seen.vhost, name: seen.name)
            var queue =
                queues.first { $0.id == id }
                ?? Queue(id: id, type: seen.type, leader: seen.leader, members: seen.members, online: seen.online)
            queue.type = seen.type
            queue.members = seen.members
            queue.online = seen.online
            queue.leader = seen.leader
            if queue.leaders.isEmpty || queue.leaders.last?.leader != seen.leader {
                // Two answers with the same time: the later one is right.
                if queue.leaders.last?.from == answer.now { queue.leaders.removeLast() }
                queue.leaders.append(Leadership(from: answer.now, leader: seen.leader))
                if queue.leaders.count > Self.maxLeaders { queue.leaders.removeFirst() }
            }
            if !seen.confirms.isEmpty {
                if queue.track == nil {
                    queue.track = ConfirmTrack(start: seen.start, confirms: seen.confirms)
                } else {
                    queue.track?.merge(start: seen.start, confirms: seen.confirms, keeping: Self.span)
                }
            }
            return queue
        }
    }

    private mutating func merge(_ newer: [ClusterTimeline.Event]) {
        // A later answer may repeat an event with more text, such as the number of publishes that wait on all nodes. So
        // compare events without their text.
        func withoutText(_ event: ClusterTimeline.Event) -> ClusterTimeline.Event {
            var event = event
            event.text = ""
            return event
        }
        let known = Dictionary(events.enumerated().map { (withoutText($0.element), $0.offset) }) { $1 }
        var fresh: [ClusterTimeline.Event] = []
        for event in newer {
            if let place = known[withoutText(event)] {
                events[place] = event
            } else if !isSameLoss(event, among: events + fresh) {
                fresh.append(event)
            }
        }
        guard !fresh.isEmpty else { return }
        events = (events + fresh).enumerated()
            .sorted { ($0.element.at, $0.offset) < ($1.element.at, $1.offset) }.map(\.element)
        if events.count > Self.maxEvents { events.removeFirst(events.count - Self.maxEvents) }
    }

    /// Whether an event is a later report of a lost leader that is known already. The deposed leader notices its loss
    /// after the others. An answer that begins between their reports has only its own.
    private func isSameLoss(_ event: ClusterTimeline.Event, among known: [ClusterTimeline.Event]) -> Bool {
        guard event.kind == .leaderLost else { return false }
        let ofLeader = known.filter {
            $0.node == event.node && $0.queue === event.queue && $0.vhost === event.vhost && $0.at <= event.at
        }
        // If the node was elected again since its last loss, this is another one.
        guard let last = ofLeader.last(where: { $0.kind == .leaderLost || $0.kind == .leaderElected }) else {
            return false
        }
        return last.kind == .leaderLost && last.term == event.term && event.at - last.at <= Loss.consequenceSpan
    }

    /// Continues a frozen recording with a newer one: takes the time, the nodes, later events, and confirms until the
    /// track is full. After that it takes only the first confirm of a queue that was silent.
    public mutating func follow(_ newer: FailoverRecording) {
        guard newer.now >= now else { return }
        now = newer.now
        wallClock = newer.wallClock
        nodes = newer.nodes
        clients = newer.clients
        merge(newer.events)
        for place in queues.indices {
            guard let seen = newer.queues.first(where: { $0.id == queues[place].id }) else { continue }
            queues[place].leader = seen.leader
            queues[place].leaders = seen.leaders
            queues[place].members = seen.members
            queues[place].online = seen.online
            if let track = seen.track, queues[place].track?.extend(by: track, atMost: 2 * Self.span) == true {
                continue
            }
            guard queues[place].recoveredAt == nil, let last = queues[place].track?.lastConfirm else { continue }
            queues[place].recoveredAt = seen.track?.firstConfirm(after: last)
        }
    }

    /// Time of the first poll of the nodes, or of this queue; nil if the broker records its timeline itself.
    func knownSince(_ queue: Queue? = nil) -> Double? {
        firstPoll.map { max($0, queue?.leaders.first?.from ?? $0) }
    }

    /// The time whose state a cell shows: the end of the cell, so that a node that goes down within the cell is shown
    /// as down, but not later than now. Nil for a cell in the future or before the first poll.
    func moment(of place: Int, in window: FailoverWindow, since known: Double?) -> Double? {
        let (start, end) = (window.time(of: place), window.time(of: place) + window.cell)
        guard start < now else { return nil }
        // A live window ends with the last whole bucket: its last cell shows the state now.
        let time = end + ConfirmTrack.width > now ? now : end - 0.001
        return time < known ?? -.infinity ? nil : time
    }

    /// Wall-clock time of a recorded time, seconds since 1970.
    public func wallClock(at time: Double) -> Double { wallClock - (now - time) / 1000 }
}
