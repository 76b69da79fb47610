import WarrenBasics
package import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor

/// The result of a check as a Nagios plugin prints it (https://www.monitoring-plugins.org/doc/guidelines.html).
package struct NagiosReport {
    /// The raw values are the exit codes.
    package enum State: Int32 {
        case ok, warning, critical, unknown
    }

    package let state: State
    private let summary: String
    private var performanceData = ""
    private var details: [String] = []

    /// A check that could not be made. By the guidelines, a service that does not answer is critical, and a plugin that
    /// cannot do its work is unknown.
    package init(error: String, isBrokerDown: Bool) {
        state = isBrokerDown ? .critical : .unknown
        summary = error
    }

    /// Creates the report for a check that has run.
    ///
    /// - Parameter minSeverity: The lowest severity that changes the state; nil if none does. A note counts as a
    ///   warning.
    package init(_ check: Check, failingFrom minSeverity: Problem.Severity?) {
        let failingProblems = check.problems(from: minSeverity)
        let whyIncomplete = check.obstacle?.message
        state = Self.state(of: check, failingProblems: failingProblems, isComplete: whyIncomplete == nil)
        let worstSentence = failingProblems.max { $0.severity < $1.severity }.map { check.sentence($0.problem) }
        let parts = check.verdict.counts().map(\.text) + [worstSentence, whyIncomplete].compactMap { $0 }
        summary = parts.isEmpty ? check.verdict.allClearText : parts.joined(separator: "; ")
        details = check.lines
        performanceData = Self.performanceData(of: check, isComplete: whyIncomplete == nil)
    }

    private static func state(of check: Check, failingProblems: [Verdict.Line], isComplete: Bool) -> State {
        // A broker that does not answer is critical. One that refuses the user only leaves the check incomplete.
        if let error = check.monitor.status.error, !error.isRefusal { return .critical }
        if failingProblems.contains(where: { $0.severity == .critical }) { return .critical }
        if !failingProblems.isEmpty { return .warning }
        return isComplete ? .ok : .unknown
    }

    /// The number of problems of each severity. After an incomplete check it is "U" (unknown), because a partial count
    /// would be graphed as if it were correct.
    private static func performanceData(of check: Check, isComplete: Bool) -> String {
        let allProblems = check.problems(from: .info)
        return Problem.Severity.allCases.reversed().map { severity in
            let count = isComplete ? String(allProblems.count { $0.severity == severity }) : "U"
            // The format is `label=value;warning;critical;minimum`, here without thresholds.
            return "\(severity.word)=\(count);;;0"
        }.joined(separator: " ")
    }

    /// The plugin's output: a status line, followed by the details. Names in it may contain control characters.
    package var lines: [String] {
        // Replace pipes, because Nagios treats whatever follows a pipe as performance data.
        func withoutPipes(_ text: String) -> String { text.replacingScalars { $0 == "|" ? "¦" : nil } }
        let text = withoutPipes(summary.replacing("\n", with: " "))
        let statusLine = "WARREN \("\(state)".uppercased()) - \(text)"
        return [performanceData.isEmpty ? statusLine : "\(statusLine) | \(performanceData)"] + details.map(withoutPipes)
    }
}
