extension Frame {
    /// A row as text, without the blanks at its end; empty outside the frame.
    package func line(_ row: Int) -> String {
        var text = ""
        for cell in self.row(row) { text += cell.text }
        while text.last == " " { text.removeLast() }
        return text
    }

    /// All rows as text, for golden files and snapshots. Each row ends with a newline and has no trailing blanks.
    package var text: String {
        var text = ""
        for row in 0..<size.rows { text += line(row) + "\n" }
        return text
    }

}
