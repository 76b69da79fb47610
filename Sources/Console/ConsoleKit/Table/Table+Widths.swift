import WarrenTerminal

/// Computes the widths of the columns. Room goes first to the columns that an 80-column screen shows, then to their
/// full titles, then to further columns, and last to texts that would be truncated.
extension Table {
    private static var standardWidth: Int { 80 }
    /// From this width on, the columns up to ``mainPriority`` are kept even if a name must be cut for them.
    private static var narrowWidth: Int { 70 }
    private static var mainPriority: Int { 1 }
    /// A text does not push other columns out for more than this width.
    private static var maxTextWidth: Int { 32 }
    /// The name of a queue does not push other columns out for more than this width.
    private static var maxNameWidth: Int { 64 }
    /// A text column up to this width holds states. It never gives up its spare cells, so that the table does not shift
    /// when a state changes.
    private static var stateWidth: Int { 8 }
    private static var maxChartWidth: Int { 24 }
    /// The maximum padding that a column gets beyond the width that it needs.
    private static var maxPadding: Int { 3 }

    func longest(_ index: Int) -> Int { longestCells.indices.contains(index) ? longestCells[index] : 0 }

    /// The positions of the columns at a width. Empty columns are left out before a name is truncated.
    package func layout(width: Int) -> TableLayout {
        let layout = layoutOfAllColumns(width: width)
        let cutsName = layout.places.contains { columns[$0.index].isName && $0.width < longest($0.index) }
        guard cutsName, !showsAllColumns, layout.places.contains(where: { isEmpty($0.index) }) else { return layout }
        var table = self
        table.omitted = Set(columns.indices.filter(isEmpty))
        return table.layoutOfAllColumns(width: width)
    }

    private func layoutOfAllColumns(width: Int) -> TableLayout {
        let order = order
        var widths = widthsWithWords(width: width)
        makeRoomForWholeTitles(&widths, width: width)
        let indented = shareSpareRoom(&widths, width: width)
        var pen = 1
        let places = places(widths, width: width).map { place in
            let index = order[place]
            let indent = indented.contains(place) ? 1 : 0
            let isWhole = wholeTitleWidth(index) <= widths[place] - indent
            defer { pen += widths[place] + 1 }
            return TableLayout.Place(
                index: index, column: pen + indent, width: max(0, min(widths[place], width - pen) - indent),
                title: isWhole ? columns[index].wholeTitle : columns[index].title)
        }
        let scrolledOut = min(firstColumn, order.count { !columns[$0].isName })
        return TableLayout(places: places, dropped: order.count - places.count - scrolledOut)
    }

    /// The width of the full title, including the sort mark; 0 if the title is not abbreviated.
    private func wholeTitleWidth(_ index: Int) -> Int {
        let column = columns[index]
        return column.wholeTitle == column.title ? 0 : column.wholeTitle.count + (sort?.column == index ? 1 : 0)
    }

    /// The places in `order` of the columns that are shown. Of those that have no room, the highest priority number is
    /// dropped first, and among equal ones the rightmost.
    private func places(_ widths: [Int], width: Int) -> [Int] {
        let order = order
        let dropsFromRight = showsAllColumns || chosen != nil
        let scrolledOut = order.indices.filter { !columns[order[$0]].isName }.prefix(firstColumn)
        let ignoresMinWidths = dropsFromRight || firstColumn > 0
        var shown = order.indices.filter { place in
            guard !scrolledOut.contains(place) else { return false }
            return ignoresMinWidths || width >= columns[order[place]].layout.minTableWidth
        }
        let priorities = order.enumerated().map { place, index -> Int in
            if columns[index].isName { return 0 }
            return dropsFromRight ? place + 1 : columns[index].layout.priority
        }
        while spare(widths, shown, width: width) < 0,
            let least = shown.max(by: { (priorities[$0], $0) < (priorities[$1], $1) }), priorities[least] > 0
        {
            shown.removeAll { $0 == least }
        }
        return shown
    }

    /// The cells that are left over. Each column has one cell before it: a blank, or the mark of the row.
    private func spare(_ widths: [Int], _ places: [Int], width: Int) -> Int {
        places.reduce(width) { $0 - widths[$1] - 1 }
    }

