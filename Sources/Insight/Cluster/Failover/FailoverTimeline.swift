package import WarrenManagementModel

/// The timeline of an incident for the screen: the state of each node, the confirms and the outage of each watched
/// queue, and the events. Computed from a recording alone, without requests.
///
/// ```swift
/// let timeline = FailoverTimeline(recording, width: 43)
/// for line in timeline.queues { print(line.id.name, line.outage) }
/// ```
package struct FailoverTimeline: Hashable, Sendable {
    /// A watched queue.
    package struct QueueLine: Hashable, Sendable {
        package var id: QueueID
        /// "classic", "quorum" or "mirrored".
        package var type: QueueType
        /// The leader's node; nil while the queue has no leader.
        package var leader: String?
        /// Whether the queue has no leader because too few of its members are up.
        package var isInMinority: Bool
        /// Whether the queue's leader is unknown, as opposed to known to be missing.
        package var isLeaderUnknown = false
        /// The number of confirms in each cell of the window; nil for a cell for which nothing was recorded.
        package var confirms: [Int?]
        /// How long the queue confirmed nothing.
        package var outage: Outage
        /// The cells in which nothing was confirmed because of the incident.
        package var gap: Range<Int>?
        /// For each cell, whether the queue had no leader; nil if that is unknown, and for a cell in the future.
        package var leaderless: [Bool?]
        /// How long the queue had no leader after the incident, as far as polls show. Nil if the queue's confirms are
        /// measured, because they give a more exact outage.
        package var leaderlessTime: Span?
        /// Whether the queue is down, or was down after the incident: no member could take over.
        package var wasDown = false
        /// How long the queue was down; nil if it was not down, or if no event shows when it went down.
        package var downTime: Span?

        /// What the broker has counted; nil if it records the queue's confirms instead.
        package var flow: FlowLine?
        /// The nodes through which alone the queue was available, if it was on the small side of a partition.
        package var smallSide: String?
        /// Whether the queue kept its leader, and paused only because the demo's client had lost its connection.
        package var waitedForClient = false

        /// Whether a part of the incident was not observed, so that the queue may have failed unseen.
        package var isPartlyUnobserved = false

        /// Whether the incident is known to have done something to the queue.
        package var isAffected: Bool { harm > (0, 0, 0, 0) }

        /// The key by which the worst queues are sorted first.
        fileprivate var harm:
            (isStillDown: Int, interruption: Milliseconds, unavailability: Int, leaderless: Milliseconds)
        {
            let unavailability =
                if wasDown || isInMinority { 3 } else if smallSide != nil { 2 } else if leaderlessTime != nil { 1 } else
                { 0 }
            let isStillDown = wasDown && leader == nil
            let interruption = max(flow?.interruption ?? 0, downTime?.least ?? 0)
            return (isStillDown ? 1 : 0, interruption, unavailability, leaderlessTime?.least ?? 0)
        }

        /// Whether the queue's confirms are measured.
        package var isMeasured: Bool { outage != .notMeasured || confirms.contains { $0 != nil } }
    }

    /// A duration of which only the bounds are known.
    package struct Span: Hashable, Sendable {
        package var least: Milliseconds
        /// The upper bound; nil unless both ends were seen.
        package var most: Milliseconds?
    }

    /// One row in the timeline's list of events, which says when something happened, to what, and what it was.
    package struct EventLine: Hashable, Sendable {
        /// Time relative to the incident, or to now if there is no incident.
        package var offset: Milliseconds
        /// The node or queue that the event is about.
        package var subject: String
        /// What happened to the subject.
        package var text: String
        package var event: ClusterTimeline.Event
    }

    /// The duration that is assumed for an incident without an outage, to size the window.
    fileprivate static let leastSpan: Milliseconds = 300
    /// A period without a leader is drawn up to this much longer at each end, because its real start and end may lie
    /// between two polls.
    fileprivate static let pollSlack: Milliseconds = 3_000

    /// The broker's counters are coarse, so their chart shows this much of the past, or at least this much of an incident.
    private static let liveFlowSpan: Milliseconds = 120_000
    private static let minFlowSpan: Milliseconds = 30_000

    /// The time range that is shown.
    package var window: FailoverWindow
    /// The chosen incident, or the newest one; nil if there was none.
    package var incident: Incident?
    /// Whether the window ends now, instead of showing the time around the incident.
    package var isLive: Bool
    package var lanes: [NodeLane]
    /// The queue whose leader and followers the lanes show.
    package var focus: QueueID?
    /// The watched queues. After an incident of a polled cluster, the worst come first.
    package var queues: [QueueLine]
    /// The events. Around an incident they start shortly before it, oldest first. In a live window they are newest
    /// first.
    package var events: [EventLine]
    /// The message counts of Warren's own test clients; nil if none are running.
    package var clients: ClusterTimeline.Clients?
    /// Wall-clock time of the incident, or of now if there is no incident; seconds since 1970.
    package var wallClock: Double
    /// The time of the newest answer.
    package var now: Milliseconds
    /// The precision of the times.
    package var precision: Milliseconds

    /// Whether every watched queue confirms again.
    package var hasRecovered: Bool { queues.allSatisfy(\.outage.isOver) }

    /// Creates a timeline from the log of a cluster.
    ///
    /// - Parameters:
    ///   - recording: The log.
    ///   - width: The number of cells.
    ///   - chosenIncident: The incident to show; by default the newest.
    ///   - isLive: Shows the last few seconds instead of an incident.
    ///   - wantedQueue: The queue that the lanes show; by default the log's `defaultFocus`.
    ///   - shift: Moves the window later by this time, or earlier if negative.
    ///   - showsRepair: Shows the whole course of the incident, and not only its first moment.
    package init(
        _ recording: ClusterLog, width: Int, incident chosenIncident: Incident? = nil, isLive: Bool = false,
        focus wantedQueue: QueueID? = nil, shift: Milliseconds = 0, showsRepair: Bool = false
    ) {
        let incidents = recording.incidents
        let incident = chosenIncident ?? incidents.last
        let outages = Self.outages(in: recording, of: incident, among: incidents)
        let unshiftedWindow =
            if let incident, !isLive {
                Self.window(around: incident, outages: outages, in: recording, width: width, showsRepair: showsRepair)
            } else {
                FailoverWindow(
                    until: recording.now, count: width, precision: recording.precision,
                    minSpan: recording.flows.isEmpty ? 0 : Self.liveFlowSpan)
            }
        let shiftInCells = (shift / unshiftedWindow.cell).rounded()
        let window = unshiftedWindow.moved(by: unshiftedWindow.cell * shiftInCells)
        queues = zip(recording.queues, outages).map { queue, outage in
            QueueLine(queue, outage: outage, window: window, incident: incident, recording)
        }
        if recording.isPolled {
            queues = Self.addingFlows(to: queues, in: recording, window: window, of: isLive ? nil : incident)
        }
        let worstQueue = recording.isPolled ? queues.first(where: \.isAffected)?.id : nil
        let focusedQueue = recording.queues.first { $0.id == wantedQueue ?? worstQueue } ?? recording.defaultFocus
        self.window = window
        self.incident = incident
        self.isLive = isLive || incident == nil
        focus = focusedQueue?.id
        clients = recording.clients
        now = recording.now
        precision = recording.precision
        wallClock = recording.wallClock(at: incident?.at ?? recording.now)
        lanes = Self.lanes(in: recording, window: window, focus: focusedQueue)
        let lines = Self.eventLines(in: recording, since: incident, window: window)
        events = self.isLive ? lines.reversed() : lines
    }

    /// Adds each queue's traffic, and puts the worst queues first. Deliveries are judged from the incident until the
    /// next one, or for the live window if `incident` is nil.
    private static func addingFlows(
        to lines: [QueueLine], in log: ClusterLog, window: FailoverWindow, of incident: Incident?
    ) -> [QueueLine] {
        let start = incident?.earliest ?? log.now - liveFlowSpan
        let nextIncident = incident.flatMap { shown in
            log.incidents.first { $0.at > shown.at + Incident.consequenceSpan }
        }
        let times = start...max(start, nextIncident?.earliest ?? log.now)
        let lines = lines.map { line in
            var line = line
            line.flow = FlowLine(of: line.id, in: log, window: window, judging: times)
            let isStillApart = line.leader.flatMap { log.cluster[$0] }?.isApart == true
            let since = isStillApart ? -.infinity : start - Incident.consequenceSpan
            line.smallSide = log.confinement(of: line.id, during: since...times.upperBound)?.text
            return line
        }
        return lines.sorted { $0.harm > $1.harm }
    }

    /// A window that is wide enough for the longest outage that has ended. With `showsRepair`, it covers the whole
    /// course of the incident.
    private static func window(
        around incident: Incident, outages: [Outage], in recording: ClusterLog, width: Int, showsRepair: Bool
    ) -> FailoverWindow {
        let outageDurations = outages.compactMap { outage -> Milliseconds? in
            guard case .ended(_, let recoveredAt) = outage else { return nil }
            return recoveredAt - incident.at
        }
        let pauses = recording.queues.flatMap { recording.deliveryPauses(of: $0.id) }
        let repairedAt = recording.repair(after: incident)?.upperBound ?? recording.now
        let pauseDurations = pauses.filter { $0.from < repairedAt }.map { $0.until - incident.at }
        let minDuration = recording.flows.isEmpty ? [] : [minFlowSpan]
        let longestOutage = (outageDurations + pauseDurations + minDuration).max()
        let lastRecoveryAt = incident.at + max(0, longestOutage ?? leastSpan)
        let initialRange = incident.begin...lastRecoveryAt
        let shownRange = showsRepair ? recording.course(of: incident, atLeast: initialRange) : initialRange
        return FailoverWindow(
            around: shownRange.lowerBound, outage: shownRange.upperBound - shownRange.lowerBound, count: width,
            precision: recording.precision)
    }

    /// The outage of each watched queue, in the order of the log's queues.
    private static func outages(in recording: ClusterLog, of incident: Incident?, among incidents: [Incident])
        -> [Outage]
    {
        guard let incident else { return recording.queues.map { _ in .notMeasured } }
        let previousIncident = incidents.last { $0.at < incident.at }
        let previousIncidentEnd = previousIncident.map { $0.at + Incident.maxPauseDelay } ?? -.infinity
        return recording.queues.map {
            $0.outage(of: incident, now: recording.now, notBefore: previousIncidentEnd, isDemo: recording.isDemo)
        }
    }

    /// One lane for each node, with its phase in every cell and its phase now. A cell in the future or before the first
    /// poll has no phase. `focus` is the queue whose leader and followers the lanes show.
    private static func lanes(in recording: ClusterLog, window: FailoverWindow, focus: ClusterLog.Queue?) -> [NodeLane]
    {
        let history = LaneHistory(recording, queue: focus)
        return recording.nodes.map { node in
            let phases = (0..<window.count).map { cell -> NodeLane.Phase? in
                guard let time = recording.moment(of: cell, in: window, since: recording.knownSince()) else {
                    return nil
                }
                return history.phase(of: node.name, at: time)
            }
            return NodeLane(
                node: node.name, state: node.state, phases: phases,
                phase: history.phase(of: node.name, at: recording.now))
        }
    }

    /// The events from shortly before an incident on, or all of them if there is no incident. The oldest comes first.
    private static func eventLines(in recording: ClusterLog, since incident: Incident?, window: FailoverWindow)
        -> [EventLine]
    {
        let origin = incident?.begin ?? window.origin
        let eventsStart = incident.map { $0.begin - FailoverWindow.before } ?? -.infinity
        return recording.events.filter { $0.at >= eventsStart }.map {
            EventLine(offset: $0.at - origin, subject: $0.subject, text: $0.words, event: $0)
        }
    }
}

