import WarrenAdminPanels
import WarrenConfig
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenReports

/// Decides when to notify the user of problems. The diagnosis decides when problems begin and end.
///
/// - A problem that existed before the console connected is not reported, unless `reportsExisting` is set.
/// - A problem is reported once, and again if it becomes critical or returns after more than ``memory``.
/// - New problems are collected until none has appeared for one refresh, and are then reported together. A problem that
///   has ended by then is not reported.
/// - At least ``minGap`` passes between two notifications.
struct Bell: Sendable {
    /// A problem to report, with the name of its context. The name is nil for the broker on the screen.
    struct Call: Sendable {
        let context: String?
        let line: Verdict.Line
    }

    /// What the bell knows about the problems of one broker.
    private struct Source {
        /// When the broker's problems were first observed.
        let since: Duration
        /// The problems that the broker had at the last observation.
        var present: [Verdict.Line] = []
        /// The problems that were already reported, or that existed before the console connected.
        var known: [Problem.Key: (severity: Problem.Severity, seenAt: Duration)] = [:]

        /// The present problems that are new, or more severe than when they were reported.
        var waiting: [Verdict.Line] {
            present.filter { line in
                let knownSeverity = known[line.problem.identity]?.severity ?? .info
                return line.severity > knownSeverity
            }
        }

        /// Notes that the user knows of a problem. A loss that it causes is then no news when it outlasts the problem.
        mutating func noteKnown(_ line: Verdict.Line, at now: Duration) {
            known[line.problem.identity] = (line.severity, now)
            for loss in line.effects where loss.kind.losesMessages { known[loss.identity] = (loss.severity, now) }
        }
    }

    /// How long a problem that has ended is remembered, so that it is not reported again if it returns.
    static let memory: Duration = .seconds(5 * 60)
    static let minGap: Duration = .seconds(30)
    /// The collected problems are reported once no new one has appeared for one refresh plus this margin.
    private static let refreshMargin: Duration = .seconds(1)
    /// The maximum time for which new problems are collected. They are then reported even if more keep appearing.
    static let maxWait: Duration = .seconds(20)
    /// The maximum time, after connecting, that the diagnosis may need to find a problem that already existed.
    private static let maxDiagnosisDelay: Duration = .seconds(90)
    /// The broker does not report when a limit was reached. Such a problem counts as pre-existing if it is found within
    /// this many seconds after connecting.
    private static let limitGraceSeconds = 10.0

    /// The worst problem of the last notification, its status message, and whether that message has been shown yet.
    var lastReport: (call: Call, status: StatusMessage, wasShown: Bool)?
    /// The version of the data that was last checked for new problems: the revision of this broker's problems, and the
    /// time at which each context last answered. The same data is not checked twice.
    var seen: (revision: Int, answers: [Duration?]) = (-1, [])
    /// The brokers by context name. The nil key stands for the broker on the screen.
    private var sources: [String?: Source] = [:]
    /// When the first and the last of the unreported problems appeared; nil if there are none.
    private var appeared: (first: Duration, last: Duration)?
    private var notifiedAt: Duration?

    private let reportsExisting: Bool

    init(reportsExisting: Bool) { self.reportsExisting = reportsExisting }

    /// The bell of a console; nil if notifications are off.
    init?(_ notify: Notify?) {
        guard let notify, notify.isOn else { return nil }
        self.init(reportsExisting: false)
    }

    /// Lets a problem of the broker on the screen be reported again as soon as it returns.
    mutating func forget(_ key: Problem.Key) { sources[nil]?.known[key] = nil }

    /// Whether a reported problem still existed when its broker was last observed.
    func isPresent(_ call: Call) -> Bool {
        guard let source = sources[call.context] else { return false }
        return source.present.contains { $0.problem.identity == call.line.problem.identity }
    }

    /// Records the current problems of a broker, and starts or extends the wait before a notification if one is new.
    /// `context` is nil for the broker on the screen.
    mutating func observe(_ alarms: [Verdict.Line], on context: String?, at now: Duration) {
        var source = sources[context] ?? Source(since: now)
        let alreadyWaiting = Set(source.waiting.map(\.problem.identity))
        // Forget a reported problem only once it has been absent for longer than `memory`. At this point, `present`
        // still holds the problems of the previous observation.
        for problem in source.present.flatMap(\.problems) { source.known[problem.identity]?.seenAt = now }
        source.known = source.known.filter { now - $0.value.seenAt <= Self.memory }
        source.present = alarms
        // `waiting` is computed from `present`, so it now reflects the new alarms.
        let newlyWaiting = source.waiting.filter { !alreadyWaiting.contains($0.problem.identity) }
        for line in newlyWaiting {
            let isFirstObservation = sources[context] == nil
            let existed = isFirstObservation || Self.existedBeforeConnecting(line.problem, to: source, at: now)
            if existed, !reportsExisting {
                // Treat the problem as already reported.
                source.noteKnown(line, at: now)
            } else {
                appeared = (first: appeared?.first ?? now, last: now)
            }
        }
        sources[context] = source
    }