    private func widthsWithWords(width: Int) -> [Int] {
        let order = order
        let narrow = min(width, Self.standardWidth)
        let isWide = width > Self.standardWidth
        let least = order.map { columns[$0].layout.width(in: narrow) }
        var essential = places(least, width: narrow)
        var widths = order.map { columns[$0].layout.width(in: width) }
        if let name = order.firstIndex(where: { columns[$0].isName }) {
            var room = max(least[name] + spare(least, essential, width: narrow), isWide ? width / 2 - 20 : 0)
            if columns[order[name]].layout.keepsWhole {
                let lastKept = width < Self.narrowWidth ? 0 : Self.mainPriority
                let indispensable = order.indices.filter {
                    $0 != name && columns[order[$0]].layout.priority <= lastKept
                }
                room = max(room, min(Self.maxNameWidth, spare(widths, indispensable, width: width) - 1))
            }
            widths[name] = max(least[name], min(longest(order[name]), room))
            essential = places(widths, width: width).filter(essential.contains)
        }
        let wanted = order.indices.map { place -> Int in
            let column = columns[order[place]]
            let own = widths[place]
            if column.isName { return own }
            if column.layout.leads { return max(own, min(longest(order[place]), width / 12)) }
            // A wide table keeps room for the mark of the sort order.
            let head =
                isWide && column.wholeTitle != column.title
                ? column.wholeTitle.count + 1 : wholeTitleWidth(order[place])
            guard column.holdsText else { return max(own, head) }
            // A narrow column keeps its width, so that the table does not shift when a state changes.
            let floor = isWide && own > 12 ? column.title.count + 1 : own
            return max(floor, head, min(longest(order[place]), max(own, Self.maxTextWidth)))
        }
        var spare = spare(widths, essential, width: width)
        for place in order.indices.sorted(by: { wanted[$0] - widths[$0] < wanted[$1] - widths[$1] }) {
            if essential.contains(place) {
                guard wanted[place] - widths[place] <= max(0, spare) else { continue }
                spare -= wanted[place] - widths[place]
            } else if !isWide {
                continue
            }
            widths[place] = wanted[place]
        }
        return widths
    }

    /// Uses the unneeded width of text columns to spell out abbreviated titles, starting with the title that needs the
    /// least.
    private func makeRoomForWholeTitles(_ widths: inout [Int], width: Int) {
        let order = order
        let shown = places(widths, width: width)
        var spare = max(0, spare(widths, shown, width: width))
        var blanks = order.indices.map { place -> Int in
            let index = order[place]
            let column = columns[order[place]]
            guard shown.contains(place), column.holdsText, widths[place] > Self.stateWidth else { return 0 }
            return max(0, widths[place] - max(longest(index), column.wholeTitle.count + 1))
        }
        let lacks = shown.map { ($0, wholeTitleWidth(order[$0]) - widths[$0]) }.filter { $0.1 > 0 }
        for (place, lack) in lacks.sorted(by: { $0.1 < $1.1 }) where lack <= blanks.reduce(spare, +) {
            widths[place] += lack
            spare -= lack
            while spare < 0, let donor = blanks.indices.max(by: { blanks[$0] < blanks[$1] }) {
                blanks[donor] -= 1
                widths[donor] -= 1
                spare += 1
            }
        }
    }

    /// Distributes the remaining width. Returns the columns that were indented by one cell, because their text would
    /// otherwise run into the number to their left.
    private func shareSpareRoom(_ widths: inout [Int], width: Int) -> [Int] {
        let order = order
        let shown = places(widths, width: width)
        var spare = max(0, spare(widths, shown, width: width))
        /// Starts with the column that needs the least, so that one very long text does not take all the room.
        func widen(_ wanted: (Column<Item>, _ longest: Int, _ own: Int) -> Int) {
            let lacks = shown.map { ($0, wanted(columns[order[$0]], longest(order[$0]), widths[$0]) - widths[$0]) }
                .filter { $0.1 > 0 }.sorted { $0.1 < $1.1 }
            for (count, (place, lack)) in lacks.enumerated() {
                let extra = min(lack, spare / (lacks.count - count))
                widths[place] += extra
                spare -= extra
            }
        }
        widen { column, longest, _ in column.isName ? longest : 0 }
        let indented = zip(shown, shown.dropFirst())
            .filter { columns[order[$0]].alignsRight && !columns[order[$1]].alignsRight }.prefix(spare).map(\.1)
        spare -= indented.count
        widen { _, longest, _ in longest }
        widen { column, _, _ in column.layout.isChart ? Self.maxChartWidth : 0 }
        widen { _, _, own in own + Self.maxPadding }
        for place in indented { widths[place] += 1 }
        return indented
    }
}