extension FailoverTimeline.QueueLine {
    /// Builds a queue's line from the log. `outage` is what its confirms show. If they show no gap, an election that
    /// the broker has recorded counts as the outage.
    fileprivate init(
        _ queue: ClusterLog.Queue, outage: Outage, window: FailoverWindow, incident: Incident?,
        _ recording: ClusterLog
    ) {
        let now = recording.now
        id = queue.id
        type = queue.type
        leader = queue.leader
        isInMinority = queue.isInMinority
        let leaderlessPeriods = recording.periods(of: queue)
        let outage = outage == .none ? Self.electionOutage(of: incident, among: leaderlessPeriods, recording) : outage
        self.outage = outage
        confirms = (0..<window.count).map { cell in
            let time = window.time(of: cell)
            return time >= now ? nil : queue.track?.sum(from: time, to: time + window.cell)
        }
        gap = Self.cells(of: outage, in: window, now: now)
        isLeaderUnknown = queue.isLeaderUnknown(at: now)
        let history = LeaderlessHistory(of: queue, periods: leaderlessPeriods, in: recording)
        leaderless = (0..<window.count).map { history.isLeaderless(in: $0, of: window) }

        wasDown = recording.wasDown(queue, after: incident)
        if wasDown { downTime = leaderlessPeriods.last { $0.state == .down }.map(FailoverTimeline.Span.init) }
        guard let incident else { return }
        // A restart that only the node's uptime reveals took place between two polls, which bounds the down time.
        if let restart = recording.restart(of: queue, in: incident) {
            downTime = FailoverTimeline.Span(least: 0, most: restart.at - restart.earliest)
        }
        isPartlyUnobserved =
            incident.cause.kind == .restarted || history.unobservedPeriods.contains { $0.until > incident.earliest }
        let wasHit = recording.events.contains { $0.at >= incident.earliest && $0.isAbout(queue.id) }
        // A mirrored queue also pauses while it waits for a lost mirror.
        let mayAwaitMirror = queue.type == .mirrored && queue.members.contains(incident.cause.node)
        let hasLostNode = incident.cause.kind == .nodeDown
        waitedForClient = recording.isDemo && hasLostNode && outage.gap != nil && !wasHit && !mayAwaitMirror
        // Measured confirms give a more exact outage, so the time without a leader is reported only without them.
        guard queue.track == nil else { return }
        leaderlessTime = leaderlessPeriods.last { $0.from >= incident.earliest }.map(FailoverTimeline.Span.init)
    }

