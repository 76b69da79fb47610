import Testing
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenDiagnosis

/// A cause whose figure is as wide as a figure may be, and whose remedy has the longest hint.
private struct WidestCause: Cause {
    let summary = "the whole sentence"
    let figure = "28.4k waiting, +12.3k/min"
    let evidence: [String] = []
    let remedies = [Remedy(.sendBack, "Send them back.")]
}

@Suite("The headlines of problems")
struct HeadlineTests {
    private let name = "notifications.customer-webhooks-outbound"

    private func problem(_ kind: Problem.Kind, _ severity: Problem.Severity = .warning) -> Problem {
        let subject = BrokerObject(.queue, name, in: "/")
        return Problem(
            key: Problem.Key(kind: kind, subject: subject), severity: severity, objects: [subject],
            cause: WidestCause(),
            begin: -600, isBeginKnown: false, foundAt: 0, seenAt: 0)
    }

    private func verdict(_ problems: [Problem]) -> Verdict {
        var log = ProblemLog()
        log.recall(problems)
        return Verdict(log)
    }

    @Test(
        "beside a name of 40 characters, every headline is whole at 80 columns, and its figure at 120",
        arguments: [80, 120])
    func whole(columns: Int) throws {
        #expect(name.count == 40 && WidestCause().figure.count == Problem.maxFigureWidth)
        var state = try Fixture.console(columns: columns, rows: 24, panel: .overview)
        // The overview explains an unreachable broker in its own words.
        for kind in Problem.Kind.allCases where kind != .brokerUnreachable {
            for severity in [Problem.Severity.warning, .critical] {
                let problem = problem(kind, severity)
                state.problems = ShownProblems(verdict([problem]))
                let lines = state.lines
                let expected = "\(problem.headline)  \(name)" + (columns == 120 ? "  \(problem.figure) " : " ")
                #expect(lines.contains { $0.contains(expected) }, "\(kind)")
                #expect(lines.contains { $0.contains(problem.figure) }, "\(kind)")
                #expect(problem.headline.count <= Problem.maxHeadlineWidth)
            }
        }
    }

    @Test("every kind has a headline of its own")
    func distinct() {
        #expect(Set(Problem.Kind.allCases.map { problem($0).headline }).count == Problem.Kind.allCases.count)
    }

    @Test("a full queue is called a loss only if it is critical, and not if it dead-letters its overflow")
    func loss() {
        #expect(problem(.queueFull, .critical).headline == "Messages are being lost")
        #expect(problem(.queueFull).headline == "A queue hits its limit")
    }

    @Test("a loss comes before a backlog of the same severity")
    func order() {
        let alarms = verdict([problem(.slowConsumers), problem(.messagesDisappear)]).alarms
        #expect(alarms.map(\.problem.kind) == [.messagesDisappear, .slowConsumers])
    }
}
