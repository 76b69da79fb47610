import Foundation
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenTestSupport

@testable import WarrenConsoleApp

/// Drives dialogs and menus by what the screen shows. On a busy machine the screen is late: a key is pressed again only
/// once its last effect is visible, or the focus would move too far.
extension TmuxSession {
    /// After this long without an effect a key counts as dropped. On a busy machine it may just be late, and a second
    /// Tab would move the focus too far, a second Enter act behind the dialog.
    private static let keyPatience = Duration.seconds(30)

    /// Presses a key until the screen satisfies a condition.
    func press(_ key: String, until what: String, _ condition: ([String]) -> Bool) async throws {
        if key != "Tab" { try await waitUntilDialogListens() }
        var before: [String] = []
        do {
            try await eventually(what) { () -> Bool? in
                before = try screen()
                if condition(before) { return true }
                try press(key)
                do {
                    let after = try await wait(for: "the effect of \(key)", within: Self.keyPatience) { screen in
                        condition(screen) || Focus(on: screen) != Focus(on: before)
                    }
                    return condition(after) ? true : nil
                } catch is DeadlinePassed {
                    return nil
                }
            }
        } catch let passed as DeadlinePassed {
            throw DeadlinePassed(what: what, deadline: passed.deadline, seen: before.joined(separator: "\n"))
        }
    }

    /// The dialog on the screen ignores Enter while it reads its object, and keys other than Tab in its first moments.
    /// A form asks again if it is submitted in the first moments of its preview.
    private func waitUntilDialogListens() async throws {
        try await wait(for: "a dialog that takes keys") { screen in
            !screen.contains { $0.contains(/Refreshing the|Checking (?:the queues|for side effects)/) }
        }
        try await Task.sleep(for: .confirmDelay)
    }

    /// Presses a key until some line contains a text.
    func press(_ key: String, until text: String) async throws {
        try await press(key, until: "“\(text)”") { screen in screen.contains { $0.contains(text) } }
    }

    /// Goes to a field of the dialog, empties it and types a text into it.
    func fill(_ label: String, with text: String) async throws {
        try await press("Tab", until: "the field \(label)") { Focus(on: $0).field?.hasPrefix(label + " ") == true }
        try press("C-u")
        try type(text)
        try await wait(for: "\(text) in the field \(label)") { screen in
            guard let field = Focus(on: screen).field else { return false }
            return field.dropFirst(label.count).trimmingCharacters(in: .whitespaces) == text
        }
    }

    /// Goes to a button of the dialog.
    func focus(_ button: String) async throws {
        try await press("Tab", until: "the focus on \(button)") { Focus(on: $0).button == button }
    }

    /// Goes to a button of the dialog and presses it.
    func confirm(_ button: String) async throws {
        try await focus(button)
        try await press("Enter", until: "the end of the dialog") { Focus(on: $0).button != button }
    }
}

/// The row, the field and the button that the next key acts on.
struct Focus: Equatable {
    /// The name of the row that is selected in the panel. Nil behind a dialog: that row may change by itself.
    var row: Substring?
    /// The line of the dialog that has the focus: its label, then its value.
    var field: String?
    /// The button that has the focus.
    var button: String?

    init(on screen: [String]) {
        // Only the title of a dialog stands right after the corner.
        let isDialogOpen = screen.contains { $0.contains("╭ ") }
        for line in screen {
            if line.hasPrefix("│>") { row = line.dropFirst(2).split(separator: " ").first }
            // The first column has the border of the panel, not that of a dialog.
            if isDialogOpen, let start = line.dropFirst().firstRange(of: "│>"),
                let end = line[start.upperBound...].firstIndex(of: "│")
            {
                field = String(line[start.upperBound..<end])
            }
            if let found = line.firstMatch(of: /\[ ([^ \]].*?) \]/) { button = String(found.1) }
        }
        if field != nil || button != nil { row = nil }
    }
}
