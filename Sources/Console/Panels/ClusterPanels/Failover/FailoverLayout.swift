import WarrenTerminal

/// The positions of the parts of the Failover panel.
///
/// The timeline and the events each have a box. A large panel adds the summary above them, and a wide panel adds the
/// replicas. A short panel has no boxes. As it gets shorter, it drops the queues' heading, then the events, then the
/// nodes' lanes. The headline, up to three queues and the safety note are always shown.
///
/// To keep the screen steady, the layout does not depend on the number of events, and status lines take their rows only
/// from the events.
struct FailoverLayout: Hashable, Sendable {
    let summary: Rect?
    let timelineBox: Rect?
    /// The row of the headline.
    let header: Int
    /// The row of the time axis.
    let ruler: Int?
    /// The rows of the timeline that show the nodes. Each node has one row, called its lane.
    let lanes: Range<Int>
    /// The row of the heading above the queues.
    let queueHead: Int?
    let queues: Range<Int>
    /// The height of each queue's bar chart, in rows.
    let queueHeight: Int
    /// The area under the queues that explains their outages.
    let notes: Rect
    let eventsBox: Rect?
    /// The area for the list of events, including a column for the selection marker.
    let events: Rect
    let replicas: Rect?
    /// The area for the safety note, which says what another failure would stop. Empty if the summary shows that note.
    let safetyNote: Rect

    /// The column ranges of a timeline row: the name at the left, the cells of the chart, and the status at the right.
    let label: Range<Int>
    let cells: Range<Int>
    let words: Range<Int>
    /// The column at which the first of two statuses ends; nil if a row has room for only one.
    let firstStatusEnd: Int?

    /// The maximum height of the bars, in rows.
    private static let maxQueueHeight = 9
    private static let summaryHeight = 5
    private static let maxNoteLines = 4
    /// The width of each of two statuses, and the width of a panel that has room for both.
    private static let flowStatus = (width: 15, minColumns: 76)

