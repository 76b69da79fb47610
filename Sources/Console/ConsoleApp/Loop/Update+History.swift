package import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenRecording
import WarrenReports

/// A moment that the user wants to see, and that only the broker's history on disk can have.
struct HistorySearch: Hashable, Sendable {
    let moment: BrokerHistory.Search
    /// The panel to show it in; nil for the open one.
    var panel: PanelID?
}

/// Going back and forward in time.
extension ConsoleState {
    /// If the user asks for a time that is at most this far outside the stored history, the oldest or the newest state
    /// is shown.
    private static let travelTolerance = Duration.seconds(5)

    /// The time of the data on the screen: now, or an earlier time while the user views the past or a recording.
    package var viewedAt: Duration { playback?.position ?? past.shownTime ?? now }

    /// The time axis for a chart that ends at the time on the screen, with marks for events. If `subject` names an
    /// object, only its own events and those of nodes and alarms are marked.
    package func timeAxis(_ span: ChartSpan, about subject: String?) -> TimeAxis {
        let end = monitor.wallClock + viewedAt / .seconds(1)
        let clock = clock
        let marks = eventsToMark(in: span, endingAt: end, about: subject).map { Self.mark(for: $0, axisEnd: end) }
        let isLive = !showsPast
        return TimeAxis(span: span, marks: marks) { age in
            if age == .zero, isLive { return "now" }
            // Keep HH:MM:SS on a chart of one minute, and HH:MM on a longer one.
            let length = span == .minute ? 8 : 5
            return String(clock.time(end - age / .seconds(1)).prefix(length))
        }
    }

    /// The events that get a mark on a time axis. Good news and events of the console itself get none. `end` is in
    /// seconds since 1970.
    private func eventsToMark(in span: ChartSpan, endingAt end: Double, about subject: String?) -> [LoggedEvent] {
        // Problems that predate the console get no mark, because their real start is unknown.
        let preexistingTitles = Set(verdict.alarms.flatMap(\.problems).filter { !$0.isBeginKnown }.map(\.title))
        return eventHistory.events.filter { event in
            let isInSpan = end - event.time < span.length / .seconds(1) && event.time <= end
            guard isInSpan, event.kind != .console, event.level != .good else { return false }
            if event.kind == .change, event.level == .plain, subject == nil { return false }
            if event.kind == .problem, preexistingTitles.contains(event.subject) { return false }
            let affectsEveryObject = event.kind == .node || event.kind == .alarm
            return subject == nil || event.subject == subject || affectsEveryObject
        }
    }

    /// The sign and colour of an event on a time axis. `end` is in seconds since 1970.
    private static func mark(for event: LoggedEvent, axisEnd end: Double) -> TimeAxis.Mark {
        let severity: Problem.Severity =
            switch event.level {
            case .critical: .critical
            case .warning: .warning
            default: .info
            }
        let sign = severity == .info ? "•" : severity.sign
        return (age: .seconds(end - event.time), sign: sign, role: severity.role)
    }

    /// Stores a new state of the monitor. If the user is viewing an earlier state, the screen keeps showing that
    /// earlier state.
    mutating func receive(_ state: MonitorState) {
        let previousEndpoint = liveMonitor.endpoint
        let previousState = monitor
        past.record(state)
        let showsPresent = past.shownTime == nil
        if showsPresent {
            monitor = state
            // If this state was requested before the user changed the vhost, its lists belong to the old vhost.
            if state.wantedQueues.vhost.exact != pageRequest.vhost.exact { monitor.forgetLists() }
        }
        // A change that was prepared for one endpoint must not be sent to another.
        if state.endpoint != previousEndpoint { cancelDialog(for: state.endpoint) }
        updateRows(hasSameLists: monitor.hasSameLists(as: previousState))
    }

    /// Shows the state of the previous refresh (`step` is -1) or of the next one (`step` is 1).
    mutating func travel(_ step: Int) -> [Effect] {
        if let state = past.step(step, from: monitor) {
            stopAndShow(state)
        } else if settings.history != nil, step < 0 || past.isVisiting {
            let time = monitor.wallTime
            return search(HistorySearch(moment: step < 0 ? .lastBefore(time) : .firstFrom(time.nextUp)))
        } else {
            let noLaterData = playback == nil ? "Already live" : "End of the recording"
            status = .note(step < 0 ? "No older data" : noLaterData)
        }
        return []
    }