    /// The outage that the broker's own events show. A short election may fall between two infrequent publishes, and
    /// leave no gap in the confirms. Returns `Outage.none` if the log is only polled, or shows no finished election.
    private static func electionOutage(
        of incident: Incident?, among leaderlessPeriods: [ClusterLog.Period], _ recording: ClusterLog
    ) -> Outage {
        guard !recording.isPolled, let incident else { return .none }
        let initialPhaseEnd = incident.at + FailoverWindow.after
        let election = leaderlessPeriods.first { $0.from >= incident.earliest && $0.from < initialPhaseEnd }
        guard let electionEnd = election?.end else { return .none }
        return .ended(from: incident.at, to: electionEnd.at)
    }

    /// The cells of the window that lie within the outage; nil if there are none. An ongoing outage includes the cell
    /// that contains `now`.
    private static func cells(of outage: Outage, in window: FailoverWindow, now: Milliseconds) -> Range<Int>? {
        guard let gap = outage.gap else { return nil }
        let startPosition = (gap.from - window.start) / window.cell
        let endPosition = ((gap.to ?? now) - window.start) / window.cell
        // The last confirm before the gap and the first one after it fall into cells that do not belong to the gap.
        let cellOfLastConfirm = Int(startPosition.rounded(.down).clamped)
        let endRounding: FloatingPointRoundingRule = gap.to == nil ? .up : .down
        let startCell = max(0, cellOfLastConfirm + 1)
        let endCell = min(window.count, Int(endPosition.rounded(endRounding).clamped))
        return startCell < endCell ? startCell..<endCell : nil
    }
}

