import WarrenCluster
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
        static let flowStep = 150
        static let queue = 48
        static let figure = 16
        static let shape = 2_000
    }

    /// The monitor's state, with the items of its page of queues moved to `queues`.
    @Indirect package var state: MonitorState
    var queues: [CompactQueue]
    /// What the timeline has gained since the moment before.
    package var timeline: ClusterTimeline
    /// What has become known of the watched queues' traffic since the moment before.
    var flows: [QueueFlow] = []

    /// The moment's approximate size in bytes, not counting the queue shapes that it shares with the previous moment.
    package func size(after earlier: Moment?) -> Int {
        let sharedShapes = Set((earlier?.queues ?? []).map { ObjectIdentifier($0.shape) })
        let queueBytes = queues.reduce(0) { sum, queue in
            let shapeBytes = sharedShapes.contains(ObjectIdentifier(queue.shape)) ? 0 : Bytes.shape
            return sum + Bytes.queue + queue.figures.count * Bytes.figure + shapeBytes
        }
        let confirmBytes = timeline.queues.reduce(0) { $0 + $1.confirms.count * Bytes.confirmBucket }
        let stateBytes = Bytes.base + state.rowCount * Bytes.row + state.problems.open.count * Bytes.problem
        let ageBytes = (state.problems.ages?.capacity ?? 0) * MemoryLayout<(QueueID, MessageAge)>.stride
        let flowBytes = flows.reduce(0) { $0 + $1.samples.count * Bytes.flowStep }
        return stateBytes + ageBytes + flowBytes + timeline.events.count * Bytes.event + confirmBytes + queueBytes
    }
}

