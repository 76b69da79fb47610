import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor

/// The verdict that the screen shows, with the problems of each row.
struct ShownProblems: Sendable {
    let verdict: Verdict
    private var byRow: [ObjectRef: [Problem]] = [:]

    init(_ verdict: Verdict = Verdict()) {
        self.verdict = verdict
        for problem in (verdict.alarms + verdict.notes).flatMap(\.problems) {
            // A stream is in two lists, and all queues of a leak have it.
            let subjects = problem.kind == .queueLeak ? problem.objects.filter { $0.type == .queue } : [problem.subject]
            let streams =
                [.streamLag, .streamDuplicates].contains(problem.kind) ? [ObjectRef.stream(problem.subject.id)] : []
            let clients = problem.cause.clients.flatMap {
                [ObjectRef.connection($0.connection), $0.channel.map(ObjectRef.channel)]
            }
            for ref in subjects.compactMap(\.ref) + streams + Set(clients.compactMap { $0 }) {
                byRow[ref, default: []].append(problem)
            }
        }
    }

    /// The problems of an object that are not muted, with causes before their effects.
    subscript(ref: ObjectRef) -> [Problem] { byRow.isEmpty ? [] : byRow[ref] ?? [] }
}

extension ConsoleState {
    var verdict: Verdict { problems.verdict }
    var muting: Muting { Muting(preferences, settings, monitor) }

    mutating func updateProblems() {
        problems = ShownProblems(muting.verdict(monitor.problems, vhost: pageRequest.vhost))
    }
}

extension Row {
    /// The row with the words and the colour of its problems, if it has any.
    func explained(by problems: [Problem]) -> Row {
        // The row of a node says more than its problem.
        guard let severity = problems.map(\.severity).max(), severity > .info, ref.panel != .nodes else { return self }
        var row = self
        (row.words, row.role, row.isUrgent) = (
            problems.prefix(2).map(\.sentence).joined(separator: " "), severity.role, true
        )
        return row
    }
}

extension Problem.Severity {
    var role: ThemeRole { self == .critical ? .critical : self == .warning ? .warning : .text }
    var sign: String { self == .critical ? "✖" : self == .warning ? "▲" : "·" }
}

extension BrokerObject {
    /// Nil for an object that no panel lists by this name.
    var ref: ObjectRef? {
        switch type {
        case .queue: .queue(id)
        case .exchange: .exchange(id)
        case .node: .node(name)
        case .vhost: .vhost(name)
        case .user: .user(name)
        case .shovel: ObjectRef(.shovels, id)
        case .broker, .connection, .upstream: nil
        }
    }
}

extension Problem {
    /// The name of its subject. A user or a virtual host would not be recognized by that alone.
    var title: String { ([.user, .vhost].contains(subject.type) ? subject.type.rawValue + " " : "") + subject.title }

    /// "orders: no consumer: 12 ready."
    var sentence: String { (subject == .broker ? "" : "\(title): ") + cause.summary + "." }

    /// The row of the panel that lists all problems.
    var ref: ObjectRef {
        ObjectRef(
            .diagnosis,
            ObjectID(vhost: subject.vhost, name: "\(kind.rawValue) of \(subject.type.rawValue) \(subject.name)"))
    }

    /// The object on which keys work while the problem is selected. A leak of queues has only a pattern as its subject.
    var target: ObjectRef? {
        kind == .queueLeak ? nil : subject.ref ?? cause.clients.first.map { .connection($0.connection) }
    }

    /// How long it has lasted at a time of the monitor: "2m", or ">2m" if it was there before the evidence begins. Nil if
    /// nothing is known.
    func age(at time: Duration) -> String? {
        let age = time - .seconds(min(max(begin, -1e10), 1e10))
        return age < .seconds(1) ? isBeginKnown ? "now" : nil : (isBeginKnown ? "" : ">") + Figures.wholeAge(age)
    }
}

extension Verdict {
    /// "1 critical" and "2 warnings", without those that are 0.
    func counts(where isCounted: (Line) -> Bool = { _ in true }) -> [(
        count: Int, text: String, severity: Problem.Severity
    )] {
        let severities = alarms.filter(isCounted).map(\.severity)
        let (critical, warnings) = (severities.count { $0 == .critical }, severities.count { $0 == .warning })
        return [
            (critical, "\(critical.grouped) critical", .critical), (warnings, warnings.counting("warning"), .warning),
        ].filter { $0.0 > 0 }
    }
}
