import WarrenTerminal

/// The positions of the overview's boxes.
///
/// A full layout has four bands: the charts, the problems, queues beside exchanges, and the nodes. The lists get the
/// rows that they need. Spare rows make the charts taller, and then add boxes. A small panel stacks the boxes that fit.
package struct DashboardLayout {
    /// A panel that is smaller than this stacks its boxes in one column.
    private static let minFullSize = Size(columns: 72, rows: 17)
    /// The rows that the top and bottom border of a box take.
    private static let borderRows = 2
    /// The minimum height, in rows, of the optional boxes that only a large screen shows.
    private static let minExtraBoxHeight = 4
    /// The minimum width, in columns, of the Exchanges box, which stands beside the Queues box.
    static let minExchangesWidth = 28
    /// The minimum width, in columns, of the Unacked box, which must fit queue names and meters.
    private static let minUnackedWidth = 32
    /// The shares of the panel's width that the boxes usually take, in per cent.
    private static let unackedPercent = 35
    private static let confirmsPercent = 30
    private static let queuesPercent = 64
    /// A stacked box needs room for this many rows inside its border, unless it has fewer to show.
    private static let minStackedContentRows = 3

    private(set) var areas: [DashboardBox: Rect] = [:]
    /// The charts of the selected queue and of the selected exchange, if there is room.
    private(set) var queueCharts: Rect?
    private(set) var exchangeCharts: Rect?
    /// Whether the first row shows the message totals, which it does if the Messages box does not fit.
    private(set) var hasTotalsLine = false

    /// Divides the panel's height among the four bands, or stacks the boxes if the panel is too small for them.
    ///
    /// - Parameters:
    ///   - size: The size of the panel.
    ///   - focus: The box that must be on the screen.
    ///   - queuesWidth: The columns that the box of queues needs to show whole names.
    ///   - wantedRows: Returns the rows that a box needs to show everything.
    init(_ size: Size, focus: DashboardBox, queuesWidth: Int = 0, wantedRows: (DashboardBox) -> Int) {
        if size.columns < Self.minFullSize.columns || size.rows < Self.minFullSize.rows {
            stack(size, focus: focus, wantedRows: wantedRows)
            return
        }
        let width = size.columns
        let height = size.rows
        // The nodes and the problems are sized first. Each is capped, so that it cannot crowd out the other bands.
        let maxNodeRows = height < 26 ? 1 : height / 7
        let nodesHeight = Self.borderRows + min(wantedRows(.nodes), maxNodeRows)
        let minTopHeight = height < 22 ? 4 : max(5, height / 4)
        let minMiddleHeight = 6
        let roomForProblems = height - nodesHeight - minTopHeight - minMiddleHeight - Self.borderRows
        let problemsHeight = Self.borderRows + min(wantedRows(.attention), max(4, height / 4), roomForProblems)

        // The top band gets what the lists of the middle band do not need, up to a third of the panel.
        let remainingHeight = height - nodesHeight - problemsHeight
        let queuesHeight = Self.borderRows + wantedRows(.queues)
        let exchangesHeight = Self.borderRows + wantedRows(.exchanges)
        var topHeight = max(minTopHeight, min(height / 3, remainingHeight - max(queuesHeight, exchangesHeight)))
        // Spare rows under the queue list show the charts of the selected queue. If there are some, but too few for
        // those charts, take the missing rows from the top band.
        let hasRowsUnderQueues = remainingHeight - topHeight > queuesHeight
        let topHeightWithQueueCharts = remainingHeight - queuesHeight - Self.minExtraBoxHeight
        if hasRowsUnderQueues, topHeightWithQueueCharts >= minTopHeight {
            topHeight = min(topHeight, topHeightWithQueueCharts)
        }
        let middleHeight = remainingHeight - topHeight

        placeTopBand(width: width, height: topHeight)
        areas[.attention] = Rect(column: 0, row: topHeight, columns: width, rows: problemsHeight)
        areas[.nodes] = Rect(column: 0, row: height - nodesHeight, columns: width, rows: nodesHeight)

        let middleBand = Rect(column: 0, row: topHeight + problemsHeight, columns: width, rows: middleHeight)
        placeMiddleBand(middleBand, queuesWidth: queuesWidth, wantedRows: wantedRows)
    }

    /// Places the Messages, Confirms and Unacked boxes side by side.
    private mutating func placeTopBand(width: Int, height: Int) {
        let unackedWidth = max(Self.minUnackedWidth, width * Self.unackedPercent / 100)
        // The Confirms box is never wider than the Messages box, with which it shares the rest.
        let confirmsWidth = min((width - unackedWidth) / 2, width * Self.confirmsPercent / 100)
        let messagesWidth = width - confirmsWidth - unackedWidth
        areas[.messages] = Rect(column: 0, row: 0, columns: messagesWidth, rows: height)
        areas[.confirms] = Rect(column: messagesWidth, row: 0, columns: confirmsWidth, rows: height)
        areas[.unacked] = Rect(column: messagesWidth + confirmsWidth, row: 0, columns: unackedWidth, rows: height)
    }

    /// Places the queues on the left, and the exchanges and clients on the right. Spare rows go to charts.
    private mutating func placeMiddleBand(_ band: Rect, queuesWidth: Int, wantedRows: (DashboardBox) -> Int) {
        let width = band.columns
        let queuesHeight = Self.borderRows + wantedRows(.queues)
        let exchangesHeight = Self.borderRows + wantedRows(.exchanges)
        // The Queues box widens to show whole names, but always leaves the minimum width for the Exchanges box.
        let leftWidth = min(width - Self.minExchangesWidth, max(width * Self.queuesPercent / 100, queuesWidth))
        var leftArea = Rect(column: 0, row: band.row, columns: leftWidth, rows: band.rows)
        // An empty list wants only one row. It has nothing to chart, so its box takes the whole height of the band.
        func hasItems(_ box: DashboardBox) -> Bool { wantedRows(box) > 1 }
        areas[.queues] = Self.cutTop(hasItems(.queues) ? queuesHeight : band.rows, from: &leftArea)
        queueCharts = leftArea.rows > 0 ? leftArea : nil
        var rightArea = Rect(column: leftWidth, row: band.row, columns: width - leftWidth, rows: band.rows)
        areas[.exchanges] = Self.cutTop(hasItems(.exchanges) ? exchangesHeight : band.rows, from: &rightArea)
        if rightArea.rows > 0, hasItems(.clients) {
            areas[.clients] = Self.cutTop(Self.borderRows + wantedRows(.clients), from: &rightArea)
        }
        exchangeCharts = rightArea.rows > 0 ? rightArea : nil
    }

    /// Cuts rows off the top of an area. Takes the whole area if the rest would be too short for another box.
    private static func cutTop(_ rows: Int, from area: inout Rect) -> Rect {
        let rows = area.rows - rows < minExtraBoxHeight ? area.rows : rows
        let topPart = Rect(column: area.column, row: area.row, columns: area.columns, rows: rows)
        area = Rect(column: area.column, row: topPart.endRow, columns: area.columns, rows: area.rows - rows)
        return topPart
    }

    /// Lays out a small panel as one column of boxes. The box with the focus gets its rows first, and the others follow
    /// in the order of the Tab key for as long as they fit.
    private mutating func stack(_ size: Size, focus: DashboardBox, wantedRows: (DashboardBox) -> Int) {
        // The Clients box is an extra that only a large screen shows.
        let stackableBoxes = DashboardBox.allCases.filter { $0 != .clients }
        var rows: [DashboardBox: Int] = [:]
        // Reserve one row for the totals line. It is given back below if the Messages box fits.
        var spareRows = size.rows - 1
        // First give each box that fits its minimum height.
        for box in [focus] + stackableBoxes where rows[box] == nil {
            let minHeight = Self.borderRows + min(wantedRows(box), Self.minStackedContentRows)
            guard minHeight <= spareRows || box == focus else { continue }
            let height = min(minHeight, max(0, spareRows))
            rows[box] = height
            spareRows -= height
        }
        hasTotalsLine = rows[.messages] == nil
        if !hasTotalsLine { spareRows += 1 }
        // Then let the boxes grow with the rows that remain.
        for box in [focus] + stackableBoxes {
            guard let currentHeight = rows[box] else { continue }
            let growth = max(0, min(spareRows, Self.borderRows + wantedRows(box) - currentHeight))
            rows[box] = currentHeight + growth
            spareRows -= growth
        }
        let boxForLeftoverRows = hasTotalsLine ? focus : .messages
        rows[boxForLeftoverRows, default: 0] += max(0, spareRows)
        placeStacked(heights: rows, width: size.columns)
    }

    private mutating func placeStacked(heights: [DashboardBox: Int], width: Int) {
        var row = hasTotalsLine ? 1 : 0
        for box in DashboardBox.allCases {
            guard let height = heights[box] else { continue }
            areas[box] = Rect(column: 0, row: row, columns: width, rows: height)
            row += height
        }
    }
}
