import WarrenBasics
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenRecording

/// Turns the states of a monitor into events, and keeps the newest: what the Events panel lists and a recording holds.
package struct EventHistory: Sendable {
    package static let maxEvents = 1_000
    /// Of the problems that begin or end at once, only so many are listed one by one.
    private static let maxAtOnce = 20

    /// In the order in which they became known.
    package private(set) var events: [LoggedEvent] = []
    /// Those that are not in a file yet.
    private var unsaved: [LoggedEvent] = []
    /// How many of the oldest events were dropped to make room.
    package private(set) var dropped = 0
    /// The time of the monitor's last state that was looked at, and the events of its timeline without their texts.
    private var seenAt: Duration?
    private var told: Set<ClusterTimeline.Event> = []
    /// The revision of the log that was looked at, and how bad each of its problems was at worst.
    private var revision = 0
    private var problems: [Problem.Key: Problem.Severity] = [:]
    /// The sides of the cluster's partition.
    private var partition: String?

    package init() {}

    /// Takes the events of earlier consoles, or of a recording.
    package mutating func restore(_ earlier: [LoggedEvent]) { events = earlier + events }

    package mutating func takeUnsaved() -> [LoggedEvent] {
        defer { unsaved = [] }
        return unsaved
    }

    package mutating func add(_ new: [LoggedEvent]) {
        unsaved = (unsaved + new).suffix(Self.maxEvents)
        dropped += max(0, events.count + new.count - Self.maxEvents)
        events = (events + new).suffix(Self.maxEvents)
    }

    /// Adds what has changed since the last state. The first event says which broker is being watched.
    package mutating func observe(_ monitor: MonitorState) {
        guard monitor.overview.value != nil || !monitor.cluster.nodes.isEmpty, monitor.time != seenAt else { return }
        let now = monitor.wallClock + monitor.time / .seconds(1)
        if seenAt == nil {
            let text = "started watching \(monitor.capabilities?.productTitle ?? monitor.endpoint)"
            add([LoggedEvent(time: now, kind: .console, level: .plain, subject: "console", text: text)])
        }
        seenAt = monitor.time
        observeCluster(monitor.clusterLog)
        observeProblems(monitor, at: now)
    }

    private mutating func observeCluster(_ log: ClusterLog) {
        // A later answer may repeat an event with more text.
        let keys = log.events.map {
            ClusterTimeline.Event(
                at: $0.at, kind: $0.kind, node: $0.node, queue: $0.queue, state: $0.state, fault: $0.fault)
        }
        add(
            zip(keys, log.events).filter { !told.contains($0.0) }.map { _, event in
                LoggedEvent(
                    time: log.wallClock(at: event.at),
                    kind: event.queue != nil ? .leader : event.node.isEmpty ? .console : .node,
                    level: event.level, subject: event.subject,
                    text: event.words)
            })
        if !keys.isEmpty { told = Set(keys) }
    }

    private mutating func observeProblems(_ monitor: MonitorState, at now: Double) {
        let log = monitor.problems
        if partition != monitor.cluster.partition {
            let ended = partition.map {
                LoggedEvent(time: now, kind: .node, level: .good, subject: "cluster", text: "ended: partition: " + $0)
            }
            partition = monitor.cluster.partition
            let begun = partition.map {
                LoggedEvent(time: now, kind: .node, level: .critical, subject: "cluster", text: "partition: " + $0)
            }
            add([ended, begun].compactMap { $0 })
        }
        guard log.revision != revision else { return }
        // The log of the cluster tells of nodes and links, and more exactly.
        let open = log.open.filter { $0.severity > .info && ![.nodeDown, .partition].contains($0.kind) }
        let known = problems
        revision = log.revision
        problems = Dictionary(open.map { ($0.key, max($0.severity, known[$0.key] ?? .info)) }) { $1 }
        var news = open.filter { known[$0.key] ?? .info < $0.severity }.map { LoggedEvent($0, at: now) }
        for key in known.keys where problems[key] == nil {
            // A problem that another one of its object has replaced has not ended well.
            guard let problem = (log.ended + log.open).last(where: { $0.key == key }), !problem.isSuperseded else {
                continue
            }
            var end = LoggedEvent(problem, at: problem.end.map { monitor.wallClock + $0 } ?? now)
            (end.level, end.text) =
                problem.hasLostQueue ? (.warning, "was down, and is no longer listed") : (.good, "ended: " + end.text)
            news.append(end)
        }
        add(Array(news.prefix(Self.maxAtOnce)))
        guard news.count > Self.maxAtOnce else { return }
        let more = "\((news.count - Self.maxAtOnce).grouped) more problems began or ended"
        add([LoggedEvent(time: now, kind: .problem, level: .warning, subject: "broker", text: more)])
    }
}

extension LoggedEvent {
    fileprivate init(_ problem: Problem, at time: Double) {
        let kind: Kind = problem.subject == .broker ? .console : problem.kind.isOfCluster ? .alarm : .problem
        self.init(
            time: time, kind: kind, level: problem.severity == .critical ? .critical : .warning, subject: problem.title,
            text: problem.cause.summary)
    }
}

extension NodeState {
    /// A planned absence is no failure, but the cluster can bear one failure less meanwhile.
    package var level: LoggedEvent.Level {
        switch self {
        case .running: .plain
        case .draining, .stopped, .starting, .degraded, .unknown: .warning
        case .minority, .paused, .crashed, .down, .silent, .cutOff, .stray: .critical
        }
    }
}

extension ClusterTimeline.Event {
    /// Whether it is a failure, a recovery or neither.
    package var level: LoggedEvent.Level {
        switch kind {
        case .nodeDown: state?.level ?? .critical
        case .minority, .cut, .unavailable, .dataLost, .split: .critical
        case .leaderLost, .mirrorLost, .drained, .restarted: .warning
        case .nodeServing, .healed, .leaderElected, .promoted, .available, .caughtUp: .good
        case .nodeUp, .joined, .removed: .plain
        case .observed: state?.level ?? .critical
        }
    }
}
