package import WarrenCluster
package import WarrenConsoleKit
internal import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenQueuePanels
import WarrenRecording
import WarrenTerminal

package struct FailoverPanel: BackgroundPanel {
    package static let title = PanelTitle(tab: "Failover", key: "7", summary: "what happens when a node fails")
    package static let polls: Set<Resource> = [.overview, .nodes, .faults, .timeline, .leadership]
    package static let noTarget = "no queue is selected"
    package static let legend: [(part: String, meaning: String)] = [
        ("Confirms", "each queue has its own scale"), ("in, out", "published (even if never confirmed), and finished"),
        ("watched", "a queue whose outages and pauses Warren measures here"),
        ("+2.0s", "when an event was seen; on a broker that is polled, it may have happened earlier"),
    ]
    package static let actions = PanelActions(both: [
        .nextPane, .previousPane, .faultMenu, .restartNode, .watch, .probe,
    ])

    package init() {}

    /// The age of the broker's own timeline, or of the polled queue leaders if the broker records no timeline.
    package static func freshness(_ state: any PanelContext) -> Freshness {
        let monitor = state.monitor
        var freshness = monitor.recordsTimeline ? Freshness(monitor.timeline) : Freshness(monitor.leadership)
        // The panel shows the error itself.
        freshness.error = nil
        return freshness
    }

    package static func refusal(_ state: any PanelContext) -> EndpointError? {
        if state.monitor.recordsTimeline { return state.monitor.timeline.refusal }
        return state.monitor.listedNodes.refusal ?? state.monitor.leadership.refusal
    }

    package static func write(_ state: any PanelContext, to document: inout SnapshotDocument) {
        document.add("failover", FailoverReport(state.monitor))
        document.add("timeline", state.monitor.timeline.value)
        document.add("faults", answer: state.monitor.faults)
        document.add("nodes", answer: state.monitor.nodes)
        document.recordMissing("queues", state.monitor.hidden(from: .queues))
    }

    package static func draw(_ state: any PanelContext, _ canvas: inout Canvas) { FailoverView.draw(state, &canvas) }

    package static func target(_ state: any PanelContext) -> ObjectRef? {
        state.failover.target(state.monitor).map(ObjectRef.queue)
    }

    package mutating func monitorDidUpdate(_ state: any PanelContext, hasSameLists: Bool) {
        guard !state.showsPast else { return updateForPast(state.monitor) }
        update(state.monitor)
    }

    /// The two lists of the panel. The arrow keys move the selection in the one that has the focus.
    package enum Part: Hashable, Sendable { case queues, events }

    /// A timeline whose window no longer moves. Its figures and events are still updated.
    package struct Frozen: Sendable {
        /// A copy of the recording, taken when the timeline froze and extended with later data.
        package var recording: ClusterLog
        /// The incident that the timeline shows. If nil, it shows the last seconds before it was frozen.
        var incident: Incident?
        /// How far the window was moved; negative if earlier.
        var shift: Milliseconds = 0
        /// True if the timeline froze by itself after an incident, and false if the user froze it. An automatic freeze
        /// ends on a new incident.
        var isAutomatic: Bool
        /// Whether the window may move forward to the time when the failure was repaired. False if the user has chosen
        /// the incident from the list of events.
        var showsRepair = true
    }

    /// A row in the panel's list of queues. Only the watched queues are recorded in the timeline.
    package struct Row: Hashable, Sendable {
        package var id: QueueID
        package var type: String
        var isWatched: Bool
    }

    /// The nodes into which this console injected faults.
    var faultedNodes: Set<String> = []
    /// The time of the newest incident that needs no further announcement in the status line; nil until the first data
    /// about the cluster has arrived.
    var announcedIncidentAt: Milliseconds?
    /// The status message that announced the newest incident.
    package var incidentStatus: StatusMessage?
    package var part = Part.queues
    /// The selected queue: the lanes show its leader and followers.
    package private(set) var selection: QueueID?
    /// Nil until the user moves the selection. The first event then counts as selected.
    private var selectedEvent: ClusterTimeline.Event?
    /// The index of the first visible event.
    private var eventsTop = 0

    package private(set) var frozen: Frozen?
    /// The time of the incident that the user has dismissed in order to return to live data.
    private var dismissedIncidentAt: Milliseconds?
    /// The time of the newest incident or repair.
    private var lastChangeAt: Milliseconds?
    /// Whether the user views a past moment at which the newest incident can no longer be drawn.
    private var hasExpired = false

    /// The recording that the timeline is drawn from: the frozen copy if there is one, or else the live one.
    package func recording(_ monitor: MonitorState) -> ClusterLog { frozen?.recording ?? monitor.clusterLog }

    /// The incident to draw if the timeline is not frozen: the newest one. Nil if it was dismissed or has expired.
    private func incidentToShow(_ recording: ClusterLog) -> Incident? {
        guard let incident = recording.incidents.last else { return nil }
        let wasDismissed = incident.at == dismissedIncidentAt
        return wasDismissed || hasExpired ? nil : incident
    }

    /// The timeline to draw, `width` cells wide: the frozen one, or that of the current recording.
    package func timeline(_ monitor: MonitorState, width: Int) -> FailoverTimeline {
        let recording = recording(monitor)
        let showsIncident = if let frozen { frozen.incident != nil } else { incidentToShow(recording) != nil }
        // Only a frozen timeline names its incident. Any other uses the recording's newest one.
        return FailoverTimeline(
            recording, width: width, incident: frozen?.incident, isLive: !showsIncident,
            focus: selection, shift: frozen?.shift ?? 0, showsRepair: frozen?.showsRepair ?? true)
    }

    /// The rows of queues: the watched queues with the worst first, then the unwatched ones.
    package func rows(_ monitor: MonitorState) -> [Row] {
        let recording = recording(monitor)
        let incident = frozen?.incident ?? recording.incidents.last
        let downQueueIDs = Set(recording.queues.filter { recording.wasDown($0, after: incident) }.map(\.id))
        let downQueues = recording.queues.filter { downQueueIDs.contains($0.id) }
        let otherQueues = recording.queues.filter { !downQueueIDs.contains($0.id) }
        let worstFirst =
            recording.isPolled
            ? timeline(monitor, width: 1).queues.map { ($0.id, $0.type) }
            : (downQueues + otherQueues).map { ($0.id, $0.type) }
        let recordedRows = worstFirst.map { Row(id: $0, type: $1.rawValue, isWatched: monitor.watched.contains($0)) }
        let listedQueues = monitor.queues.value?.items ?? []
        func type(_ id: QueueID) -> String { listedQueues.first { $0.id == id }?.failoverType ?? "" }
        func isRecorded(_ id: QueueID) -> Bool { recordedRows.contains { $0.id == id } }
        // A queue that the user has just begun to watch is not in the recording yet.
        let newlyWatchedRows = monitor.watched.filter { !isRecorded($0) }
            .map { Row(id: $0, type: type($0), isWatched: true) }
        let unwatchedRows = listedQueues.filter { !monitor.watched.contains($0.id) && !isRecorded($0.id) }
            .map { Row(id: $0.id, type: $0.failoverType, isWatched: false) }
        return recordedRows + newlyWatchedRows + unwatchedRows
    }

    // MARK: Updates

    /// Updates the panel from the monitor. A frozen timeline receives the new data. A live timeline freezes soon after
    /// an incident, to keep the confirm counts from around that time.
    package mutating func update(_ monitor: MonitorState) {
        hasExpired = false
        let recording = monitor.clusterLog
        if let selectedID = selection, !rows(monitor).contains(where: { $0.id == selectedID }) { selection = nil }
        frozen?.recording.catchUp(with: recording)
        // If the clock has gone back, the cluster has restarted or is a different one, so discard the frozen timeline.
        let frozenTime = frozen?.recording.now ?? 0
        if recording.now < frozenTime { frozen = nil }
        guard let newestIncident = recording.incidents.last else { return }
        unfreezeIfOutdated(by: newestIncident, in: recording)
        freezeAfterIncident(recording)
    }

    /// Ends an automatic freeze for a new incident, and for a late repair, which the frozen recording may not cover.
    private mutating func unfreezeIfOutdated(by newestIncident: Incident, in recording: ClusterLog) {
        let changeAt = recording.repair(after: newestIncident)?.upperBound ?? newestIncident.at
        guard exchange(&lastChangeAt, with: changeAt) != changeAt, frozen?.isAutomatic == true else { return }
        let isNewIncident = frozen?.incident?.at != newestIncident.at
        let isLateRepair = changeAt - newestIncident.at > Incident.repairSpan
        if isNewIncident || isLateRepair { frozen = nil }
    }

    /// Freezes the timeline automatically once the recording extends `FailoverWindow.after` past the incident.
    private mutating func freezeAfterIncident(_ recording: ClusterLog) {
        // A log that is built from polls has no confirms to keep, so it is not frozen.
        guard frozen == nil, !recording.isPolled, let incident = incidentToShow(recording),
            recording.now - incident.at > FailoverWindow.after
        else { return }
        frozen = Frozen(recording: recording, incident: incident, isAutomatic: true)
    }

    /// When the user views the past, an incident is shown for this long after it happened. Soon after that, the
    /// recording no longer has the confirms from the time of the incident.
    private static let incidentLifetime: Milliseconds = 55_000

    /// Updates the panel while the user views an earlier state of the monitor. Nothing is frozen then,
    /// so the incident's age alone decides whether it is shown.
    mutating func updateForPast(_ monitor: MonitorState) {
        let recording = monitor.clusterLog
        frozen = nil
        if !recording.isPolled, let incident = recording.incidents.last {
            hasExpired = recording.now - incident.at > Self.incidentLifetime
        } else {
            hasExpired = false
        }
    }

    // MARK: Time

    /// Freezes a live timeline. If the timeline is frozen or shows an incident, it dismisses the incident and returns
    /// to live data instead. Returns whether the timeline is frozen now.
    mutating func toggleFrozen(_ monitor: MonitorState) -> Bool {
        let isLive = frozen == nil && incidentToShow(monitor.clusterLog) == nil
        guard isLive else {
            dismissedIncidentAt = monitor.clusterLog.incidents.last?.at
            frozen = nil
            return false
        }
        freeze(monitor)
        return true
    }

    private mutating func freeze(_ monitor: MonitorState) {
        frozen = Frozen(recording: monitor.clusterLog, incident: incidentToShow(monitor.clusterLog), isAutomatic: false)
    }

    /// Scrolls the timeline by half its width: back in time if `step` is -1, and forward if it is 1. Returns false,
    /// without scrolling, if nothing was recorded for that time.
    package mutating func step(_ step: Int, _ monitor: MonitorState, width: Int) -> Bool {
        let wasLive = frozen == nil
        if wasLive {
            // A live timeline can only scroll back, and must be frozen to do so.
            guard step < 0, !monitor.clusterLog.isEmpty else { return false }
            freeze(monitor)
        }
        guard let frozenTimeline = frozen else { return false }
        let window = timeline(monitor, width: width).window
        let cellsPerStep = Double(max(1, window.count / 2))
        let newShift = frozenTimeline.shift + window.cell * (Double(step) * cellsPerStep)
        let newWindow = window.moved(by: newShift - frozenTimeline.shift)
        let now = frozenTimeline.recording.now
        let oldestTime = min(now - Self.maxScrollBack, frozenTimeline.incident?.begin ?? now)
        let overlapsRecording = newWindow.start < now && newWindow.end > oldestTime
        guard overlapsRecording else {
            if wasLive { frozen = nil }
            return false
        }
        frozen?.shift = newShift
        frozen?.isAutomatic = false
        return true
    }

    /// How far back the window can be moved without an incident.
    private static let maxScrollBack = Milliseconds(seconds: Double(ClusterTimeline.secondsMax))

    /// Freezes the timeline on an incident that the user has chosen, until the user returns to live data.
    package mutating func show(_ incident: Incident, _ monitor: MonitorState) {
        frozen = Frozen(recording: recording(monitor), incident: incident, isAutomatic: false, showsRepair: false)
    }

    // MARK: Moving

    /// Moves the selection by `step` rows (up if negative) among the queues or the events, whichever has the focus.
    /// `height` is the number of events that fit on the screen.
    package mutating func move(
        by step: Int, _ monitor: MonitorState, events: [FailoverTimeline.EventLine], height: Int
    ) {
        switch part {
        case .queues:
            let rows = rows(monitor)
            guard !rows.isEmpty else { return }
            let selectedID = target(monitor)
            let currentIndex = rows.firstIndex { $0.id == selectedID } ?? 0
            let wantedIndex = currentIndex &+ step
            selection = rows[min(max(0, wantedIndex), rows.count - 1)].id
        case .events:
            guard !events.isEmpty else { return }
            let wantedIndex = selectedIndex(in: events) &+ step
            selectedEvent = events[min(max(0, wantedIndex), events.count - 1)].event
            eventsTop = firstVisibleIndex(of: events, height: height)
        }
    }

    /// The index of the selected event; 0 if none is selected or it is no longer listed.
    package func selectedIndex(in events: [FailoverTimeline.EventLine]) -> Int {
        guard let event = selectedEvent else { return 0 }
        // A later poll may change an event's text, so compare only its time, kind and subject.
        return events.firstIndex {
            ($0.event.at, $0.event.kind) == (event.at, event.kind) && $0.subject == event.subject
        } ?? 0
    }

    /// The index of the first visible event, scrolled so that the selected event is on the screen.
    package func firstVisibleIndex(of events: [FailoverTimeline.EventLine], height: Int) -> Int {
        let selectedIndex = self.selectedIndex(in: events)
        let topWithSelectionAtBottom = selectedIndex - max(0, height - 1)
        let topWithSelectionVisible = max(topWithSelectionAtBottom, min(eventsTop, selectedIndex))
        let topOfLastPage = max(0, events.count - height)
        return min(topWithSelectionVisible, topOfLastPage)
    }

    package mutating func select(_ id: QueueID) { selection = id }

    /// The queue to which actions apply: the selected one, or else the recording's default queue, or else the first
    /// row.
    package func target(_ monitor: MonitorState) -> QueueID? {
        selection ?? timeline(monitor, width: 1).focus ?? rows(monitor).first?.id
    }

    /// The list of watched queues with the selected queue added or removed; nil if no queue is selected, or if adding
    /// it would exceed the maximum.
    func watchListTogglingTarget(_ monitor: MonitorState) -> [QueueID]? {
        guard let id = target(monitor) else { return nil }
        if monitor.watched.contains(id) { return monitor.watched.filter { $0 != id } }
        // Only the queues that the user added count towards the maximum, because the others give up their places.
        guard monitor.watchedByUser.count < ClusterTimeline.watchedMax else { return nil }
        return monitor.watched + [id]
    }
}

extension QueueInfo {
    /// The queue type as the Failover panel shows it; empty if it is unknown.
    var failoverType: String { shownType?.rawValue ?? "" }
}
