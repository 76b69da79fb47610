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
    /// The fewest rows for a box that only a large screen has.
    private static let minExtra = 4
    /// The fewest columns for the box beside the queues.
    private static let minSide = 28
    /// The fewest columns for the names and the meters of the unacked messages.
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
        let nodes = Self.frame + min(wanted(.nodes), height < 26 ? 1 : height / 7)
        let leastTop = height < 22 ? 4 : max(5, height / 4)
        let problems = Self.frame + min(wanted(.attention), max(4, height / 4), height - nodes - leastTop - 8)
        let rest = height - nodes - problems
        let queues = Self.frame + wanted(.queues)
        let exchanges = Self.frame + wanted(.exchanges)
        var top = max(leastTop, min(height / 3, rest - max(queues, exchanges)))
        // If the rows under the queue list are too few for a queue's charts, shrink the top band until those charts
        // fit, so that no rows stay blank.
        if rest - top > queues, rest - queues - Self.minExtra >= leastTop {
            top = min(top, rest - queues - Self.minExtra)
        }
        let middle = rest - top

        let unacked = max(Self.minUnacked, width * 35 / 100)
        let confirms = min((width - unacked) / 2, width * 3 / 10)
        let first = width - confirms - unacked
        areas[.messages] = Rect(column: 0, row: 0, columns: first, rows: top)
        areas[.confirms] = Rect(column: first, row: 0, columns: confirms, rows: top)
        areas[.unacked] = Rect(column: first + confirms, row: 0, columns: unacked, rows: top)
        areas[.attention] = Rect(column: 0, row: top, columns: width, rows: problems)
        areas[.nodes] = Rect(column: 0, row: height - nodes, columns: width, rows: nodes)

        // The Queues box widens to show whole names, but always leaves the minimum width for the Exchanges box.
        let split = min(width - Self.minSide, max(width * 64 / 100, queuesWidth))
        var left = Rect(column: 0, row: top + problems, columns: split, rows: middle)
        // An empty list has nothing to chart, so its box takes the whole height of the band.
        areas[.queues] = Self.take(wanted(.queues) > 1 ? queues : middle, from: &left)
        queueCharts = left.rows > 0 ? left : nil
        var right = Rect(column: split, row: top + problems, columns: width - split, rows: middle)
        areas[.exchanges] = Self.take(wanted(.exchanges) > 1 ? exchanges : middle, from: &right)
        if right.rows > 0, wanted(.clients) > 1 {
            areas[.clients] = Self.take(Self.frame + wanted(.clients), from: &right)
        }
        exchangeCharts = right.rows > 0 ? right : nil
    }

    /// Cuts rows off the top of an area. Takes the whole area if the rest would be too short for another box.
    private static func take(_ rows: Int, from area: inout Rect) -> Rect {
        let rows = area.rows - rows < minExtra ? area.rows : rows
        let taken = Rect(column: area.column, row: area.row, columns: area.columns, rows: rows)
        area = Rect(column: area.column, row: taken.endRow, columns: area.columns, rows: area.rows - rows)
        return taken
    }

    /// Stacks the first boxes in the order of the Tab key. The box with the focus is always among them.
    private mutating func stack(_ size: Size, focus: DashboardBox, wanted: (DashboardBox) -> Int) {
        let order = DashboardBox.allCases.filter { $0 != .clients }
        var rows: [DashboardBox: Int] = [:]
        var spareRows = size.rows - 1
        // First give each box that fits its minimum height.
        for box in [focus] + order where rows[box] == nil {
            let least = Self.frame + min(wanted(box), 3)
            guard least <= spareRows || box == focus else { continue }
            rows[box] = min(least, max(0, spareRows))
            spareRows -= min(least, max(0, spareRows))
        }
        hasTotalsLine = rows[.messages] == nil
        if !hasTotalsLine { spareRows += 1 }
        // Then let the boxes grow with the rows that remain.
        for box in [focus] + order {
            guard let has = rows[box] else { continue }
            let more = max(0, min(spareRows, Self.frame + wanted(box) - has))
            rows[box] = has + more
            spareRows -= more
        }
        rows[hasTotalsLine ? focus : .messages, default: 0] += max(0, spareRows)
        var row = hasTotalsLine ? 1 : 0
        for box in DashboardBox.allCases {
            guard let height = rows[box] else { continue }
            areas[box] = Rect(column: 0, row: row, columns: size.columns, rows: height)
            row += height
        }
    }
}
