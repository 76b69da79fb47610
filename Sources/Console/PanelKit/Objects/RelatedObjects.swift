import WarrenBasics
package import WarrenConsoleKit
package import WarrenTerminal

/// What a tall screen shows in the rows that a detail does not need: the object's charts, and tables of related objects.
package struct RelatedObjects {
    /// Objects in a box, with the columns of their own panel.
    package struct List {
        private let title: String
        private let count: Int
        private let drawRows: (Rect, _ isOld: Bool, inout Canvas) -> Void

        /// `row` is called only for the items on the screen. `empty` is shown if there are no items.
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
                let area = Rect(column: box.column + 1, row: box.row + 1, columns: box.columns - 3, rows: box.rows - 2)
                let shown = items.prefix(area.rows - 1).map(row)
                let columns = columns.filter(\.isShown)
                Table(columns, longestCells: Table.longestCells(of: shown, in: columns))
                    .draw(shown, in: area, isOld: isOld, &canvas)
            }
        }

        package init<Item>(_ title: String, _ items: [Item], _ columns: [Column<Item>], empty: String = "None.") {
            self.init(title, items, columns, empty: empty) { $0 }
        }

        /// The height that shows all items, including the border and the column titles.
        fileprivate var wantedRows: Int { Self.frame + count }
        private static let frame = 3

        fileprivate func draw(in area: Rect, isOld: Bool, _ canvas: inout Canvas) {
            TitledBox(title, count: count == 0 ? nil : Figures.part(area.rows - Self.frame, of: count))
                .drawBorder(in: area, &canvas)
            drawRows(area, isOld, &canvas)
        }
    }

    package var lists: [List]
    package var charts: [TimeChart]

    package init(lists: [List] = [], charts: [TimeChart] = []) {
        self.lists = lists
        self.charts = charts
    }

    /// The same, with the charts of the object first.
    package func with(_ own: [TimeChart]) -> Self { Self(lists: lists, charts: own + charts) }

    /// If fewer rows than this are spare, the detail keeps them.
    private static let minRows = 6

    /// Draws into the rows of an area that a box does not need, and returns the area of that box. `make` runs only if
    /// there is room.
    package static func fill(
        _ area: Rect, under needed: Int, _ state: any PanelContext, _ canvas: inout Canvas, _ make: () -> RelatedObjects
    ) -> Rect {
        guard state.isTall, area.rows - needed >= minRows else { return area }
        let related = make()
        let charts = related.charts.filter(\.hasValues)
        let chartRows = charts.isEmpty ? 0 : min(area.rows - needed, TimeChart.maxRows + 1)
        var rest = area.below(needed + chartRows)
        TimeChart.draw(charts, state, in: area.below(needed).top(chartRows), &canvas)
        for (place, list) in related.lists.enumerated() {
            // A long list leaves a fair share of the rows to the lists after it.
            let later = related.lists.dropFirst(place + 1)
            let kept = later.reduce(0) { $0 + min($1.wantedRows, rest.rows / (later.count + 1)) }
            let rows = min(list.wantedRows, max(rest.rows - kept, min(rest.rows, minRows)))
            guard rows >= min(list.wantedRows, minRows) else { break }
            list.draw(in: rest.top(rows), isOld: state.showsOldFigures, &canvas)
            rest = rest.below(rows)
        }
        return area.top(needed)
    }
}

extension PanelContext {
    /// Whether the screen has rows for more than a list and the sentence about its selected row. A snapshot prints
    /// only its panel.
    package var isTall: Bool { !isSnapshot && panelSize.rows >= ListLayout.previewHeight }
}
