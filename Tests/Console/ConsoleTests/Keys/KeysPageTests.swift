import Foundation
import Testing
import WarrenBasics
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenConsoleApp

@Test("goldens: the manual's page of keys is the table of actions")
private func goldensOfKeys() throws {
    let page = KeysPage.text
    #expect(Action.all.filter { !page.contains("| `\($0.name)` |") }.map(\.name) == [])
    let root = Repository.root
    try expectGolden(page, in: root.appending(path: "docs/keys.md").standardized)
}

/// Writes `docs/keys.md`.
private enum KeysPage {
    private static let introduction = """
        # Keys

        <!-- KeysPageTests.swift writes this page: WARREN_UPDATE_GOLDENS=1 swift test --filter goldens -->

        To purge the queue `orders`, press `2`, select it and press `p`, or type `:purge orders`. Both ask for confirmation.

        In the console, `?` lists the keys that work at the moment. `/` there searches all keys, and says why one is
        unavailable. `a` lists what can be done with the selection. A click on a hint in the last line presses its key.
        `:NAME` runs an action by its name, and many
        actions also take the name of an object: `:purge orders`, `:tail events`. To change keys, write lines such as
        `purge: X` or `delete: [ctrl-x, F8]` to `~/.config/warren/keys.yaml`.

        Enter submits a form from any of its fields. In a confirmation dialog, `y` confirms and `n` cancels. `y` does nothing in the first 300 ms, in pasted text, or where a name
        must be typed. Panels for features that the broker lacks are hidden.
        """

    static var text: String {
        let common = Action.navigation + Action.console
        var parts = [introduction, table("## Open a panel", rows(PanelID.allCases.map(Action.show)))]
        let scopes: [(String, [Action.Scope])] = [
            ("Everywhere", [.everywhere]), ("In every list", [.lists, .listsAndDetails]),
            ("In every open object", [.details, .listsAndDetails]),
        ]
        for (title, scopes) in scopes {
            parts.append(table("## " + title, rows(common.filter { scopes.contains($0.scope) })))
        }
        let shared = KeyMeanings.all.map { ["`\($0.key.name)`", $0.meaning] }
        parts.append(table("## Keys that several panels share", shared, head: ["Key", "Does"]))
        parts.append("## In one panel")
        for panel in PanelID.allCases {
            let both = panel.type.actions.both
            let list = panel.type.actions.list
            let detail = panel.type.actions.detail
            let own = rows(both) + rows(list, note: " (in the list)") + rows(detail, note: " (in the open object)")
            parts.append(table("### " + panel.name.replacing("-", with: " ").capitalizedFirst, own))
        }
        let commands = CommandTable.withArgument.map { ["`:\($0.name)`", $0.argument?.words ?? "", $0.meaning] }
        parts.append(table("## Commands with an argument", commands, head: ["Command", "Argument", "Does"]))
        return parts.filter { !$0.isEmpty }.joined(separator: "\n\n") + "\n"
    }

    private static func rows(_ actions: [Action], note: String = "") -> [[String]] {
        actions.map { action in
            let keys = action.defaultKeys.map { "`\($0.name)`" }.joined(separator: " ")
            return [keys, "`\(action.name)`", action.description + note]
        }
    }

    /// Empty without rows.
    private static func table(_ title: String, _ rows: [[String]], head: [String] = ["Keys", "Name", "Does"]) -> String
    {
        let lines = ([head, head.map { _ in "---" }] + rows).map { cells in
            "| " + cells.map { $0.replacing("|", with: "\\|") }.joined(separator: " | ") + " |"
        }
        return rows.isEmpty ? "" : title + "\n\n" + lines.joined(separator: "\n")
    }
}
