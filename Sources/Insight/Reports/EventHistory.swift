import WarrenBasics
import WarrenCluster
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenRecording

/// Derives events from the states of a monitor and keeps the newest ones, for the Events panel and for recordings.
package struct EventHistory: Sendable {
    package static let maxEvents = 5_000
    /// If many problems begin or end at once, or many objects change, only this many are listed individually.
    private static let maxAtOnce = 20

    /// The events, in the order in which they became known.
    package private(set) var events: [LoggedEvent] = []
    /// The events that have not been written to a file yet.
    private var unsaved: [LoggedEvent] = []
    /// The number of the first event. An event keeps its number when others are added or dropped.
    package private(set) var firstNumber = 0
    /// The time of the last monitor state that was observed.
    private var seenAt: Duration?
    /// The timeline events that have already been added, with their texts removed for comparison.
    private var addedTimelineEvents: Set<ClusterTimeline.Event> = []
    /// The revision of the problem log that was last observed.
    private var revision = 0
    /// The number of the last change on the broker that was added.
    private var changeNumber = 0
    /// The highest severity that each open problem has reached.
    private var peakSeverities: [Problem.Key: Problem.Severity] = [:]
    /// The sides of the current network partition as text, such as "mq-1 | mq-2 mq-3"; nil if there is none.
    private var partition: String?

    private let logsStart: Bool

    /// With `logsStart`, the first event says which broker is being watched.
    package init(logsStart: Bool = true) { self.logsStart = logsStart }

    /// Inserts events from earlier runs, or from a recording, before the current events, which keep their numbers.
    package mutating func restore(_ earlier: [LoggedEvent]) {
        events = earlier + events
        firstNumber -= earlier.count
    }

    package mutating func takeUnsaved() -> [LoggedEvent] {
        defer { unsaved = [] }
        return unsaved
    }

    /// Appends events to the history and to the unsaved events. Each keeps only the newest ``maxEvents``.
    package mutating func add(_ new: [LoggedEvent]) {
        guard !new.isEmpty else { return }
        unsaved = (unsaved + new).suffix(Self.maxEvents)
        list(new)
    }

    private mutating func list(_ new: [LoggedEvent]) {
        firstNumber += max(0, events.count + new.count - Self.maxEvents)
        events = (events + new).suffix(Self.maxEvents)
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
        observeCluster(monitor.clusterLog)
        observePartition(monitor.cluster.partition, at: now)
        observeChanges(monitor)
        observeProblems(monitor, at: now)
    }

    /// Adds the events of the cluster's log that have not been added before.
    private mutating func observeCluster(_ log: ClusterLog) {
        // Compare events without their text, because a later answer may repeat an event with more text.
        let keys = log.events.map {
            ClusterTimeline.Event(
                at: $0.at, kind: $0.kind, node: $0.node, queue: $0.queue, state: $0.state, fault: $0.fault)
        }
        var newEvents: [LoggedEvent] = []
        for (key, event) in zip(keys, log.events) where !addedTimelineEvents.contains(key) {
            newEvents.append(
                LoggedEvent(
                    time: log.wallClock(at: event.at), kind: event.loggedKind, level: event.level,
                    subject: event.subject, text: event.words))
        }
        add(newEvents)
        // An empty log does not reset the set, so that the same events are not added again if they reappear.
        if !keys.isEmpty { addedTimelineEvents = Set(keys) }
    }

    private mutating func observePartition(_ newPartition: String?, at now: Double) {
        guard partition != newPartition else { return }
        let endEvent = partition.map {
            LoggedEvent(time: now, kind: .node, level: .good, subject: "cluster", text: "ended: partition: " + $0)
        }
        partition = newPartition
        let startEvent = partition.map {
            LoggedEvent(time: now, kind: .node, level: .critical, subject: "cluster", text: "partition: " + $0)
        }
        add([endEvent, startEvent].compactMap { $0 })
    }

    private mutating func observeChanges(_ monitor: MonitorState) {
        let previousNumber = changeNumber
        changeNumber = monitor.problems.changes.last?.number ?? 0
        guard changeNumber > previousNumber else { return }
        let changes = monitor.problems.changes.filter { $0.number > previousNumber }
        let listed = (changes.filter(\.isRemoval) + changes.filter { !$0.isRemoval }).prefix(Self.maxAtOnce)
        var newEvents = listed.map { change in
            let remarks = [change.vhostToName.map { "vhost \($0)" }, change.wasUnwatched ? "while not watched" : nil]
                .compactMap { $0 }
            return LoggedEvent(
                time: monitor.wallClock + change.seenAt, kind: .change, level: change.isRemoval ? .warning : .plain,
                subject: change.name,
                text: change.text + (remarks.isEmpty ? "" : " (\(remarks.joined(separator: ", ")))"))
        }
        let unlistedCount = changeNumber - previousNumber - listed.count
        if unlistedCount > 0, let time = newEvents.last?.time {
            let text = unlistedCount.counting("more change")
            newEvents.append(LoggedEvent(time: time, kind: .change, level: .plain, subject: "broker", text: text))
        }
        add(newEvents)
    }

    /// Adds an event for each warning or critical problem that has begun, become worse or ended.
    private mutating func observeProblems(_ monitor: MonitorState, at now: Double) {
        let log = monitor.problems
        guard log.revision != revision else { return }
        // The cluster's log already reports nodes and links, and more precisely.
        let openProblems = log.open.filter { $0.severity > .info && ![.nodeDown, .partition].contains($0.kind) }
        var previousSeverities = peakSeverities
        // The run that found it has logged its beginning.
        for problem in openProblems where problem.predatesRun && previousSeverities[problem.key] == nil {
            previousSeverities[problem.key] = problem.severity
        }
        revision = log.revision
        peakSeverities = [:]
        for problem in openProblems {
            peakSeverities[problem.key] = max(problem.severity, previousSeverities[problem.key] ?? .info)
        }
        let newOrWorseProblems = openProblems.filter { $0.severity > (previousSeverities[$0.key] ?? .info) }
        let endedKeys = previousSeverities.keys.filter { peakSeverities[$0] == nil }
        let startEvents = newOrWorseProblems.map { LoggedEvent($0, at: now) }
        let endEvents = endedKeys.compactMap { Self.endEvent(ofProblem: $0, monitor, at: now) }
            .sorted { ($0.subject, $0.text) < ($1.subject, $1.text) }
        addProblemEvents(startEvents + endEvents, at: now)
    }

    /// The event for a problem that has ended, or that is still open but only as `info`. Nil if it is not over.
    private static func endEvent(ofProblem key: Problem.Key, _ monitor: MonitorState, at now: Double) -> LoggedEvent? {
        guard let problem = monitor.problems.end(ofAlarm: key) else { return nil }
        let monitorStart = monitor.wallClock
        var end = LoggedEvent(problem, at: problem.end.map { monitorStart + $0 } ?? now)
        if problem.hasLostQueue {
            end.level = .warning
            end.text = "was down, and is no longer listed"
        } else {
            end.level = .good
            end.text = "ended: " + end.text
        }
        return end
    }

    /// Adds the first ``maxAtOnce`` events, and one that counts the rest.
    private mutating func addProblemEvents(_ newEvents: [LoggedEvent], at now: Double) {
        add(Array(newEvents.prefix(Self.maxAtOnce)))
        guard newEvents.count > Self.maxAtOnce else { return }
        let more = "\((newEvents.count - Self.maxAtOnce).grouped) more problems began or ended"
        add([LoggedEvent(time: now, kind: .problem, level: .warning, subject: "broker", text: more)])
    }
}

