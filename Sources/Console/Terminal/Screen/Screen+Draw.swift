import CWarrenNcurses

extension Screen {
    /// Shows a frame. Only the cells that differ from the last frame are sent to the terminal. A frame of another size
    /// is cut or filled up with blanks.
    package func draw(_ frame: Frame) {
        assertOpen()
        let frame = frame.degraded(to: glyphs)
        if pairs.areExhausted {
            // The last frame ran out of colour pairs. Renumbering them affects every cell, so all are drawn again.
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
        // So far only curses' buffer has changed. These two calls send it to the terminal.
        wnoutrefresh(warren_stdscr())
        doupdate()
        shown = frame
    }

    /// Writes the changed part of a row to curses' buffer.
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

    /// The columns of a row from the first to the last that differs from the shown frame; nil if none differs. The span
    /// never splits a wide character.
    private func changedSpan(_ row: Int, _ new: ArraySlice<Cell>) -> Range<Int>? {
        guard let shown else { return 0..<size.columns }
        let old = shown.row(row)
        guard old.count == new.count else { return 0..<size.columns }
        if old == new { return nil }
        let oldStart = old.startIndex
        let newStart = new.startIndex
        let end = min(new.count, size.columns)
        func isUnchanged(_ column: Int) -> Bool { old[oldStart + column] == new[newStart + column] }
        // The right half of a wide character is a cell of width 0.
        func isInsideWideCharacter(_ column: Int) -> Bool {
            new[newStart + column].width == 0 || old[oldStart + column].width == 0
        }
        var first = 0
        var last = end
        while first < end, isUnchanged(first) { first += 1 }
        while last > first, isUnchanged(last - 1) { last -= 1 }
        while first > 0, first < end, isInsideWideCharacter(first) { first -= 1 }
        while last < end, isInsideWideCharacter(last) { last += 1 }
        return first < last ? first..<last : nil
    }

    private func cursesCell(_ cell: Cell) -> warren_cell {
        let look = pairs.look(of: cell.style)
        let (base, firstMark, secondMark) = cell.glyph.scalars
        return warren_cell(
            text: (base.value, firstMark?.value ?? 0, secondMark?.value ?? 0), attributes: look.attributes,
            pair: look.pair,
            width: Int32(cell.width))
    }
}
