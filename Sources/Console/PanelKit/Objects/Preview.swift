package import WarrenConsoleKit
package import WarrenTerminal

/// The preview of the selected row, drawn under the list: a box with the row's description and detail, then charts.
package struct Preview {
    /// A box that is drawn beside the detail, or below it on a narrow screen.
    package struct Aside {
        package let size: Size
        package let draw: (Rect, inout Canvas) -> Void

        package init(size: Size, draw: @escaping (Rect, inout Canvas) -> Void) {
            self.size = size
            self.draw = draw
        }
    }

    package var detail: ObjectDetail?
    package var charts: [TimeChart]
    package var aside: Aside?
    /// Whether the last lines of the detail matter more than the first.
    package var showsEnd: Bool

    package init(detail: ObjectDetail? = nil, charts: [TimeChart] = [], aside: Aside? = nil, showsEnd: Bool = false) {
        self.detail = detail
        self.charts = charts
        self.aside = aside
        self.showsEnd = showsEnd
    }

    /// The height of a box with a two-line sentence. An area this short shows no detail and no charts.
    static let sentenceRows = 4
    /// The minimum width of the detail's box when an ``Aside`` is drawn beside it.
    private static let minWidth = 76
    /// A box has an upper and a lower border.
    private static let borderRows = 2
    /// A box has a border and a blank column on each side.
    private static let borderColumns = 4
    private static let minBoxRows = borderRows + 1
    private static let maxSentenceLines = 4

    /// The area that remains for the detail's box and the charts, after room is reserved for any ``Aside`` box.
    private struct Placement {
        var area: Rect
        var boxWidth: Int
        /// The aside, if it stands beside the box. It is drawn last, because it is as tall as the box.
        var asideAtRight: Aside?

        /// The height of the aside at the right, which the box must at least match; 0 if there is none.
        var asideRows: Int { asideAtRight?.size.rows ?? 0 }
    }

    /// The text in the box, wrapped to its width: the row's description, and the detail below it.
    private struct Content {
        let sentence: [String]
        let sentenceRole: ThemeRole
        let detail: ObjectDetail
        let detailRows: Int

        /// The blank row between the sentence and the detail, if there are both.
        var gap: Int { sentence.isEmpty || detailRows == 0 ? 0 : 1 }
        /// The height of a box that shows everything.
        var neededRows: Int { Preview.borderRows + sentence.count + gap + detailRows }
    }

    /// Draws the box with the row's description, `words`, and its detail. `name` is the title of the box, unless the
    /// detail has its own. Charts and related objects get the rows that are left.
    package func draw(
        _ ref: ObjectRef, _ name: String, words: RowDescription?, _ state: any PanelContext, in area: Rect,
        _ canvas: inout Canvas
    ) {
        var placement = placeAside(in: area, &canvas)
        var charts = charts.filter(\.hasValues)
        let content = content(words: words, placement, hasCharts: !charts.isEmpty)

        // If a tall screen has more spare rows than the charts can use, fill them with tables of related objects.
        // `RelatedObjects` then draws the charts too.
        let wantedRows = max(placement.asideRows, content.neededRows)
        let spareRows = placement.area.rows - wantedRows
        let maxChartRows = charts.isEmpty ? 0 : TimeChart.maxRows
        if state.isTall, spareRows > maxChartRows {
            placement.area = RelatedObjects.fill(
                placement.area, under: max(wantedRows, Self.minBoxRows), state, &canvas
            ) {
                state.relatedObjects(of: ref).with(charts)
            }
            charts = []
        }

        let rest = placement.area
        let height = charts.isEmpty ? rest.rows : Self.boxHeightAboveCharts(content, placement, isTall: state.isTall)
        let box = Rect(column: rest.column, row: rest.row, columns: placement.boxWidth, rows: height)
        TimeChart.draw(charts, state, in: rest.below(height), &canvas)
        let asideWidth = area.columns - placement.boxWidth
        let asideArea = Rect(column: placement.boxWidth, row: rest.row, columns: asideWidth, rows: height)
        placement.asideAtRight?.draw(asideArea, &canvas)
        drawBox(content, title: detail?.title ?? name, state, in: box, &canvas)
    }

    /// Reserves room for the aside at the right. If it does not fit there, draws it at the bottom, or leaves it out if
    /// it fits nowhere. Returns the room that is left.
    private func placeAside(in area: Rect, _ canvas: inout Canvas) -> Placement {
        var placement = Placement(area: area, boxWidth: area.columns)
        guard let aside else { return placement }
        let fitsAtRight = area.columns - aside.size.columns >= Self.minWidth && area.rows >= aside.size.rows
        let fitsBelowSentence = area.rows - aside.size.rows >= Self.sentenceRows
        if fitsAtRight {
            placement.asideAtRight = aside
            placement.boxWidth = area.columns - aside.size.columns
        } else if fitsBelowSentence {
            placement.area = area.top(area.rows - aside.size.rows)
            aside.draw(area.below(placement.area.rows), &canvas)
        }
        return placement
    }

    /// Wraps the description and the detail. The description is left out if the visible detail says the same.
    private func content(words: RowDescription?, _ placement: Placement, hasCharts: Bool) -> Content {
        let rows = placement.area.rows
        let textWidth = placement.boxWidth - Self.borderColumns
        let wrappedDetail = detail?.wrapped(to: textWidth) ?? ObjectDetail()
        // Charts may take the lower half of the area.
        let visibleSize = Size(columns: textWidth, rows: (hasCharts ? rows / 2 : rows) - Self.borderRows)
        var sentence: [String] = []
        if let words, !wrappedDetail.repeats(words.text, within: visibleSize) {
            sentence = words.lines(width: textWidth, limit: min(Self.maxSentenceLines, rows - Self.borderRows))
        }
        let detailRows = wrappedDetail.columns(width: textWidth, maxRows: rows).map(\.count).max() ?? 0
        return Content(
            sentence: sentence, sentenceRole: words?.role ?? .text, detail: wrappedDetail, detailRows: detailRows)
    }

    /// The height of the detail's box when charts are drawn below it. Even a long detail leaves half of the area for
    /// the charts, or a quarter on a tall screen. If that is too little for a chart, the box takes the whole area.
    private static func boxHeightAboveCharts(_ content: Content, _ placement: Placement, isTall: Bool) -> Int {
        let rows = placement.area.rows
        let maxHeight = isTall ? rows - max(TimeChart.minRows, rows / 4) : rows / 2
        let minHeight = max(placement.asideRows, minBoxRows, borderRows + content.sentence.count)
        let height = max(minHeight, min(content.neededRows, maxHeight))
        let leavesRoomForChart = rows - height >= TimeChart.minRows
        return leavesRoomForChart ? height : rows
    }

    /// Draws the sentence, the detail, and a border that says how many lines did not fit.
    private func drawBox(
        _ content: Content, title: String, _ state: any PanelContext, in box: Rect, _ canvas: inout Canvas
    ) {
        let inside = TitledBox.inside(box)
        for (row, text) in zip(inside.row..., content.sentence) {
            canvas.put(text, content.sentenceRole, column: inside.column, row: row)
        }
        let showsEverything = box.rows >= content.neededRows
        let gap = showsEverything ? content.gap : 0
        let hiddenCount = drawDetail(content.detail, state, in: inside.below(content.sentence.count + gap), &canvas)
        let moreHint = "\(state.keyName(of: .open)) shows \(hiddenCount) more \(hiddenCount == 1 ? "line" : "lines")"
        let canPressKeys = !state.isSnapshot
        let showsHint = hiddenCount > 0 && canPressKeys
        TitledBox(title, note: showsHint ? moreHint : nil).drawBorder(in: box, &canvas)
    }

    /// Draws the lines that fit, and returns how many do not.
    private func drawDetail(_ detail: ObjectDetail, _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas)
        -> Int
    {
        guard area.rows > 0 else { return detail.lines.count }
        var columns =
            showsEnd
            ? [detail.lines.indices.suffix(area.rows)] : detail.columns(width: area.columns, maxRows: area.rows)
        // Do not end with a heading whose lines are cut off.
        if let lastColumn = columns.last, case .head? = detail.lines[lastColumn].last {
            let hasLinesCutOff = lastColumn.upperBound < detail.lines.count
            if hasLinesCutOff { columns[columns.count - 1] = lastColumn.dropLast() }
        }
        ObjectDetailView.draw(detail, columns, state, in: area, &canvas)
        let hiddenAbove = columns.first?.lowerBound ?? 0
        let hiddenBelow = detail.lines.count - (columns.last?.upperBound ?? 0)
        return hiddenAbove + hiddenBelow
    }
}

extension ObjectDetail {
    /// Whether the lines that fit in `size` already contain every sentence of a row's description. If so, the preview
    /// leaves out the description.
    fileprivate func repeats(_ description: String, within size: Size) -> Bool {
        var visibleRows: [String] = []
        for line in lines.prefix(max(0, size.rows)) where line.width <= size.columns {
            if case .row(let text, _, _) = line { visibleRows.append(text) }
        }
        let visibleText = visibleRows.joined(separator: " ").lowercased()
        // Ignore a leading "name: " in the description, because the box shows the object's name as its title.
        let sentences = description.lowercased().split(separator: ": ", maxSplits: 1).last ?? ""
        return !sentences.isEmpty && sentences.split(separator: ". ").allSatisfy { visibleText.contains($0) }
    }
}
