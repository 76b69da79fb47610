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

    package func draw(
        _ ref: ObjectRef, _ name: String, words: RowDescription?, _ state: any PanelContext, in area: Rect,
        _ canvas: inout Canvas
    ) {
        var remainingArea = area
        var width = area.columns
        var minRows = 0
        var asideAtRight: Aside?
        if let aside, area.columns - aside.size.columns >= Self.minWidth, area.rows >= aside.size.rows {
            asideAtRight = aside
            width = area.columns - aside.size.columns
            minRows = aside.size.rows
        } else if let aside, area.rows - aside.size.rows >= Self.sentenceRows {
            remainingArea = area.top(area.rows - aside.size.rows)
            aside.draw(area.below(remainingArea.rows), &canvas)
        }
        let wrappedDetail = detail?.wrapped(to: width - 4) ?? ObjectDetail()
        var sentence = words?.lines(width: width - 4, limit: min(4, remainingArea.rows - 2)) ?? []
        var charts = charts.filter(\.hasValues)
        // Charts may take the lower half of the area.
        let visibleSize = Size(
            columns: width - 4, rows: (charts.isEmpty ? remainingArea.rows : remainingArea.rows / 2) - 2)
        if let words, wrappedDetail.says(words.text, within: visibleSize) { sentence = [] }

        let detailRows = wrappedDetail.columns(width: width - 4, maxRows: remainingArea.rows).map(\.count).max() ?? 0
        let gap = sentence.isEmpty || detailRows == 0 ? 0 : 1
        let neededRows = 2 + sentence.count + gap + detailRows
        let spareRows = remainingArea.rows - max(minRows, neededRows)
        if state.isTall, spareRows > (charts.isEmpty ? 0 : TimeChart.maxRows) {
            remainingArea = RelatedObjects.fill(remainingArea, under: max(minRows, 3, neededRows), state, &canvas) {
                state.relatedObjects(of: ref).with(charts)
            }
            charts = []
        }
        // Charts get the rows that the lines do not need. If the detail is long, they get half of the area, or a
        // quarter of a tall one.
        let maxRows =
            state.isTall ? remainingArea.rows - max(TimeChart.minRows, remainingArea.rows / 4) : remainingArea.rows / 2
        var height = max(minRows, 3, 2 + sentence.count, min(neededRows, maxRows))
        if charts.isEmpty || remainingArea.rows - height < TimeChart.minRows { height = remainingArea.rows }
        TimeChart.draw(charts, state, in: remainingArea.below(height), &canvas)
        asideAtRight?.draw(
            Rect(column: width, row: remainingArea.row, columns: area.columns - width, rows: height), &canvas)

        let box = Rect(column: remainingArea.column, row: remainingArea.row, columns: width, rows: height)
        let inside = TitledBox.inside(box)
        for (row, text) in zip(inside.row..., sentence) {
            canvas.put(text, words?.role ?? .text, column: inside.column, row: row)
        }
        let hiddenCount = draw(
            wrappedDetail, state, in: inside.below(sentence.count + (height >= neededRows ? gap : 0)), &canvas)
        let moreHint = "\(state.keyName(of: .open)) shows \(hiddenCount) more \(hiddenCount == 1 ? "line" : "lines")"
        TitledBox(detail?.title ?? name, note: hiddenCount > 0 && !state.isSnapshot ? moreHint : nil)
            .drawBorder(in: box, &canvas)
    }

    /// Draws the lines that fit, and returns how many do not.
    private func draw(_ detail: ObjectDetail, _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas) -> Int {
        guard area.rows > 0 else { return detail.lines.count }
        var columns =
            showsEnd
            ? [detail.lines.indices.suffix(area.rows)] : detail.columns(width: area.columns, maxRows: area.rows)
        // Do not end with a heading whose lines are cut off.
        if let last = columns.last, last.upperBound < detail.lines.count, case .head? = detail.lines[last].last {
            columns[columns.count - 1] = last.dropLast()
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
    fileprivate func says(_ description: String, within size: Size) -> Bool {
        let text = lines.prefix(max(0, size.rows)).filter { $0.width <= size.columns }
            .compactMap { if case .row(let text, _, _) = $0 { text } else { nil } }
            .joined(separator: " ").lowercased()
        // Ignore the object's name at the start of the description, because the box shows it as its title.
        let claim = description.lowercased().split(separator: ": ", maxSplits: 1).last ?? ""
        return !claim.isEmpty && claim.split(separator: ". ").allSatisfy { text.contains($0) }
    }
}
