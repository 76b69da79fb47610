package import WarrenTerminal

/// Draws items in columns, into any rectangle. Any choice and order of columns makes a table.
package struct Table<Item> {
    /// All columns. Every index in this type's interface counts in these.
    let columns: [Column<Item>]
    /// The width of the longest cell in each column; nil if the items are not measured.
    let longestCells: [Int]?
    /// The columns that the user has chosen, from the left; nil for all. Without room the last ones are dropped.
    package var chosen: [Int]?
    /// The column that the items are sorted by, for the mark in its head.
    package var sort: TableWidget.Sort?
    /// How many columns are scrolled out at the left.
    package var firstColumn = 0
    /// If not everything fits, the rightmost columns are dropped, which scrolling reaches, not the least important ones.
    package var showsAllColumns = false
    /// Makes a text fit a width before the table has to cut it.
    package var shorten: (String, _ width: Int) -> String = { text, _ in text }

    package init(_ columns: [Column<Item>], longestCells: [Int]? = nil) {
        (self.columns, self.longestCells) = (columns, longestCells)
    }

    /// The indices of the columns, from the left.
    var order: [Int] {
        let all =
            columns.indices.filter { columns[$0].leads }
            + (chosen ?? Array(columns.indices)).filter { !columns[$0].leads }
        return all.filter { !columns[$0].layout.hidesIfEmpty || longest($0) ?? 0 > 0 }
    }

    /// The width of the longest text in each column; 0 for figures, whose width is known. Makes every cell with a
    /// text, so measure once for new items, not for each frame.
    package static func longestCells(of items: [Item], in columns: [Column<Item>]) -> [Int] {
        columns.map { column in
            guard column.holdsText else { return 0 }
            var longest = 0
            for item in items {
                let text = column.text(item, .max)
                if text.utf8.count > longest { longest = max(longest, TextWidth.of(text)) }
            }
            return longest
        }
    }

    /// Where the columns stand at a width.
    package func layout(width: Int) -> TableWidget.Layout {
        var layout = TableWidget(columns: widgetColumns(width: width)).layout(width: width, scrolledBy: firstColumn)
        let order = order
        for place in layout.places.indices { layout.places[place].index = order[layout.places[place].index] }
        return layout
    }

    /// All items as lines of text under the heads, with every column and no cut. Pictures are left out, an empty cell is "-",
    /// and columns are at least two spaces apart.
    package func plainLines(_ items: [Item]) -> [String] {
        let shown = order.map { columns[$0] }.filter { !$0.layout.isChart }
        let cells = shown.map { column -> [String] in
            let texts =
                [column.wholeTitle] + items.map { column.text($0, 100_000).visible }.map { $0.isEmpty ? "-" : $0 }
            let width = texts.widest { $0 }
            return texts.map { column.alignsRight ? TextWidth.padLeft($0, width) : TextWidth.padRight($0, width) }
        }
        return (0...items.count).map { row in
            String(cells.map { $0[row] }.joined(separator: "  ").reversed().drop { $0 == " " }.reversed())
        }
    }

    /// Draws the heads, and the first items that fit; it reads no others. `selected` counts from the first item, and
    /// `isOld` greys all cells.
    package func draw(
        _ items: some Sequence<Item>, in area: Rect, selected: Int? = nil, isOld: Bool = false,
        isMarked: (Item) -> Bool = { _ in false }, _ canvas: inout Canvas
    ) {
        let (theme, shown) = (canvas.theme, Array(IteratorSequence(items.makeIterator()).prefix(max(0, area.rows - 1))))
        let order = order
        var widget = TableWidget(
            columns: widgetColumns(width: area.columns), headerStyle: theme.style(.header),
            sortStyle: theme.style(.title), rowStyle: theme.style(.text), selectionStyle: theme.style(.selection))
        if let sort, let place = order.firstIndex(of: sort.column) {
            widget.sort = TableWidget.Sort(column: place, isDescending: sort.isDescending)
        }
        let places = widget.layout(width: area.columns, scrolledBy: firstColumn).places
        // What does not depend on the row is worked out once for each column.
        var entries: [Int: (Int) -> TableWidget.Entry] = [:]
        for place in places {
            let (column, width) = (columns[order[place.index]], place.width)
            let hasRoomForWords = column.layout.isSpelled && longest(order[place.index]).map { $0 <= width } == true
            var texts = shown.map { column.text($0, hasRoomForWords ? .max : width) }
            if column.holdsText { texts = texts.map { shorten($0, width) } }
            if column.isName || column.layout.leads { texts = TextWidth.cutDistinct(texts, width) }
            entries[place.index] = { row in
                let role = isOld ? .stale : column.role(shown[row])
                return TableWidget.Entry(texts[row], style: role == .text ? nil : theme.style(role))
            }
        }
        canvas.draw { frame in
            widget.draw(
                into: &frame, area: area, count: shown.count, offset: 0, selected: selected, scrolledBy: firstColumn,
                isMarked: { isMarked(shown[$0]) }, entry: { entries[$1]?($0) ?? TableWidget.Entry("") })
        }
        for place in places {
            let cells = Rect(column: area.column + place.column, row: area.row, columns: place.width, rows: area.rows)
            drawTrends(columns[order[place.index]], shown, in: cells, selected: selected, isOld: isOld, &canvas)
        }
    }

    /// Draws the trends of a column, each on its own scale.
    private func drawTrends(
        _ column: Column<Item>, _ items: [Item], in area: Rect, selected: Int?, isOld: Bool, _ canvas: inout Canvas
    ) {
        guard let series = column.series else { return }
        // A reversed trend would be hard to read.
        let selected = canvas.style(.selection).attributes.contains(.reverse) ? nil : selected
        for (row, item) in items.enumerated() {
            canvas.putTrend(
                { series(item, $0) }, isOld ? .stale : column.role(item), in: area.below(1 + row).top(1),
                on: row == selected ? .selection : nil)
        }
    }
}
