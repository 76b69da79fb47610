import WarrenBasics
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor

/// The result of a check in Prometheus's text format, for the textfile collector of node_exporter, which takes no
/// timestamps (https://prometheus.io/docs/instrumenting/exposition_formats/).
package struct PrometheusReport {
    private typealias Series = (labels: [(name: String, value: String)], value: Int)

    /// The lines of the file. Control characters in names are already replaced.
    package private(set) var lines: [String] = []
    private let broker: String
    /// The vhost that was checked; nil for all. Every series has it as a label, so that checks of several stay apart.
    private let vhost: String?

    /// Creates the report for a check that could not begin. It has no problem counts, because they are not known.
    ///
    /// - Parameter broker: The label that keeps the series of several brokers apart.
    package init(failureOf broker: String, vhost: String?) {
        self.broker = broker
        self.vhost = vhost
        addResult(.unknown, isComplete: false)
    }

    /// Creates the report for a check. If the check is incomplete, the report lists the problems that were found, but
    /// omits the counts.
    package init(_ check: Check, broker: String) {
        self.broker = broker
        vhost = check.vhost
        let isComplete = check.obstacle == nil
        addResult(check.health, isComplete: isComplete)
        let openProblems = check.problems(from: .info)
        let counts: [Series] = Problem.Severity.allCases.reversed().map { severity in
            ([("severity", severity.word)], openProblems.count { $0.severity == severity })
        }
        add("warren_problems", "The number of problems that are not muted.", isComplete ? counts : [])
        let unmutedSeries = openProblems.map { Self.series(of: $0, isMuted: false) }
        let mutedSeries = check.verdict.muted.map { Self.series(of: $0, isMuted: true) }
        add("warren_problem", "1 for each problem. Its effects are not listed.", unmutedSeries + mutedSeries)
        add(
            "warren_queue_oldest_message_age_seconds",
            "A lower bound for the age of a queue's oldest message. Empty queues and unknown ages are left out.",
            check.ages.map { ([("vhost", $0.key.vhost), ("name", $0.key.name)], $0.value.seconds) })
        if let balance = check.verdict.balance { addBalance(balance) }
        let gaps: [Series] = check.verdict.notChecked.map { ([("what", $0.subject)], 1) }
        add("warren_not_checked", "1 for each part of the broker that was not checked.", gaps)
    }

    private mutating func addBalance(_ balance: BalanceSheet) {
        if let totals = balance.totals {
            let figures = [
                ("published", totals.published), ("finished", totals.finished), ("waiting", totals.waiting),
                ("removed", totals.removed), ("lost", totals.lost), ("unaccounted", totals.unaccounted),
            ]
            add(
                "warren_balance_messages", "The recently published messages, and what has become of them.",
                figures.map { ([("figure", $0)], $1) })
            add("warren_balance_period_seconds", "The time that the balance covers.", [([], totals.seconds)])
        }
        let countsByPlace = Dictionary(balance.rows.map { ($0.place, $0.count) }, uniquingKeysWith: &+)
        let losses = balance.rows.map(\.place).uniqued().map { place -> Series in
            let labels = [("object", place.type.rawValue), ("vhost", place.vhost), ("name", place.name)]
            return (labels, countsByPlace[place, default: 0])
        }
        add(
            "warren_balance_lost_messages", "The recently lost messages of each queue or exchange that has any.", losses
        )
        add(
            "warren_balance_uncounted_queues", "The number of queues that the balance leaves out.",
            [([], balance.uncountedQueues)])
    }

    private static func series(of line: Verdict.Line, isMuted: Bool) -> Series {
        let subject = line.problem.subject
        let labels = [
            ("kind", line.problem.kind.rawValue), ("severity", line.severity.word), ("object", subject.type.rawValue),
            ("vhost", subject.vhost), ("name", subject.name), ("muted", String(isMuted)),
        ]
        return (labels, 1)
    }

    private mutating func addResult(_ health: Verdict.Health, isComplete: Bool) {
        add(
            "warren_check_success", "Whether the alarms and all queues were seen.",
            [([], isComplete ? 1 : 0)])
        let verdicts: [Series] = Verdict.Health.allCases.map { ([("verdict", $0.rawValue)], $0 == health ? 1 : 0) }
        add("warren_verdict", "1 for the verdict of the check, and 0 for the other two.", verdicts)
    }

    /// Appends a gauge with its help text and one line for each series, labelled with the broker. A gauge without
    /// series is left out.
    private mutating func add(_ name: String, _ help: String, _ series: [Series]) {
        guard !series.isEmpty else { return }
        let samples = series.map { labels, value in
            var labels = labels
            if let vhost { labels = [(name: "vhost", value: vhost)] + labels.filter { $0.name != "vhost" } }
            let pairs = ([("broker", broker)] + labels).map { label, text in "\(label)=\(text.prometheusLabel)" }
            return "\(name){\(pairs.joined(separator: ","))} \(value)"
        }
        // Remove duplicates, because the collector rejects the whole file if a series appears twice.
        lines += ["# HELP \(name) \(help)", "# TYPE \(name) gauge"] + samples.uniqued { Array($0.utf8) }
    }

}
