import WarrenBasics
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// The boxes of the Messages panel.
struct MessagesLayout {
    /// The box of the list. It contains the counts, what the messages share, the column headings, the rows, and an
    /// explanation of the state.
    let box: Rect
    /// The area under the counts, for the sentence about what all messages share.
    let shared: Rect
    /// The screen rows that list the messages.
    let rows: Range<Int>
    /// The area under the rows, for a sentence that says how reading the messages is going.
    let explanation: Rect
    /// The box under the list that counts the messages by group; nil if there are no groups or too few rows.
    let groups: Rect?
    /// The selected message: beside the list on a wide screen, under it on a tall one.
    let preview: Rect?
    /// The screen rows that a message fills when it is opened over the whole panel.
    let page: Range<Int>

    /// From this width on, the preview stands beside the list.
    private static let sideBySideColumns = 110
    /// The height of the panel on an 80×24 screen. The list keeps at least this many rows above a preview.
    private static let standardPanelRows = ChromeLayout(Size(columns: 80, rows: 24)).panel.rows
    /// If the list has fewer rows than this, no groups are shown.
    private static let minRowsForGroups = 12

    /// A box with this many rows inside has room for a second line about what the messages share.
    private static let minRowsForLongSentence = 14

    /// Divides the panel between the list and the preview, and then the list's part between messages and groups.
    init(_ size: Size, groups groupCount: Int, hasSharedValues: Bool = false) {
        let whole = Rect(size)
        page = (0..<size.rows).dropFirst().dropLast()
        let listArea: Rect
        if size.columns >= Self.sideBySideColumns {
            listArea = whole.share(0, of: 2)
            preview = whole.share(1, of: 2)
        } else {
            let isTallEnoughForPreview = size.rows >= ListLayout.previewHeight
            listArea = isTallEnoughForPreview ? whole.top(max(size.rows / 2, Self.standardPanelRows)) : whole
            preview = listArea.rows < whole.rows ? whole.below(listArea.rows) : nil
        }
        // The groups get at most a fifth of the list's area, plus two rows for their border.
        let groupRows = listArea.rows >= Self.minRowsForGroups ? min(groupCount, listArea.rows / 5) : 0
        let groupBoxRows = groupRows > 0 ? groupRows + 2 : 0
        box = listArea.top(listArea.rows - groupBoxRows)
        groups = groupRows > 0 ? listArea.below(box.rows) : nil
        let underCounts = TitledBox.inside(box).below(1)
        let sentenceRows = TitledBox.inside(box).rows >= Self.minRowsForLongSentence ? 2 : 1
        shared = underCounts.top(hasSharedValues ? sentenceRows : 0)
        let headingRows = 1
        let list = underCounts.below(shared.rows + headingRows)
        let explanationRows = list.rows >= 8 ? 2 : 1
        let rowCount = max(0, list.rows - explanationRows)
        rows = list.row..<list.row + rowCount
        explanation = list.below(rowCount)
    }

    /// The width of a message's lines: that of the whole panel if the message is open, and otherwise that of the
    /// preview. The border and its padding take four columns.
    func pageWidth(isOpen: Bool, in size: Size) -> Int {
        let previewWidth = preview?.columns ?? size.columns
        let boxWidth = isOpen ? size.columns : previewWidth
        return boxWidth - 4
    }

    /// The index of the first message that is visible in the list.
    func top(of log: MessageLog) -> Int {
        RowWindow.top(previous: log.top, selected: log.cursor, visible: rows.count, count: log.rows.count)
    }
}

extension PanelContext {
    var messagesLayout: MessagesLayout { MessagesLayout(panelSize, for: feed?.log) }
}

extension MessagesLayout {
    fileprivate init(_ size: Size, for log: MessageLog?) {
        let hasSharedValues = log?.rows.isEmpty == false && log?.comparison.hasSentence == true
        self.init(size, groups: log?.groups.count ?? 0, hasSharedValues: hasSharedValues)
    }
}

