import CWarrenNcurses

extension Screen {
    /// Shows a frame. Only the cells that differ from the last frame are sent to the terminal. A frame of another size
    /// is cut or filled up with blanks.
    package func draw(_ frame: Frame) {
        assertOpen()
        let frame = frame.degraded(to: glyphs)
        if pairs.areExhausted {
            pairs.reset()
            shown = nil
        }
        pairs.plain = frame.background
        for row in 0..<size.rows { drawRow(row, of: frame) }
        if let cursor = frame.cursor, (0..<size.rows).contains(cursor.row), (0..<size.columns).contains(cursor.column) {
            wmove(warren_stdscr(), Int32(cursor.row), Int32(cursor.column))
            curs_set(1)
        } else {
            curs_set(0)
        }
        wnoutrefresh(warren_stdscr())
        doupdate()
        shown = frame
    }

    private func drawRow(_ row: Int, of frame: Frame) {
        let newCells = frame.row(row)
        guard let span = changedSpan(row, newCells) else { return }
        let start = newCells.startIndex
        var cells: [warren_cell] = []
        cells.reserveCapacity(span.count)
        for column in span {
            var cell = column < newCells.count ? newCells[start + column] : .blank
            // Replace a wide character with a blank if the screen's edge would cut it.
            if column + Int(cell.width) > size.columns { cell = Cell(glyph: .space, width: 1, style: cell.style) }
            cells.append(cursesCell(cell))
        }
        warren_write_cells(Int32(row), Int32(span.lowerBound), cells, Int32(cells.count))
    }

    /// The columns of a row from the first to the last that differs from the shown frame. Wide letters are not split.
    private func changedSpan(_ row: Int, _ new: ArraySlice<Cell>) -> Range<Int>? {
        guard let shown else { return 0..<size.columns }
        let old = shown.row(row)
        guard old.count == new.count else { return 0..<size.columns }
        if old == new { return nil }
        let oldStart = old.startIndex
        let newStart = new.startIndex
        let end = min(new.count, size.columns)
        var first = 0
        var last = end
        while first < end, old[oldStart + first] == new[newStart + first] { first += 1 }
        while last > first, old[oldStart + last - 1] == new[newStart + last - 1] { last -= 1 }
        // Widen the span while it begins or ends inside a wide character, whose right half has width 0.
        while first > 0, first < end, new[newStart + first].width == 0 || old[oldStart + first].width == 0 {
            first -= 1
        }
        while last < end, new[newStart + last].width == 0 || old[oldStart + last].width == 0 { last += 1 }
        return first < last ? first..<last : nil
    }

    private func cursesCell(_ cell: Cell) -> warren_cell {
        let look = pairs.look(of: cell.style)
        let (base, first, second) = cell.glyph.scalars
        return warren_cell(
            text: (base.value, first?.value ?? 0, second?.value ?? 0), attributes: look.attributes, pair: look.pair,
            width: Int32(cell.width))
    }
}
