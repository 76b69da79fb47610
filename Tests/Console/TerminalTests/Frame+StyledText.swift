import WarrenTerminal

extension Frame {
    /// The frame with its styles: each row as runs of one style, `column style|text|`,
    /// one run a line after the number of its row. Runs of plain blanks are left out.
    var styledText: String {
        var dump = ""
        for row in 0..<size.rows {
            for run in runs(row) where !(run.style == .plain && run.text.allSatisfy { $0 == " " }) {
                dump += "\(row):\(run.column) \(run.style)|\(run.text)|\n"
            }
        }
        return dump
    }

    private func runs(_ row: Int) -> [(column: Int, style: Style, text: String)] {
        var runs: [(column: Int, style: Style, text: String)] = []
        for (column, cell) in (0..<size.columns).map({ self[$0, row] }).enumerated() {
            if let last = runs.indices.last, runs[last].style == cell.style {
                runs[last].text += cell.text
            } else {
                runs.append((column, cell.style, cell.text))
            }
        }
        return runs
    }
}
