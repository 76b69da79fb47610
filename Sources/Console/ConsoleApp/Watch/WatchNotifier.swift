import WarrenBasics
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenReports

/// Decides what `warren watch` tells the user: every problem once, also those that it finds at its start; a verdict that
/// stays unknown; and, if the user asks for it, the end of either.
struct WatchNotifier {
    /// A shorter time without a verdict is a restart of the broker, or a hiccup.
    static let unknownPatience = Duration.seconds(120)
    /// The end of a problem is sent once it has not come back for this long.
    static let endPatience = Duration.seconds(60)

    private let broker: String
    private let sendsEnds: Bool
    private var bell = Bell(reportsExisting: true)
    /// The problems that were reported, each with the time at which it was last an alarm.
    private var reported: [Problem.Key: Duration] = [:]
    private var unknownSince: Duration?
    private var isUnknownReported = false

    init(of broker: String, sendsEnds: Bool) {
        self.broker = broker
        self.sendsEnds = sendsEnds
    }

    /// Returns the notices that are due. `check` is the verdict on `state`.
    mutating func observe(_ check: Check, _ state: MonitorState) -> [Notice] {
        let now = state.time
        // An unreachable broker is an unknown verdict, and a problem of an earlier run may have ended since.
        let alarms = check.problems(from: .warning).filter { !$0.problem.isRecalled }
        bell.observe(alarms, on: nil, at: now)
        let calls = bell.removeDue(at: now, refresh: state.overview.interval)
        for call in calls { reported[call.line.problem.identity] = now }
        let notices = [
            Notice(calls, on: broker, hasSeveralVhosts: state.hasSeveralVhosts), noticeOfUnknown(check, at: now),
            noticeOfEnds(state),
        ]
        return notices.compactMap { $0 }
    }

    private mutating func noticeOfUnknown(_ check: Check, at now: Duration) -> Notice? {
        guard let obstacle = check.obstacle else {
            unknownSince = nil
            let wasReported = exchange(&isUnknownReported, with: false)
            return wasReported ? Notice(.known, ["the broker can be checked again"], on: broker) : nil
        }
        let since = unknownSince ?? now
        unknownSince = since
        guard !isUnknownReported, now - since >= Self.unknownPatience else { return nil }
        isUnknownReported = true
        return Notice(
            .unknown, ["health unknown for \(Figures.wholeAge(now - since)): \(obstacle.message)"], on: broker)
    }

    private mutating func noticeOfEnds(_ state: MonitorState) -> Notice? {
        let log = state.problems
        // A problem that is muted now, or has become the effect of another, has not ended.
        for problem in log.open where problem.severity > .info { reported[problem.identity]? = state.time }
        let goneKeys = reported.filter { state.time - $0.value >= Self.endPatience }.keys
        for key in goneKeys { reported[key] = nil }
        let ended = goneKeys.compactMap(log.end)
        guard sendsEnds, !ended.isEmpty else { return nil }
        // The user believes that it is over, so it is news if it comes back.
        for problem in ended { bell.forget(problem.identity) }
        let texts = ended.map { problem in
            let title = problem.title(namingVhost: state.vhostToName(problem.subject.vhost) != nil)
            return "ended: \(title): \(problem.cause.summary)."
        }
        return Notice(.ended, texts.sorted(), on: broker)
    }
}
