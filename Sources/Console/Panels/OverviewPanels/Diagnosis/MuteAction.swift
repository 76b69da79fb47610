import WarrenDiagnosis
package import WarrenPanelKit
import WarrenRecording
import WarrenReports
import WarrenTerminal

extension Action {
    private static let muteTimes: [(text: String, seconds: Double?)] = [
        ("for 1 hour", 3_600), ("for 8 hours", 8 * 3_600), ("for 1 day", 86_400), ("for 1 week", 7 * 86_400),
        ("permanently", nil),
    ]

    package static let mute = Action(
        name: "mute", defaultKeys: ["i"], label: "mute",
        description: "mute this problem unless it gets worse, or unmute it", group: .console, needsSelection: true,
        needs: [
            Precondition { state in
                guard let problem = state.selectedProblem?.problem else { return "no problem is selected" }
                if state.showsPast { return "you are viewing past data" }
                return state.muting.isConfigured(problem) ? "it is muted by this context's lossy_queues" : nil
            }
        ], footerRank: 5,
        labelWhileOn: { state in
            let mutedUntil = state.selectedProblem.flatMap { state.muting.mutedUntil($0.problem) }
            return mutedUntil == nil ? nil : "unmute"
        },
        run: { state in state.act(on: state.selectedProblem) { toggleMute(of: $0, state) } })

    /// Unmutes a muted problem and its effects. For any other problem, opens a menu that asks how long to mute it.
    /// A mute covers the problem and its effects on the same object, but not its effects on other objects.
    private static func toggleMute(of line: Verdict.Line, _ state: any PanelContext) -> [PanelEffect] {
        let problemName = "\"\(line.problem.kind.rawValue.replacing("-", with: " "))\" on \(line.problem.title)"
        let isMuted = state.muting.mutedUntil(line.problem) != nil
        if isMuted {
            return [
                .mute { mutes in for problem in line.problems { mutes.unmute(problem.key) } },
                .note("\(problemName) is no longer muted"),
            ]
        }
        let choices = muteTimes.map { (mark: " ", text: $0.text) }
        let menu = ChoiceMenu(
            title: "Mute \(problemName)", verb: "mute", key: "i", choices: choices, cursor: 0
        ) { index, state in
            let time = muteTimes[index]
            let now = state.wallTime
            let end = time.seconds.map { now + $0 }
            return [
                .mute { mutes in for problem in line.problemsOfSubject { mutes.mute(problem, until: end, now: now) } },
                .note("\(problemName) is muted \(time.text), unless it gets worse"),
            ]
        }
        return [.dialog(menu)]
    }
}
