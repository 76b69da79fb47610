import WarrenBasics
import WarrenCluster
import WarrenDiagnosis
import WarrenManagementModel
package import WarrenMonitor
package import WarrenRecording

/// Derives events from the states of a monitor and keeps them, for the Events panel and for recordings.
package struct EventHistory: Sendable {
    /// An event with a number that does not change when other events are added or dropped.
    package struct Entry: Sendable, Encodable {
        package let number: Int
        package let event: LoggedEvent
    }

    package static let maxEvents = 5_000
    /// Choosing the events to leave out takes a sort, so this many more go than have to.
    private static let trimmedAtOnce = 500
    /// If many objects change in the same way at once, only this many are listed individually.
    private static let maxChangesAtOnce = 20

    /// In the order in which they became known.
    package private(set) var entries: [Entry] = []
    /// The number that the next event gets.
    package private(set) var nextNumber = 0
    /// The events that have not been written to a file yet.
    private var unsaved: [LoggedEvent] = []
    /// The time of the last monitor state that was observed.
    private var seenAt: Duration?
    /// The timeline events that have already been added, with their texts removed for comparison.
    private var addedTimelineEvents: Set<ClusterTimeline.Event> = []
    /// The number of the last change on the broker that was added.
    private var changeNumber = 0
    private var problems = ProblemEvents()
    /// The sides of the current network partition as text, such as "mq-1 | mq-2 mq-3"; nil if there is none.
    private var partition: String?

    private let logsStart: Bool
    private let vhost: String?

    /// - Parameters:
    ///   - logsStart: Whether the first event says which broker is being watched.
    ///   - vhost: The only vhost whose events are kept; nil for all.
    package init(logsStart: Bool = true, vhost: String? = nil) {
        self.logsStart = logsStart
        self.vhost = vhost
    }

    package var events: [LoggedEvent] { entries.map(\.event) }

    /// One row for each problem, incident and notable change. `monitor` says which are still going on.
    package func digest(endingWith monitor: MonitorState?) -> Digest {
        Digest(events, open: monitor.map { problems.open(in: $0) } ?? [])
    }

    /// Inserts events from earlier runs, or from a recording, before the current events, which keep their numbers.
    package mutating func restore(_ earlier: [LoggedEvent]) {
        let firstNumber = min(0, entries.map(\.number).min() ?? 0) - earlier.count
        entries = zip(firstNumber..., earlier).map(Entry.init) + entries
    }

    package mutating func takeUnsaved() -> [LoggedEvent] { exchange(&unsaved, with: []) }

    /// Appends events to the history and to the unsaved events. Each keeps at most ``maxEvents``.
    package mutating func add(_ new: [LoggedEvent]) {
        unsaved += new
        if unsaved.count > Self.maxEvents,
            let omission = unsaved.trim(to: Self.maxEvents - Self.trimmedAtOnce, event: \.self)
        {
            unsaved.append(omission)
        }
        list(new)
    }

    private mutating func list(_ new: [LoggedEvent]) {
        guard !new.isEmpty else { return }
        entries += zip(nextNumber..., new).map(Entry.init)
        nextNumber += new.count
        if entries.count > Self.maxEvents,
            let omission = entries.trim(to: Self.maxEvents - Self.trimmedAtOnce, event: \.event)
        {
            list([omission])
        }
    }

    /// Adds what has changed since the last state.
    package mutating func observe(_ monitor: MonitorState) {
        guard monitor.hasData, monitor.time != seenAt else { return }
        let now = monitor.wallTime
        if seenAt == nil, logsStart {
            let text = "started watching \(monitor.capabilities?.productTitle ?? monitor.endpoint)"
            add([LoggedEvent(time: now, kind: .console, level: .plain, subject: "console", text: text)])
        }
        if let seenAt, monitor.time - seenAt > monitor.interval + .seconds(HistoryWriter.maxPause) {
            // It is not saved, because the history finds its own gaps, and another run may have watched meanwhile.
            list([LoggedEvent(unwatchedFrom: monitor.wallClock + seenAt / .seconds(1), until: now)])
        }
        seenAt = monitor.time
        observeCluster(monitor)
        observePartition(monitor.cluster.partition, at: now)
        observeChanges(monitor)
        add(problems.observe(monitor, in: vhost))
    }

    private func isWatched(_ vhost: String?) -> Bool {
        self.vhost == nil || vhost == nil || vhost.exact == self.vhost.exact
    }

    /// Adds the events of the cluster's log that have not been added before.
    private mutating func observeCluster(_ monitor: MonitorState) {
        let events = monitor.clusterLog.events
        // Compare events without their text, because a later answer may repeat an event with more text.
        let keys = events.map {
            ClusterTimeline.Event(
                at: $0.at, kind: $0.kind, node: $0.node, queue: $0.queue, state: $0.state, fault: $0.fault)
        }
        let news = zip(keys, events).filter { key, event in !addedTimelineEvents.contains(key) && isWatched(event.vhost)
        }
        add(news.map { _, event in LoggedEvent(event, in: monitor) })
        // An empty log does not reset the set, so that the same events are not added again if they reappear.
        if !keys.isEmpty { addedTimelineEvents = Set(keys) }
    }

    private mutating func observePartition(_ newPartition: String?, at now: Double) {
        guard partition != newPartition else { return }
        func event(_ level: LoggedEvent.Level, _ text: String) -> LoggedEvent {
            let topic = LoggedEvent.Topic(
                .nodeOutage, key: LoggedEvent.Topic.partitionKey, headline: "The cluster was split", since: now,
                until: level == .good ? now : nil)
            return LoggedEvent(time: now, kind: .node, level: level, subject: "cluster", text: text, topic: topic)
        }
        if let partition { add([event(.good, "ended: partition: " + partition)]) }
        if let newPartition { add([event(.critical, "partition: " + newPartition)]) }
        partition = newPartition
    }

    private mutating func observeChanges(_ monitor: MonitorState) {
        let previousNumber = exchange(&changeNumber, with: monitor.problems.changes.last?.number ?? 0)
        guard changeNumber > previousNumber else { return }
        let changes = monitor.problems.changes.filter { $0.number > previousNumber }
        let events = changes.filter { isWatched($0.vhost.isEmpty ? nil : $0.vhost) }.map {
            LoggedEvent($0, in: monitor)
        }
        let alike = Dictionary(grouping: events, by: \.topic?.key)
        for key in events.map(\.topic?.key).uniqued() {
            let listed = Array(alike[key, default: []].prefix(Self.maxChangesAtOnce))
            add(listed)
            addRest(alike[key, default: []].count - listed.count, after: listed.last)
        }
        // The diagnosis keeps only its newest changes, and nothing says which vhost the others were in.
        guard vhost == nil, var last = events.last else { return }
        last.topic = nil
        last.vhost = nil
        addRest(changeNumber - previousNumber - changes.count, after: last)
    }

    /// Adds an event that counts the changes that are not listed.
    private mutating func addRest(_ count: Int, after last: LoggedEvent?) {
        guard count > 0, var rest = last else { return }
        rest.subject = "broker"
        rest.text = count.counting("more change")
        rest.topic?.count = count
        add([rest])
    }
}

extension LoggedEvent {
    fileprivate init(_ change: ObservedChange, in monitor: MonitorState) {
        let time = monitor.wallClock + change.seenAt
        let vhost = change.enclosingVhost.flatMap(monitor.vhostToName)
        let topic = change.headline.map {
            Topic(.change, key: "\($0) \(vhost ?? "")", headline: $0, since: time, until: time)
        }
        self.init(
            time: time, kind: .change, level: change.isRemoval ? .warning : .plain, subject: change.name,
            text: change.text + (change.wasUnwatched ? " (while not watched)" : ""), vhost: vhost, topic: topic)
    }
}

extension MonitorState {
    package var hasSeveralVhosts: Bool { vhosts.value?.count ?? 0 > 1 }

    /// A vhost, unless it goes without saying because the broker has only the default one.
    package func vhostToName(_ vhost: String) -> String? {
        vhost.isEmpty || (vhost == "/" && !hasSeveralVhosts) ? nil : vhost
    }
}