    /// Shows the state at `time`, in seconds since 1970, and opens `panel`. With `orLater`, shows the first state at or
    /// after that time.
    mutating func travel(to time: Double, orLater: Bool = false, showing panel: PanelID? = nil) -> [Effect] {
        past.finishPendingMoment()
        let times = past.moments.map(\.state.wallTime)
        let tolerance = Self.travelTolerance / .seconds(1)
        // The history on disk is the better source for a time before this run, however near.
        let start = max(liveMonitor.wallClock, (times.first ?? .infinity) - tolerance)
        if time < start, settings.history != nil {
            // A recording rounds the time of a moment down to a millisecond, but not that of its event.
            return search(HistorySearch(moment: orLater ? .firstFrom(time - 0.002) : .at(time), panel: panel))
        }
        guard let oldestTime = times.first, let newestTime = times.last else { return [] }
        guard time >= start, time <= newestTime + tolerance else {
            status = .note("Data is only available from \(clock.time(oldestTime)) to \(clock.time(newestTime)).")
            return []
        }
        let indexAtOrAfter = orLater ? times.firstIndex { $0 >= time } : nil
        let indexAtOrBefore = times.lastIndex { $0 <= time } ?? 0
        stopAndShow(past.show(indexAtOrAfter ?? indexAtOrBefore, from: monitor))
        return panel.map { show($0) } ?? []
    }

    /// Shows the state at the most recent occurrence of a time of day, given in seconds since local midnight.
    mutating func travel(toTimeOfDay seconds: Int) -> [Effect] {
        let newestTime = past.moments.last?.state.wallTime ?? wallTime
        // `travel(to:)` accepts a time just after the newest state, so the history counts as ending that much later.
        return travel(to: clock.lastMoment(showing: seconds, before: newestTime + Self.travelTolerance / .seconds(1)))
    }

    private mutating func search(_ search: HistorySearch) -> [Effect] {
        pendingSearch = search
        status = .note("Reading the history…")
        return [.search(search)]
    }

    /// Shows the moment that a search has found. One of this run comes from memory instead, which has more of them.
    mutating func finish(_ search: HistorySearch, with find: BrokerHistory.Find?) -> [Effect] {
        guard pendingSearch == search else { return [] }
        pendingSearch = nil
        past.finishPendingMoment()
        if case .firstFrom(let time) = search.moment, let ownStart = past.moments.first?.state.wallTime,
            find?.time ?? .infinity >= ownStart
        {
            return travel(to: max(time, ownStart), orLater: true, showing: search.panel)
        }
        guard let find else {
            status = .note("The history has no data from before that time.")
            return []
        }
        stopAndShow(past.visit(find.past, at: find.index, from: monitor))
        if find.isBeforeGap {
            status = .note(
                "That time was not watched. This is the last state before it; \(keyName(of: .pause)) returns.")
        }
        return search.panel.map { show($0) } ?? []
    }

    /// Shows a state, pauses a replay there, and tells the user which keys move through time.
    private mutating func stopAndShow(_ state: MonitorState) {
        playback = playback.map { Playback(position: state.time, speed: $0.speed, isPlaying: false) }
        let keys = "Press \(keyName(of: .past)) for earlier, \(keyName(of: .future)) for later; \(keyName(of: .pause))"
        let effectOfPauseKey = playback == nil ? " returns to live data" : " plays"
        status = .note(past.shownTime == nil ? "Live again" : keys + effectOfPauseKey)
        show(state)
    }

    /// Puts an earlier or later state of the monitor on the screen.
    mutating func show(_ state: MonitorState) {
        monitor = state
        updateRows()
    }

    /// Switches the screen back to live data. Returns whether it was showing an earlier state.
    mutating func leavePast() -> Bool {
        guard let state = past.leave() else { return false }
        stopAndShow(state)
        return true
    }
}
