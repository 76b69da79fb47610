package import WarrenManagementModel

/// The state of one node over time: whether it was up, and whether it led the queue that the timeline shows.
package struct NodeLane: Hashable, Sendable {
    package enum Phase: Hashable, Sendable {
        /// The node led the queue.
        case leader
        /// The node held a replica of the queue, but did not lead it.
        case follower
        /// The node was up and held no replica of the queue, as far as known.
        case other
        /// The node was down or paused.
        case down
        /// The node started and had not caught up.
        case starting
        /// The node could not reach a majority.
        case minority
        /// The node was cut off from the others.
        case cutOff
        /// The node was not observed, or no answer showed its state.
        case unknown
    }

    package var node: String
    /// The node's state now.
    package var state: NodeState
    /// The node's phase in each cell; nil for a cell in the future, or before the first poll.
    package var phases: [Phase?]
    /// The node's phase now.
    package var phase: Phase
}

/// The phases of all nodes and the leaders of one queue over time, to look up the state at any time.
struct LaneHistory {
    private let nodes: [String: [(from: Milliseconds, phase: NodeLane.Phase)]]
    private let leaders: [(from: Milliseconds, leader: String?)]
    private let members: [String]

    init(_ recording: ClusterLog, queue: ClusterLog.Queue?) {
        nodes = Dictionary(
            recording.nodes.map { ($0.name, Self.phases(of: $0, recording)) }, uniquingKeysWith: { first, _ in first })
        leaders = queue.map { Self.leaders(of: $0, recording) } ?? []
        members = queue?.members ?? []
    }

    /// The phase of a node at a time. A node that was up and is a member of the queue is its leader or a follower,
    /// provided that the leadership at that time is known.
    func phase(of node: String, at time: Milliseconds) -> NodeLane.Phase {
        let phase = nodes[node]?.last { $0.from <= time }.map(\.phase) ?? .other
        guard phase == .other, members.contains(node) else { return phase }
        guard let leadership = leaders.last(where: { $0.from <= time }) else { return .other }
        return leadership.leader == node ? .leader : .follower
    }

    /// The times at which a node entered each phase, oldest first. `.other` stands for "up" here, because the node's
    /// role in the queue is added later.
    private static func phases(of node: ClusterNode, _ log: ClusterLog) -> [(from: Milliseconds, phase: NodeLane.Phase)]
    {
        let periods = log.periods(ofNode: node.name)
        var phases: [(from: Milliseconds, phase: NodeLane.Phase)] = []
        for period in periods {
            phases.append((from: period.from, phase: phase(period.state ?? .unknown)))
            if let end = period.end { phases.append((from: end.at, phase: .other)) }
        }
        // A restart that was not observed may have happened at any time between two polls, so mark that time as
        // unknown. Any change to "up" within that time is removed, because it would end the unknown phase too early.
        for restart in log.events where restart.kind == .restarted && restart.node == node.name {
            phases.removeAll { restart.earliest < $0.from && $0.from < restart.at && $0.phase == .other }
            phases += [(restart.earliest, .unknown), (restart.at, .other)]
        }
        phases.sort { $0.from < $1.from }
        // A node that was first seen starting must have been down before.
        if periods.first?.state == .starting { phases.insert((-.infinity, .down), at: 0) }
        // If the last phase differs from the node's current state, an event is missing, so append the current phase.
        // The exception is a cut-off node, because an isolated Warren node reports that it is running until it notices.
        let currentPhase = phase(node.state)
        let lastPhase = phases.last?.phase ?? .other
        let isUnawareOfCut = lastPhase == .cutOff && currentPhase == .other
        if lastPhase != currentPhase, !isUnawareOfCut {
            // If nothing else is known, the node is taken to have been in this phase all along.
            let since: Milliseconds = phases.isEmpty ? -.infinity : log.now
            phases.append((from: since, phase: currentPhase))
        }
        return phases
    }

    private static func phase(_ state: NodeState) -> NodeLane.Phase {
        switch state {
        case .running, .draining: .other
        case .minority: .minority
        case .starting, .degraded: .starting
        case .cutOff, .stray: .cutOff
        case .paused, .crashed, .down, .stopped, .silent: .down
        case .unknown: .unknown
        }
    }

    /// The leaders of a queue over time. They are taken from events, which are exact to the millisecond. Leaders from
    /// polled answers are added where no event reports them.
    private static func leaders(
        of queue: ClusterLog.Queue, _ recording: ClusterLog
    ) -> [(from: Milliseconds, leader: String?)] {
        var changes: [(from: Milliseconds, leader: String?)] = []
        for event in recording.events where event.isAbout(queue.id) {
            switch event.kind {
            case .leaderElected, .promoted, .available: changes.append((event.at, event.node))
            case .leaderLost, .unavailable: changes.append((event.at, nil))
            default: break
            }
        }
        let extraReports = queue.leaders.filter { report in
            guard let lastChange = changes.last(where: { $0.from <= report.from }) else {
                // No event precedes this report, so only the report shows who led at that time.
                return true
            }
            return lastChange.leader != report.leader
        }
        changes += extraReports.map { ($0.from, $0.leader) }
        // Sort by time, and keep the order of changes that have the same time.
        changes = changes.enumerated().sorted { ($0.element.from, $0.offset) < ($1.element.from, $1.offset) }
            .map(\.element)
        // A polled log shows nothing before its first poll, so the earlier leader is inferred only for a recorded log.
        let isRecordedByBroker = recording.knownSince() == nil
        guard let firstChange = changes.first, isRecordedByBroker else { return changes }
        return leadership(before: firstChange, queue, recording) + changes
    }

    /// Who led the queue before the first known change; empty if that cannot be inferred.
    private static func leadership(
        before firstChange: (from: Milliseconds, leader: String?), _ queue: ClusterLog.Queue, _ recording: ClusterLog
    ) -> [(from: Milliseconds, leader: String?)] {
        let isLossOfLeader = firstChange.leader == nil
        if isLossOfLeader { return [(-.infinity, leader(before: firstChange, queue, recording))] }
        // Assume that the first known leader has always led, unless an election or a failed member suggests otherwise.
        // Failures count too, because the broker records no elections of a queue before that queue is watched.
        let eventsOfChange = recording.events.filter { $0.at == firstChange.from && $0.isAbout(queue.id) }
        // `.available` only says that the queue can be used again. Any other event is taken as a sign of an election.
        let suggestsElection = eventsOfChange.contains { $0.kind != .available }
        let hasFailure = recording.events.contains {
            $0.at <= firstChange.from && queue.members.contains($0.node) && $0.isFailure
        }
        let hasSignOfFailover = suggestsElection || hasFailure
        let mayHaveHadOtherLeader = queue.isReplicated && hasSignOfFailover
        if mayHaveHadOtherLeader { return [] }
        return [(-.infinity, firstChange.leader)]
    }

    /// Infers who led the queue before it lost its leader: the member that failed shortly before the loss.
    private static func leader(
        before loss: (from: Milliseconds, leader: String?), _ queue: ClusterLog.Queue, _ recording: ClusterLog
    ) -> String? {
        recording.events.last {
            $0.at <= loss.from && loss.from - $0.at < Incident.consequenceSpan
                && queue.members.contains($0.node) && $0.isFailure
        }?.node
    }
}

extension ClusterTimeline.Event {
    fileprivate var isFailure: Bool { [.nodeDown, .cut, .minority].contains(kind) }
}
