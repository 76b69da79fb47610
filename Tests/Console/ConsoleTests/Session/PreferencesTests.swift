import Foundation
import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenChanges
@testable import WarrenConsoleApp

@Suite struct PreferencesTests {
    private let folder: TemporaryFolder
    private let file: PreferencesFile

    init() throws {
        folder = try TemporaryFolder()
        file = PreferencesFile(beside: ActionLog.standard(environment: ["XDG_STATE_HOME": folder.path]))
    }

    /// A console that has restored the file, pressed keys and saved its choices.
    private func console(_ keys: [Key] = [], panel: PanelID = .queues) throws -> ConsoleState {
        // With short names and a state to report, the first columns all have room.
        let monitor = Fixture.objects {
            $0.queues.value?.items.removeAll { $0.name.count > 12 }
            $0.queues.value?.items[0].state = "flow"
        }
        var state = try Fixture.console(columns: 120, monitor: monitor, panel: panel)
        _ = state.restore(from: file)
        let old = state.preferences
        _ = state.press(keys)
        state.savePreferences(since: old, to: file)
        return state
    }

    private func heads(_ state: ConsoleState) -> [Substring] { Array(state.lines[3].split(separator: " ").prefix(3)) }

    @Test("a first start finds no file, and does not complain of that")
    func noFileYet() throws {
        #expect(try file.load() == Preferences())
        var state = try Fixture.console()
        _ = state.restore(from: file)
        #expect(state.status == nil)
    }

    @Test("the user hides and moves columns, the names stay, and r brings the standard back")
    func choosingColumns() throws {
        var state = try console(["C", " ", "j", " ", "j", .right, .enter])
        #expect(heads(state) == ["NAME", "READY▼", "STATE"])
        _ = state.press(["C", "r", .enter])
        #expect(heads(state) == ["NAME", "TYPE", "STATE"])
    }

    @Test("the next console starts with the theme, the columns and the sort orders")
    func remembering() throws {
        _ = try console(["T", "C", "j", " ", .enter, "I"])
        _ = try console(["I"], panel: .exchanges)
        let next = try console()
        #expect(next.theme.name == "light" && heads(next) == ["NAME", "STATE", "READY▼"])
        #expect(!next.pageRequest.descending && next[.exchanges].order == ListOrder(key: 0, isDescending: true))
    }

    @Test("two consoles keep each other's choices, and --theme comes before the remembered theme")
    func twoConsoles() throws {
        var first = try console()
        _ = try console(["T"])
        _ = first.press(["I"])
        first.savePreferences(since: Preferences(), to: file)
        let saved = try file.load()
        #expect(saved.theme == "light" && saved.orders["queues"]?.descending == false)
        let settings = ConsoleSettings(themes: try ThemeLibrary(wanted: "dark", environment: [:]))
        var asked = ConsoleState(settings: settings, monitor: first.monitor, size: first.size)
        _ = asked.restore(saved)
        #expect(asked.theme.name == "dark")
    }

    @Test("the file names columns and sort orders by their identifiers, not by their titles")
    func savingIdentifiers() throws {
        _ = try console(["C", "j", " ", .enter, "I"])
        _ = try console(["I"], panel: .exchanges)
        let saved = try file.load()
        #expect(saved.columns["queues"]?.prefix(3) == ["name", "state", "ready"])
        #expect(saved.orders["queues"]?.by == "messages_ready")
        #expect(saved.orders["exchanges"]?.by == "name")
    }

    @Test(
        "a file with identifiers and an older one with titles restore the same columns and sort orders",
        arguments: [
            (["name", "unacked", "ready"], "messages_unacknowledged", "type"),
            (["NAME", "UNACK", "READY"], "messages unacknowledged", "TYPE"),
        ])
    func loadingBothFormats(columns: [String], queueOrder: String, exchangeOrder: String) throws {
        let orders = [
            "queues": Preferences.Order(by: queueOrder, descending: true),
            "exchanges": Preferences.Order(by: exchangeOrder, descending: true),
        ]
        try file.save(changesFrom: Preferences(), to: Preferences(columns: ["queues": columns], orders: orders))
        let state = try console()
        let queues = try #require(PanelID.queues.listing)
        let exchanges = try #require(PanelID.exchanges.listing)
        let chosen = try #require(state.chosenColumns(of: .queues))
        #expect(chosen.map { queues.columns[$0].id } == ["name", "unacked", "ready"])
        #expect(state.pageRequest.sort == .messagesUnacknowledged)
        let order = try #require(state[.exchanges].order)
        #expect(exchanges.sortKeys[order.key].id == "type" && order.isDescending)
    }

    @Test("every column and sort key of a list has an identifier of its own", arguments: PanelID.allCases)
    func distinctIdentifiers(panel: PanelID) {
        guard let listing = panel.listing else { return }
        for ids in [listing.columns.map(\.id), listing.sortKeys.map(\.id)] {
            #expect(Set(ids).count == ids.count, "\(ids)")
            // A column without an identifier falls back on its title, which is in capitals.
            for id in ids { #expect(id.allSatisfy { $0.isLowercase || "-_.".contains($0) }, "\(id) needs .id(_:)") }
        }
    }

    @Test("unknown and repeated names are skipped")
    func unknownNames() throws {
        let order = Preferences.Order(by: "gone", descending: true)
        var state = try Fixture.console()
        _ = state.restore(
            Preferences(theme: "gone", columns: ["queues": ["X", "TYPE", "TYPE"]], orders: ["queues": order]))
        #expect(heads(state) == ["NAME", "TYPE"] && state.theme.name == "dark")
    }

    @Test("a damaged file is named")
    func damagedFile() throws {
        _ = try console(["T"])
        try "{\"theme\": ".write(to: file.file, atomically: true, encoding: .utf8)
        let text = try console().status?.text ?? ""
        #expect(text.contains("the file is not JSON") && text.contains("warren/console.json"))
    }
}
