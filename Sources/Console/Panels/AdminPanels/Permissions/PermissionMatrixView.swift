import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

/// Draws the users as rows and the vhosts as columns, with a legend in the lower border.
enum PermissionMatrixView {
    private static let legend = "C configure  W write  R read: all names  c w r: some  +T topic  · none"
    /// The minimum cell width, in columns, at which a cell also shows the permission's regular expressions.
    private static let wideCell = 20

    /// Draws the matrix in `area`. `offset` is the index of the first visible user, and `selected` that of the selected
    /// user.
    static func draw(
        _ list: ObjectList, _ state: any PanelContext, in area: Rect, offset: Int, selected: Int?,
        _ canvas: inout Canvas
    ) {
        let minNameWidth = 8
        let longestUser = list.rows.reduce(minNameWidth) { max($0, TextWidth.of($1.ref.name)) }
        let nameWidth = min(longestUser, area.columns / 3)
        let vhosts = state.matrixVhosts
        // The cursor takes one column before a user's name, and a gap takes two after it.
        let userColumnWidth = nameWidth + 3
        let matrixWidth = max(1, area.columns - userColumnWidth)
        let cellWidth = cellWidth(for: vhosts, in: matrixWidth)
        // Each cell leaves room for the brackets that mark the selection.
        let textWidth = cellWidth - 2
        let columnsPerPage = matrixWidth / cellWidth
        let selectedColumn = vhosts.firstIndex { $0.exact == state.selectedMatrixVhost.exact } ?? 0
        // Scroll the columns a whole page at a time, so that they stay in place while the selection moves.
        let firstColumn = selectedColumn - selectedColumn % columnsPerPage
        let visibleVhosts = vhosts.enumerated().dropFirst(firstColumn).prefix(columnsPerPage)
        func screenColumn(_ index: Int) -> Int { area.column + userColumnWidth + (index - firstColumn) * cellWidth }

        canvas.put("USER", .header, column: area.column + 1, row: area.row)
        for (index, vhost) in visibleVhosts {
            let role: ThemeRole = index == selectedColumn ? .title : .header
            canvas.put(TextWidth.cutMiddle(vhost, textWidth), role, column: screenColumn(index) + 1, row: area.row)
        }
        for (line, row) in list.rows.dropFirst(offset).prefix(max(0, area.rows - 1)).enumerated() {
            guard let user = row.item as? ListedUser else { continue }
            let screenRow = area.row + 1 + line
            let isSelected = offset + line == selected
            canvas.put(
                (isSelected ? ">" : " ") + TextWidth.cutMiddle(user.name, nameWidth), isSelected ? .title : .text,
                column: area.column, row: screenRow)
            for (index, vhost) in visibleVhosts {
                let cell = PermissionCell(user: user, vhost: vhost)
                let text = TextWidth.cutEnd(cellText(cell, isWide: cellWidth >= wideCell), max(0, textWidth))
                let freshRole: ThemeRole = cell.permission == nil ? .dim : .text
                let role = state.showsOldFigures ? .stale : freshRole
                if isSelected, index == selectedColumn {
                    canvas.put("[\(text)]", .focus, column: screenColumn(index), row: screenRow)
                } else {
                    canvas.put(text, role, column: screenColumn(index) + 1, row: screenRow)
                }
            }
        }
        drawBorderNotes(
            list, visibleColumns: firstColumn..<firstColumn + visibleVhosts.count, of: vhosts.count, state, &canvas)
    }

    /// Writes the legend into the border. If not all vhosts fit, it also writes which of them are visible.
    private static func drawBorderNotes(
        _ list: ObjectList, visibleColumns: Range<Int>, of vhostCount: Int, _ state: any PanelContext,
        _ canvas: inout Canvas
    ) {
        let box = state.listLayout.box
        if visibleColumns.count < vhostCount {
            canvas.putInCorner(
                ["vhosts \(visibleColumns.lowerBound + 1)-\(visibleColumns.upperBound) of \(vhostCount) ←→"], .key,
                of: box)
        }
        if !list.rows.isEmpty { canvas.putInBorder([(legend, .dim)], column: 2, row: box.endRow - 1, of: box) }
    }

    /// Returns the width of each vhost's column: an equal share of `matrixWidth`, or more if a vhost's name needs it.
    private static func cellWidth(for vhosts: [String], in matrixWidth: Int) -> Int {
        let minNameWidth = 7
        let maxNameWidth = 20
        let maxCellWidth = 56
        let longestVhost = vhosts.reduce(minNameWidth) { max($0, TextWidth.of($1)) }
        let widthForVhostName = min(longestVhost, maxNameWidth) + 2
        let equalShare = min(maxCellWidth, matrixWidth / max(1, vhosts.count))
        return min(matrixWidth, max(widthForVhostName, equalShare))
    }

    /// The text of a cell, in the notation of `legend`, such as "Cw- +T". A hyphen is a right that matches no name. A
    /// wide cell adds the regular expressions if any of them allows only some names.
    static func cellText(_ cell: PermissionCell, isWide: Bool) -> String {
        let topics = cell.topics.isEmpty ? "" : " +T"
        guard let permission = cell.permission else { return "·" + topics }
        let expressions = [permission.configure, permission.write, permission.read]
        let rules = expressions.map(NameRule.init)
        let letters = zip(["C", "W", "R"], rules).map { letter, rule -> String in
            if rule.allowsAll { return letter }
            return rule.allowsNone ? "-" : letter.lowercased()
        }.joined()
        let hasPartialRule = rules.contains { !$0.allowsAll && !$0.allowsNone }
        guard isWide, hasPartialRule else { return letters + topics }
        return letters + topics + "  " + expressions.map { $0.isEmpty ? "-" : $0 }.joined(separator: "  ")
    }
}
