import Testing
import WarrenConsoleKit
import WarrenPanelKit

@testable import WarrenConsoleApp

/// Results that arrive long after their change, such as whether a consumer came back after its connection was closed.
struct FollowUpTests {
    private let missing = StatusMessage(outcome: .failed, text: "close mailer: mail still lacks a consumer")
    private let resumed = StatusMessage(outcome: .accepted, text: "close packer: acks have resumed on orders")

    @Test("a follow-up waits until the result of a newer change has been read, and does not hide another follow-up")
    func waitsForItsTurn() throws {
        var state = try Fixture.console()
        let refusal = StatusMessage(outcome: .failed, text: "purge mail: access refused")
        let silent = StatusMessage(outcome: .failed, text: "close biller: a new consumer of bills has acked nothing")
        state.status = refusal
        _ = state.update(.news([.followUp(missing), .followUp(silent)]), at: state.now)
        for message in [refusal, missing, silent] {
            _ = state.update(.tick, at: state.now + .seconds(4))
            #expect(state.shownStatus == message)
            _ = state.update(.tick, at: state.now + .seconds(1))
        }
    }

    @Test("after a bulk close, a failure appears before the successes, and they wait until it has expired")
    func badNewsGoesFirst() throws {
        var state = try Fixture.console()
        let successes = Array(repeating: PanelEffect.followUp(resumed), count: 50)
        _ = state.update(.news(successes + [.followUp(missing)]), at: state.now)
        #expect(state.shownStatus == missing)
        _ = state.update(.tick, at: state.now + missing.lifetime - .seconds(1))
        #expect(state.shownStatus == missing)
        _ = state.update(.tick, at: state.now + .seconds(1))
        #expect(state.shownStatus == resumed)
    }

    @Test("a follow-up waits as long as a change is pending, and appears at once on an empty status line")
    func waitsForPendingChange() throws {
        var state = try Fixture.console()
        let pending = StatusMessage(outcome: .pending, text: "Purging mail …")
        state.status = pending
        _ = state.update(.news([.followUp(missing)]), at: state.now + .seconds(60))
        #expect(state.shownStatus == pending)
        state.status = nil
        _ = state.update(.tick, at: state.now)
        #expect(state.shownStatus == missing)
    }
}
