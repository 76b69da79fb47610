package import WarrenConsoleKit
package import WarrenTerminal

/// Draws everything that is known of one object, a screen at a time, and its charts below.
package enum ObjectDetailView {
    /// A box has an upper and a lower border.
    private static let borderRows = 2
    /// A box has a border and a blank column on each side.
    static let borderColumns = 4
    /// The minimum panel height at which rows are reserved for the charts.
    private static let minRowsToReserveCharts = 24

    /// Draws the open object in a box, and uses the rows below it for charts and, on a tall screen, related objects.
    package static func draw(_ ref: ObjectRef, _ state: any PanelContext, _ canvas: inout Canvas) {
        let panelArea = Rect(canvas.size)
        let detail = state.openDetail
        var box = TitledBox("\(ref.noun) \(detail?.title ?? ref.name)", isFocused: true)
        guard let detail else {
            box.drawBorder(in: panelArea, &canvas)
            return missingDetailText(state).draw(in: TitledBox.inside(panelArea), &canvas)
        }
        var charts = state.charts(of: ref)
        var boxArea = panelArea.top(boxHeight(detail, hasCharts: !charts.isEmpty, canvas.size))
        let hasRowsBeyondCharts = state.isTall && panelArea.rows - boxArea.rows > TimeChart.maxRows
        // Offer the rows that the charts do not need to the related objects.
        if charts.isEmpty || hasRowsBeyondCharts {
            boxArea = RelatedObjects.fill(panelArea, under: neededRows(detail, in: panelArea.size), state, &canvas) {
                state.relatedObjects(of: ref).with(charts)
            }
            // `fill` draws the charts together with the related objects, so they must not be drawn again below.
            charts = []
        }
        let inside = TitledBox.inside(boxArea)
        let columns = visibleColumns(of: detail, in: inside, cursor: state.list.detail)
        let hiddenCount = detail.lines.count - (columns.last?.upperBound ?? 0)
        if hiddenCount > 0 {
            box.note = "\(hiddenCount) more"
            box.noteRole = .key
        }
        box.drawBorder(in: boxArea, &canvas)
        draw(detail, columns, selected: state.isSnapshot ? nil : state.list.detail.line, state, in: inside, &canvas)
        TimeChart.draw(charts, state, in: panelArea.below(boxArea.rows), &canvas)
    }

    /// Says why the open object has no detail.
    private static func missingDetailText(_ state: any PanelContext) -> RowDescription {
        let isLoading = state.list.listing?.freshness(state).sampledAt == nil
        let notFoundText = "Not found, or hidden from this user. \(state.keyName(of: .back)) goes back."
        let textWithoutError = isLoading ? "Loading …" : notFoundText
        return RowDescription(text: state.problem ?? textWithoutError, role: .dim)
    }

    /// The indices of the lines in each column. A detail that does not fit is scrolled to the cursor.
    private static func visibleColumns(of detail: ObjectDetail, in area: Rect, cursor: DetailCursor) -> [Range<Int>] {
        let columnCount = detail.columnCount(width: area.columns)
        let capacity = area.rows * columnCount
        guard detail.lines.count > capacity else { return detail.columns(width: area.columns, maxRows: area.rows) }
        let top = cursor.top(height: capacity, count: detail.lines.count)
        return ObjectDetail.columns(of: top..<detail.lines.count, height: max(1, area.rows), count: columnCount)
    }

    /// Draws lines of a detail in columns, side by side. Each of `columns` holds the indices of its lines, and
    /// `selected` is the index of the selected line.
    package static func draw(
        _ detail: ObjectDetail, _ columns: [Range<Int>], selected: Int? = nil, _ state: any PanelContext, in area: Rect,
        _ canvas: inout Canvas
    ) {
        let columnStride = (area.columns + ObjectDetail.columnGap) / detail.columnCount(width: area.columns)
        for (columnIndex, indices) in columns.enumerated() {
            for (row, index) in zip(area.row..<area.endRow, indices) {
                let lineArea = Rect(
                    column: area.column + columnIndex * columnStride, row: row,
                    columns: columnStride - ObjectDetail.columnGap, rows: 1)
                draw(
                    detail.lines[index], isOld: state.showsOldFigures, isSelected: index == selected, in: lineArea,
                    &canvas)
            }
        }
    }

    /// Draws one line in `area`. `isOld` greys out its value. A selected line is highlighted only if it has a link.
    package static func draw(
        _ line: ObjectDetail.Line, isOld: Bool, isSelected: Bool = false, in area: Rect, _ canvas: inout Canvas
    ) {
        let column = area.column
        let row = area.row
        let width = area.columns
        let spacing = ObjectDetail.spacing
        switch line {
        case .head(let text): canvas.put(TextWidth.cutEnd(text, width), .header, column: column, row: row)
        case .figure(let label, let value, let role):
            // A long label takes only the room that its value leaves.
            let roomBesideValue = width - spacing - TextWidth.of(value)
            let labelWidth = max(ObjectDetail.labelWidth, min(TextWidth.of(label), roomBesideValue))
            canvas.put(TextWidth.cutEnd(label, labelWidth), .dim, column: column, row: row)
            canvas.put(
                TextWidth.cutMiddle(value, max(0, width - labelWidth - spacing)), isOld ? .stale : role,
                column: column + labelWidth + spacing, row: row)
        case .row(let text, let role, _):
            canvas.put(
                TextWidth.cutMiddle(text, max(0, width - spacing)), isOld ? .stale : role, column: column + spacing,
                row: row)
        case .empty: break
        }
        if isSelected, line.link != nil {
            canvas.put(">", .key, column: column, row: row)
            canvas.restyle(area, .selection)
        }
    }

    /// The height of the box with the detail's lines. The charts get the remaining rows. On a tall panel they get at
    /// least a quarter of the height, and on a short panel only the rows that the lines do not need. If that is too
    /// little for a chart, the box takes the whole panel.
    private static func boxHeight(_ detail: ObjectDetail, hasCharts: Bool, _ size: Size) -> Int {
        guard hasCharts else { return size.rows }
        let reservedChartRows = size.rows < minRowsToReserveCharts ? 0 : size.rows / 4
        let neededHeight = neededRows(detail, in: Size(columns: size.columns, rows: size.rows - reservedChartRows))
        let leavesRoomForChart = size.rows - neededHeight >= TimeChart.minRows
        return leavesRoomForChart ? neededHeight : size.rows
    }

    /// The height of a box, including its border, that shows as many lines of the detail as fit in `size`.
    private static func neededRows(_ detail: ObjectDetail, in size: Size) -> Int {
        let columns = detail.columns(width: size.columns - borderColumns, maxRows: size.rows - borderRows)
        return borderRows + (columns.map(\.count).max() ?? 1)
    }

    /// How many lines of the open object a screen shows.
    package static func height(_ state: any PanelContext) -> Int {
        guard let ref = state.list.opened, let detail = state.openDetail else { return 1 }
        let hasCharts = !state.charts(of: ref).isEmpty
        let rows = boxHeight(detail, hasCharts: hasCharts, state.panelSize) - borderRows
        return max(1, rows) * detail.columnCount(width: state.panelSize.columns - borderColumns)
    }
}
