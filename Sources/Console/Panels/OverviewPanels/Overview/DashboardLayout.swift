import WarrenTerminal

/// Where the boxes of the overview are.
///
/// A full layout has four bands: the charts, the problems, queues beside exchanges, and the nodes. The lists get the
/// rows that they need. Spare rows make the charts taller, and then add boxes. A small panel stacks the boxes that fit.
package struct DashboardLayout {
    /// The smallest panel with a full layout.
    private static let full = Size(columns: 72, rows: 17)
    /// The rows that the top and bottom border of a box take.
    private static let frame = 2
    /// The minimum height, in rows, of the optional boxes that only a large screen shows.
    private static let minExtra = 4
    /// The minimum width, in columns, of the Exchanges box, which stands beside the Queues box.
    private static let minSide = 28
    /// The minimum width, in columns, of the Unacked box, which must fit queue names and meters.
    private static let minUnacked = 32

    /// The boxes on the screen.
    private(set) var areas: [DashboardBox: Rect] = [:]
    /// The charts of the selected queue and of the selected exchange, if there is room.
    private(set) var queueCharts: Rect?
    private(set) var exchangeCharts: Rect?
    /// Whether the first row shows the message totals, which it does if the Messages box does not fit.
    private(set) var hasTotalsLine = false

    /// - Parameters:
    ///   - size: The size of the panel.
    ///   - focus: The box that must be on the screen.
    ///   - queuesWidth: The columns that the box of queues needs to show whole names.
    ///   - wanted: Returns the rows that a box needs to show everything.
    init(_ size: Size, focus: DashboardBox, queuesWidth: Int = 0, wanted: (DashboardBox) -> Int) {
        if size.columns < Self.full.columns || size.rows < Self.full.rows {
            stack(size, focus: focus, wanted: wanted)
            return
        }
        let width = size.columns
        let height = size.rows
        let nodesHeight = Self.frame + min(wanted(.nodes), height < 26 ? 1 : height / 7)
        let minTopHeight = height < 22 ? 4 : max(5, height / 4)
        let problemsHeight =
            Self.frame + min(wanted(.attention), max(4, height / 4), height - nodesHeight - minTopHeight - 8)
        let remainingHeight = height - nodesHeight - problemsHeight
        let queuesHeight = Self.frame + wanted(.queues)
        let exchangesHeight = Self.frame + wanted(.exchanges)
        var topHeight = max(minTopHeight, min(height / 3, remainingHeight - max(queuesHeight, exchangesHeight)))
        // If the rows under the queue list are too few for a queue's charts, shrink the top band until those charts
        // fit, so that no rows stay blank.
        if remainingHeight - topHeight > queuesHeight, remainingHeight - queuesHeight - Self.minExtra >= minTopHeight {
            topHeight = min(topHeight, remainingHeight - queuesHeight - Self.minExtra)
        }
        let middleHeight = remainingHeight - topHeight

        placeTopBand(width: width, height: topHeight)
        areas[.attention] = Rect(column: 0, row: topHeight, columns: width, rows: problemsHeight)
        areas[.nodes] = Rect(column: 0, row: height - nodesHeight, columns: width, rows: nodesHeight)

        let middleBand = Rect(column: 0, row: topHeight + problemsHeight, columns: width, rows: middleHeight)
        placeMiddleBand(middleBand, queuesWidth: queuesWidth, wanted: wanted)
    }

    /// Places the Messages, Confirms and Unacked boxes side by side.
    private mutating func placeTopBand(width: Int, height: Int) {
        let unackedWidth = max(Self.minUnacked, width * 35 / 100)
        let confirmsWidth = min((width - unackedWidth) / 2, width * 3 / 10)
        let messagesWidth = width - confirmsWidth - unackedWidth
        areas[.messages] = Rect(column: 0, row: 0, columns: messagesWidth, rows: height)
        areas[.confirms] = Rect(column: messagesWidth, row: 0, columns: confirmsWidth, rows: height)
        areas[.unacked] = Rect(column: messagesWidth + confirmsWidth, row: 0, columns: unackedWidth, rows: height)
    }

    /// Places the queues on the left, and the exchanges and clients on the right. Spare rows go to charts.
    private mutating func placeMiddleBand(_ band: Rect, queuesWidth: Int, wanted: (DashboardBox) -> Int) {
        let width = band.columns
        let queuesHeight = Self.frame + wanted(.queues)
        let exchangesHeight = Self.frame + wanted(.exchanges)
        // The Queues box widens to show whole names, but always leaves the minimum width for the Exchanges box.
        let split = min(width - Self.minSide, max(width * 64 / 100, queuesWidth))
        var leftArea = Rect(column: 0, row: band.row, columns: split, rows: band.rows)
        // An empty list has nothing to chart, so its box takes the whole height of the band.
        areas[.queues] = Self.take(wanted(.queues) > 1 ? queuesHeight : band.rows, from: &leftArea)
        queueCharts = leftArea.rows > 0 ? leftArea : nil
        var rightArea = Rect(column: split, row: band.row, columns: width - split, rows: band.rows)
        areas[.exchanges] = Self.take(wanted(.exchanges) > 1 ? exchangesHeight : band.rows, from: &rightArea)
        if rightArea.rows > 0, wanted(.clients) > 1 {
            areas[.clients] = Self.take(Self.frame + wanted(.clients), from: &rightArea)
        }
        exchangeCharts = rightArea.rows > 0 ? rightArea : nil
    }

    /// Cuts rows off the top of an area. Takes the whole area if the rest would be too short for another box.
    private static func take(_ rows: Int, from area: inout Rect) -> Rect {
        let rows = area.rows - rows < minExtra ? area.rows : rows
        let topPart = Rect(column: area.column, row: area.row, columns: area.columns, rows: rows)
        area = Rect(column: area.column, row: topPart.endRow, columns: area.columns, rows: area.rows - rows)
        return topPart
    }

    /// Stacks the first boxes in the order of the Tab key. The box with the focus is always among them.
    private mutating func stack(_ size: Size, focus: DashboardBox, wanted: (DashboardBox) -> Int) {
        let order = DashboardBox.allCases.filter { $0 != .clients }
        var rows: [DashboardBox: Int] = [:]
        // Reserve one row for the totals line. It is given back below if the Messages box fits.
        var spareRows = size.rows - 1
        // First give each box that fits its minimum height.
        for box in [focus] + order where rows[box] == nil {
            let minHeight = Self.frame + min(wanted(box), 3)
            guard minHeight <= spareRows || box == focus else { continue }
            rows[box] = min(minHeight, max(0, spareRows))
            spareRows -= min(minHeight, max(0, spareRows))
        }
        hasTotalsLine = rows[.messages] == nil
        if !hasTotalsLine { spareRows += 1 }
        // Then let the boxes grow with the rows that remain.
        for box in [focus] + order {
            guard let currentHeight = rows[box] else { continue }
            let growth = max(0, min(spareRows, Self.frame + wanted(box) - currentHeight))
            rows[box] = currentHeight + growth
            spareRows -= growth
        }
        rows[hasTotalsLine ? focus : .messages, default: 0] += max(0, spareRows)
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