/// Draws the list of messages, their groups and a preview of the selected message. An open message replaces all three.
enum MessagesPanelView {
    static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        guard let feed = state.feed else {
            return drawPlaceholder(state, &canvas)
        }
        let layout = MessagesLayout(canvas.size, for: feed.log)
        if let top = feed.openMessageTopLine, let page = feed.page {
            return drawOpenMessage(page, from: top, feed, layout, state, &canvas)
        }
        drawList(feed, state, layout, &canvas)
        if let area = layout.groups { drawGroups(feed, state, in: area, &canvas) }
        if let area = layout.preview { drawPreview(feed, state, in: area, &canvas) }
    }

    /// Explains how to start reading messages.
    private static func drawPlaceholder(_ state: any PanelContext, _ canvas: inout Canvas) {
        let whole = Rect(canvas.size)
        let text =
            "Nothing is being browsed. Select a queue (\(state.keyName(opening: .queues))), a stream or an exchange "
            + "(\(state.keyName(opening: .exchanges))) and press \(state.keyName(of: .browse))."
        let words = RowDescription(text: text, role: .dim)
        // The border and its padding take two rows and four columns.
        let neededRows = 2 + words.lines(width: whole.columns - 4, limit: whole.rows).count
        // Draw the exchanges that can be tailed below those rows. What remains is the box for the text.
        let box = RelatedObjects.fill(whole, under: neededRows, state, &canvas) { relatedObjects(state.monitor) }
        TitledBox("messages", isFocused: true).drawBorder(in: box, &canvas)
        words.draw(in: TitledBox.inside(box), &canvas)
    }

    /// Draws one message over the whole panel, scrolled to the line `top`. The corner of the border reports a failed
    /// reading, or else the number of lines below the screen.
    private static func drawOpenMessage(
        _ page: MessagePage, from top: Int, _ feed: MessageFeed, _ layout: MessagesLayout, _ state: any PanelContext,
        _ canvas: inout Canvas
    ) {
        let whole = Rect(canvas.size)
        let visibleRows = layout.page.count
        let linesBelowScreen = page.lines.count - top - visibleRows
        let title = selectedMessageTitle(of: feed, state) + " in " + feed.order.target.name
        var note: Phrase = (linesBelowScreen > 0 ? "\(linesBelowScreen) more" : "", .key)
        if case .failed = feed.phase { note = feed.state }
        drawBorder(TitledBox(title, isFocused: true), note, in: whole, &canvas)
        draw(page.lines.dropFirst(top), in: TitledBox.inside(whole), &canvas)
    }

    /// Draws the selected message, and the charts of its queue or exchange if there is room.
    private static func drawPreview(
        _ feed: MessageFeed, _ state: any PanelContext, in preview: Rect, _ canvas: inout Canvas
    ) {
        let borderRows = 2
        // The message gets at least half of the rows, so that the boxes under it do not move with each message.
        let neededRows = max(borderRows + (feed.page?.lines.count ?? 0), canvas.size.rows / 2)
        let id = feed.order.target
        // Draw the charts below those rows. What remains is the area for the message.
        let area = RelatedObjects.fill(preview, under: neededRows, state, &canvas) {
            RelatedObjects(
                charts: feed.isTailOfExchange
                    ? ExchangesPanel.charts(.exchange(id), state.monitor) : QueueCharts.all(.queue(id), state.monitor))
        }
        let moreHint = neededRows > area.rows ? "\(state.keyName(of: .open)) shows all" : nil
        TitledBox(selectedMessageTitle(of: feed, state), note: moreHint).drawBorder(in: area, &canvas)
        draw(feed.page?.lines[...] ?? [], in: TitledBox.inside(area), &canvas)
    }

    /// The exchanges that have received messages and can be tailed, the busiest first.
    private static func relatedObjects(_ monitor: MonitorState) -> RelatedObjects {
        let exchanges = monitor.exchanges.value?.items ?? []
        let tailableExchanges = exchanges.filter { $0.publishIn != nil && TailPlan.refusal(of: $0) == nil }
        let busiestFirst = tailableExchanges.sorted { ($0.publishIn?.value ?? 0) > ($1.publishIn?.value ?? 0) }
        return RelatedObjects(
            lists: busiestFirst.isEmpty
                ? [] : [RelatedObjects.List("Exchanges to tail", busiestFirst, ExchangeRows.columns)])
    }

    /// Names the selected message by its position: "offset 12" in a stream, "line 12" in a file, otherwise "message
    /// 12".
    private static func selectedMessageTitle(of feed: MessageFeed, _ state: any PanelContext) -> String {
        guard let entry = feed.log.selected else { return "" }
        if let offset = entry.message.offset { return (feed.file == nil ? "offset " : "line ") + "\(offset)" }
        return "message \((entry.number + 1).grouped)"
            + (feed.isTail ? " at \(arrivalTime(of: entry.message, state))" : "")
    }

    /// Draws a box's border with a note in its corner. The title is shortened to leave room for the note.
    private static func drawBorder(_ box: TitledBox, _ note: Phrase, in area: Rect, _ canvas: inout Canvas) {
        var box = box
        // The corners of the border, and the lines and spaces around the title and the note.
        let decorationWidth = 9
        box.title = TextWidth.cutMiddle(box.title, area.columns - decorationWidth - TextWidth.of(note.text))
        box.drawBorder(in: area, &canvas)
        canvas.putInCorner([note.text], note.role, of: area)
    }

    /// Draws the box of the list: the counts on its first row, then the table of messages, then the explanation.
    private static func drawList(
        _ feed: MessageFeed, _ state: any PanelContext, _ layout: MessagesLayout, _ canvas: inout Canvas
    ) {
        let marksNote = feed.log.marks.isEmpty ? nil : "\(feed.log.marks.count.grouped) marked"
        let box = TitledBox(feed.title, note: marksNote, isFocused: !feed.groupsHaveFocus, noteRole: .key)
        drawBorder(box, feed.state, in: layout.box, &canvas)
        let inside = TitledBox.inside(layout.box)
        var pen = inside.column
        // A count that does not fit is truncated if at least this many columns remain, and is otherwise left out.
        let minTruncatedWidth = 20
        let gap = 2
        for (text, role) in feed.figures {
            let freeWidth = inside.endColumn - pen
            guard freeWidth >= min(TextWidth.of(text), minTruncatedWidth) else { continue }
            pen += canvas.put(TextWidth.cutEnd(text, freeWidth), role, column: pen, row: inside.row) + gap
        }
        RowDescription(text: feed.log.comparison.sentence(at: timeOfAges(feed, state)), role: .text)
            .draw(in: layout.shared, &canvas)
        // The table reaches from border to border, and has one more row for its headings.
        let table = Rect(
            column: 1, row: layout.shared.endRow, columns: layout.box.columns - 2, rows: layout.rows.count + 1)
        canvas.draw(in: table) { drawRows(feed, state, top: layout.top(of: feed.log), &$0) }
        let areaBelowHeadings = inside.below(2)
        // If the list is empty, the explanation uses its rows, so that a long error fits.
        let explanationArea = feed.log.rows.isEmpty ? areaBelowHeadings : layout.explanation
        let explanation = feed.words(key: state.keyName(of:))
        explanation.draw(in: explanationArea, &canvas)
    }

    private struct ListColumn {
        let head: String
        var isFigure = false
        var role = ThemeRole.text
        var isOfBody = false
        let text: (MessageLog.Entry) -> String
    }

    /// The time up to which ages are counted, in seconds since 1970; nil for a tail or a stream, in which no message
    /// waits.
    private static func timeOfAges(_ feed: MessageFeed, _ state: any PanelContext) -> Int? {
        guard feed.isQueue || feed.file != nil else { return nil }
        // The clamping keeps the conversion to `Int` from trapping.
        let farFuture = 1e12
        return Int(min(max(state.wallTime, 0), farFuture))
    }

    /// The position, and the values in which the messages differ. The last columns are dropped if there is no room.
    private static func columns(_ feed: MessageFeed, _ state: any PanelContext) -> [ListColumn] {
        func figureColumn(_ head: String, _ text: @escaping (MessageLog.Entry) -> String) -> ListColumn {
            ListColumn(head: head, isFigure: true, role: .dim, text: text)
        }
        let position: ListColumn =
            switch feed.order {
            case .tail: ListColumn(head: "RECEIVED", role: .dim) { arrivalTime(of: $0.message, state) }
            case .stream, .file:
                figureColumn(feed.file == nil ? "OFFSET" : "LINE") { $0.message.offset.map { "\($0)" } ?? "" }
            case .queue: figureColumn("#") { "\($0.number + 1)" }
            }
        var columns = [position]
        let comparison = feed.log.comparison
        if let now = timeOfAges(feed, state), comparison.sharedAge(at: now) == nil {
            columns.append(figureColumn("AGE") { $0.since.map { Figures.age(.seconds(now - $0)) } ?? "" })
        }
        return columns
            + comparison.columns.map { column in
                if column == .size { return figureColumn(column.heading, column.text) }
                return ListColumn(head: column.heading, isOfBody: column.isOfBody, text: column.text)
            }
    }

    /// Draws the column headings and the rows. A body that has no field in the columns is shown by its beginning.
    private static func drawRows(_ feed: MessageFeed, _ state: any PanelContext, top: Int, _ canvas: inout Canvas) {
        let visibleEntries = Array(feed.log.rows.dropFirst(top).prefix(max(0, canvas.size.rows - 1)))
        let end = canvas.size.columns - 1
        let (cells, freeColumn) = place(columns(feed, state), for: visibleEntries, feed, before: end)
        let bodyCells = cells.filter(\.column.isOfBody)
        let bodyColumn = bodyCells.first?.start ?? freeColumn
        let minBodyWidth = 10
        let bodyWidth = end - bodyColumn >= minBodyWidth ? end - bodyColumn : 0
        if bodyCells.isEmpty { canvas.put("BODY", .header, column: bodyColumn, row: 0, width: bodyWidth) }
        for (column, start, width) in cells {
            canvas.put(column.head, .header, column: start, row: 0, cell: width, alignsRight: column.isFigure)
        }
        for (row, entry) in zip(1..., visibleEntries) {
            let showsPreview = bodyWidth > 0 && bodyCells.allSatisfy { $0.column.text(entry).isEmpty }
            for (column, start, width) in cells where !showsPreview || start < bodyColumn {
                canvas.put(
                    column.text(entry), column.role, column: start, row: row, cell: width, alignsRight: column.isFigure)
            }
            guard showsPreview else { continue }
            let preview = ShownBody(entry.message).preview(width: bodyWidth)
            canvas.put(TextWidth.cutEnd(preview, bodyWidth), .text, column: bodyColumn, row: row)
        }
        drawMarksAndSelection(of: visibleEntries, feed, top: top, &canvas)
    }

    /// The columns that are not empty and fit before the screen column `end`, and the first screen column after them.
    private static func place(
        _ columns: [ListColumn], for visibleEntries: [MessageLog.Entry], _ feed: MessageFeed, before end: Int
    ) -> (cells: [(column: ListColumn, start: Int, width: Int)], freeColumn: Int) {
        // The latest messages are measured too, so that the columns do not move with every message.
        let entriesToMeasure = visibleEntries + feed.log.rows.suffix(20)
        var cells: [(column: ListColumn, start: Int, width: Int)] = []
        // The first three columns are reserved for the cursor and the mark.
        var pen = 3
        let gap = 2
        let maxCellWidth = max(12, end / 3)
        for column in columns {
            let widestCell = entriesToMeasure.map { TextWidth.of(column.text($0)) }.max() ?? 1
            let width = min(max(TextWidth.of(column.head), widestCell), maxCellWidth)
            guard widestCell > 0, pen + width <= end else { continue }
            cells.append((column, pen, width))
            pen += width + gap
        }
        return (cells, pen)
    }

    /// Ticks the marked messages, and highlights the selected one. If nothing is marked and the groups have the focus,
    /// it ticks the messages of the selected group instead. `top` is the index of the first visible entry.
    private static func drawMarksAndSelection(
        of visibleEntries: [MessageLog.Entry], _ feed: MessageFeed, top: Int, _ canvas: inout Canvas
    ) {
        let log = feed.log
        let selectedGroup = feed.groupsHaveFocus && log.marks.isEmpty ? log.selected?.group : nil
        for (row, entry) in zip(1..., visibleEntries) {
            if log.marks.contains(entry.number) || entry.group == selectedGroup {
                canvas.put("✓", .key, column: 1, row: row)
            }
            // Row 0 holds the column headings.
            let entryIndex = top + row - 1
            if entryIndex == log.cursor, !feed.groupsHaveFocus { highlightRow(row, &canvas) }
        }
    }

    private static func highlightRow(_ row: Int, _ canvas: inout Canvas) {
        canvas.put(">", .key, column: 0, row: row)
        canvas.restyle(Rect(column: 0, row: row, columns: canvas.size.columns, rows: 1), .selection)
    }

    /// Draws one row for each group of messages: a meter for its share of all messages, its count, and its label.
    private static func drawGroups(
        _ feed: MessageFeed, _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas
    ) {
        let log = feed.log
        let borderRows = 2
        let rows = area.rows - borderRows
        TitledBox(
            "By \(log.grouping.title)", count: Figures.part(rows, of: log.groups.count),
            key: state.keyName(of: .switchToGroups), note: "\(state.keyName(of: .groupBy)) groups by something else",
            isFocused: feed.groupsHaveFocus
        ).drawBorder(in: area, &canvas)
        let top = RowWindow.top(previous: 0, selected: log.groupCursor, visible: rows, count: log.groups.count)
        canvas.draw(in: area.inset(columns: 1, rows: 1)) { canvas in
            let meterWidth = canvas.size.columns / 8
            let largestGroup = log.groups.first
            let countWidth = (largestGroup?.count ?? 0).grouped.count
            for (row, group) in log.groups.dropFirst(top).prefix(rows).enumerated() {
                let shareOfMessages = Double(group.count) / Double(log.rows.count)
                canvas.putMeter(shareOfMessages, column: 1, row: row, width: meterWidth)
                let countEnd = meterWidth + 2 + countWidth
                canvas.put(group.count.grouped, .text, endingAt: countEnd, row: row)
                let labelColumn = countEnd + 1
                let maxLabelLength = 500
                let label = TextWidth.cutEnd(group.label.prefix(maxLabelLength), canvas.size.columns - labelColumn - 1)
                canvas.put(label, .text, column: labelColumn, row: row)
                if feed.groupsHaveFocus, top + row == log.groupCursor { highlightRow(row, &canvas) }
            }
        }
    }

    /// The local time of day at which a message arrived: "09:30:05.120".
    private static func arrivalTime(of message: ReadMessage, _ state: any PanelContext) -> String {
        state.clock.time(Double(message.receivedAt) / 1_000, decimals: 3)
    }

    private static func draw(_ lines: ArraySlice<[Phrase]>, in area: Rect, _ canvas: inout Canvas) {
        for (row, line) in zip(area.row..<area.endRow, lines) {
            var pen = area.column
            for (text, role) in line {
                pen += canvas.put(text, role, column: pen, row: row, width: area.endColumn - pen)
            }
        }
    }
}
