import Foundation
import Testing
import WarrenClientPanels
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenAdminPanels
@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenQueuePanels

struct SideEffectDialogTests {
    private func id(_ name: String) -> ObjectID { ObjectID(vhost: "/", name: name) }

    @Test("a form whose change has side effects leads to a confirmation, and sends nothing before")
    func formAsks() throws {
        var state = try Fixture.console(monitor: Fixture.objects())
        let asked = state.press(["P", .enter])
        let effects = state.answer(asked, with: SideEffects(overflows: [id("invoices"): .init(count: 1)]))
        #expect(!(asked + effects).contains { if case .perform = $0 { true } else { false } })
        #expect(state.render().text.contains("A length limit drops 1 message from the head of invoices."))
        #expect(state.press(["y"]).sent == nil && state.render().text.contains("[ ] ✖ A length limit"))
        #expect(state.press([" ", "y"]).sent != nil)
    }

    @Test("no to the side effects of a form brings the form back with what was typed")
    func formComesBack() throws {
        var state = try Fixture.console(monitor: Fixture.objects())
        _ = state.press(["P"])
        state.enter(text: "typed")
        let typed = try #require(state.form).fields.map(\.text)
        let asked = state.press([.enter])
        _ = state.answer(asked, with: SideEffects(overflows: [id("invoices"): .init(count: 1)]))
        #expect(state.form == nil && state.press([.escape]).isEmpty)
        #expect(state.form?.fields.map(\.text) == typed && typed.contains { $0.contains("typed") })
        #expect(state.press([.escape]).isEmpty && state.dialog == nil)
    }

    @Test("marked queues are not deleted before their common side effects are on the screen")
    func marked() throws {
        var state = try Fixture.console(monitor: Fixture.objects())
        let asked = state.press(["j", " ", " ", .control("d")])
        #expect(state.press([.tab, .enter]).isEmpty)
        _ = state.answer(asked, with: SideEffects(exchanges: [ExchangeInfo(vhost: "/", name: "events")]))
        #expect(state.render().text.contains("Also deletes 1 auto-delete exchange: events."))
        #expect(
            state.press([.enter]).contains(.perform(.deleteQueue(id("orders.eu"), ifEmpty: false, ifUnused: false))))
    }

    @Test("a screen that is too low for all sentences says how many lines are missing")
    func lowScreen() throws {
        var state = try Fixture.console(columns: 60, rows: 10, monitor: Fixture.objects())
        let effects = SideEffects(warnings: [
            .deadLettersLost: ["a"], .alternateLost: ["b"],
            .newLoss(LossCondition(kind: .retainsBytes, threshold: 5)): ["c"],
        ])
        let asked = state.press([.control("d")])
        _ = state.answer(asked, with: effects)
        #expect(state.render().text.contains(" 4 more: pgdn "))
    }

    @Test("a protected queue or vhost cannot be deleted, and the key says why")
    func protection() throws {
        var protected = Fixture.queue("jobs", "classic", ready: 20, unacked: 0, rates: (0, 0, 0), consumers: 0)
        protected.isProtected = true
        var state = try Fixture.console(monitor: Fixture.monitor(queues: [protected]))
        _ = state.press([.control("d")])
        #expect(state.dialog == nil && state.status?.text.contains("the queue is protected") == true)

        var vhost = VhostInfo(name: "shop")
        vhost.isProtected = true
        let monitor = Fixture.monitor { $0[.listedVhosts] = Sample(value: [ListedVhost(info: vhost)]) }
        state = try Fixture.console(monitor: monitor, panel: .vhosts)
        #expect(state.refusal(of: .deleteVhost)?.hasPrefix("the vhost is protected from deletion") == true)
    }
}