    /// Shares the rows among the parts in order of priority, and then places the parts from top to bottom.
    ///
    /// - Parameters:
    ///   - size: The size of the area to fill.
    ///   - covered: The number of rows that status lines have taken from the panel. `size` does not include them.
    ///   - nodes: The number of nodes.
    ///   - queueCount: The number of queues to show.
    ///   - hasBars: Whether confirms are measured, so that spare rows can make the bar charts taller.
    ///   - showsFlow: Whether each queue has two charts and two statuses.
    ///   - noteLines: The number of lines that explain the queues' outages.
    init(
        _ size: Size, covered: Int = 0, nodes: Int, queues queueCount: Int, hasBars: Bool = true,
        showsFlow: Bool = false, noteLines: Int = 0
    ) {
        let columns = size.columns
        var rowsLeft = size.rows + covered
        let isBoxed = rowsLeft >= 14
        let isLarge = rowsLeft >= 32 && columns >= 100
        let safetyNoteHeight = columns < 140 ? 2 : 1
        // Takes up to `wish` of the remaining rows. The calls below are in order of priority.
        func allot(_ wish: Int) -> Int {
            let grantedRows = max(0, min(wish, rowsLeft))
            rowsLeft -= grantedRows
            return grantedRows
        }
        let rowsPerQueue = showsFlow ? 2 : 1
        // Takes the rows for up to `wish` queues, and returns the number of queues.
        func allotQueues(_ wish: Int) -> Int { allot(min(wish, rowsLeft / rowsPerQueue) * rowsPerQueue) / rowsPerQueue }
        let summaryRows = allot(isLarge ? Self.summaryHeight : 0)
        let headerRows = allot(1)
        var safetyNoteRows = allot(isLarge ? 0 : 1)
        var shownQueues = allotQueues(min(showsFlow ? 2 : 3, queueCount))
        safetyNoteRows += allot(isLarge ? 0 : safetyNoteHeight - 1)
        // Reserve rows for the lower border of the timeline, and for both borders of the events.
        _ = allot(isBoxed ? 3 : 0)
        var eventRows = allot(isBoxed ? 1 : 0)
        // Either every node gets a lane, or none does.
        let laneRows = rowsLeft >= nodes ? allot(nodes) : 0
        let rulerRows = laneRows > 0 ? allot(1) : 0
        // The events and the queues now take turns to grow.
        eventRows += allot(2 - eventRows)
        let headRows = allot(1)
        let noteRows = allot(min(noteLines, Self.maxNoteLines))
        shownQueues += allotQueues(min(queueCount, 5) - shownQueues)
        eventRows += allot(3)
        shownQueues += allotQueues(queueCount - shownQueues)
        eventRows += allot(isLarge ? 3 : 1)
        let showsAllQueues = shownQueues == queueCount && queueCount > 0
        let extraBarHeight = hasBars && showsAllQueues ? min(Self.maxQueueHeight - 1, rowsLeft / queueCount) : 0
        queueHeight = rowsPerQueue + extraBarHeight
        _ = allot(extraBarHeight * queueCount)
        eventRows += allot(rowsLeft)

        var row = 0
        // Returns the next `count` rows. The calls below place the parts from top to bottom.
        func nextRows(_ count: Int) -> Range<Int> {
            defer { row += count }
            return row..<row + count
        }
        func area(_ rows: Range<Int>, from startColumn: Int = 0, to end: Int = columns) -> Rect {
            Rect(column: startColumn, row: rows.lowerBound, columns: end - startColumn, rows: rows.count)
        }
        summary = isLarge ? area(nextRows(summaryRows)) : nil
        let top = nextRows(headerRows).lowerBound
        header = top
        ruler = rulerRows > 0 ? nextRows(1).lowerBound : nil
        lanes = nextRows(laneRows)
        queueHead = headRows > 0 ? nextRows(1).lowerBound : nil
        queues = nextRows(shownQueues * queueHeight)
        let margin = isBoxed ? 2 : 1
        notes = area(nextRows(noteRows), from: margin, to: columns - margin)
        safetyNote = area(nextRows(safetyNoteRows), from: margin, to: columns - margin)
        timelineBox = isBoxed ? area(top..<nextRows(1).upperBound) : nil
        let lowerRows = nextRows(max(0, eventRows + (isBoxed ? 2 : 0) - covered))
        let replicasWidth = 30 + 11 * nodes
        let showsReplicas = isLarge && nodes > 0 && columns - replicasWidth >= 96
        let replicasColumn = showsReplicas ? columns - replicasWidth : columns
        eventsBox = isBoxed && lowerRows.count > 2 ? area(lowerRows, to: replicasColumn) : nil
        events = eventsBox?.inset(columns: 1, rows: 1) ?? area(lowerRows)
        replicas = replicasColumn < columns ? area(lowerRows, from: replicasColumn) : nil

        let labelWidth = Self.labelWidth(in: columns)
        let hasTwoStatuses = showsFlow && columns >= Self.flowStatus.minColumns
        let statusWidth = hasTwoStatuses ? 2 * Self.flowStatus.width - 4 : Self.statusWidth(in: columns)
        firstStatusEnd = hasTwoStatuses ? columns - margin - Self.flowStatus.width : nil
        label = margin..<margin + labelWidth
        words = columns - margin - statusWidth..<columns - margin
        cells = label.upperBound + 1..<max(label.upperBound + 2, words.lowerBound - 1)
    }

    private static func labelWidth(in columns: Int) -> Int {
        switch columns {
        case ..<50: 10
        case ..<70: 13
        case ..<110: 18
        case ..<170: 26
        default: 34
        }
    }

    private static func statusWidth(in columns: Int) -> Int {
        switch columns {
        case ..<50: 8
        case ..<110: 12
        default: 16
        }
    }
}
