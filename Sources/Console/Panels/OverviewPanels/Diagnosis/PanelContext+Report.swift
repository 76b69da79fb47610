import WarrenBasics
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenReports
import WarrenTerminal

extension PanelContext {
    /// A problem as plain text, for a colleague who does not see the screen.
    func report(of line: Verdict.Line) -> String {
        let problem = line.problem
        let vhost = problem.subject.vhost.isEmpty ? "" : ", vhost \(problem.subject.vhost)"
        let begin = clock.dayAndTime(monitor.wallClock + problem.begin) + (problem.isBeginKnown ? "" : " or earlier")
        let heading = [
            "\(line.severity.word.capitalizedFirst): \(problem.sentence)",
            "On \(monitor.endpoint)\(vhost), since \(begin).",
        ]
        let sections: KeyValuePairs = [
            "Applications": problem.applications,
            "Evidence": problem.cause.evidence,
            "Effects": line.effects.map(\.sentence),
            "What will happen": [problem.cause.outlook].compactMap { $0 },
            "What you can do": line.remedies.map(\.text),
        ]
        let body = sections.filter { !$0.value.isEmpty }.flatMap { title, items in
            ["", title + ":"] + items.map { "- " + $0 }
        }
        // Names come from clients, and must not bring control characters to where the text is pasted.
        return (heading + body).map(\.visible).joined(separator: "\n")
    }
}