extension LoggedEvent {
    /// The event for the beginning of a problem. A problem of the broker as a whole is logged as a console event, and
    /// one of a node or a link as an alarm.
    fileprivate init(_ problem: Problem, at time: Double) {
        let kind: Kind =
            if problem.subject == .broker {
                .console
            } else if problem.kind.isOfCluster {
                .alarm
            } else {
                .problem
            }
        self.init(
            time: time, kind: kind, level: problem.severity == .critical ? .critical : .warning, subject: problem.title,
            text: problem.cause.summary)
    }
}

extension NodeState {
    /// How serious the state is. A planned stop is a warning, because the cluster tolerates one failure fewer
    /// meanwhile.
    package var level: LoggedEvent.Level {
        switch self {
        case .running: .plain
        case .draining, .stopped, .starting, .degraded, .unknown: .warning
        case .minority, .paused, .crashed, .down, .silent, .cutOff, .stray: .critical
        }
    }
}

extension ClusterTimeline.Event {
    /// The kind under which the event is logged: `leader` if it is about a queue, `node` if it is about a node, and
    /// otherwise `console`.
    fileprivate var loggedKind: LoggedEvent.Kind {
        if queue != nil { return .leader }
        return node.isEmpty ? .console : .node
    }

    /// Whether it is a failure, a recovery or neither.
    package var level: LoggedEvent.Level {
        switch kind {
        case .nodeDown: state?.level ?? .critical
        case .minority, .cut, .unavailable, .dataLost, .split: .critical
        case .leaderLost, .mirrorLost, .confined, .drained, .restarted: .warning
        case .nodeServing, .healed, .leaderElected, .promoted, .available, .caughtUp: .good
        case .nodeUp, .joined, .removed: .plain
        case .observed: state?.level ?? .critical
        }
    }
}
