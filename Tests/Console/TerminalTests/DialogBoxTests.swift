import Testing
import WarrenTerminal

@Suite struct DialogBoxTests {
    @Test("a dialog box frames its content and shortens its title")
    func dialog() {
        var frame = Frame(Size(columns: 14, rows: 5), style: .plain)
        let inside = DialogBox(title: "Purge payments").draw(
            into: &frame, area: Rect(column: 1, row: 1, columns: 12, rows: 3))
        #expect(inside == Rect(column: 3, row: 2, columns: 8, rows: 1))
        #expect(frame.text == "\n ╭ Purg…nts ╮\n │          │\n ╰──────────╯\n\n")
    }
}
