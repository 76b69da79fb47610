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
        var rest = area
        var width = area.columns
        var minRows = 0
        var beside: Aside?
        if let aside, area.columns - aside.size.columns >= Self.minWidth, area.rows >= aside.size.rows {
            beside = aside
            width = area.columns - aside.size.columns
            minRows = aside.size.rows
        } else if let aside, area.rows - aside.size.rows >= Self.sentenceRows {
            rest = area.top(area.rows - aside.size.rows)
            aside.draw(area.below(rest.rows), &canvas)
        }
        let shown = detail?.wrapped(to: width - 4) ?? ObjectDetail()
        var sentence = words?.lines(width: width - 4, limit: min(4, rest.rows - 2)) ?? []
        var charts = charts.filter(\.hasValues)
        // Charts may take the lower half of the area.
        let visible = Size(columns: width - 4, rows: (charts.isEmpty ? rest.rows : rest.rows / 2) - 2)
        if let words, shown.says(words.text, within: visible) { sentence = [] }

        let detailRows = shown.columns(width: width - 4, maxRows: rest.rows).map(\.count).max() ?? 0
        let gap = sentence.isEmpty || detailRows == 0 ? 0 : 1
        let needed = 2 + sentence.count + gap + detailRows
        if state.isTall, rest.rows - max(minRows, needed) > (charts.isEmpty ? 0 : TimeChart.maxRows) {
            rest = RelatedObjects.fill(rest, under: max(minRows, 3, needed), state, &canvas) {
                state.relatedObjects(of: ref).with(charts)
            }
            charts = []
        }
        // Charts get the rows that the lines do not need. If the detail is long, they get half of the area, or a
        // quarter of a tall one.
        let most = state.isTall ? rest.rows - max(TimeChart.minRows, rest.rows / 4) : rest.rows / 2
        var height = max(minRows, 3, 2 + sentence.count, min(needed, most))
        if charts.isEmpty || rest.rows - height < TimeChart.minRows { height = rest.rows }
        TimeChart.draw(charts, state, in: rest.below(height), &canvas)
        beside?.draw(Rect(column: width, row: rest.row, columns: area.columns - width, rows: height), &canvas)

        let box = Rect(column: rest.column, row: rest.row, columns: width, rows: height)
        let inside = TitledBox.inside(box)
        for (row, text) in zip(inside.row..., sentence) {
            canvas.put(text, words?.role ?? .text, column: inside.column, row: row)
        }
        let hidden = draw(shown, state, in: inside.below(sentence.count + (height >= needed ? gap : 0)), &canvas)
        let more = "\(state.keyName(of: .open)) shows \(hidden) more \(hidden == 1 ? "line" : "lines")"
        TitledBox(detail?.title ?? name, note: hidden > 0 && !state.isSnapshot ? more : nil)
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
        return detail.lines.count - (columns.last?.upperBound ?? 0) + (columns.first?.lowerBound ?? 0)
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
