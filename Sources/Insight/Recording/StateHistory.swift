import WarrenDiagnosis
import WarrenDrillModel
package import WarrenManagementModel
package import WarrenMonitor

/// A state of the monitor without its history and timeline, which can be rebuilt from the earlier moments.
package struct Moment: Sendable {
    /// Rough sizes in bytes of the parts of a moment.
    private enum Bytes {
        static let base = 4_000
        static let row = 600
        static let problem = 1_000
        static let event = 250
        static let confirmBucket = 8
        static let queue = 48
        static let figure = 16
        static let shape = 2_000
    }

    /// The monitor's state, with the items of its page of queues moved to `queues`.
    @Indirect package var state: MonitorState
    var queues: [CompactQueue]
    /// What the timeline has gained since the moment before.
    package var timeline: ClusterTimeline

    /// The moment's approximate size in bytes, not counting the queue shapes that it shares with the previous moment.
    package func size(after earlier: Moment?) -> Int {
        let shared = Set((earlier?.queues ?? []).map { ObjectIdentifier($0.shape) })
        let queueBytes = queues.reduce(0) { sum, queue in
            let shapeBytes = shared.contains(ObjectIdentifier(queue.shape)) ? 0 : Bytes.shape
            return sum + Bytes.queue + queue.figures.count * Bytes.figure + shapeBytes
        }
        let confirmBytes = timeline.queues.reduce(0) { $0 + $1.confirms.count * Bytes.confirmBucket }
        let stateBytes = Bytes.base + state.rowCount * Bytes.row + state.problems.open.count * Bytes.problem
        return stateBytes + timeline.events.count * Bytes.event + confirmBytes + queueBytes
    }
}

/// Earlier states of the monitor, to look back at, to save and to replay.
package struct StateHistory: Sendable {
    /// Above this many bytes, moments are dropped. Older ones are thinned out more, and those around an event are kept
    /// longest.
    package static let maxSize = 8 << 20
    /// The charts of a moment show this much of the time before it.
    private static let chartTime = Duration.seconds(70)
    /// The time between two moments while lists are stalled or a probe runs.
    private static let busyInterval = Duration.seconds(1)
    /// This many moments are kept whatever their size.
    private static let minMoments = 4
    /// A moment counts as near an event for this long after it.
    private static let eventReach = Duration.seconds(10)
    /// Dropping a moment near an event costs this many times as much as dropping another.
    private static let eventWeight = 100.0
    /// A moment keeps at most this many events, including those that it takes over from dropped moments.
    private static let maxEventsPerMoment = 400

    /// Oldest first.
    package private(set) var moments: [Moment] = []
    /// The newest state. It has not become a moment yet, because more answers of the same refresh may follow.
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

    /// Records a new state. Each refresh and each change of the cluster starts a new moment, and so does each second
    /// while lists are stalled or a probe runs.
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
        let isDue = isBusy && state.time - (moments.last?.state.time ?? .zero) >= Self.busyInterval
        if isChange || isDue { close() }
    }

    /// Turns the newest recorded state into a moment, if it is not one yet.
    package mutating func close() {
        guard var state = open.take() else { return }
        let timeline = state.clusterLog.excerpt(since: recording)
        let items = state.queues.value?.items ?? []
        let earlier = moments.last?.queues ?? []
        let queues = items == lastQueues ? earlier : CompactQueue.all(of: items, after: earlier)
        lastQueues = items
        recording = state.clusterLog
        state.history = History()
        state.clusterLog = ClusterLog()
        state.timeline.value = nil
        state.clusterLog.precision = recording.precision
        state.clusterLog.cluster = recording.cluster
        state.queues.value?.items = []
        // The page is kept, so the counts of all other queues are not needed.
        state.counted?.counts.entries = []
        // Drop old signals. Only a recording in progress needs them, and it is at most two moments behind.
        if moments.count > 2 { moments[moments.count - 3].state.signals = [] }
        moments.append(Moment(state: state, queues: queues, timeline: timeline))
        size += size(at: moments.count - 1)
        while size > Self.maxSize, moments.count > Self.minMoments { dropOne() }
    }

    private var size = 0

    private func size(at place: Int) -> Int { moments[place].size(after: moments[..<place].last) }

    /// Drops the moment whose removal leaves the smallest gap in time relative to its age. The next moment takes over
    /// its events.
    private mutating func dropOne() {
        let now = moments[moments.count - 1].state.time
        var eventAt: Duration?
        var cheapest = (place: 0, cost: Double.infinity)
        for place in 1..<moments.count - 2 {
            let time = moments[place].state.time
            if !moments[place].timeline.events.isEmpty { eventAt = time }
            let isNearEvent =
                eventAt.map { time - $0 < Self.eventReach } == true || !moments[place + 1].timeline.events.isEmpty
            let gap = moments[place + 1].state.time - moments[place - 1].state.time
            let cost = gap / max(now - time, .seconds(1)) * (isNearEvent ? Self.eventWeight : 1)
            if cost < cheapest.cost { cheapest = (place, cost) }
        }
        size -= size(at: cheapest.place) + size(at: cheapest.place + 1)
        let dropped = moments.remove(at: cheapest.place)
        let events = dropped.timeline.events + moments[cheapest.place].timeline.events
        moments[cheapest.place].timeline.events = events.suffix(Self.maxEventsPerMoment)
        size += size(at: cheapest.place)
    }

    /// The index of the last moment at or before `time`, or 0 if there is none.
    package func place(at time: Duration) -> Int { moments.lastIndex { $0.state.time <= time } ?? 0 }

    /// Rebuilds the full state of the moment at an index, including its history and cluster log.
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
                next.queues.value?.items = CompactQueue.queues(of: moment.queues)
                if let (page, time) = next.exchanges.news(since: state?.exchanges) {
                    history.record(exchanges: page.items, at: time)
                }
            }
            if next.time >= start {
                var timeline = moment.timeline
                // If an event was reported twice, the later text is the complete one.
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