/// What a log shows of the times in which one queue had no leader.
private struct LeaderlessHistory {
    let unobservedPeriods: [ClusterLog.Period]
    private let queue: ClusterLog.Queue
    private let periods: [ClusterLog.Period]
    private let recording: ClusterLog
    /// Whether the queue has no leader now, but no event shows when it lost the leader.
    private let isLossUndated: Bool

    init(of queue: ClusterLog.Queue, periods: [ClusterLog.Period], in recording: ClusterLog) {
        self.queue = queue
        self.periods = periods
        self.recording = recording
        unobservedPeriods = recording.unobserved
        let hasOpenPeriod = if let lastPeriod = periods.last { lastPeriod.end == nil } else { false }
        isLossUndated = queue.leader == nil && !queue.isLeaderUnknown(at: recording.now) && !hasOpenPeriod
    }

    /// Whether the queue had no leader during a cell of the window; nil if that is unknown, or if the cell is in the
    /// future.
    func isLeaderless(in cell: Int, of window: FailoverWindow) -> Bool? {
        guard let time = recording.moment(of: cell, in: window, since: recording.knownSince()) else { return nil }
        if unobservedPeriods.contains(where: { $0.from <= time && time <= $0.until }) { return nil }
        let cellStart = window.time(of: cell)
        let cellEnd = cellStart + window.cell
        let possiblyOverlappingPeriod = periods.last {
            $0.begin.earliest < cellEnd && ($0.end?.at ?? recording.now) > cellStart
        }
        guard let period = possiblyOverlappingPeriod else { return wasReportedLeaderless(at: time) }
        // Polls may leave a long uncertain time at each end of the period. A cell in that time counts as unknown,
        // unless it is close to the part that was observed.
        let closeFrom = period.from - FailoverTimeline.pollSlack
        let closeUntil = max(period.from, period.until) + FailoverTimeline.pollSlack
        let isCloseToObservedPart = closeFrom < cellEnd && cellStart < closeUntil
        return isCloseToObservedPart ? true : nil
    }

