import WarrenDiagnosis
import WarrenDrillModel
package import WarrenManagementModel
package import WarrenMonitor

/// A state of the monitor without what the moments before it can tell: history and timeline.
package struct Moment: Sendable {
    /// Its page of queues has no items.
    @Indirect package var state: MonitorState
    var queues: [QueueRecord]
    /// What the timeline has gained since the moment before.
    package var timeline: ClusterTimeline

    /// Its memory in bytes, roughly, without the shapes of queues that it shares with the moment before.
    package func size(after earlier: Moment?) -> Int {
        let shared = Set((earlier?.queues ?? []).map { ObjectIdentifier($0.shape) })
        let records = queues.reduce(0) { sum, queue in
            sum + 48 + queue.figures.count * 16 + (shared.contains(ObjectIdentifier(queue.shape)) ? 0 : 2_000)
        }
        let confirms = timeline.queues.reduce(0) { $0 + $1.confirms.count * 8 }
        return 4_000 + state.rowCount * 600 + state.problems.open.count * 1_000 + timeline.events.count * 250 + confirms
            + records
    }
}

/// Earlier states of the monitor, to look back at, to save and to replay.
package struct StateHistory: Sendable {
    /// Above this many bytes, moments are dropped: the older, the more of them, and those around an event last.
    package static let maxSize = 8 << 20
    /// The charts of a moment show this much of the time before it.
    private static let chartTime = Duration.seconds(70)

    /// Oldest first.
    package private(set) var moments: [Moment] = []
    /// The newest state, while further answers of the same refresh may join it.
    @Indirect private var open: MonitorState?
    /// The timeline at the last moment.
    private var recording = ClusterLog()
    /// The queues at the last moment.
    private var lastQueues: [QueueInfo]?
    /// The time of the state on the screen; nil while the screen shows the present.
    package private(set) var shownTime: Duration?
    /// The newest state, while an older one is on the screen. A replay has none.
    @Indirect package private(set) var present: MonitorState?

    package init(_ moments: [Moment] = []) { self.moments = moments }

    /// Takes a new state. It begins a moment with each refresh and each change of the cluster, and each second while
    /// the lists are old or a probe runs.
    package mutating func record(_ state: MonitorState) {
        if shownTime != nil { present = state }
        guard state.overview.sampledAt != nil || !state.cluster.nodes.isEmpty else { return }
        let last = open ?? moments.last?.state
        let isChange =
            last.map { $0.cluster.nodes != state.cluster.nodes || $0.status != state.status } == true
            || state.clusterLog.events.last != (open?.clusterLog ?? recording).events.last
        let isBusy = state.cluster.hasHangingLists || state.probe?.hasEnded == false
        if isChange || last?.overview.sampledAt != state.overview.sampledAt { close() }
        open = state
        if isChange || isBusy && state.time - (moments.last?.state.time ?? .zero) >= .seconds(1) { close() }
    }

    /// Ends the newest moment.
    package mutating func close() {
        guard var state = open.take() else { return }
        let timeline = state.clusterLog.excerpt(since: recording)
        let items = state.queues.value?.items ?? []
        let earlier = moments.last?.queues ?? []
        let queues = items == lastQueues ? earlier : QueueRecord.all(of: items, after: earlier)
        lastQueues = items
        recording = state.clusterLog
        state.history = History()
        state.clusterLog = ClusterLog()
        state.timeline.value = nil
        (state.clusterLog.precision, state.clusterLog.cluster) = (recording.precision, recording.cluster)
        state.queues.value?.items = []
        // The page stays, so the counts of all other queues need not.
        state.counted?.counts.entries = []
        // Only a file that is being written needs them, and it is at most two moments behind.
        if moments.count > 2 { moments[moments.count - 3].state.signals = [] }
        moments.append(Moment(state: state, queues: queues, timeline: timeline))
        size += size(at: moments.count - 1)
        while size > Self.maxSize, moments.count > 4 { dropOne() }
    }

    private var size = 0

    private func size(at place: Int) -> Int { moments[place].size(after: moments[..<place].last) }

    /// Drops the moment that leaves the smallest gap for its age. The next one takes over its events.
    private mutating func dropOne() {
        let now = moments[moments.count - 1].state.time
        var eventAt: Duration?
        var least = (place: 0, cost: Double.infinity)
        for place in 1..<moments.count - 2 {
            let time = moments[place].state.time
            if !moments[place].timeline.events.isEmpty { eventAt = time }
            let isNearEvent =
                eventAt.map { time - $0 < .seconds(10) } == true || !moments[place + 1].timeline.events.isEmpty
            let gap = moments[place + 1].state.time - moments[place - 1].state.time
            let cost = gap / max(now - time, .seconds(1)) * (isNearEvent ? 100 : 1)
            if cost < least.cost { least = (place, cost) }
        }
        size -= size(at: least.place) + size(at: least.place + 1)
        let dropped = moments.remove(at: least.place)
        moments[least.place].timeline.events = (dropped.timeline.events + moments[least.place].timeline.events).suffix(
            400)
        size += size(at: least.place)
    }

    /// The last moment up to a time, or else the first.
    package func place(at time: Duration) -> Int { moments.lastIndex { $0.state.time <= time } ?? 0 }

    /// The whole state of a moment.
    package func state(at place: Int) -> MonitorState {
        let start = moments[place].state.time - Self.chartTime
        var history = History()
        var recording = ClusterLog()
        var events: [ClusterTimeline.Event] = []
        var state: MonitorState?
        for (index, moment) in moments[...place].enumerated() {
            events += moment.timeline.events
            guard index + History.overviewCapacity > place else { continue }
            var next = moment.state
            if next.time >= start, index == place || next.queues.sampledAt != state?.queues.sampledAt {
                next.queues.value?.items = QueueRecord.queues(of: moment.queues)
                if let (page, time) = next.exchanges.news(since: state?.exchanges) {
                    history.record(exchanges: page.items, at: time)
                }
            }
            if next.time >= start {
                var timeline = moment.timeline
                // Of an event that was told twice, the later text is the whole one.
                timeline.events = index == place ? events : []
                recording.merge(timeline, isPolled: !next.recordsTimeline)
            }
            history.replay(next, after: state)
            state = next
        }
        var whole = state ?? moments[place].state
        recording.precision = whole.clusterLog.precision
        recording.cluster = whole.cluster
        whole.history = history
        whole.clusterLog = recording
        return whole
    }

    /// Goes to a moment, and returns its state. `now` is the state to come back to.
    package mutating func show(_ place: Int, from now: MonitorState?) -> MonitorState {
        if shownTime == nil { present = now }
        shownTime = moments[place].state.time
        return state(at: place)
    }

    /// Goes some moments back or forward. Returns the state to show, or nil if there is none in that direction. Going
    /// forward from the last moment leads to the present, if there is one.
    package mutating func step(_ step: Int, from now: MonitorState) -> MonitorState? {
        let newest = open == nil ? moments.count - 1 : moments.count
        let place = (shownTime.map(place(at:)) ?? newest) + step
        if place >= newest, present != nil { return leave() }
        return moments.indices.contains(place) ? show(place, from: now) : nil
    }

    /// Returns to the present. The result is the newest state; nil if the screen shows it already, or in a replay.
    package mutating func leave() -> MonitorState? {
        if present != nil { shownTime = nil }
        return present.take()
    }
}
