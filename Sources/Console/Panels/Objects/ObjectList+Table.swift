import Terminal

extension ObjectList {
    /// Spaces after the longest name.
    private static let namePadding = 4
    /// The narrowest screen with the full layout.
    static let standardWidth = 80

    /// The table at a width. `all`: if not everything fits, the rightmost columns are dropped, which scrolling reaches,
    /// instead of the least important ones.
    func table(_ theme: Theme, width: Int, all: Bool) -> Table {
        Table(
            columns: tableColumns(width: width, all: all),
            sort: order.flatMap { order in
                panel.listing?.sortKeys[order.key].column.map {
                    Table.Sort(column: $0, isDescending: order.isDescending)
                }
            },
            headerStyle: theme.style(.header), sortStyle: theme.style(.title), rowStyle: theme.style(.text),
            selectionStyle: theme.style(.selection))
    }

    private func tableColumns(width: Int, all: Bool) -> [Table.Column] {
        let columns = panel.listing?.columns ?? []
        let whole = wholeWidths(columns, width: width)
        return columns.enumerated().map { place, column in
            // A column as wide as the screen has no room beside the others, so that the table leaves it out.
            let isLeftOut = width < column.leastScreen && !all && firstColumn == 0
            let own = isLeftOut ? width : column.width(on: width)
            // The columns that a wide screen adds must not take their room from the names.
            let name = max(own, min(longestCells.first ?? 0, width > Self.standardWidth ? width / 2 - 20 : 0))
            return Table.Column(
                column.title,
                width: whole.map { .fixed($0[place]) } ?? (column.isName ? .flexible(minimum: name) : .fixed(own)),
                alignment: column.alignsRight ? .right : .left,
                priority: isLeftOut ? .max : all ? place : column.priority,
                isPinned: column.isName)
        }
    }

    /// The widths if all columns and the longest name fit; otherwise nil. The name is no wider than it needs, so that the
    /// numbers are close to it, and the remaining room goes to the texts that would be cut.
    private func wholeWidths(_ columns: [ObjectColumn], width: Int) -> [Int]? {
        // If the names are made only for the rows on the screen, the longest is unknown: the column takes all the room.
        guard let name = columns.first, name.cell == nil, columns.allSatisfy({ $0.leastScreen <= width }) else {
            return nil
        }
        var widths = columns.map { $0.width(on: width) }
        widths[0] = max(name.width, longestCells.first ?? 0) + Self.namePadding
        var spare = width - Table.markerWidth - widths.reduce(0, +) - (widths.count - 1)
        guard spare >= 0 else { return nil }
        var cut = zip(widths.indices, longestCells).filter { $1 > widths[$0] }
        // The smallest lack first, so that one very long text does not take everything.
        cut.sort { $0.1 - widths[$0.0] < $1.1 - widths[$1.0] }
        for (count, (place, longest)) in cut.enumerated() {
            let extra = min(longest - widths[place], spare / (cut.count - count))
            widths[place] += extra
            spare -= extra
        }
        return widths
    }
}
