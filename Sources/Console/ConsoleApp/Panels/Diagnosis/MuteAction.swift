import WarrenDiagnosis
import WarrenRecording
import WarrenTerminal

extension Action {
    private static let muteTimes: [(text: String, seconds: Double?)] = [
        ("for 1 hour", 3_600), ("for 8 hours", 8 * 3_600), ("for 1 day", 86_400), ("for 1 week", 7 * 86_400),
        ("for good", nil),
    ]

    static let mute = Action(
        name: "mute", defaultKeys: ["i"], label: "mute",
        description: "ignore this problem unless it gets worse, or unmute it", group: .console, needsSelection: true,
        needs: [
            Precondition { state in
                guard let problem = state.selectedProblem?.problem else { return "no problem is selected" }
                if state.past.shownTime != nil { return "the screen shows the past" }
                return state.muting.isConfigured(problem) ? "lossy_queues of this context mutes it" : nil
            }
        ], footerRank: 5,
        run: { state in
            state.act(on: state.selectedProblem) { state, line in
                let what = "\"\(line.problem.kind.rawValue.replacing("-", with: " "))\" on \(line.problem.title)"
                guard state.muting.end(of: line.problem) == nil else {
                    state.changeMutes("\(what) is no longer muted") { mutes, _ in
                        for problem in line.problems { mutes.unmute(problem.key) }
                    }
                    return []
                }
                state.dialog = ChoiceMenu(
                    title: "Mute \(what)", verb: "mute", key: "i", choices: muteTimes.map { (" ", $0.text) }, cursor: 0
                ) { place, state in
                    let time = muteTimes[place]
                    state.changeMutes("\(what) is muted \(time.text), unless it gets worse") { mutes, now in
                        for problem in line.problems {
                            mutes.mute(problem, until: time.seconds.map { now + $0 }, now: now)
                        }
                    }
                    return []
                }
                return []
            }
        })
}

extension ConsoleState {
    fileprivate mutating func changeMutes(_ result: String, _ change: (inout Mutes, _ now: Double) -> Void) {
        var all = preferences.mutes ?? [:]
        change(&all[brokerName, default: Mutes()], wallTime)
        (preferences.mutes, status) = (all, .note(result))
        updateRows()
    }
}
