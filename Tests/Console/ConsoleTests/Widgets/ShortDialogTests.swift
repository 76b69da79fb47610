import Testing
import WarrenConsoleKit
import WarrenTerminal

@testable import WarrenConsoleApp

@Suite("A dialog on a screen of ten rows")
struct ShortDialogTests {
    private let size = Size(columns: 40, rows: 10)

    /// The screen with a dialog that has three sentences, some options and a button.
    private func screen(options: Int) throws -> [String] {
        var canvas = Canvas(size, theme: try Fixture.console().theme)
        let sentences: [DialogLine] = ["Delete 7 messages?", "In vhost /.", "No undo."].map { .text($0, .text) }
        let choices: [DialogLine] = (0..<options).map { .choice("[ ]", "option \($0)", isFocused: false) }
        let buttons = DialogLine.buttons([("Cancel", isFocused: true, isEnabled: true)])
        canvas.putDialog("Purge", sentences + choices + [buttons])
        return (0..<size.rows).map(canvas.frame.line)
    }

    @Test("it leaves out no more text than it must, and keeps the sentence that says what will be lost")
    func oneLineTooMany() throws {
        let text = try screen(options: 3).joined(separator: "\n")
        #expect(text.contains("Delete 7 messages?") && text.contains("No undo.") && text.contains("Cancel"))
        #expect(!text.contains("In vhost"))
    }

    @Test("it stays inside its border if not even its options fit")
    func tooManyOptions() throws {
        let lines = try screen(options: 8)
        #expect(lines[7].contains("Cancel"))
        #expect(lines[9].allSatisfy { $0.isWhitespace })
    }
}