    /// Whether the polled answers show the queue without a leader at a time that no event covers; nil if they are
    /// inconclusive.
    private func wasReportedLeaderless(at time: Milliseconds) -> Bool? {
        let knownSince = recording.knownSince(queue) ?? -.infinity
        guard time >= knownSince else { return nil }
        // Unless the last answer before `time` showed no leader, the queue counts as leaderless only if it has lost its
        // leader at an unknown time.
        guard let lastReport = queue.leaders.last(where: { $0.from <= time }), lastReport.leader == nil else {
            return isLossUndated
        }
        if isLossUndated { return true }
        // The last answer showed no leader, and polls cannot tell whether one had been elected by `time`.
        if recording.isPolled { return nil }
        // An event dates the new leader more precisely than the next answer does.
        let hasNewLeader = periods.compactMap(\.end).contains { lastReport.from < $0.at && $0.at <= time }
        return !hasNewLeader
    }
}

extension FailoverTimeline.Span {
    fileprivate init(_ period: ClusterLog.Period) {
        least = period.minLength
        most = period.maxLength
    }
}

extension ClusterLog {
    /// A broker that records its own timeline and reports test clients is running Warren's demo.
    fileprivate var isDemo: Bool { clients != nil && !isPolled }

    /// The time range from an incident to its repair, or until now while a node or link is still down. If the repair
    /// comes so late that the confirms from the start of the incident are no longer kept, the range covers only the
    /// repair. In every other case it includes `minimum`.
    fileprivate func course(of incident: Incident, atLeast minimum: ClosedRange<Milliseconds>) -> ClosedRange<
        Milliseconds
    > {
        // A broker that records its own timeline keeps its confirms only briefly, so the range must end by this time.
        let latestEnd = isPolled ? .infinity : incident.at + Incident.repairSpan
        let isRepaired = nodes.allSatisfy { !$0.isAway } && cluster.cutLinks.isEmpty
        func minimumExtended(to end: Milliseconds) -> ClosedRange<Milliseconds> {
            minimum.lowerBound...max(minimum.upperBound, end)
        }
        guard isRepaired else { return minimumExtended(to: min(now, latestEnd)) }
        guard let repair = repair(after: incident) else { return minimum }
        let isRepairLate = repair.upperBound > latestEnd
        guard isRepairLate else { return minimumExtended(to: repair.upperBound) }
        return repair.lowerBound...max(repair.upperBound, repair.lowerBound + FailoverTimeline.leastSpan)
    }
}
