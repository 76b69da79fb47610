import WarrenBasics
package import WarrenConsoleKit
package import WarrenTerminal

/// What a tall screen shows in the rows that a detail does not need: the object's charts, and tables of related
/// objects.
package struct RelatedObjects {
    /// A boxed table of related objects, with the same columns as in the panel that lists them.
    package struct List {
        private let title: String
        private let count: Int
        private let drawRows: (Rect, _ isOld: Bool, inout Canvas) -> Void

        /// Creates a table of `items`. `row` turns an item into the value that the columns read, and is called only for
        /// the items on the screen. `empty` is shown if there are no items.
        package init<Item, Shown>(
            _ title: String, _ items: [Item], _ columns: [Column<Shown>], empty: String = "None.",
            row: @escaping (Item) -> Shown
        ) {
            self.title = title
            count = items.count
            drawRows = { box, isOld, canvas in
                guard !items.isEmpty else {
                    return RowDescription(text: empty, role: .dim).draw(in: TitledBox.inside(box), &canvas)
                }
                // As in a list panel, the table starts next to the left border and ends one column before the right
                // one.
                let area = Rect(column: box.column + 1, row: box.row + 1, columns: box.columns - 3, rows: box.rows - 2)
                let visibleItems = items.prefix(area.rows - 1).map(row)
                let columns = columns.filter(\.isShown)
                Table(columns, longestCells: Table.longestCells(of: visibleItems, in: columns))
                    .draw(visibleItems, in: area, isOld: isOld, &canvas)
            }
        }

        package init<Item>(_ title: String, _ items: [Item], _ columns: [Column<Item>], empty: String = "None.") {
            self.init(title, items, columns, empty: empty) { $0 }
        }

        /// The height that shows all items, including the border and the column titles.
        fileprivate var wantedRows: Int { Self.borderAndTitleRows + count }
        private static let borderAndTitleRows = 3

        fileprivate func draw(in area: Rect, isOld: Bool, _ canvas: inout Canvas) {
            let visibleCount = area.rows - Self.borderAndTitleRows
            let countText = count == 0 ? nil : Figures.part(visibleCount, of: count)
            TitledBox(title, count: countText).drawBorder(in: area, &canvas)
            drawRows(area, isOld, &canvas)
        }
    }

    package var lists: [List]
    package var charts: [TimeChart]

    package init(lists: [List] = [], charts: [TimeChart] = []) {
        self.lists = lists
        self.charts = charts
    }

    /// A copy with the charts in `own`, which belong to the object itself, placed before those of the related objects.
    package func with(_ own: [TimeChart]) -> Self { Self(lists: lists, charts: own + charts) }

    /// The minimum height worth using for related objects. If fewer rows are free, the detail keeps them.
    private static let minRows = 6

    /// Draws related objects in `area`, below the first `needed` rows, which are reserved for the detail's box. Returns
    /// the area for that box. If there is too little room, `make` is not called and the box gets the whole area.
    package static func fill(
        _ area: Rect, under needed: Int, _ state: any PanelContext, _ canvas: inout Canvas, _ make: () -> RelatedObjects
    ) -> Rect {
        guard state.isTall, area.rows - needed >= minRows else { return area }
        let related = make()
        let charts = related.charts.filter(\.hasValues)
        let gapBelowCharts = 1
        let chartRows = charts.isEmpty ? 0 : min(area.rows - needed, TimeChart.maxRows + gapBelowCharts)
        TimeChart.draw(charts, state, in: area.below(needed).top(chartRows), &canvas)
        related.drawLists(in: area.below(needed + chartRows), state, &canvas)
        return area.top(needed)
    }

    /// Draws as many of the lists as fit, one below the other.
    private func drawLists(in area: Rect, _ state: any PanelContext, _ canvas: inout Canvas) {
        var rest = area
        for (index, list) in lists.enumerated() {
            // A long list leaves a fair share of the rows to the lists after it.
            let laterLists = lists.dropFirst(index + 1)
            let fairShare = rest.rows / (laterLists.count + 1)
            let reservedRows = laterLists.reduce(0) { sum, later in sum + min(later.wantedRows, fairShare) }
            let availableRows = max(rest.rows - reservedRows, min(rest.rows, Self.minRows))
            let rows = min(list.wantedRows, availableRows)
            let isWorthDrawing = rows >= min(list.wantedRows, Self.minRows)
            guard isWorthDrawing else { break }
            list.draw(in: rest.top(rows), isOld: state.showsOldFigures, &canvas)
            rest = rest.below(rows)
        }
    }
}

extension PanelContext {
    /// Whether the screen is tall enough to show more than the list and the description of its selected row. Always
    /// false for a snapshot, which prints only the panel itself.
    package var isTall: Bool { !isSnapshot && panelSize.rows >= ListLayout.previewHeight }
}
