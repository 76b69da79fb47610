package import WarrenRecording
import WarrenReports

/// Every change with its clock time: nodes, leaders, alarms, problems and the user's own actions.
package struct EventsPanel: ListPanel, BackgroundPanel {
    package static let title = PanelTitle(tab: "Events", summary: "every change with its time")
    package static let isPerVhost = false
    package static let maxEvents = 1_000
    /// Of the problems that begin or end at once, only so many are listed one by one.
    private static let maxAtOnce = 20

    package static let listing = Listing(
        eventColumns, firstOrder: ListOrder(key: 0, isDescending: true),
        items: { Sample(value: $0[Self.self].numbered).page() }, ref: \.ref,
        objects: { _ in [] },
        unlisted: { _ in nil },
        rows: { entries, state in
            let (clock, nodes) = (state.clock, state.nodeNames)
            return entries.map { entry in
                Row(
                    entry.ref, ListedEvent(event: entry.event, clock: clock, nodes: nodes),
                    words: "\(entry.event.subject): \(entry.event.text)", role: entry.event.level.role)
            }
        })

    /// An event with a name that stays while others come and go.
    fileprivate struct Entry: Sendable, Encodable {
        let number: Int
        let event: LoggedEvent

        var ref: ObjectRef { ObjectRef(.events, ObjectID(vhost: "", name: "\(number)")) }
    }

    /// In the order in which they became known.
    package private(set) var events: [LoggedEvent] = []
    package private(set) var unsaved: [LoggedEvent] = []
    private var dropped = 0
    /// The time of the monitor's last state that was looked at, and the events of its timeline without their texts.
    private var seenAt: Duration?
    private var told: Set<ClusterTimeline.Event> = []
    /// The revision of the log that was looked at, and how bad each of its problems was at worst.
    private var revision = 0
    private var problems: [Problem.Key: Problem.Severity] = [:]
    /// The sides of the cluster's partition.
    private var partition: String?

    /// Newest first.
    private var numbered: [Entry] {
        zip(dropped..., events).map(Entry.init).sorted { ($0.event.time, $0.number) > ($1.event.time, $1.number) }
    }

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

    package static func freshness(_ state: any PanelContext) -> Freshness {
        Freshness(Sample(value: 0, sampledAt: state.viewedAt))
    }

    private static func event(_ ref: ObjectRef?, _ state: any PanelContext) -> LoggedEvent? {
        let own = state[Self.self]
        return ref.flatMap { Int($0.id.name) }.flatMap {
            own.events.indices.contains($0 - own.dropped) ? own.events[$0 - own.dropped] : nil
        }
    }

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let event = event(ref, state) else { return nil }
        var detail = ObjectDetail()
        detail.add("when", state.clock.dayAndTime(event.time, decimals: 1))
        detail.add(event.kind.rawValue, event.subject, event.level.role)
        detail.add("what", event.text)
        detail.add(state.keyName(of: .open), "shows the console at that moment")
        return detail
    }

    package mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]? {
        guard action == .open, let event = Self.event(state.list.target, state) else { return nil }
        // An event is dated back to when it began, and the console showed it a little later.
        return [.travel(to: event.time, in: [.node, .leader].contains(event.kind) ? .failover : .overview)]
    }

    package mutating func afterEvent(_ state: any PanelContext) -> [PanelEffect] {
        let monitor = state.liveMonitor
        guard !state.isReplay, monitor.overview.value != nil || !monitor.cluster.nodes.isEmpty,
            monitor.time != seenAt
        else {
            return []
        }
        let count = dropped + events.count
        if seenAt == nil {
            let text = "started watching \(monitor.capabilities?.productTitle ?? monitor.endpoint)"
            add([LoggedEvent(time: state.wallTime, kind: .console, level: .plain, subject: "console", text: text)])
        }
        seenAt = monitor.time
        observe(monitor.clusterLog)
        observe(monitor)
        return state.panel == .events && dropped + events.count > count ? [.reload(.events)] : []
    }

    private mutating func observe(_ recording: ClusterLog) {
        // A later answer may repeat an event with more text.
        let keys = recording.events.map {
            ClusterTimeline.Event(
                at: $0.at, kind: $0.kind, node: $0.node, queue: $0.queue, state: $0.state, fault: $0.fault)
        }
        add(
            zip(keys, recording.events).filter { !told.contains($0.0) }.map { _, event in
                LoggedEvent(
                    time: recording.wallClock(at: event.at),
                    kind: event.queue != nil ? .leader : event.node.isEmpty ? .console : .node,
                    level: LoggedEvent.Level(rawValue: event.role.rawValue) ?? .plain, subject: event.subject,
                    text: event.words)
            })
        if !keys.isEmpty { told = Set(keys) }
    }

    private mutating func observe(_ monitor: MonitorState) {
        let (log, now) = (monitor.problems, monitor.wallClock + monitor.time / .seconds(1))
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
        let (open, known) = (
            log.open.filter { $0.severity > .info && ![.nodeDown, .partition].contains($0.kind) }, problems
        )
        (revision, problems) = (
            log.revision, Dictionary(open.map { ($0.key, max($0.severity, known[$0.key] ?? .info)) }) { $1 }
        )
        var news = open.filter { known[$0.key] ?? .info < $0.severity }.map { LoggedEvent($0, at: now) }
        for key in known.keys where problems[key] == nil {
            // A problem that another one of its object has replaced has not ended well.
            guard let problem = (log.ended + log.open).last(where: { $0.key == key }), !problem.isSuperseded else {
                continue
            }
            var end = LoggedEvent(problem, at: problem.end.map { monitor.wallClock + $0 } ?? now)
            (end.level, end.text) = (.good, "ended: " + end.text)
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

private struct ListedEvent: Sendable {
    let event: LoggedEvent
    let clock: LocalClock
    let nodes: NodeNames
}

private let eventColumns: [Column<ListedEvent>] = [
    .number("TIME", 16, 0, "month, day and time on this machine's clock", \.event.time)
        .written { $0.clock.dayAndTime($0.event.time, decimals: 1) }.styled(
            .dim),
    .text("KIND", 7, 2, "node, leader, alarm, problem, action or console", \.event.kind.rawValue).field("kind").styled(
        .dim),
    .text("SUBJECT", 20, 1, "the node, queue or other object", \.event.subject).field("subject"),
    .name("EVENT", 30, "what happened", \.event.text).field("name", "what happened").drawn {
        TextWidth.cutEnd($0.nodes.fit($0.event.text, $1), $1)
    },
]

extension LoggedEvent.Level {
    fileprivate var role: ThemeRole {
        switch self {
        case .critical: .critical
        case .warning: .warning
        case .good: .good
        case .plain: .text
        }
    }
}
