import WarrenDiagnosis
package import WarrenManagementModel

/// Past samples for charts and sparklines: totals and rates of the overview, of the queues that were on a page or
/// selected, and of other objects. Everything is bounded.
///
/// Rates come from the endpoint. If it provides only counters (the embedded engine), the rates are computed from two
/// samples.
package struct History: Sendable {
    /// The maximum number of samples that are kept of the overview.
    package static let overviewCapacity = 600
    /// The maximum number of samples that are kept of each queue.
    package static let queueCapacity = 120
    /// The maximum number of samples for the one queue whose charts show a full hour, at one sample every 5 s.
    private static let hourCapacity = 720
    /// The maximum number of samples that are kept of each exchange, connection, channel and node.
    package static let objectCapacity = 60
    /// The maximum number of queues with a history: enough for the largest page, plus visible rows that are not on that
    /// page.
    package static let queueLimit = 600

    /// The overview's samples, oldest first.
    package private(set) var overview = Ring<OverviewPoint>(capacity: History.overviewCapacity)
    private var overviewCounters: (time: Duration, stats: MessageStats)?
    /// A counter that increases whenever a sample is added for any queue.
    package private(set) var queueUpdates = 0
    private var queues: [QueueID: QueueHistory] = [:]
    private var queueWithHour: QueueID?
    private var objects: [TrackedObject: Ring<ObjectPoint>] = [:]

    package init() {}

    /// The samples of one queue, oldest first; empty if the queue was never seen or has been removed.
    package func queue(_ id: QueueID) -> Ring<QueuePoint> {
        queues[id]?.points ?? Ring(capacity: History.queueCapacity)
    }

    /// How the ready messages of a queue have changed; nil until its samples span enough time.
    package func trend(of id: QueueID) -> BacklogTrend? { queues[id]?.trend }

    /// The samples of an exchange, connection, channel or node, oldest first; empty if the object was never seen or has
    /// been removed.
    package func object(_ object: TrackedObject) -> Ring<ObjectPoint> {
        objects[object] ?? Ring(capacity: History.objectCapacity)
    }

    /// Adds a point for each object of one kind, and removes the objects of that kind that are no longer listed.
    ///
    /// - Parameters:
    ///   - items: The current list, such as all exchanges. Only the first ``queueLimit`` items are recorded.
    ///   - object: Returns the key under which an item's history is stored.
    ///   - point: Returns an item's current figures.
    ///   - isKind: Whether a stored key is of the same kind as the items. Other kinds are left alone.
    mutating func record<Item>(
        _ items: [Item], as object: (Item) -> TrackedObject, _ point: (Item) -> ObjectPoint,
        isKind: (TrackedObject) -> Bool
    ) {
        let listed = items.prefix(History.queueLimit)
        let listedKeys = Set(listed.map(object))
        objects = objects.filter { !isKind($0.key) || listedKeys.contains($0.key) }
        for item in listed {
            objects[object(item), default: Ring(capacity: History.objectCapacity)].append(point(item))
        }
    }

    /// Fills the gaps in this history with the samples that the broker has kept.
    mutating func record(kept samples: [KeptSample], of subject: ChartSubject, at now: Duration) {
        func fill(_ tracked: TrackedObject) {
            let points = samples.map { tracked.point($0, at: now - $0.age) }
            objects[tracked] = object(tracked).filled(with: points, time: \.time)
        }
        switch subject {
        case .overview:
            overview = overview.filled(with: samples.map { OverviewPoint($0, at: now - $0.age) }, time: \.time)
        case .queue(let id), .queueHour(let id):
            record(kept: samples, ofQueue: id, keepsHour: subject == .queueHour(id), at: now)
        case .exchange(let id): fill(.exchange(id))
        case .connection(let name): fill(.connection(name))
        case .channel(let name): fill(.channel(name))
        case .node(let name): fill(.node(name))
        }
    }

    private mutating func record(kept samples: [KeptSample], ofQueue id: QueueID, keepsHour: Bool, at now: Duration) {
        // Only one queue at a time keeps an hour of samples, so shrink the history of the previous one.
        if keepsHour, queueWithHour != id {
            if let previousID = queueWithHour { queues[previousID]?.resize(to: History.queueCapacity) }
            queueWithHour = id
        }
        queueUpdates += 1
        makeRoom(for: queues[id] == nil ? 1 : 0, keeping: [id])
        if queueWithHour == id { queues[id, default: QueueHistory()].resize(to: History.hourCapacity) }
        queues[id, default: QueueHistory()].record(kept: samples, at: now)
    }

    /// Adds the broker's past counts of ready messages for a listed queue, so that its trend is known from the start.
    mutating func record(past: KeptCounters, of id: QueueID, at now: Duration) {
        guard queues[id] != nil else { return }
        queueUpdates += 1
        queues[id]?.record(pastReady: past.figures["messages_ready"] ?? [], at: now)
    }

    /// Rebuilds a history from a recording, by adding the samples of `state` that `earlier` did not have yet.
    package mutating func replay(_ state: MonitorState, after earlier: MonitorState?) {
        if let (overview, time) = state.overview.news(since: earlier?.overview) { _ = record(overview, at: time) }
        if let (nodes, time) = state.nodes.news(since: earlier?.nodes) { record(nodes: nodes, at: time) }
        if let (page, time) = state.queues.news(since: earlier?.queues) { _ = record(page.items, at: time) }
    }

    package var queueCount: Int { queues.count }

    /// Adds a sample of the overview, and returns the overview with any missing rates computed from its counters.
    mutating func record(_ sample: Overview, at time: Duration) -> Overview {
        var sample = sample
        sample.messageStats.fillRates(since: overviewCounters, at: time)
        overviewCounters = (time, sample.messageStats)
        overview.append(OverviewPoint(sample, at: time))
        return sample
    }

    /// Records the queues of one answer and returns them with their rates filled in. If there is no room, the queues
    /// not seen for the longest time are removed, but never queues of this answer.
    mutating func record(_ samples: [QueueInfo], at time: Duration) -> [QueueInfo] {
        let ids = samples.map(\.id)
        makeRoom(for: ids.count { queues[$0] == nil }, keeping: Set(ids))
        var samples = samples
        for index in samples.indices {
            if let statsWithRates = record(samples[index], at: time, mayReplaceLast: false) {
                samples[index].messageStats = statsWithRates
            }
        }
        return samples
    }

    /// Records the message counts of these queues, for an answer that has no current rates.
    mutating func record(counts samples: [QueueInfo], at time: Duration) {
        queueUpdates += 1
        makeRoom(for: samples.count { queues[$0.id] == nil }, keeping: Set(samples.map(\.id)))
        for sample in samples { queues[sample.id, default: QueueHistory()].record(countsOf: sample, at: time) }
    }

    /// Records the detail of one queue and returns it with its rates filled in. If a list has just added a point for
    /// the queue, the detail replaces that point.
    mutating func record(detail sample: QueueInfo, at time: Duration, isListed: Bool) -> QueueInfo {
        makeRoom(for: queues[sample.id] == nil ? 1 : 0, keeping: [sample.id])
        var sample = sample
        if let statsWithRates = record(sample, at: time, mayReplaceLast: isListed) {
            sample.messageStats = statsWithRates
        }
        return sample
    }

    /// Records a sample, unless the queue is new and there is no room for it. With `mayReplaceLast`, the sample
    /// replaces a point from the same refresh.
    ///
    /// - Returns: The queue's statistics with their missing rates filled in; nil if none were missing.
    private mutating func record(_ sample: QueueInfo, at time: Duration, mayReplaceLast: Bool) -> MessageStats? {
        guard !isFull || queues[sample.id] != nil else { return nil }
        queueUpdates += 1
        return queues[sample.id, default: QueueHistory()].record(sample, at: time, mayReplaceLast: mayReplaceLast)
    }

    private var isFull: Bool { queues.count >= History.queueLimit }

    /// Removes the histories that have gone longest without a sample, so that `newcomers` more queues fit. The queues
    /// in `keptIDs` are never removed.
    private mutating func makeRoom(for newcomers: Int, keeping keptIDs: @autoclosure () -> Set<QueueID>) {
        let excess = queues.count + newcomers - History.queueLimit
        guard excess > 0 else { return }
        let keptIDs = keptIDs()
        let stalestFirst = queues.filter { !keptIDs.contains($0.key) }
            .sorted { ($0.value.lastSeen, $0.key) < ($1.value.lastSeen, $1.key) }
        for (id, _) in stalestFirst.prefix(excess) { queues[id] = nil }
    }
}