    /// Whether a problem that was just found is older than the console's connection to its broker.
    private static func existedBeforeConnecting(_ problem: Problem, to source: Source, at now: Duration) -> Bool {
        let connectedAtSeconds: Double = source.since / .seconds(1)
        let graceSeconds = problem.kind == .limitReached ? limitGraceSeconds : 0
        let beganBeforeConnecting = problem.begin < connectedAtSeconds + graceSeconds
        let wasFoundSoonAfterConnecting = now - source.since < maxDiagnosisDelay
        return beganBeforeConnecting && wasFoundSoonAfterConnecting
    }

    /// Forgets the other contexts, which are no longer polled.
    mutating func forgetContexts() {
        // The nil key stands for the broker on the screen.
        let hasOtherContexts = sources.keys.contains { $0 != nil }
        if hasOtherContexts { sources = sources.filter { $0.key == nil } }
    }

    /// When the new problems will have been collected for long enough, and the last notification will no longer be too
    /// recent; nil if there are none. `refresh` is the time between two samples.
    func dueTime(refresh: Duration) -> Duration? {
        guard let (firstAppearedAt, lastAppearedAt) = appeared else { return nil }
        let settledAt = lastAppearedAt + refresh + Self.refreshMargin
        let collectedAt = min(settledAt, firstAppearedAt + Self.maxWait)
        return notifiedAt.map { max(collectedAt, $0 + Self.minGap) } ?? collectedAt
    }

    /// Returns the problems to report now, the worst first, and records them as reported. `refresh` is the time between
    /// two samples.
    mutating func removeDue(at now: Duration, refresh: Duration) -> [Call] {
        guard let dueAt = dueTime(refresh: refresh), dueAt <= now else { return [] }
        let sourcesByName = sources.sorted { ($0.key ?? "") < ($1.key ?? "") }
        let calls = sourcesByName.flatMap { context, source in
            source.waiting.map { Call(context: context, line: $0) }
        }
        for call in calls { sources[call.context]?.noteKnown(call.line, at: now) }
        appeared = nil
        if !calls.isEmpty { notifiedAt = now }
        return calls.sorted { $0.line.isWorse(than: $1.line) }
    }
}

extension ConsoleState {
    /// Looks for new problems, and notifies the user of those that are due.
    mutating func ringBell() -> [Effect] {
        // The steps below use both the bell and the rest of the state, so take the bell out until they are done.
        guard var bell = bell.take() else { return [] }
        observeOwnProblems(&bell)
        observeOtherContexts(&bell)
        let dueCalls = bell.removeDue(at: now, refresh: liveMonitor.overview.interval)
        let notice = Notice(dueCalls, on: contextName, hasSeveralVhosts: liveMonitor.hasSeveralVhosts)
        if let worstCall = dueCalls.first, let notice {
            // The status message leaves out the name of the context if that is the one on the screen.
            let text =
                worstCall.context == nil ? String(notice.summary.trimmingPrefix(contextName + ": ")) : notice.summary
            bell.lastReport = (call: worstCall, status: StatusMessage(outcome: .failed, text: text), wasShown: false)
        }
        showReportedProblem(&bell)
        self.bell = bell
        return notice.map { [.notify($0)] } ?? []
    }

    /// Passes this broker's live problems to the bell if they have changed. It waits for the first answer about the
    /// nodes, so that their existing problems are part of the first observation and are not reported as new.
    private func observeOwnProblems(_ bell: inout Bell) {
        let live = liveMonitor
        let hasNodesAnswer = live.nodes.sampledAt != nil || live.nodes.error != nil
        if bell.seen.revision != live.problems.revision, hasNodesAnswer {
            bell.seen.revision = live.problems.revision
            let alarms = muting(of: live).verdict(live.problems, vhost: pageRequest.vhost).alarms
            // A nil context stands for the broker on the screen.
            bell.observe(alarms, on: nil, at: now)
        }
    }

    /// Passes the problems of the other contexts to the bell, while the list of contexts polls them.
    private func observeOtherContexts(_ bell: inout Bell) {
        guard let since = contextList.polledSince else { return bell.forgetContexts() }
        guard bell.seen.answers != contextList.lines.map(\.answeredAt) else { return }
        bell.seen.answers = contextList.lines.map(\.answeredAt)
        for line in contextList.lines where !line.isCurrent {
            // Skip an answer that is left over from an earlier round of polling.
            guard let answeredAt = line.answeredAt, answeredAt >= since else { continue }
            bell.observe(line.problems, on: line.label.name, at: now)
        }
    }

    /// Shows the reported problem as the status message, once, and removes it when the problem ends.
    private mutating func showReportedProblem(_ bell: inout Bell) {
        guard let report = bell.lastReport else { return }
        let problemStillExists = bell.isPresent(report.call)
        guard problemStillExists else {
            if status == report.status { status = nil }
            bell.lastReport = nil
            return
        }
        guard !report.wasShown, isStatusLineFree else { return }
        status = report.status
        bell.lastReport?.wasShown = true
    }
}
