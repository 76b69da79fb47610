/// A picture of the screen: a grid of styled cells.
///
/// Drawing is clipped at the edges and never fails, whatever the coordinates. All text is sanitised by
/// ``put(_:column:row:style:width:)``, so a frame contains nothing that a terminal would interpret as a command. A wide
/// character that does not fit, or is half overwritten, is replaced by blanks.
package struct Frame: Hashable, Sendable {
    package let size: Size
    /// Where the terminal's cursor is shown; `nil` hides it.
    package var cursor: Cursor?
    /// The background of cells on which nothing was drawn.
    let background: Color
    private(set) var cells: [Cell]

    package struct Cursor: Hashable, Sendable {
        /// The leftmost column is 0.
        package var column: Int
        /// The top row is 0.
        package var row: Int

        package init(column: Int, row: Int) {
            self.column = column
            self.row = row
        }
    }

    /// A frame of blanks in one style.
    package init(_ size: Size, style: Style = .plain) {
        self.size = size
        background = style.background
        cells = Array(repeating: Cell(glyph: .space, width: 1, style: style), count: size.columns * size.rows)
    }

    /// The cell at a place; a blank outside the frame.
    package subscript(column: Int, row: Int) -> Cell {
        contains(column, row) ? cells[row * size.columns + column] : .blank
    }

    /// Writes text from a column on, clipped at the frame's edges and at `width` columns.
    ///
    /// Control characters, bidi marks, zero-width characters and newlines are replaced by visible symbols. Returns the
    /// number of columns used, so the next text belongs at `column` plus the result. Columns that are clipped at the
    /// left edge are counted, but those clipped at the right edge are not.
    @discardableResult
    package mutating func put(
        _ text: some StringProtocol, column: Int, row: Int, style: Style = .plain, width: Int? = nil
    ) -> Int {
        guard row >= 0, row < size.rows, column < size.columns else { return 0 }
        let start = Rect.clamped(column)
        let columnsToRightEdge = size.columns - start
        let allowedWidth = max(Rect.clamped(width ?? columnsToRightEdge), 0)
        let end = min(size.columns, start + allowedWidth)
        var pen = start
        for (glyph, glyphWidth) in GlyphSequence(text) {
            if pen >= end { break }
            if pen >= 0, pen + glyphWidth <= end {
                set(Cell(glyph: glyph, width: UInt8(truncatingIfNeeded: glyphWidth), style: style), pen, row)
            } else {
                // A wide character that is cut by an edge leaves a blank in its visible half.
                let visibleStart = max(pen, 0)
                let visibleEnd = max(min(pen + glyphWidth, end), visibleStart)
                for column in visibleStart..<visibleEnd {
                    set(Cell(glyph: .space, width: 1, style: style), column, row)
                }
            }
            pen += glyphWidth
        }
        return min(pen, end) - start
    }

    /// Writes one cell of a chart. A character that is not exactly one column wide becomes a blank.
    package mutating func put(sign: Unicode.Scalar, column: Int, row: Int, style: Style) {
        guard contains(column, row) else { return }
        let (visible, width) = WidthTable.shown(sign)
        set(Cell(glyph: width == 1 ? Glyph(visible) : .space, width: 1, style: style), column, row)
    }

    /// Fills an area with blanks of a style.
    package mutating func fill(_ area: Rect, style: Style) {
        fill(area, with: " ", style: style)
    }

    /// Fills an area with a character that is one column wide. A wider character is replaced by blanks.
    package mutating func fill(_ area: Rect, with character: Character, style: Style) {
        var glyphs = GlyphSequence(String(character))
        let first = glyphs.next()
        let glyph: Glyph = if let first, first.width == 1 { first.glyph } else { .space }
        let cell = Cell(glyph: glyph, width: 1, style: style)
        let (columns, rows) = clipped(area)
        for row in rows {
            for column in columns { set(cell, column, row) }
        }
    }

    /// Changes how an area looks without changing its text, such as a selected row.
    package mutating func restyle(_ area: Rect, _ change: (inout Style) -> Void) {
        let (columns, rows) = clipped(area)
        for row in rows {
            for column in columns { change(&cells[row * size.columns + column].style) }
        }
    }

    /// Copies another frame over this one, with its top left corner at `column` and `row`. Its cursor is copied too, if
    /// it has one.
    package mutating func draw(_ other: Frame, column: Int, row: Int) {
        let left = Rect.clamped(column)
        let top = Rect.clamped(row)
        if let otherCursor = other.cursor {
            cursor = Cursor(column: left + Rect.clamped(otherCursor.column), row: top + Rect.clamped(otherCursor.row))
        }
        for sourceRow in 0..<other.size.rows {
            // A row as wide as the frame cannot split a wide character, so it is copied in one step.
            if left == 0, other.size.columns == size.columns, contains(0, top + sourceRow) {
                let start = (top + sourceRow) * size.columns
                cells.replaceSubrange(start..<start + size.columns, with: other.row(sourceRow))
                continue
            }
            for sourceColumn in 0..<other.size.columns {
                setClipped(other[sourceColumn, sourceRow], left + sourceColumn, top + sourceRow)
            }
        }
    }

    /// Stores a cell that may lie outside the frame. A wide character that is cut by an edge leaves a blank.
    private mutating func setClipped(_ cell: Cell, _ x: Int, _ y: Int) {
        // A cell of width 0 is the right half of a wide character, which is stored together with its left half.
        guard cell.width > 0 else { return }
        let lastColumn = x + Int(cell.width) - 1
        let isWhollyInside = contains(lastColumn, y) && x >= 0
        if isWhollyInside {
            set(cell, x, y)
        } else {
            for column in x..<x + Int(cell.width) where contains(column, y) {
                set(Cell(glyph: .space, width: 1, style: cell.style), column, y)
            }
        }
    }

    /// The cells of a row; empty outside the frame.
    func row(_ row: Int) -> ArraySlice<Cell> {
        guard row >= 0, row < size.rows else { return [] }
        return cells[row * size.columns..<(row + 1) * size.columns]
    }

    /// Replaces each character with the one that `replacement` returns, which must be one column wide. If a wide
    /// character is replaced, its right half becomes a blank. A character that stays the same keeps its combining marks
    /// only if `keepsMarks` is true.
    mutating func replaceGlyphs(keepsMarks: Bool, _ replacement: (Unicode.Scalar) -> Unicode.Scalar) {
        for index in cells.indices where cells[index].width > 0 {
            let base = cells[index].glyph.base
            let newBase = replacement(base)
            let isBaseKeptWithMarks = keepsMarks && newBase == base
            let isUnchanged = isBaseKeptWithMarks || cells[index].glyph == Glyph(newBase)
            if isUnchanged { continue }
            let isWide = cells[index].width == 2
            cells[index].glyph = Glyph(newBase)
            cells[index].width = 1
            if isWide { blank(index + 1) }
        }
    }

    /// The columns and the rows of an area that lie inside the frame.
    private func clipped(_ area: Rect) -> (columns: Range<Int>, rows: Range<Int>) {
        let left = max(area.column, 0)
        let top = max(area.row, 0)
        let right = max(min(area.endColumn, size.columns), left)
        let bottom = max(min(area.endRow, size.rows), top)
        return (left..<right, top..<bottom)
    }

    private func contains(_ column: Int, _ row: Int) -> Bool {
        column >= 0 && column < size.columns && row >= 0 && row < size.rows
    }

    /// Stores a cell, which must fit in the frame. A wide character that it half overwrites becomes a blank.
    private mutating func set(_ cell: Cell, _ column: Int, _ row: Int) {
        let index = row * size.columns + column
        let last = index + Int(cell.width) - 1
        let overwritesRightHalf = cells[index].width == 0
        if overwritesRightHalf { blank(index - 1) }
        let overwritesLeftHalf = cells[last].width == 2
        if overwritesLeftHalf { blank(last + 1) }
        cells[index] = cell
        if cell.width == 2 {
            cells[last] = Cell(glyph: .continuation, width: 0, style: cell.style)
        }
    }

    private mutating func blank(_ index: Int) {
        guard cells.indices.contains(index) else { return }
        cells[index].glyph = .space
        cells[index].width = 1
    }
}
