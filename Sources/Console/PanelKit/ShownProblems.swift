package import WarrenConsoleKit
package import WarrenDiagnosis
import WarrenManagementModel
import WarrenReports

/// The result of the diagnosis as the screen shows it, indexed so that each row can look up its own problems.
package struct ShownProblems: Sendable {
    package let verdict: Verdict
    /// The alarms other than "broker unreachable". `causeRefs` identifies their rows in the Diagnosis panel.
    package let causes: [Verdict.Line]
    package let causeRefs: [ObjectRef]
    /// Every problem, keyed by its row in the Diagnosis panel. A problem that is caused by another one has its own row
    /// too.
    package private(set) var lines: [ObjectRef: Verdict.Line] = [:]
    /// The problems that are not muted, keyed by each object that they affect.
    private var problemsByRow: [ObjectRef: [Problem]] = [:]

    package init(_ verdict: Verdict = Verdict()) {
        self.verdict = verdict
        causes = verdict.alarms.filter { $0.problem.kind != .brokerUnreachable }
        causeRefs = causes.map(\.problem.ref)
        for line in verdict.alarms + verdict.notes + verdict.muted {
            lines[line.problem.ref] = line
            for effect in line.effects { lines[effect.ref] = Verdict.Line(problem: effect) }
        }
        for problem in (verdict.alarms + verdict.notes).flatMap(\.problems) {
            for ref in Self.rows(affectedBy: problem) { problemsByRow[ref, default: []].append(problem) }
        }
    }

    /// Every row that a problem applies to: its subject, and the connections and channels that cause it. A queue leak
    /// applies to each of its queues, and a stream has a row in both the Queues and the Streams panel.
    private static func rows(affectedBy problem: Problem) -> [ObjectRef] {
        let subjects = problem.kind == .queueLeak ? problem.objects.filter { $0.type == .queue } : [problem.subject]
        let isAboutStream = problem.kind == .streamLag || problem.kind == .streamDuplicates
        let streams = isAboutStream ? [ObjectRef.stream(problem.subject.id)] : []
        var clients: Set<ObjectRef> = []
        for client in problem.cause.clients {
            clients.insert(.connection(client.connection))
            if let channel = client.channel { clients.insert(.channel(channel)) }
        }
        return subjects.compactMap(\.ref) + streams + Array(clients)
    }

    /// An object's unmuted problems. A problem comes before those that it causes.
    package subscript(ref: ObjectRef) -> [Problem] { problemsByRow.isEmpty ? [] : problemsByRow[ref] ?? [] }
}

extension PanelContext {
    package var verdict: Verdict { problems.verdict }
}

extension Row {
    /// A copy of the row that takes its description and colour from `problems`, if any is a warning or worse.
    package func explained(by problems: [Problem]) -> Row {
        guard let severity = problems.map(\.severity).max(), severity > .info else { return self }
        // A node keeps its own description, which is more detailed than that of its problem.
        guard ref.panel != .nodes else { return self }
        var row = self
        let maxDescribedProblems = 2
        row.words = problems.prefix(maxDescribedProblems).map(\.sentence).joined(separator: " ")
        row.role = severity.role
        row.isUrgent = true
        return row
    }
}

extension Problem.Severity {
    package var role: ThemeRole {
        switch self {
        case .critical: .critical
        case .warning: .warning
        case .info: .text
        }
    }

    package var sign: String {
        switch self {
        case .critical: "✖"
        case .warning: "▲"
        case .info: "·"
        }
    }
}

extension BrokerObject {
    /// The reference to this object's row in its panel; nil for an object that no panel lists by this name.
    package var ref: ObjectRef? {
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
    /// Identifies this problem's row in the Diagnosis panel.
    package var ref: ObjectRef {
        let name = "\(kind.rawValue) of \(subject.type.rawValue) \(subject.name)" + (key.detail.map { ": " + $0 } ?? "")
        return ObjectRef(.diagnosis, ObjectID(vhost: subject.vhost, name: name))
    }

    /// The object that actions apply to while the problem is selected: its subject, or else the connection of the first
    /// client that causes it. A queue leak has none, because its subject is a name pattern.
    package var target: ObjectRef? {
        guard kind != .queueLeak else { return nil }
        // The connections that were refused have closed.
        guard kind != .clientRefused else { return subject.ref }
        return subject.ref ?? cause.clients.first.map { .connection($0.connection) }
    }
}