private struct QueueHistory: Sendable {
    /// Two samples of a queue that are less than this far apart count as part of the same refresh, and may be merged.
    private static let refreshTime = Duration.milliseconds(2_500)

    private(set) var trend: BacklogTrend?
    private var headroom: Headroom?
    var points = Ring<QueuePoint>(capacity: History.queueCapacity)
    var lastSeen: Duration = .zero
    @Indirect private var counters: (time: Duration, stats: MessageStats)?

    mutating func resize(to capacity: Int) {
        var resized = Ring<QueuePoint>(capacity: capacity)
        for point in points { resized.append(point) }
        points = resized
    }

    /// Adds a point without rates. If the last point is from the same refresh, only its counts are updated, so that it
    /// keeps its rates.
    mutating func record(countsOf sample: QueueInfo, at time: Duration) {
        var point = QueuePoint(sample, at: time)
        point.setRates(nil)
        point.hasOnlyCounts = true
        if var lastPoint = points.last, time - lastPoint.time < Self.refreshTime {
            lastPoint.ready = point.ready
            lastPoint.unacknowledged = point.unacknowledged
            point = lastPoint
        }
        add(point, of: sample, at: time, mayReplaceLast: true)
    }

    /// Adds the broker's own counts of ready messages from the last minute, but only those that are more than one step
    /// older than every point here.
    ///
    /// - Parameter pastReady: Samples that are ``KeptCounters/step`` seconds apart, newest first.
    mutating func record(pastReady: [Int], at now: Duration) {
        guard let oldestPoint = points.first else { return }
        let step = Duration.seconds(KeptCounters.step)
        let stepsPerTrend = Int(Backlog.period) / KeptCounters.step
        // There is one more sample than there are steps between them.
        let pastPoints = pastReady.prefix(stepsPerTrend + 1).enumerated().map { index, ready in
            // The broker's newest sample is between zero and one step old, so assume that it is half a step old.
            var point = QueuePoint(QueueInfo(vhost: "", name: ""), at: now - step * index - step / 2)
            point.ready = Double(ready)
            point.hasOnlyCounts = true
            // These samples say nothing about acks, so they must not lengthen the time without one.
            point.lastAckTime = oldestPoint.time
            return point
        }
        points = points.filled(with: pastPoints.filter { $0.time < oldestPoint.time - step }, time: \.time)
        trend = BacklogTrend(points, headroom: headroom)
    }

