import WarrenConfig
import WarrenReports

/// Decides when to tell the user of problems. When they begin and end is decided by the diagnosis.
///
/// - A problem that was there before the console looked is not told.
/// - A problem is told once, and again if it becomes critical or after it was gone for ``memory``.
/// - Problems wait until no further one has appeared for one refresh, and are told together. One that has gone by then
///   is not told.
/// - At least ``minGap`` passes between two calls.
struct Bell: Sendable {
    /// A problem with the name of its context; nil for the broker on the screen.
    struct Call: Sendable {
        let context: String?
        let line: Verdict.Line
    }

    private struct Source {
        /// When its first log was seen.
        let since: Duration
        var present: [Verdict.Line] = []
        /// The problems that were told or were there before.
        var known: [Problem.Key: (severity: Problem.Severity, seenAt: Duration)] = [:]

        var waiting: [Verdict.Line] { present.filter { known[$0.problem.key]?.severity ?? .info < $0.severity } }
    }

    static let memory: Duration = .seconds(5 * 60)
    static let minGap: Duration = .seconds(30)
    /// A storm that does not end is told after this time.
    static let maxWait: Duration = .seconds(20)
    /// A problem that was there before is found within this time.
    private static let firstLook: Duration = .seconds(90)

    /// The line on the screen about the last call.
    var line: (call: Call, status: StatusMessage, wasShown: Bool)?
    /// The states of the broker and of the contexts that were looked at last.
    var seen: (revision: Int, answers: [Duration?]) = (-1, [])
    private var sources: [String?: Source] = [:]
    /// When the first and the last of the waiting problems appeared; nil if none waits.
    private var appeared: (first: Duration, last: Duration)?
    private var calledAt: Duration?

    /// Nil if the user wants to be told nothing.
    init?(_ notify: Notify?) { guard notify?.isOn == true else { return nil } }

    /// Whether problems have appeared that are not told yet.
    var hasWaiting: Bool { appeared != nil }

    func isPresent(_ call: Call) -> Bool {
        sources[call.context]?.present.contains { $0.problem.key == call.line.problem.key } == true
    }

    /// Takes the alarms that a broker has now.
    mutating func observe(_ alarms: [Verdict.Line], on context: String?, at now: Duration) {
        var source = sources[context] ?? Source(since: now)
        let waited = Set(source.waiting.map(\.problem.key))
        for line in source.present { source.known[line.problem.key]?.seenAt = now }
        source.known = source.known.filter { now - $0.value.seenAt <= Self.memory }
        source.present = alarms
        for line in source.waiting where !waited.contains(line.problem.key) {
            // A limit has no age, and is found with the first lists.
            let wasThere =
                line.problem.begin < source.since / .seconds(1) + (line.problem.kind == .limitReached ? 10 : 0)
            if sources[context] == nil || now - source.since < Self.firstLook && wasThere {
                source.known[line.problem.key] = (line.severity, now)
            } else {
                appeared = (appeared?.first ?? now, now)
            }
        }
        sources[context] = source
    }

    /// Forgets the other contexts, which are no longer polled.
    mutating func forgetContexts() {
        if sources.keys.contains(where: { $0 != nil }) { sources = sources.filter { $0.key == nil } }
    }

    /// Returns the problems to tell now, the worst first. `refresh` is the time between two samples.
    mutating func removeDue(at now: Duration, refresh: Duration) -> [Call] {
        guard let (first, last) = appeared, now - last > refresh + .seconds(1) || now - first >= Self.maxWait,
            calledAt.map({ now - $0 >= Self.minGap }) ?? true
        else { return [] }
        let calls = sources.sorted { $0.key ?? "" < $1.key ?? "" }.flatMap { context, source in
            source.waiting.map { Call(context: context, line: $0) }
        }
        for call in calls { sources[call.context]?.known[call.line.problem.key] = (call.line.severity, now) }
        (appeared, calledAt) = (nil, calls.isEmpty ? calledAt : now)
        return calls.sorted { $0.line.isWorse(than: $1.line) }
    }
}

extension ConsoleState {
    /// A status message is not replaced by the line about a problem before it is this old.
    private static let statusReadingTime: Duration = .seconds(5)

    /// Looks for problems that have appeared. Once their time has come, it tells of them.
    mutating func ringBell() -> [Effect] {
        guard var bell = bell.take() else { return [] }
        look(&bell)
        let due = bell.removeDue(at: now, refresh: liveMonitor.overview.interval)
        let notice = Notice(due, on: contextName)
        if let first = due.first, let notice {
            let text = first.context == nil ? String(notice.summary.trimmingPrefix(contextName + ": ")) : notice.summary
            bell.line = (first, StatusMessage(outcome: .failed, text: text), false)
        }
        showLine(&bell)
        self.bell = bell
        return notice.map { [.notify($0)] } ?? []
    }

    private func look(_ bell: inout Bell) {
        let live = liveMonitor
        if bell.seen.revision != live.problems.revision, live.nodes.sampledAt != nil || live.nodes.error != nil {
            bell.seen.revision = live.problems.revision
            bell.observe(
                muting(of: live).verdict(live.problems, vhost: pageRequest.vhost).alarms, on: nil,
                at: now)
        }
        guard let since = contextList.polledSince else { return bell.forgetContexts() }
        guard bell.seen.answers != contextList.lines.map(\.answeredAt) else { return }
        bell.seen.answers = contextList.lines.map(\.answeredAt)
        for line in contextList.lines where !line.isShown && line.answeredAt.map({ $0 >= since }) == true {
            bell.observe(line.problems, on: line.label.name, at: now)
        }
    }

    /// Says why the bell has rung, until that problem has gone. The result of a change comes first.
    private mutating func showLine(_ bell: inout Bell) {
        guard let line = bell.line else { return }
        guard bell.isPresent(line.call) else {
            if status == line.status { status = nil }
            bell.line = nil
            return
        }
        let isRead =
            status?.outcome != .pending && status != failover.lossStatus && now - statusAt >= Self.statusReadingTime
        guard !line.wasShown, status == nil || isRead else { return }
        status = line.status
        bell.line?.wasShown = true
    }
}
