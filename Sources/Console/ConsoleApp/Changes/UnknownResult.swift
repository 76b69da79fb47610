import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

/// A change that was sent but not answered. RabbitMQ applies such a change when its majority returns, however late that
/// is, so the console shows it until the broker's state reveals the result.
struct UnknownResult: Sendable {
    /// How often to check whether the broker has applied the change.
    static let checkInterval: Duration = .seconds(3)
    /// A change counts as failed if a cluster with a majority has not applied it for this long. RabbitMQ gives up after
    /// 60 s.
    static let patience: Duration = .seconds(90)

    let consoleOrder: ConsoleOrder
    let since: Duration
    /// When to check next whether the change was applied. Nil while a check is in flight, and if the change leaves
    /// nothing on the broker that could be checked (``ConsoleOrder/evidence``).
    var nextCheck: Duration?
    /// The time since which every check has found that the change was not applied.
    var absentSince: Duration?

    init(_ consoleOrder: ConsoleOrder, at now: Duration) {
        self.consoleOrder = consoleOrder
        since = now
        nextCheck = consoleOrder.evidence == nil ? nil : now
    }

    var title: String { "\(consoleOrder.words.verb) \(consoleOrder.words.title)" }

    /// Schedules the next check, and keeps track of how long the change has been missing without interruption.
    fileprivate mutating func recordCheck(isAbsent: Bool, at now: Duration) {
        absentSince = isAbsent ? (absentSince ?? now) : nil
        nextCheck = now + Self.checkInterval
    }
}

extension ConsoleState {
    /// The notice that every panel shows while it is unknown whether the broker has applied a change.
    var unknownResultLine: String? {
        guard let first = unknownResults.first else { return nil }
        let more = Figures.andMore(unknownResults.count - 1, before: " (", after: ")")
        return "Result unknown for \(Figures.age(now - first.since)): \(first.title)\(more). It may still happen."
    }

    /// The hint that names the key for dismissing an unknown result. Nil while a move, a drill or a tail is running,
    /// because the same key would stop that work instead.
    var unknownResultHint: String? { activities.isEmpty ? "\(keyName(of: .stopMove)) stops waiting" : nil }

    /// Takes the oldest unknown result off the screen.
    mutating func dismissUnknownResult() {
        guard !unknownResults.isEmpty else { return }
        status = .note("\(unknownResults.removeFirst().title): stopped waiting; it may still be applied")
    }

    /// Starts tracking a change if its error leaves it unknown whether the broker has applied it.
    mutating func trackIfResultUnknown(_ consoleOrder: ConsoleOrder, after result: Result<OrderResult, EndpointError>) {
        // Long-running changes (jobs), such as moves, are excluded because they report their own result.
        guard case .failure(let error) = result, error.leavesResultUnknown, !consoleOrder.onlyReads,
            consoleOrder.job == nil
        else { return }
        unknownResults.append(UnknownResult(consoleOrder, at: now))
    }

    /// Starts the checks that are due. None is started while the cluster lacks a majority, because a change that is
    /// missing then may still be applied later.
    mutating func checkUnknownResults() -> [Effect] {
        guard !unknownResults.isEmpty else { return [] }
        let lacksMajority = missingMajority != nil
        var effects: [Effect] = []
        for index in unknownResults.indices {
            if lacksMajority { unknownResults[index].absentSince = nil }
            guard !lacksMajority, let due = unknownResults[index].nextCheck, due <= now else { continue }
            unknownResults[index].nextCheck = nil
            effects.append(.verify(unknownResults[index].consoleOrder))
        }
        return effects
    }

    /// Records whether a check found the change applied; `isDone` is nil if the check was inconclusive. Once the change
    /// is seen, or has been missing for ``UnknownResult/patience``, the console reports the result and stops tracking
    /// it.
    mutating func recordVerification(of consoleOrder: ConsoleOrder, isDone: Bool?) -> [Effect] {
        guard let index = unknownResults.firstIndex(where: { $0.consoleOrder == consoleOrder }) else { return [] }
        var result = unknownResults[index]
        // A missing change counts as absent only if current data shows a majority. Otherwise it may still be applied.
        let hasMajority = monitor.nodes.value != nil && !monitor.nodes.isStale && missingMajority == nil
        result.recordCheck(isAbsent: isDone == false && hasMajority, at: now)
        unknownResults[index] = result
        if isDone == true {
            let age = Figures.age(now - result.since)
            status = StatusMessage(outcome: .accepted, text: "\(result.title): applied, confirmed after \(age)")
            followUpOnSuccess(of: consoleOrder)
        } else if let absentSince = result.absentSince, now - absentSince >= UnknownResult.patience {
            let reason =
                "still not visible after \(Figures.age(now - absentSince)), although the cluster has a majority"
            status = StatusMessage(outcome: .failed, text: "\(result.title): not applied: \(reason)")
        } else {
            return []
        }
        unknownResults.remove(at: index)
        return [.monitor(.refresh)]
    }
}
