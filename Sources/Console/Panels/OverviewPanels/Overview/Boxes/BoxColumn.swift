import WarrenBasics
import WarrenConsoleKit
import WarrenTerminal

/// A column of a small table in a box. Unlike the tables of panels, it is neither sorted nor scrolled sideways.
struct BoxColumn<Item> {
    private static var gap: Int { 2 }
    /// The width that any formatted number fits into.
    private static var numberWidth: Int { 5 }

    /// The width that is reserved for the main numeric columns before the vhost column gets any room.
    private static var mainColumnsWidth: Int { 39 }
    private static var vhostWidths: ClosedRange<Int> { 5...20 }
    private static var vhostGap: Int { 1 }
    /// The width that names may claim even in a narrow box.
    private static var minNameRoom: Int { 12 }
    private static var maxGrowth: Int { 20 }

    private let head: String
    private var width: Int
    /// If not all columns fit, those with the lowest `priority` values are kept.
    private let priority: Int
    private var alignsRight = false
    private var text: ((Item) -> Phrase)?
    private let draw: (Item, Rect, inout Canvas) -> Void
    /// Whether the column widens to use the space that is left over.
    var grows = false

    /// A column that draws its cells itself.
    init(_ head: String, width: Int, priority: Int, draw: @escaping (Item, Rect, inout Canvas) -> Void) {
        self.head = head
        self.width = max(width, TextWidth.of(head))
        self.priority = priority
        self.draw = draw
    }

    /// A left-aligned column that is as wide as its longest text.
    static func text(_ head: String, priority: Int, _ text: @escaping (Item) -> Phrase) -> BoxColumn {
        // `fitting` sets the width, and `drawCells` writes the text, so the column draws nothing itself.
        var column = BoxColumn(head, width: 0, priority: priority) { _, _, _ in }
        column.text = text
        return column
    }

    /// A right-aligned column that is wide enough for any formatted number, so that the layout does not shift.
    static func number(_ head: String, priority: Int, _ text: @escaping (Item) -> Phrase) -> BoxColumn {
        var column = Self.text(head, priority: priority, text)
        column.width = max(numberWidth, column.width)
        column.alignsRight = true
        return column
    }

    /// Draws the headings, and below them a row for each item: its vhost if `vhosts` is not empty, its name, and as
    /// many columns as fit. A text column whose cells are all empty is left out.
    ///
    /// - Parameters:
    ///   - items: One item for each row.
    ///   - allColumns: The columns that may follow the name.
    ///   - vhosts: The vhost of each item, or an empty array for no vhost column.
    ///   - prefersWholeNames: If true, long names may displace all columns but those of priority 0. If false, they may
    ///     displace columns from only half of the width.
    ///   - others: The names in the same list that are not shown. A truncated name is kept distinct from them.
    ///   - canvas: The inside of the box.
    ///   - name: Returns an item's name and its colour.
    static func drawTable(
        _ items: [Item], _ allColumns: [BoxColumn], vhosts: [String] = [], prefersWholeNames: Bool = true,
        among others: @autoclosure () -> [String] = [], _ canvas: inout Canvas, name: (Item) -> Phrase
    ) {
        let width = canvas.size.columns
        let names = items.map(name)
        let nameHead = "NAME"
        let longestName = max(nameHead.count, names.widest(\.text))
        let vhostRoom = width - longestName - mainColumnsWidth - vhostGap
        let wholeVhostWidth = min(max(vhosts.widest { $0 }, vhostWidths.lowerBound), vhostWidths.upperBound)
        // If the vhost column does not fit in full, show it only when two rows have the same name.
        let hasDuplicateNames = Set(names.map(\.text)).count < names.count
        let showsVhosts = wholeVhostWidth <= vhostRoom || hasDuplicateNames
        let shownVhosts = showsVhosts ? vhosts : []
        let vhostWidth = min(wholeVhostWidth, max(vhostRoom, vhostWidths.lowerBound))
        let nameColumn = shownVhosts.isEmpty ? 0 : vhostWidth + vhostGap
        let essentialWidth = allColumns.filter { $0.priority == 0 }.reduce(0) { $0 + $1.width + gap }
        let nameRoom = max(minNameRoom, prefersWholeNames ? width - nameColumn - essentialWidth : width / 2)
        let columns = fitting(allColumns, to: items, in: width - nameColumn - min(longestName, nameRoom))
        // The names get the width that the columns leave. Growing columns share whatever the names do not need.
        let widthBesideColumns = columns.reduce(width - nameColumn) { rest, column in rest - column.width - gap }
        let growingCount = columns.count(where: \.grows)
        let nameWidth = growingCount == 0 ? widthBesideColumns : min(longestName, widthBesideColumns)

        if !shownVhosts.isEmpty { canvas.put("VHOST", .header, column: 0, row: 0) }
        for (line, text) in zip(1..., TextWidth.cutDistinct(shownVhosts, vhostWidth)) {
            canvas.put(text, .dim, column: 0, row: line)
        }
        canvas.put(nameHead, .header, column: nameColumn, row: 0)
        for (line, text) in TextWidth.cutDistinct(names.map(\.text), nameWidth, among: others()).enumerated() {
            canvas.put(text, names[line].role, column: nameColumn, row: line + 1)
        }
        var pen = nameColumn + nameWidth + gap
        for var column in columns {
            if column.grows { column.width += min(maxGrowth, (widthBesideColumns - nameWidth) / growingCount) }
            column.drawCells(items, at: pen, &canvas)
            pen += column.width + gap
        }
    }

    /// The columns that fit in `room`, chosen by priority. Each is widened to fit its longest text.
    private static func fitting(_ allColumns: [BoxColumn], to items: [Item], in room: Int) -> [BoxColumn] {
        var columns = allColumns
        var widthLeft = room
        var keptIndices: [Int] = []
        let indicesByPriority = allColumns.indices.sorted { allColumns[$0].priority < allColumns[$1].priority }
        for index in indicesByPriority {
            // This is nil for a column that draws itself, and 0 for a text column whose cells are all empty.
            let widestText = allColumns[index].text.map { text in items.widest { text($0).text } }
            columns[index].width = max(allColumns[index].width, widestText ?? 0)
            guard widestText != 0, columns[index].width + gap <= widthLeft else { continue }
            widthLeft -= columns[index].width + gap
            keptIndices.append(index)
        }
        return keptIndices.sorted().map { columns[$0] }
    }

    private func drawCells(_ items: [Item], at column: Int, _ canvas: inout Canvas) {
        canvas.put(head, .header, column: column, row: 0, cell: width, alignsRight: alignsRight)
        for (line, item) in zip(1..., items) {
            // A column either draws its cells itself or has a text for them.
            draw(item, Rect(column: column, row: line, columns: width, rows: 1), &canvas)
            guard let (text, role) = text?(item) else { continue }
            // A zero or a missing figure is faint, so that the figures that matter stand out.
            let isZeroOrMissing = text == "0" || text == Figures.notProvided
            let isDimmed = isZeroOrMissing && role == .text
            canvas.put(text, isDimmed ? .dim : role, column: column, row: line, cell: width, alignsRight: alignsRight)
        }
    }
}
