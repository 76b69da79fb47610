import ManagementModel
import MessagesModel
import Monitor
import Terminal

/// The boxes of the Messages panel.
struct MessagesLayout {
    /// The list: what has arrived, the column heads, the rows, and what the state means.
    let box: Rect
    let rows: Range<Int>
    let words: Rect
    /// The selected message: beside the list on a wide screen, under it on a tall one.
    let preview: Rect?
    /// The rows of the open message.
    let page: Range<Int>

    /// The rows between tabs and footer at 80×24: the preview leaves the list at least these.
    private static let standardBody = ChromeLayout(Size(columns: 80, rows: 24)).panel.rows

    init(_ size: Size) {
        let whole = Rect(size)
        page = (0..<size.rows).dropFirst().dropLast()
        if size.columns >= 180 {
            (box, preview) = (whole.share(0, of: 2), whole.share(1, of: 2))
        } else if size.rows >= ListLayout.previewHeight {
            box = whole.top(max(size.rows / 2, Self.standardBody))
            preview = whole.below(box.rows)
        } else {
            (box, preview) = (whole, nil)
        }
        let list = TitledBox.inside(box).below(2)
        let count = max(0, list.rows - (list.rows >= 8 ? 2 : 1))
        (rows, words) = (list.row..<list.row + count, list.below(count))
    }

    /// The width of the lines of a message.
    func pageWidth(isOpen: Bool, in size: Size) -> Int {
        (isOpen ? size.columns : preview?.columns ?? size.columns) - 4
    }

    /// The first row on the screen.
    func top(of log: MessageLog) -> Int {
        TableWidget.offset(previous: log.top, selected: log.cursor, visible: rows.count, count: log.rows.count)
    }
}