    /// Appends a point and recomputes the trend. With `mayReplaceLast`, it replaces the last point instead if that is
    /// from the same refresh.
    private mutating func add(_ point: QueuePoint, of queue: QueueInfo, at time: Duration, mayReplaceLast: Bool) {
        if mayReplaceLast, let last = points.last, time - last.time < Self.refreshTime {
            var point = point
            point.time = last.time
            point.lastAckTime = last.lastAckTime
            points.replaceLast(by: point)
        } else {
            points.record(point)
        }
        lastSeen = time
        let ready = queue.messagesReady ?? 0
        // The delayed retries and pending dead letters that a quorum queue keeps back are not tracked here.
        headroom =
            ready == 0
            ? nil
            : Headroom(QueueRules(queue, on: .unknown), ready: ready, keptBack: 0, readyBytes: queue.messageBytesReady)
        trend = BacklogTrend(points, headroom: headroom)
    }

    /// Merges the samples that the broker has kept into the points.
    mutating func record(kept samples: [KeptSample], at now: Duration) {
        let brokerPoints = samples.map { QueuePoint($0, at: now - $0.age) }
        // The broker's samples have both counts and rates, so they replace the local points that have only counts,
        // except for the newest. LavinMQ's samples have no counts, so nothing is replaced there.
        let brokerCountsStart = brokerPoints.first { $0.ready != nil }?.time ?? now
        var localPoints = Ring<QueuePoint>(capacity: points.capacity)
        for point in points {
            let isReplacedByBroker = point.hasOnlyCounts && point.time >= brokerCountsStart && point != points.last
            if !isReplacedByBroker { localPoints.append(point) }
        }
        points = localPoints.filled(with: brokerPoints, time: \.time)
        trend = BacklogTrend(points, headroom: headroom)
        lastSeen = now
    }

    /// Adds a point, computing any missing rates from the previous counters. Returns the statistics with those rates;
    /// nil if none had to be computed.
    mutating func record(_ sample: QueueInfo, at time: Duration, mayReplaceLast: Bool) -> MessageStats? {
        var stats = sample.messageStats
        stats?.fillRates(since: counters, at: time)
        if let stats { counters = (time, stats) }
        var point = QueuePoint(sample, at: time)
        point.setRates(stats)
        add(point, of: sample, at: time, mayReplaceLast: mayReplaceLast)
        return stats == sample.messageStats ? nil : stats
    }
}
