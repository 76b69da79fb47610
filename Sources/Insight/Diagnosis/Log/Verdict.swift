import WarrenManagementModel

/// The open problems as one user sees them: limited to a virtual host, with one line per cause and the muted ones set
/// apart.
package struct Verdict: Sendable {
    /// The verdict in one word. The raw values are in the output of `warren check`.
    package enum Health: String, CaseIterable, Sendable {
        /// The alarms and the queues were seen, and there is no warning or critical problem that is not muted.
        case healthy
        /// There is such a problem, even if other parts could not be seen.
        case problems
        /// No problem was found, but the broker is unreachable or there are ``Verdict/blindSpots``.
        case unknown
    }

    /// A cause with the problems that it explains.
    package struct Line: Sendable {
        /// The cause, which may be milder than its effects.
        package let problem: Problem
        /// The problems that the cause explains, in the order of ``Problem/Kind``.
        package let effects: [Problem]

        package init(problem: Problem, effects: [Problem] = []) {
            self.problem = problem
            self.effects = effects
        }

        package var problems: [Problem] { [problem] + effects }
        /// The cause, and its effects on the same object. A mute covers only these.
        package var problemsOfSubject: [Problem] { problems.filter { $0.subject == problem.subject } }
        /// The remedies of the cause, followed by those of its effects on the same object.
        package var remedies: [Remedy] {
            var seenTexts: Set<String> = []
            return problemsOfSubject.flatMap(\.cause.remedies).filter {
                seenTexts.insert($0.text).inserted
            }
        }
        /// The highest severity among the cause and its effects.
        package var severity: Problem.Severity { effects.map(\.severity).reduce(problem.severity, max) }

        private var losesMessages: Bool { problems.contains { $0.kind.losesMessages && $0.severity == severity } }

        /// Whether this line should be listed before another. Problems of the cluster come first, because they may
        /// cause the others. Otherwise the higher severity comes first, and then a loss of messages.
        package func isWorse(than other: Line) -> Bool {
            if problem.kind.isOfCluster != other.problem.kind.isOfCluster { return problem.kind.isOfCluster }
            if severity != other.severity { return severity > other.severity }
            return losesMessages && !other.losesMessages
        }
    }

    /// The warnings and critical problems: those of the cluster first, and then the worst.
    package let alarms: [Line]
    /// The problems with the severity `info`.
    package let notes: [Line]
    /// The muted problems of every severity.
    package let muted: [Line]
    /// The parts of the broker that were not checked, and why. Empty only if everything was checked.
    package let notChecked: [Gap]

    /// Nil until the queues have been read.
    package let balance: BalanceSheet?

    /// The gaps that rule out calling the broker healthy. Those that will not go away by themselves come first.
    package var blindSpots: [Gap] {
        let gaps = notChecked.filter(\.isEssential)
        return gaps.filter { !$0.isInProgress } + gaps.filter(\.isInProgress)
    }

    /// Whether all that is missing has only just been requested, so that the health will soon be known.
    package var isChecking: Bool {
        !blindSpots.isEmpty && blindSpots.allSatisfy(\.awaitsFirstResponses)
    }

    package var health: Health {
        if alarms.contains(where: { $0.problem.kind != .brokerUnreachable }) { return .problems }
        let isUnreachable = (alarms + muted).contains { $0.problem.kind == .brokerUnreachable }
        return isUnreachable || !blindSpots.isEmpty ? .unknown : .healthy
    }

    /// Groups the open problems of a log into lines, and sorts these into alarms, notes and muted problems.
    ///
    /// - Parameter vhost: The virtual host to show, or nil for all. The problems of the broker and its nodes concern
    ///   every virtual host.
    package init(_ log: ProblemLog = ProblemLog(), vhost: String? = nil, isMuted: (Problem) -> Bool = { _ in false }) {
        let problems = log.open.filter { problem in vhost.map(problem.concerns) ?? true }
        let entries = problems.map { (problem: $0, isMuted: isMuted($0)) }
        let lines = Self.lines(entries.filter { !$0.isMuted }.map(\.problem))
        alarms = lines.filter { $0.severity > .info }
        notes = lines.filter { $0.severity == .info }
        muted = Self.lines(entries.filter(\.isMuted).map(\.problem))
        balance = log.balance?.narrowed(to: vhost)
        if let vhost {
            notChecked = log.notChecked.compactMap { $0.narrowed(to: vhost) }
        } else {
            notChecked = log.notChecked
        }
    }

    /// Groups problems under their causes. A problem whose cause is not in the list gets its own line.
    private static func lines(_ problems: [Problem]) -> [Line] {
        let keys = Set(problems.map(\.key))
        let problemsByParent = Dictionary(grouping: problems) { problem -> Problem.Key? in
            guard let parent = problem.parent, keys.contains(parent) else { return nil }
            return parent
        }
        let causes = problemsByParent[nil] ?? []
        let lines = causes.map { Line(problem: $0, effects: problemsByParent[$0.key] ?? []) }
        return lines.sorted { $0.isWorse(than: $1) }
    }
}

extension Problem {
    /// Whether the problem involves an object in this virtual host, or is not specific to any virtual host.
    package func concerns(vhost: String) -> Bool {
        let vhosts = objects.map { $0.type == .vhost ? $0.name : $0.vhost }.filter { !$0.isEmpty }
        return vhosts.isEmpty || vhosts.contains { $0.exact == vhost.exact }
    }
}
