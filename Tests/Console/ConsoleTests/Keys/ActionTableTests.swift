import Foundation
import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenConsoleApp

@Test("no key means two things in one place")
func noConflicts() {
    let offered = Action.all.map { (action: $0, places: $0.places) }
    for place in KeyScope.all {
        var taken: [Key: Action] = [:]
        for (action, places) in offered where places.contains(place) {
            for key in action.defaultKeys {
                #expect(taken[key] == nil, "\(key.name) in \(place.title): \(action)")
                taken[key] = action
            }
        }
    }
}

/// How many actions the sources declare.
private func declaredActions() throws -> Int {
    let folder = Repository.root.appending(path: "Sources/Console")
    return try FileManager.default.subpathsOfDirectory(atPath: folder.path).filter { $0.hasSuffix(".swift") }
        .map { try String(contentsOf: folder.appending(path: $0), encoding: .utf8) }
        .reduce(0) { $0 + $1.matches(of: /static let \w+(: Action)? = Action\(/).count }
}

@Test("every declared action has a name of its own, and a key that works wherever the action is offered")
func everyActionIsReachable() throws {
    #expect(Action.all.count == PanelID.allCases.count + (try declaredActions()))
    for action in Action.all {
        #expect(!action.places.isEmpty)
        for place in action.places {
            for key in action.defaultKeys { #expect(KeyMap.standard.action(for: key, among: place.actions) == action) }
        }
    }
}

@Test("an action in a place that does not offer it changes nothing and says so", arguments: PanelID.allCases)
func misroutedAction(panel: PanelID) throws {
    let start = try Fixture.console(monitor: Fixture.objects(), panel: panel)
    for action in Action.all where !start.keyScope.offers(action) {
        var state = start
        #expect(state.perform(action).isEmpty && state.dialog == nil, "\(action.name)")
        #expect(state.status?.text.hasPrefix("\(action.label): ") == true, "\(action.name)")
    }
}

@Test("an action that a panel offers for the wrong kind of row says so")
func wrongTarget() throws {
    var state = try Fixture.console(monitor: Fixture.objects(), panel: .nodes)
    let run = try #require(Action.purgeQueue.run)
    let effects = run(state)
    #expect(state.apply(effects).isEmpty && state.dialog == nil)
    #expect(state.status == StatusMessage(outcome: .failed, text: "This action does not work on the selected row."))
}

@Test("no default key is one that terminals cannot tell apart or that a multiplexer takes")
func keysAreDistinguishable() {
    let barred: Set<Key> = [.control("i"), .control("m"), .control("j"), .control("h"), .control("a"), .control("b")]
    for action in Action.all { #expect(barred.isDisjoint(with: action.defaultKeys), "\(action)") }
}

@Test("everything that changes the broker is barred in a read-only console")
func readOnlyBars() throws {
    var state = try Fixture.console(isReadOnly: true)
    for action in Action.all where action.isDangerous {
        let effects = state.perform(action)
        #expect(effects == [])
        #expect(state.dialog == nil)
        #expect(state.status?.text.contains("read-only") == true)
    }
    #expect(state.lines[0].contains("read-only"))
    #expect(!state.lines[23].contains("purge"))
}

@Test("the help lists every key that works in the place, and the footer only keys of actions")
func helpAndFooterAreDerived() throws {
    for (panel, keys) in [(PanelID.overview, [Key]()), (.queues, []), (.queues, [.enter])] {
        var state = try Fixture.console(columns: 160, panel: panel)
        _ = state.press(keys)
        let help = HelpScreen.lines(for: state, width: 160)
        let words = help.map { if case .item(_, let text, _) = $0 { text } else { "" } }.joined(separator: " ")
        let hidden = state.hiddenPanels.map(Action.show)
        let actions = Action.all.filter { $0.places.contains(state.keyScope) && !hidden.contains($0) }
        for action in actions where state.refusal(of: action) == nil {
            let keys = action.defaultKeys.map(\.shortName).joined(separator: " ")
            let names = keys.isEmpty ? ":\(action.name)" : keys
            #expect(
                help.contains { if case .item(names, _, _) = $0 { true } else { false } }
                    && words.contains(action.description))
        }
        let footer = Footer(state, width: 160)
        let labels = Set(actions.map(\.label))
        for item in footer.left + footer.right { #expect(labels.contains(item.label)) }
        #expect(footer.left.reduce(0) { $0 + $1.key.count + $1.label.count + 3 } <= 160)
    }
}

@Test("the footer of a narrow screen keeps help and quit")
func narrowFooter() throws {
    let state = try Fixture.console(columns: 40, rows: 10)
    #expect(state.lines[9].hasSuffix("? help  q quit"))
}

@Test("o lists the panels, and a menu also takes the keys that it shows")
func panelMenu() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    _ = state.press(["o", .enter])
    #expect(state.panel == .users && state.lines[1].hasSuffix("o[Users]"))
    _ = state.press(["o", "2", "a", "p"])
    guard let confirmation = state.dialog as? ConfirmDialog else {
        Issue.record("the key of the menu did nothing")
        return
    }
    #expect(confirmation.consoleOrder == .purgeQueue(QueueID(vhost: "/", name: "invoices")))
}