/// Earlier states of the monitor, to look back at, to save and to replay.
///
/// ``RecordingLine`` defines what a recording has.
package struct StateHistory: Sendable {
    /// Above this many bytes, moments are dropped. Older ones are thinned out more, and those around an event are kept
    /// longest.
    package static let maxSize = 8 << 20
    /// The charts of a moment show this much of the time before it.
    private static let chartTime = Duration.seconds(70)
    /// The time between two moments while the broker's lists hang or a probe runs.
    private static let busyInterval = Duration.seconds(1)
    /// The minimum number of moments that are kept, even if they exceed ``maxSize``.
    private static let minMoments = 4
    /// A moment counts as near an event for this long after it.
    private static let eventReach = Duration.seconds(10)
    /// When a moment must be dropped, one near an event counts as this many times as valuable as any other.
    private static let eventWeight = 100.0
    /// A moment keeps at most this many events, including those that it takes over from dropped moments.
    private static let maxEventsPerMoment = 400

    /// Oldest first.
    package private(set) var moments: [Moment] = []
    /// The newest state. It has not become a moment yet, because more answers of the same refresh may follow.
    @Indirect private var pendingState: MonitorState?
    private var maker = MomentMaker()
    /// The moments from a ``BrokerHistory`` of which one is on the screen; nil if none is. They have their own clock.
    private var visitedMoments: [Moment]?
    /// The time of the state on the screen; nil while the screen shows the present.
    package private(set) var shownTime: Duration?
    /// The newest state, while an older one is on the screen. A replay has none.
    @Indirect package private(set) var present: MonitorState?

    package init(_ moments: [Moment] = []) { self.moments = moments }

    /// Records a new state. Of the states of one refresh, only the last becomes a moment. A change of the cluster
    /// becomes a moment at once, and so does one state each second while lists hang or a probe runs.
    package mutating func record(_ state: MonitorState) {
        let isShowingPast = shownTime != nil
        if isShowingPast { present = state }
        guard state.hasData else { return }
        let previousState = pendingState ?? moments.last?.state
        let hasClusterChanged = previousState.map(state.hasOtherCluster) == true
        let hasNewEvent = state.clusterLog.events.last != (pendingState?.clusterLog ?? maker.lastClusterLog).events.last
        let isChange = hasClusterChanged || hasNewEvent
        let isNewRefresh = previousState?.overview.sampledAt != state.overview.sampledAt
        let isBusy = state.cluster.hasHangingLists || state.probe?.hasEnded == false
        // The pending state is the last one before this change or refresh, so keep it before it is replaced.
        if isChange || isNewRefresh { finishPendingMoment() }
        pendingState = state
        let isDue = isBusy && state.time - (moments.last?.state.time ?? .zero) >= Self.busyInterval
        if isChange || isDue { finishPendingMoment() }
    }

    /// Turns the newest recorded state into a moment, if it is not one yet. Then drops moments until the history fits
    /// in ``maxSize``.
    package mutating func finishPendingMoment() {
        guard let state = pendingState.take() else { return }
        // Only the new moment and the two before it keep their signals, which are the answers of individual nodes. Only
        // a recording in progress reads them, and it is at most two moments behind.
        if moments.count > 2 { moments[moments.count - 3].state.signals = [] }
        moments.append(maker.moment(of: state))
        totalSize += size(at: moments.count - 1)
        while totalSize > Self.maxSize, moments.count > Self.minMoments { dropLeastUsefulMoment() }
    }

    /// The approximate size of all moments in bytes.
    private var totalSize = 0

    private func size(at index: Int) -> Int { moments[index].size(after: moments[..<index].last) }

    /// Drops the moment that will be missed least. The next moment takes over its events, and the traffic that the
    /// monitor still keeps.
    private mutating func dropLeastUsefulMoment() {
        let index = indexOfLeastUsefulMoment()
        // The size of the next moment changes too, because it depends on the moment before it.
        totalSize -= size(at: index) + size(at: index + 1)
        let droppedMoment = moments.remove(at: index)
        let events = droppedMoment.timeline.events + moments[index].timeline.events
        moments[index].timeline.events = events.suffix(Self.maxEventsPerMoment)
        var flows = droppedMoment.flows.keepingSteps { maker.lastClusterLog.flows[queue: $0.id]?.samples[$1] != nil }
        flows.merge(moments[index].flows)
        moments[index].flows = flows
        totalSize += size(at: index)
    }

    /// Finds the moment whose removal leaves the smallest gap in time relative to its age. A gap near an event counts
    /// as larger.
    private func indexOfLeastUsefulMoment() -> Int {
        let now = moments[moments.count - 1].state.time
        var lastEventTime: Duration?
        var best = (index: 0, relativeGap: Double.infinity)
        // The first moment and the last two are always kept.
        for index in 1..<moments.count - 2 {
            let time = moments[index].state.time
            if !moments[index].timeline.events.isEmpty { lastEventTime = time }
            let followsEvent = if let lastEventTime { time - lastEventTime < Self.eventReach } else { false }
            let precedesEvent = !moments[index + 1].timeline.events.isEmpty
            let isNearEvent = followsEvent || precedesEvent
            let gap = moments[index + 1].state.time - moments[index - 1].state.time
            let age = max(now - time, .seconds(1))
            let relativeGap = gap / age * (isNearEvent ? Self.eventWeight : 1)
            if relativeGap < best.relativeGap { best = (index, relativeGap) }
        }
        return best.index
    }

    /// The index of the last moment at or before `time`, or 0 if there is none.
    package func place(at time: Duration) -> Int { moments.lastIndex { $0.state.time <= time } ?? 0 }

    /// Rebuilds the full state of the moment at an index. Its charts and its cluster log are not stored, so they are
    /// rebuilt by replaying the moments that lead up to it.
    package func state(at targetIndex: Int) -> MonitorState {
        let chartStart = moments[targetIndex].state.time - Self.chartTime
        var history = History()
        var clusterLog = ClusterLog()
        var events: [ClusterTimeline.Event] = []
        var previousState: MonitorState?
        for (index, moment) in moments[...targetIndex].enumerated() {
            events += moment.timeline.events
            let momentsUntilTarget = targetIndex - index
            let fitsInHistory = momentsUntilTarget < History.overviewCapacity
            guard fitsInHistory else { continue }
            var currentState = moment.state
            // Expanding the queues is costly, so do it only where the charts or the returned state need them.
            let isInChartTime = currentState.time >= chartStart
            let hasNewQueueList = currentState.queues.sampledAt != previousState?.queues.sampledAt
            let needsQueues = index == targetIndex || hasNewQueueList
            if isInChartTime, needsQueues {
                currentState.queues.value?.items = CompactQueue.expanding(moment.queues)
                if let (page, time) = currentState.exchanges.news(since: previousState?.exchanges) {
                    history.record(exchanges: page.items, at: time)
                }
            }
            if isInChartTime {
                var timeline = moment.timeline
                // Hold back all events until the target moment and merge them in one step. If an event was reported
                // twice, its later and more complete text is then the one that is kept.
                timeline.events = index == targetIndex ? events : []
                // If the broker records no timeline, the monitor has built this one by polling.
                clusterLog.merge(timeline, isPolled: !currentState.recordsTimeline)
            }
            history.replay(currentState, after: previousState)
            previousState = currentState
        }
        // The last state that the loop has replayed is the target's.
        var fullState = previousState ?? moments[targetIndex].state
        clusterLog.precision = fullState.clusterLog.precision
        clusterLog.cluster = fullState.cluster
        for moment in moments[...targetIndex] { clusterLog.flows.merge(moment.flows) }
        fullState.history = history
        fullState.clusterLog = clusterLog
        return fullState
    }

    /// Makes the moment at `index` the one on the screen, and returns its state. `liveState` is restored
    /// when the user returns to the present.
    package mutating func show(_ index: Int, from liveState: MonitorState?) -> MonitorState {
        if shownTime == nil { present = liveState }
        shownTime = moments[index].state.time
        visitedMoments = nil
        return state(at: index)
    }

    /// Whether the moment on the screen is not one of ``moments``, because it came from ``visit(_:at:from:)``.
    package var isVisiting: Bool { visitedMoments != nil }

    /// Like ``show(_:from:)``, for a moment of another history.
    package mutating func visit(_ other: StateHistory, at index: Int, from liveState: MonitorState) -> MonitorState {
        if shownTime == nil { present = liveState }
        shownTime = other.moments[index].state.time
        visitedMoments = other.moments
        return other.state(at: index)
    }

    /// Moves `step` moments forward, or back if it is negative. Returns the state to show, or nil if there is none in
    /// that direction. Going forward from the last moment leads to the present, if there is one.
    package mutating func step(_ step: Int, from liveState: MonitorState) -> MonitorState? {
        if let visited = visitedMoments.map(StateHistory.init), let shownTime {
            let index = visited.place(at: shownTime) + step
            return visited.moments.indices.contains(index) ? visit(visited, at: index, from: liveState) : nil
        }
        // The present is the last moment, unless a newer state is still pending.
        let presentIndex = pendingState == nil ? moments.count - 1 : moments.count
        let shownIndex = shownTime.map(place(at:)) ?? presentIndex
        let targetIndex = shownIndex + step
        let canReturnToPresent = present != nil
        if targetIndex >= presentIndex, canReturnToPresent { return leave() }
        return moments.indices.contains(targetIndex) ? show(targetIndex, from: liveState) : nil
    }

    /// Returns to the present. The result is the newest state; nil if the screen shows it already, or in a replay.
    package mutating func leave() -> MonitorState? {
        if present != nil { shownTime = nil }
        visitedMoments = nil
        return present.take()
    }
}
