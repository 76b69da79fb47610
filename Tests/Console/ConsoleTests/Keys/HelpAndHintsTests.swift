import Testing
import WarrenBasics
import WarrenChanges
import WarrenClusterPanels
import WarrenConsoleKit
import WarrenManagementModel
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenPanelKit
@testable import WarrenQueuePanels

extension ConsoleState {
    /// Clicks on a hint of the footer.
    fileprivate mutating func click(hint: String) throws -> [Effect] {
        let line = render().line(size.rows - 1)
        let column = line.distance(from: line.startIndex, to: try #require(line.firstRange(of: hint)).upperBound) - 1
        return update(.mouse(MouseEvent(column: column, row: size.rows - 1, button: .left)), at: now + .seconds(1))
    }

    /// Opens the question before a purge with some keys, and answers its reading.
    fileprivate mutating func askToPurge(ready: Int, keys: [Key] = ["p"]) {
        var queue = QueueInfo(vhost: "/", name: "invoices")
        queue.type = "classic"
        queue.messagesReady = ready
        queue.messagesUnacknowledged = 0
        for case .reread(let ticket, _) in press(keys) {
            _ = update(.reread(ticket, .success(.purging([queue]))), at: now)
        }
    }
}

extension [Effect] {
    fileprivate var sendsChange: Bool { contains { if case .perform = $0 { true } else { false } } }
}

@Test("the help opens on the keys of this place, and a search finds keys here and in other panels")
private func helpSearch() throws {
    var state = try Fixture.console()
    _ = state.press(["?"])
    var text = state.render().text
    #expect(text.contains("purge the queue's ready messages") && !text.contains("every exchange"))
    _ = state.enter(text: "/PURGE ready")
    text = state.render().text
    #expect(text.contains("purge the queue's ready messages") && !text.contains("declare a queue"))
    #expect(
        HelpScreen.lines(for: state, width: 120, matching: "power loss").prefix(2) == [
            .head("In Nodes"), .item(keys: "f", text: Action.faultMenu.description, isBarred: false),
        ])
    #expect(HelpScreen.lines(for: state, width: 80, matching: "pruge").last == .head("Did you mean purge?"))
    _ = state.press([.escape])
    #expect(state.render().text.contains("declare a queue"))
}

@Test("panels that the broker lacks are in no tab, menu, help or completion; a command still says why")
private func hiddenPanels() throws {
    var broker = EndpointCapabilities.embedded(version: "1")
    broker.hasPolicies = false
    var state = try Fixture.console(columns: 200, monitor: Fixture.monitor(capabilities: broker))
    let lacking: [PanelID] = [.policies, .streams, .shovels, .federationLinks]
    #expect(state.hiddenPanels == lacking)
    #expect(
        Set(ActionMenu.panels(state).actions) == Set(PanelID.allCases.filter { !lacking.contains($0) }.map(Action.show))
    )
    #expect(!state.lines[1].contains("Pol") && state.commandCandidates.completions(of: "sho") == ["show-drill"])
    #expect(HelpScreen.lines(for: state, width: 80, matching: "every stream") == [.head("Nothing found.")])
    _ = state.press([":", "s", "t", "r", .enter])
    #expect(state.status?.text.contains("has no streams") == true)
}

@Test("y confirms, but not in the first 300 ms, from a paste, or where a name must be typed")
private func yes() throws {
    var state = try Fixture.console()
    state.askToPurge(ready: 5)
    #expect(!state.press(["y"], every: .milliseconds(299)).sendsChange)
    #expect(!state.update(.paste("y"), at: state.now + .seconds(1)).sendsChange)
    #expect(state.isPastedYes(.key("y"), among: [.key("y"), .key(.enter)]))
    #expect(state.press(["y"]).sendsChange)

    state = try Fixture.console()
    state.askToPurge(ready: 20_000)
    #expect(!state.press(["y"]).sendsChange && (state.dialog as? ConfirmDialog)?.typedName.text == "y")

}

@Test("a y that has opened the question does not confirm it by repeating")
private func heldYes() throws {
    var settings = ConsoleSettings(themes: try Fixture.themes.get())
    settings.keys = KeyMap(bindings: [.purgeQueue: ["y"], .copy: []])
    var state = ConsoleState(
        settings: settings, monitor: Fixture.monitor(), size: Size(columns: 80, rows: 24), panel: .queues)
    state.askToPurge(ready: 5, keys: ["y"])
    #expect(!state.press(["y", "y"]).sendsChange && state.press([.tab, .enter]).sendsChange)
}

@Test("a click on a hint of the footer presses its key, also in a dialog")
private func footerClicks() throws {
    var state = try Fixture.console()
    _ = try state.click(hint: "? help")
    #expect(state.dialog is HelpScreen)
    _ = try state.click(hint: "↑↓ scroll")
    _ = try state.click(hint: "esc close")
    #expect(state.dialog == nil)
    state.askToPurge(ready: 5)
    #expect(state.lines[23].hasSuffix("   y confirm"), "far from the hint that has asked")
    #expect(try state.click(hint: "y confirm").sendsChange)
}

@Test(
    "a typo gets the nearest word, and a word that is near to none gets no guess",
    arguments: [
        ("sevre", "serve"), ("DEMO", "demo"), ("dem", "demo"), ("snapsot", "snapshot"), ("de", nil), ("start", nil),
        ("", nil),
    ] as [(String, String?)])
private func spelling(typed: String, meant: String?) {
    #expect(Spelling.nearest(to: typed, among: ["serve", "demo", "snapshot"]) == meant)
}

@Test("the name of a header in a binding is no typo, but x-mach=any is")
private func bindingTypos() {
    let known = KnownSettings.bindingArguments
    #expect(known.suggestion(for: "x-mach", value: "any") == "x-match")
    #expect(
        known.suggestion(for: "x-batch", value: .integer(7)) == nil
            && known.suggestion(for: "match", value: "any") == nil)
}
