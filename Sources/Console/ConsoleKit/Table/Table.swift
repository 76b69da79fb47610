import WarrenBasics
package import WarrenTerminal

/// Draws items as a table in any rectangle, with any selection and order of columns.
package struct Table<Item> {
    /// All columns. Every column index in this type's interface refers to this array.
    let columns: [Column<Item>]
    /// The width of the longest cell in each column; see ``longestCells(of:in:)``.
    let longestCells: [Int]
    /// The columns that the user has chosen, from left to right; nil for all. If they do not fit, the last ones are
    /// dropped.
    package var chosen: [Int]?
    /// The column that the items are sorted by, whose header gets an arrow.
    package var sort: (column: Int, isDescending: Bool)?
    /// How many columns are scrolled out at the left.
    package var firstColumn = 0
    /// Whether a table that is too narrow drops its rightmost columns, which scrolling can reach, instead of its least
    /// important ones.
    package var showsAllColumns = false
    /// Abbreviates the text of a cell for a width. The table truncates whatever is still too long.
    package var shorten: (String, _ width: Int) -> String = { text, _ in text }

    /// The columns that are left out to make room for the name.
    var omitted: Set<Int> = []

    package init(_ columns: [Column<Item>], longestCells: [Int]) {
        self.columns = columns
        self.longestCells = longestCells
    }

    /// The indices of the columns to lay out, from left to right: those before the name, then the chosen ones. Columns
    /// that are omitted, or hidden while they are empty, are left out.
    var order: [Int] {
        let leadingColumns = columns.indices.filter { columns[$0].isBeforeName }
        let otherColumns = (chosen ?? Array(columns.indices)).filter { !columns[$0].isBeforeName }
        return (leadingColumns + otherColumns).filter { index in
            let isHiddenAsEmpty = columns[index].layout.hidesIfEmpty && longest(index) <= 0
            return !omitted.contains(index) && !isHiddenAsEmpty
        }
    }

    /// Whether a text column is empty in every row.
    func isEmpty(_ index: Int) -> Bool { columns[index].holdsText && !columns[index].isName && longest(index) == 0 }

    /// The width of the longest text in each column; 0 for numeric columns, whose width is fixed. This formats every
    /// text cell, so call it when the items change, not for each frame.
    package static func longestCells(of items: [Item], in columns: [Column<Item>]) -> [Int] {
        columns.map { column in
            guard column.holdsText else { return 0 }
            var longest = 0
            for item in items {
                let text = column.text(item, .max)
                // Measuring is slow, and a text is never wider than its number of bytes, so skip the short ones.
                if text.utf8.count > longest { longest = max(longest, TextWidth.of(text)) }
            }
            return longest
        }
    }

    /// All items as plain text, under a header line and without truncation. Chart columns are left out, an empty cell
    /// is "-", and columns are at least two spaces apart.
    package func plainLines(_ items: [Item]) -> [String] {
        let textColumns = order.map { columns[$0] }.filter { !$0.layout.isChart }
        let unlimitedWidth = 100_000
        let paddedColumns = textColumns.map { column -> [String] in
            let cells = items.map { column.text($0, unlimitedWidth).visible }
            let texts = [column.layout.plainTitle ?? column.wholeTitle] + cells.map { $0.isEmpty ? "-" : $0 }
            let width = texts.widest { $0 }
            return texts.map { column.alignsRight ? TextWidth.padLeft($0, width) : TextWidth.padRight($0, width) }
        }
        return (0...items.count).map { row in
            var line = paddedColumns.map { $0[row] }.joined(separator: "  ")
            while line.last == " " { line.removeLast() }
            return line
        }
    }

    /// Draws the column headers and as many items as fit, without reading the rest of `items`. A row starts with `>` if
    /// it is selected and `*` if it is marked. `selected` is an offset into `items`, and `isOld` greys out all cells.
    package func draw(
        _ items: some Sequence<Item>, in area: Rect, selected: Int? = nil, isOld: Bool = false,
        isMarked: (Item) -> Bool = { _ in false }, _ canvas: inout Canvas
    ) {
        guard area.rows > 0, area.columns > 0 else { return }
        // Going through the iterator reads each item only once, even if `items` is lazy.
        let visibleItems = Array(IteratorSequence(items.makeIterator()).prefix(area.rows - 1))
        let places = layout(width: area.columns).places
        canvas.fill(area.top(1), .header)
        canvas.fill(area.below(1).top(visibleItems.count), .text)
        for (row, item) in visibleItems.enumerated() where row == selected || isMarked(item) {
            canvas.put(row == selected ? ">" : "*", .text, column: area.column, row: area.row + 1 + row)
        }
        for place in places {
            drawColumn(at: place, visibleItems, in: area, isOld: isOld, &canvas)
        }
        if let selected, visibleItems.indices.contains(selected) { highlight(area.below(1 + selected).top(1), &canvas) }
        for place in places {
            let cells = Rect(column: area.column + place.column, row: area.row, columns: place.width, rows: area.rows)
            drawTrends(columns[place.index], visibleItems, in: cells, selected: selected, isOld: isOld, &canvas)
        }
    }

    /// Draws the header and the cells of one column of the table in `area`.
    private func drawColumn(
        at place: TableLayout.Place, _ items: [Item], in area: Rect, isOld: Bool, _ canvas: inout Canvas
    ) {
        let column = columns[place.index]
        let width = place.width
        func put(_ text: String, _ role: ThemeRole, row: Int) {
            let fittedText = TextWidth.cutMiddle(text, width)
            let indent = column.alignsRight ? width - TextWidth.of(fittedText) : 0
            canvas.put(fittedText, role, column: area.column + place.column + indent, row: area.row + row)
        }
        let mark = sortMark(of: place.index)
        let header = TextWidth.cutEnd(place.title, width - mark.count) + mark
        let isSortColumn = !mark.isEmpty
        put(header, isSortColumn ? .title : .header, row: 0)
        let texts = cellTexts(at: place, items)
        for (row, item) in items.enumerated() {
            put(texts[row], isOld ? .stale : column.role(item), row: 1 + row)
        }
    }

    /// The text of each item in a column, abbreviated for the column's width. Names are cut so that they still differ
    /// from each other.
    private func cellTexts(at place: TableLayout.Place, _ items: [Item]) -> [String] {
        let column = columns[place.index]
        let width = place.width
        let hasRoomForWords = column.layout.isSpelled && longest(place.index) <= width
        // A column that `isSpelled` writes whole words instead of abbreviations if it is given an unlimited width.
        var texts = items.map { column.text($0, hasRoomForWords ? .max : width) }
        if column.holdsText { texts = texts.map { shorten($0, width) } }
        // The column before the name shows the vhost, which is a name too.
        let holdsNames = column.isName || column.isBeforeName
        if holdsNames { texts = TextWidth.cutDistinct(texts, width) }
        return texts
    }

    /// The arrow after the title of the column that the items are sorted by; empty for any other column.
    private func sortMark(of index: Int) -> String {
        guard let sort, sort.column == index else { return "" }
        return sort.isDescending ? "▼" : "▲"
    }

    /// Gives a row the look of the selection. A cell with a colour of its own, such as a problem, keeps that colour.
    private func highlight(_ row: Rect, _ canvas: inout Canvas) {
        let text = canvas.style(.text)
        let selection = canvas.style(.selection)
        canvas.draw { frame in
            frame.restyle(row) { style in
                // Where the selection has the terminal's default colour, the cell keeps its own.
                if style.foreground == text.foreground, selection.foreground != .default {
                    style.foreground = selection.foreground
                }
                if selection.background != .default { style.background = selection.background }
                style.attributes.formUnion(selection.attributes)
            }
        }
    }

    /// Draws a sparkline for each item, each on its own scale; does nothing for a column without sparklines. `area` is
    /// the column's area, including its header.
    private func drawTrends(
        _ column: Column<Item>, _ items: [Item], in area: Rect, selected: Int?, isOld: Bool, _ canvas: inout Canvas
    ) {
        guard let series = column.series else { return }
        // If the theme shows the selection in reverse video, do not highlight the sparkline, because it would be hard
        // to read.
        let selected = canvas.style(.selection).attributes.contains(.reverse) ? nil : selected
        for (row, item) in items.enumerated() {
            let role: ThemeRole = isOld ? .stale : column.role(item)
            let background: ThemeRole? = row == selected ? .selection : nil
            canvas.putTrend({ count in series(item, count) }, role, in: area.below(1 + row).top(1), on: background)
        }
    }
}
