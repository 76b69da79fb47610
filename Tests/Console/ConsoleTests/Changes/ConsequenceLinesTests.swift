import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenConsoleApp

@Suite("A dialog gives the decision, and then one line for each consequence")
struct ConsequenceLinesTests {
    private static let names = (1...9).map { "billing.queue-\($0)" }

    private static var effects: SideEffects {
        var effects = SideEffects()
        for name in names.prefix(2) {
            effects.overflows[QueueID(vhost: "/", name: name)] = .init(count: 533, isDeadLettered: true)
        }
        effects.warnings = [
            .policyReplaced("limits", noun: "queue"): Set(names.prefix(5)),
            .newLoss(LossCondition(kind: .deadLettersAfterMilliseconds, threshold: 60_000)): ["refunds"],
            .newLoss(LossCondition(kind: .dropsRejected, threshold: 0)): Set(names),
        ]
        return effects
    }

    /// A console that asks whether to set a policy with those effects.
    private func console(needsTypedName: Bool = false) throws -> ConsoleState {
        var state = try Fixture.console(monitor: Fixture.objects())
        let policy = PolicyInfo(vhost: "/", name: "cap", pattern: "^billing", definition: ["max-length": 1_000])
        var dialog = ConfirmDialog(.setPolicy(policy), at: .zero, ticket: Ticket(number: 1))
        let radius = BlastRadius(needsTypedName: needsTypedName, effects: Self.effects) { _ in ["The decision."] }
        dialog.recordLookup(.success(radius))
        state.dialog = dialog
        return state
    }

    @Test("what happens now comes first, the worst first within that, and notes last, at 80 columns")
    func order() throws {
        let expected = [
            "The decision.", "",
            "NOW    ▲ A length limit dead-letters 1,066 messages from 2 queues.",
            "LATER  ✖ Rejected messages are dropped from 9 queues.",
            "       ▲ Messages are dead-lettered after 1 minute in refunds.",
            "NOW    · The policy limits no longer applies to 5 queues.", "",
            "d  show the details",
        ]
        let lines = try console().lines.drop { !$0.contains(expected[0]) }
        try #require(lines.count > expected.count)
        for (line, text) in zip(lines, expected) { #expect(line.contains("│ \(text) ")) }
    }

    @Test("only the sign has the colour of the severity")
    func colours() {
        let lines = [Impact(.loss, .now, "Lost."), Impact(.risk, .now, "At risk.")].lines(
            showsDetails: false, width: 40)
        let roles = lines.map { if case .phrases(let phrases) = $0 { phrases.map(\.role) } else { [ThemeRole]() } }
        #expect(roles == [[.critical, .text], [.warning, .text]])
    }

    @Test("d shows the names and the explanations, and hides them again")
    func details() throws {
        var state = try console()
        #expect(!state.shows("billing.queue-1"))
        _ = state.press(["d"])
        #expect(state.shows("billing.queue-1") && state.shows("d  hide the details"))
        _ = state.press(["d"])
        #expect(!state.shows("billing.queue-1"))
    }

    @Test("where a name must be typed, d is a letter, and ctrl-o shows the details")
    func detailsWhileTyping() throws {
        var state = try console(needsTypedName: true)
        _ = state.press([.tab, "d"])
        #expect((state.dialog as? ConfirmDialog)?.typedName.text == "d" && !state.shows("billing.queue-1"))
        _ = state.press([.control("o")])
        #expect(state.shows("billing.queue-1"))
    }

    @Test("a command prints the whole sentences")
    func wholeSentences() {
        let sentences = BlastRadius(effects: Self.effects) { _ in [] }.sentences(at: .zero)
        #expect(sentences.count == 4)
        #expect(
            sentences.contains { $0.hasSuffix("billing.queue-5 and 4 more, because no queue takes the dead letters.") })
    }
}
