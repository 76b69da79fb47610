import WarrenBasics
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenRecording

/// Turns the problems of successive states into events: when one begins, gets worse, stops losing messages, or ends.
struct ProblemEvents: Sendable {
    private typealias Topic = LoggedEvent.Topic

    /// The worst that was seen of the problems of one row in the digest.
    private struct Course: Sendable {
        var worst: Problem
        let since: Double
        var lost = 0.0
        var how: String?
        var seenAt: Double
    }

    /// The revision of the problem log that was last observed.
    private var revision = 0
    /// Each open alarm as it was last seen, with the highest severity that it has reached.
    private var alarms: [Problem.Key: (problem: Problem, peak: Problem.Severity)] = [:]
    private var courses: [String: Course] = [:]

    mutating func observe(_ monitor: MonitorState, in vhost: String?) -> [LoggedEvent] {
        guard exchange(&revision, with: monitor.problems.revision) != monitor.problems.revision else { return [] }
        // The cluster's log already reports nodes and links, and more precisely.
        let open = monitor.problems.open.filter { problem in
            problem.severity > .info && ![.nodeDown, .partition].contains(problem.kind)
                && vhost.map(problem.concerns) != false
        }
        let previous = exchange(&alarms, with: [:])
        for problem in open {
            follow(problem, monitor)
            alarms[problem.identity] = (problem, max(problem.severity, previous[problem.identity]?.peak ?? .info))
        }
        let news = open.filter { problem in
            // The run that found it has logged its beginning.
            guard let earlier = previous[problem.identity] else { return !problem.predatesRun }
            return problem.severity > earlier.peak || (problem.stoppedAt == nil) != (earlier.problem.stoppedAt == nil)
        }
        let openRows = Set(open.map(\.rowKey))
        let ends = previous.filter { alarms[$0.key] == nil }.compactMap { _, alarm in
            end(of: alarm.problem, isRowOpen: openRows.contains(alarm.problem.rowKey), monitor)
        }
        let events = news.map { event(of: $0, monitor) } + ends.sorted { ($0.subject, $0.text) < ($1.subject, $1.text) }
        courses = courses.filter { openRows.contains($0.key) }
        return events
    }

    /// An event for each alarm that is open in a state.
    func open(in monitor: MonitorState) -> [LoggedEvent] {
        var current = self
        let open = monitor.problems.open.filter { $0.severity > .info }
        for problem in open { current.follow(problem, monitor) }
        return open.map { current.event(of: $0, monitor) }
    }

    private mutating func follow(_ problem: Problem, _ monitor: MonitorState) {
        let now = monitor.wallTime
        var course =
            courses[problem.rowKey]
            ?? Course(worst: problem, since: min(now, monitor.wallClock + problem.begin), seenAt: now)
        if problem.outweighs(course.worst) { course.worst = problem }
        let losses =
            problem.kind.losesMessages
            ? monitor.problems.balance?.rows.filter { $0.place == problem.subject } ?? [] : []
        if let largest = losses.first {
            // The balance forgets what is older than ten minutes, so a longer loss is carried on by its rate.
            let outlastsBalance = problem.stoppedAt == nil && now - course.since > Double(KeptCounters.span)
            let carried = course.lost + (outlastsBalance ? problem.cause.size * (now - course.seenAt) : 0)
            course.lost = max(carried, losses.reduce(0) { $0 + Double($1.count) })
            course.how = largest.how
        }
        course.seenAt = now
        courses[problem.rowKey] = course
    }

    /// Nil if another problem of the same row has taken its place.
    private func end(of last: Problem, isRowOpen: Bool, _ monitor: MonitorState) -> LoggedEvent? {
        let problem = monitor.problems.end(ofAlarm: last.identity)
        guard problem != nil || !isRowOpen else { return nil }
        var end = event(of: problem ?? last, monitor)
        end.time = problem?.end.map { monitor.wallClock + $0 } ?? end.time
        if !isRowOpen { end.topic?.until = last.stoppedAt.map { monitor.wallClock + $0 } ?? end.time }
        if problem == nil {
            end.level = .plain
            end.text = "no longer reported as such: " + end.text
        } else if problem?.hasLostQueue == true {
            end.level = .warning
            end.text = "was down, and is no longer listed"
        } else {
            end.level = .good
            end.text = "ended: " + end.text
        }
        return end
    }

    /// A problem of the broker as a whole is logged as a console event, and one of a node or a link as an alarm.
    private func event(of problem: Problem, _ monitor: MonitorState) -> LoggedEvent {
        let kindOfObject: LoggedEvent.Kind = problem.kind.isOfCluster ? .alarm : .problem
        return LoggedEvent(
            time: monitor.wallTime, kind: problem.subject == .broker ? .console : kindOfObject,
            level: problem.severity == .critical ? .critical : .warning, subject: problem.title,
            text: problem.cause.summary,
            vhost: monitor.vhostToName(problem.subject.vhost), topic: topic(of: problem, monitor))
    }

    private func topic(of problem: Problem, _ monitor: MonitorState) -> Topic {
        let course = courses[problem.rowKey]
        let worst = course?.worst ?? problem
        var topic = Topic(
            problem.kind.scope, key: problem.rowKey, headline: worst.headline, since: course?.since ?? monitor.wallTime,
            until: problem.stoppedAt.map { monitor.wallClock + $0 })
        topic.figure = worst.cause.figure
        topic.weight = worst.weight
        topic.cause = problem.parent?.rowKey
        if [.backlogLost, .notRecovered].contains(problem.kind) { topic.isAftermath = true }
        if let course, let how = course.how, course.lost < Double(QueueCounts.maxCount) {
            topic.headline = "Messages were lost"
            topic.lost = Int(course.lost)
            topic.figure = how
        }
        return topic
    }
}

extension Problem.Key {
    /// All problems of one object share a row of the digest, except that a loss and an outage have their own.
    fileprivate var rowKey: String {
        switch kind {
        case .nodeDown: return LoggedEvent.Topic.key(ofNode: subject.name)
        case .partition: return LoggedEvent.Topic.partitionKey
        case .queueDown: return LoggedEvent.Topic.key(ofOutage: subject.id)
        case .clientRefused: return "\(kind.rawValue) \([subject.vhost, subject.name, detail ?? ""])"
        default: break
        }
        // A node or the broker can have problems that have nothing to do with each other.
        let isShared = [.node, .broker, .vhost].contains(subject.type)
        let family = kind.losesMessages ? "loss" : "problem"
        return
            "\(isShared ? kind.rawValue : family) \(subject.type.rawValue) \(subject.vhost.debugDescription) \(subject.name)"
    }
}

extension Problem.Kind {
    fileprivate var scope: LoggedEvent.Topic.Scope {
        switch self {
        case .nodeDown, .partition: .nodeOutage
        case .queueDown: .queueOutage
        case .brokerUnreachable: .lostContact
        default: .problem
        }
    }
}

extension Problem {
    fileprivate var rowKey: String { identity.rowKey }

    /// Rises when its figure gets worse.
    fileprivate var weight: Double {
        let level = chart.flatMap { [.ready, .unacked, .lag].contains($0.figure) ? $0.values.last : nil }
        return level ?? cause.size
    }

    /// Whether it describes its row better than another problem that the row has had.
    fileprivate func outweighs(_ other: Problem) -> Bool {
        guard freshness == .current, stoppedAt == nil, parent?.rowKey != rowKey else { return false }
        if severity != other.severity { return severity > other.severity }
        return kind == other.kind ? weight >= other.weight : !kind.isGeneral
    }
}