/// Draws the list of messages, or the one that is open.
enum MessagesPanelView {
    static func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        let (layout, whole) = (MessagesLayout(canvas.size), Rect(canvas.size))
        guard let feed = state.feed else {
            let text =
                "Nothing is tailed or read. Select an exchange (\(state.keyName(of: .show(.exchanges)))) and press "
                + "\(state.keyName(of: .tail)), or type :tail NAME. For a stream, type :streams."
            let words = RowWords(text: text, role: .dim)
            let needed = 2 + words.lines(width: whole.columns - 4, limit: whole.rows).count
            let box = Surroundings.fill(whole, under: needed, state, &canvas) { surroundings(state.monitor) }
            drawBorder("messages", ("", .dim), in: box, &canvas)
            return words.draw(in: TitledBox.inside(box), &canvas)
        }
        if let top = feed.openAt, let page = feed.page {
            let hidden = page.lines.count - top - layout.page.count
            let name = name(of: feed, state) + " in " + feed.order.target.name
            let failure = if case .failed = feed.phase { feed.state } else { nil as (String, ThemeRole)? }
            drawBorder(name, failure ?? (hidden > 0 ? "\(hidden) more" : "", .key), in: whole, &canvas)
            return draw(page.lines.dropFirst(top), in: TitledBox.inside(whole), &canvas)
        }
        drawBorder(feed.title, feed.state, in: layout.box, &canvas)
        let inside = TitledBox.inside(layout.box)
        var pen = inside.column
        for (text, role) in feed.figures where pen + min(TextWidth.of(text), 20) <= inside.endColumn {
            pen += canvas.put(TextWidth.cutEnd(text, inside.endColumn - pen), role, column: pen, row: inside.row) + 2
        }
        let table = Rect(column: 1, row: inside.row + 1, columns: layout.box.columns - 2, rows: layout.rows.count + 1)
        canvas.draw(in: table) { drawRows(feed, state, top: layout.top(of: feed.log), &$0) }
        // Without messages there is room for a long reason.
        feed.words(key: state.keyName(of:)).draw(in: feed.log.rows.isEmpty ? inside.below(2) : layout.words, &canvas)
        guard let preview = layout.preview else { return }
        // A third of the rows stays with the message, so that the boxes under it do not move with each message.
        let needed = max(2 + (feed.page?.lines.count ?? 0), whole.rows / 3)
        let area = Surroundings.fill(preview, under: needed, state, &canvas) { surroundings(of: feed, state.monitor) }
        TitledBox(name(of: feed, state)).drawBorder(in: area, &canvas)
        draw(feed.page?.lines[...] ?? [], in: TitledBox.inside(area), &canvas)
    }

    /// The exchanges that have something to tail, the busiest first.
    private static func surroundings(_ monitor: MonitorState) -> Surroundings {
        let used = (monitor.exchanges.value?.items ?? []).filter {
            $0.publishIn != nil && TailPlan.refusal(of: $0) == nil
        }
        .sorted { ($0.publishIn?.value ?? 0) > ($1.publishIn?.value ?? 0) }
        return Surroundings(
            lists: used.isEmpty ? [] : [Surroundings.List("Exchanges to tail", used, ExchangeRows.columns)])
    }

    /// The routing keys of the listed messages, and the traffic of the exchange or the stream.
    private static func surroundings(of feed: MessageFeed, _ monitor: MonitorState) -> Surroundings {
        let (id, keys) = (feed.order.target, KeyShare.all(of: feed.log))
        return Surroundings(
            lists: keys.isEmpty ? [] : [Surroundings.List("Routing keys", keys, KeyShare.columns)],
            charts: feed.isTail ? ExchangesPanel.charts(.exchange(id), monitor) : QueueCharts.all(.queue(id), monitor))
    }

    private static func name(of feed: MessageFeed, _ state: ConsoleState) -> String {
        guard let entry = feed.log.selected else { return "" }
        return entry.message.offset.map { "offset \($0)" }
            ?? "message \(Figures.exact(entry.number + 1)) at \(clock(entry.message, state))"
    }

    private static func drawBorder(_ title: String, _ note: (String, ThemeRole), in area: Rect, _ canvas: inout Canvas)
    {
        TitledBox(TextWidth.cutMiddle(title, area.columns - 9 - TextWidth.of(note.0)), isFocused: true)
            .drawBorder(in: area, &canvas)
        canvas.putInCorner([note.0], note.1, of: area)
    }

    /// Fills the canvas with the heads and the rows.
    private static func drawRows(_ feed: MessageFeed, _ state: ConsoleState, top: Int, _ canvas: inout Canvas) {
        let (log, columns) = (feed.log, canvas.size.columns)
        let shown = log.rows.dropFirst(top).prefix(max(0, canvas.size.rows - 1)).map(\.message)
        let placeWidth = feed.isTail ? 12 : max(6, "\(feed.offsets?.latest ?? 0)".count)
        // The latest keys count too, so that the columns do not move with every message.
        let longestKey = (shown + log.rows.suffix(100).map(\.message)).map { TextWidth.of($0.routingKey) }.max()
        let keyWidth = min(max(3, longestKey ?? 0), columns / 4)
        let bodyWidth = max(0, columns - placeWidth - keyWidth - 13)
        func put(_ cells: [String], _ roles: [ThemeRole], row: Int) {
            canvas.put(cells[0], roles[0], column: 1, row: row, cell: placeWidth, alignsRight: !feed.isTail)
            canvas.put(cells[1], roles[1], column: placeWidth + 3, row: row, cell: keyWidth, alignsRight: false)
            canvas.put(cells[2], roles[0], column: placeWidth + keyWidth + 5, row: row, cell: 5, alignsRight: true)
            canvas.put(TextWidth.cutEnd(cells[3], bodyWidth), roles[1], column: placeWidth + keyWidth + 12, row: row)
        }
        put(
            [feed.isTail ? "RECEIVED" : "OFFSET", "KEY", "SIZE", "BODY"], [.header, .header], row: 0
        )
        for (row, message) in zip(1..., shown) {
            let place = message.offset.map { "\($0)" } ?? clock(message, state)
            let cells = [place, message.routingKey, Figures.bytes(message.size), message.preview(width: bodyWidth)]
            put(cells, [.dim, .text], row: row)
            guard top + row - 1 == log.cursor else { continue }
            canvas.put(">", .key, column: 0, row: row)
            canvas.restyle(Rect(column: 0, row: row, columns: columns, rows: 1), .selection)
        }
    }

    /// The local time of day at which a message arrived: "09:30:05.120".
    private static func clock(_ message: ReadMessage, _ state: ConsoleState) -> String {
        let day = 86_400_000
        let time = ((message.receivedAt + Int(state.settings.utcOffset.components.seconds) * 1_000) % day + day) % day
        let parts = [time / 3_600_000, time / 60_000 % 60, time / 1_000 % 60].map { "\(100 + $0)".dropFirst() }
        return parts.joined(separator: ":") + "." + "\(1_000 + time % 1_000)".dropFirst()
    }

    private static func draw(_ lines: ArraySlice<MessagePage.Line>, in area: Rect, _ canvas: inout Canvas) {
        for (row, line) in zip(area.row..<area.endRow, lines) {
            let label = canvas.put(line.label, .dim, column: area.column, row: row)
            canvas.put(line.text, line.role, column: area.column + label, row: row, width: area.columns - label)
        }
    }
}
