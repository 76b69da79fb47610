import Foundation
import Testing
import WarrenConfig
import WarrenFiles
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

@Test("a key file replaces the keys of the actions it names, and leaves the others theirs")
func rebinding() throws {
    let map = try KeyFile.parse(
        """
        # my keys
        purge: X
        delete: [ctrl-x, Delete]
        help: ["?", f2]
        problems: []
        filter: N
        """, file: "keys.yaml")
    #expect(map.keys(of: .purgeQueue) == ["X"])
    #expect(map.keys(of: .deleteQueue) == [.control("x"), .delete])
    #expect(map.keys(of: .help) == ["?", .function(2)])
    #expect(map.keys(of: .problemsOnly) == [])
    #expect(map.keys(of: .filter) == ["N"])
    #expect(map.action(for: "p", among: KeyScope.panel(.queues).actions) == nil)
    for action in Action.all
    where ![.purgeQueue, .deleteQueue, .help, .problemsOnly, .filter].contains(action) {
        #expect(map.keys(of: action) == action.defaultKeys)
    }
}

@Test("keys may change places")
func swappedKeys() throws {
    let map = try KeyFile.parse("declare: p\npurge: c\n", file: "keys.yaml")
    #expect(map.action(for: "p", among: KeyScope.panel(.queues).actions) == .declareQueue)
    #expect(map.action(for: "c", among: KeyScope.panel(.queues).actions) == .purgeQueue)
}

@Test("an empty file leaves every key as it is", arguments: ["", "# nothing\n", "{}"])
func emptyKeyFile(text: String) throws {
    let map = try KeyFile.parse(text, file: "keys.yaml")
    #expect(Action.all.map(map.keys) == Action.all.map(\.defaultKeys))
}

@Test(
    "whatever is wrong with a key file is reported with line, field and reason",
    arguments: [
        ("up: k\nprge: x", [2], ["prge"], "there is no such action; : then Tab lists them all"),
        ("purge: alt-x", [1], ["purge"], "there is no key 'alt-x'"),
        ("purge: ctrl-i", [1], ["purge"], "cannot tell 'ctrl-i' from 'tab'"),
        ("purge: ctrl-m", [1], ["purge"], "from 'enter'"), ("purge: Control-J", [1], ["purge"], "from 'enter'"),
        ("purge: ^h", [1], ["purge"], "from 'backspace'"), ("purge: ctrl-[", [1], ["purge"], "from 'esc'"),
        ("purge:", [1], ["purge"], "a key or a list of keys is expected"),
        ("purge: { key: x }", [1], ["purge"], "a key or a list of keys is expected"),
        ("- purge", [1], [nil], "action names"), ("purge: [", [2], [nil], "not YAML"),
        ("quit: []", [1], ["quit"], "requires a key"),
        ("back: []\ncommand: []", [1, 2], ["back", "command"], "requires"),
        (
            "purge: c", [1], ["purge"],
            "'c' is already bound to 'declare' in Overview, Queues; give one of them another key"
        ),
        ("pause: N\nredraw:\n  - N\n", [3], ["redraw"], "'N' is already bound to 'pause' in"),
        ("purge: [alt-x, Z]\n\nnope: 1\npause: up", [1, 3, 4], ["purge", "nope", "pause"], "there is no"),
    ] as [(String, [Int], [String?], String)])
func keyFileErrors(text: String, lines: [Int], fields: [String?], reason: String) {
    #expect {
        try KeyFile.parse(text, file: "keys.yaml")
    } throws: { error in
        guard let errors = (error as? KeyFileErrors)?.errors else { return false }
        let isRight =
            errors.map(\.line) == lines && errors.map(\.field) == fields && errors[0].reason.contains(reason)
            && errors.allSatisfy { $0.file == "keys.yaml" }
        if !isRight { Issue.record("\(errors)") }
        return isRight
    }
}

@Test("the keys of a person are found where configuration belongs, or where they say")
func keyFilePlaces() throws {
    let folder = FileManager.default.temporaryDirectory.appending(path: "warren-keys-\(UUID())")
    try FileManager.default.createDirectory(at: folder.appending(path: "warren"), withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: folder) }
    let environment = ["XDG_CONFIG_HOME": folder.path]
    #expect(try KeyMap.load(path: nil, environment: environment).keys(of: .pause) == ["z"])
    let own = folder.appending(path: "warren/keys.yaml")
    try "pause: Z".write(to: own, atomically: true, encoding: .utf8)
    #expect(try KeyMap.load(path: nil, environment: environment).keys(of: .pause) == ["Z"])
    let other = folder.appending(path: "other.yaml")
    try "pause: N".write(to: other, atomically: true, encoding: .utf8)
    #expect(try KeyMap.load(path: other.path, environment: environment).keys(of: .pause) == ["N"])
    #expect(throws: KeyFileErrors.self) { try KeyMap.load(path: folder.path + "/none.yaml", environment: [:]) }
    try Data([0xFF, 0xFE]).write(to: own)
    #expect {
        try KeyMap.load(path: nil, environment: environment)
    } throws: { error in
        "\(error)" == "this line is not UTF-8; save the file as UTF-8 (\(own.path):1)"
    }
}

@Test("dispatch, footer, help, tabs and mouse follow the keys that are bound")
func reboundConsole() throws {
    let map = try KeyFile.parse(
        "purge: X\nhelp: F2\noverview: F3\nup: H\ndown: Y\nopen: D\nproblems: []\n", file: "keys.yaml")
    var state = try Fixture.console(columns: 90, keys: map)
    #expect(state.lines[1].hasPrefix(" F3 Overview  2[Queues]") && state.lines[1].hasSuffix("F2 help"))
    #expect(state.lines[23].contains("X purge") && state.lines[23].contains("F2 help"))
    _ = state.press(["Y", "Y", "H"])
    #expect(state.queues.selection?.name == "orders.eu")
    _ = state.press(["p"])
    #expect(state.dialog == nil)
    _ = state.update(.mouse(MouseEvent(column: 5, row: 7, button: .wheelDown)), at: state.now)
    #expect(state.queues.selection?.name == "orders.us")
    for column in [1, 7] {
        var clicked = state
        _ = clicked.update(.mouse(MouseEvent(column: column, row: 1, button: .left)), at: state.now)
        #expect(clicked.panel == .overview)
    }
    _ = state.press([.function(2)])
    let help = HelpScreen.lines(for: state, width: 80)
    #expect(help.contains(.item(keys: "X", text: "purge the queue's ready messages", isBarred: false)))
    #expect(help.contains(.item(keys: ":problems", text: "show only rows that need attention", isBarred: false)))
    _ = state.press([.escape, "X"])
    guard state.dialog is ConfirmDialog else {
        Issue.record("the purge was not asked for")
        return
    }
}

@Test("what is wrong with a file of keys is the first thing said, and the file and its line the last")
func keyFileReason() throws {
    var settings = ConsoleSettings(themes: try ThemeLibrary(wanted: nil, environment: [:]))
    let path = "/etc/a-folder-with-a-long-name/of-some-team/warren/keys.yaml"
    do throws(KeyFileErrors) {
        settings.keys = try KeyFile.parse("up: k\npurge: alt-x", file: path)
    } catch {
        settings.problems = error.errors
    }
    let state = ConsoleState(settings: settings, monitor: Fixture.monitor(), size: Size(columns: 80, rows: 24))
    let said = state.lines.joined(separator: " ").split(separator: " ").joined(separator: " ")
    #expect(said.contains("! purge: there is no key 'alt-x'; try a, space, ctrl-d, F1, esc,"))
    #expect(said.contains("(\(path):2)"))
}
