import Testing
import WarrenChanges
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

/// The keys that several actions share, each with the one kind of thing that it does.
enum KeyMeanings {
    static let all: [(key: Key, meaning: String, actions: Set<String>)] = [
        (
            "c", "create",
            [
                "declare", "declare-exchange", "set-policy", "add-user", "set-permission", "add-vhost", "add-parameter",
                "add-context",
            ]
        ),
        (
            "e", "edit",
            [
                "edit-queue", "edit-policy", "edit-user", "set-permission", "edit-vhost", "edit-parameter",
                "edit-message",
            ]
        ),
        (
            .control("d"), "delete the selection",
            [
                "delete", "delete-exchange", "clear-policy", "delete-user", "clear-permission", "delete-vhost",
                "clear-parameter", "drop-messages",
            ]
        ),
        ("x", "remove something that is attached to it", ["close-connection", "unbind", "clear-topic-permission"]),
        ("r", "repair or restart", ["restart", "restart-shovel", "restart-link", "read-again", "fix", "upgrade-fix"]),
        ("@", "change what a user may do", ["user-permissions", "admit"]),
        ("m", "browse messages", ["browse", "tail", "read"]),
        ("M", "move messages", ["move", "move-messages"]),
        ("P", "publish: one message, or those of a probe", ["publish", "probe"]),
        ("n", "choose what the panel reads", ["change-reading", "diff-broker", "upgrade-to"]),
        ("O", "open a file", ["open-file", "diff-file"]),
        ("E", "write the listed rows to a file", ["export", "save-messages"]),
        ("A", "apply all rows", ["import-definitions", "restore-all", "run-all-drills"]),
        ("D", "go to a drill, or run it on a throw-away cluster", ["show-drill", "run-drill"]),
        ("t", "choose how much of the past is shown", ["span", "switch-events"]),
        ("Z", "group the rows", ["fold", "tree", "group-by"]),
        (.function(5), "group the rows", ["fold", "tree", "group-by"]),
        (" ", "mark or unmark the row", ["mark", "mark-message", "watch"]),
        ("*", "mark all rows", ["mark-all", "mark-messages"]),
        ("/", "filter", ["filter", "filter-messages"]),
        ("y", "copy to the clipboard", ["copy", "copy-body"]),
        (.tab, "go to the next part of the screen", ["next-pane", "next-box", "groups"]),
        (.backTab, "go to the previous part of the screen", ["previous-pane", "previous-box"]),
        (.left, "go left", ["columns-left", "previous-message"]),
        ("h", "go left", ["columns-left", "previous-message"]),
        (.right, "go right", ["columns-right", "next-message"]),
        ("l", "go right", ["columns-right", "next-message"]),
    ]
}

@Test("a key that several actions share does one kind of thing in all panels")
func oneMeaningForEachKey() {
    for key in Set(Action.all.flatMap(\.defaultKeys)) {
        let actions = Set(Action.all.filter { $0.defaultKeys.contains(key) }.map(\.name))
        let expected = KeyMeanings.all.first { $0.key == key }?.actions
        #expect(actions == expected ?? Set(actions.prefix(1)), "\(key.name)")
    }
}

@Test(
    "a key that version 0.3 used in a panel does nothing there now",
    arguments: [
        (PanelID.queues, "f"), (.exchanges, "tr"), (.failover, "p"), (.users, "p"), (.permissions, "t"),
        (.definitions, "idfb"), (.messages, "bc"), (.audit, "fd"), (.upgrade, "ft"), (.drills, "rb"),
    ])
func freedKeys(panel: PanelID, keys: String) {
    for key in keys.map(Key.character) {
        #expect(KeyMap.standard.action(for: key, among: KeyScope.panel(panel).actions) == nil, "\(key.name)")
    }
}

@Test("a key file of version 0.3 may use a key that an action has got since, and that action gives it up")
func oldKeyFile() throws {
    let map = try KeyFile.parse("purge: Z\nfilter: n\nfold: f", file: "keys.yaml")
    #expect(map.action(for: "Z", among: KeyScope.panel(.queues).actions) == .purgeQueue)
    #expect(map.action(for: "f", among: KeyScope.panel(.queues).actions)?.name == "fold")
    #expect(map.action(for: "Z", among: KeyScope.panel(.exchanges).actions)?.name == "tree")
    #expect(map.action(for: "n", among: KeyScope.panel(.upgrade).actions) == .filter)
    #expect(try KeyFile.parse("purge: Z", file: "keys.yaml").keys(of: #require(Action.named("fold"))) == [.function(5)])
}

@Test("a menu accepts the keys that it shows")
func keysOfMenus() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    _ = state.pick(vhost: "/")
    _ = state.press(["v", "0"])
    #expect(state.dialog == nil && state.pageRequest.vhost == nil)
    _ = state.press(["o", "6"])
    #expect(state.dialog == nil && state.panel == .nodes)
    _ = state.press(["o"] + ":users".map(Key.character) + [.enter])
    #expect(state.dialog == nil && state.panel == .users)
}

@Test("Enter in a field submits a form, but not in the form's first moments")
func enterSubmits() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    #expect(state.press(["c", "q", .enter], every: .milliseconds(10)).sent == nil && state.form != nil)
    #expect(state.pressAndCheck([.enter]).sent?.target.name == "q")
}

@Test("space turns on the copy of a purge without a walk past the button that deletes")
func spaceKeepsCopy() throws {
    let queue = QueueID(vhost: "/", name: "jobs")
    let copy = QueueCopy(queue: queue, path: "/copies/jobs.jsonl", notes: "/notes")
    var dialog = ConfirmDialog(.purgeQueue(queue, copy: copy), at: .zero, ticket: Ticket(number: 1))
    dialog.recordLookup(.success(BlastRadius { _ in [] }))
    let outcome = dialog.press(" ", at: .seconds(1))
    #expect(outcome == .stays)
    #expect(dialog.options.map(\.isOn) == [true] && dialog.consoleOrder.usesAMQP)
}
