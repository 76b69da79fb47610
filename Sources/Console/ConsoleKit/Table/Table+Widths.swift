import WarrenTerminal

/// Computes the widths of the columns. Room goes first to the columns that an 80-column screen shows, then to their
/// full titles, then to further columns, and last to texts that would be truncated.
///
/// An `index` refers to `columns`. A `place` is a column's position from the left, so `order[place]` is its index.
/// `widths` has one element for each place, and `width` is the width of the whole table. All widths are in cells.
extension Table {
    private static var standardWidth: Int { 80 }
    /// In a table that is at least this wide, the main columns are kept even if names must be truncated to make room. A
    /// main column is one whose priority number is at most ``mainPriority``.
    private static var narrowWidth: Int { 70 }
    private static var mainPriority: Int { 1 }
    /// The maximum width to which a text column may grow at the expense of other columns.
    private static var maxTextWidth: Int { 32 }
    /// The maximum width to which a ``Column/keptWhole`` name column may grow at the expense of other columns.
    private static var maxNameWidth: Int { 64 }
    /// A text column up to this width is assumed to show a state, such as "running". It never gives up unused width, so
    /// that the table does not shift when a state changes.
    private static var stateWidth: Int { 8 }
    /// The cell at the left of each column, which holds a space or the row's marker.
    private static var columnGap: Int { 1 }
    private static var sortMarkWidth: Int { 1 }
    private static var maxChartWidth: Int { 24 }
    /// The maximum padding that a column gets beyond the width that it needs.
    private static var maxPadding: Int { 3 }
    /// In a wide table, the name column may grow to `width / 2 - nameShareDeduction` cells: 40 in a table of 120.
    private static var nameShareDeduction: Int { 20 }
    /// A column before the name may grow to `width / leadingShareDivisor` cells: 10 in a table of 120.
    private static var leadingShareDivisor: Int { 12 }
    /// A text column that is declared wider than this may shrink to fit its texts. A narrower one keeps its width, so
    /// that the table does not shift when a state changes.
    private static var maxFixedTextWidth: Int { 12 }

    /// The width of the longest text in the column at `index`; 0 if that column holds no text.
    func longest(_ index: Int) -> Int { longestCells.indices.contains(index) ? longestCells[index] : 0 }

    /// The positions of the columns at a width. Empty columns are left out before a name is truncated, unless the
    /// user has asked to see all columns.
    package func layout(width: Int) -> TableLayout {
        let layout = layoutOfOrderedColumns(width: width)
        let cutsName = layout.places.contains { columns[$0.index].isName && $0.width < longest($0.index) }
        guard cutsName, !showsAllColumns else { return layout }
        let showsEmptyColumn = layout.places.contains { isEmpty($0.index) }
        guard showsEmptyColumn else { return layout }
        var table = self
        table.omitted = Set(columns.indices.filter(isEmpty))
        return table.layoutOfOrderedColumns(width: width)
    }

    /// Sizes the columns in `order`, and positions those that fit from left to right.
    private func layoutOfOrderedColumns(width: Int) -> TableLayout {
        let order = order
        var widths = initialWidths(width: width)
        makeRoomForWholeTitles(&widths, width: width)
        let indentedPlaces = shareSpareRoomAndIndent(&widths, width: width)
        // The first cell of a row holds its marker.
        var offset = 1
        var places: [TableLayout.Place] = []
        for place in placesThatFit(widths, width: width) {
            let index = order[place]
            let indent = indentedPlaces.contains(place) ? 1 : 0
            let fitsWholeTitle = wholeTitleWidth(index) <= widths[place] - indent
            let title = fitsWholeTitle ? columns[index].wholeTitle : columns[index].title
            let visibleWidth = max(0, min(widths[place], width - offset) - indent)
            places.append(TableLayout.Place(index: index, column: offset + indent, width: visibleWidth, title: title))
            offset += widths[place] + Self.columnGap
        }
        let scrolledOutCount = min(firstColumn, order.count { !columns[$0].isName })
        return TableLayout(places: places, dropped: order.count - places.count - scrolledOutCount)
    }

    /// The width of the full title, including the sort mark; 0 if the title is not abbreviated.
    private func wholeTitleWidth(_ index: Int) -> Int {
        let column = columns[index]
        guard column.wholeTitle != column.title else { return 0 }
        return column.wholeTitle.count + (sort?.column == index ? Self.sortMarkWidth : 0)
    }

    /// The places of the columns that fit. Columns are dropped until the rest fit: the highest priority number first,
    /// and the rightmost first among equals. A column with priority 0 is never dropped.
    private func placesThatFit(_ widths: [Int], width: Int) -> [Int] {
        let order = order
        let hasUserAskedForColumns = showsAllColumns || chosen != nil
        let scrolledOutPlaces = order.indices.filter { !columns[order[$0]].isName }.prefix(firstColumn)
        // Columns that are meant for wide tables also appear in a narrow one if the user has asked for them or
        // scrolled.
        let ignoresMinWidths = hasUserAskedForColumns || firstColumn > 0
        var visiblePlaces = order.indices.filter { place in
            guard !scrolledOutPlaces.contains(place) else { return false }
            return ignoresMinWidths || width >= columns[order[place]].layout.minTableWidth
        }
        let priorities = dropPriorities(dropsFromRight: hasUserAskedForColumns)
        while spareWidth(widths, visiblePlaces, width: width) < 0 {
            // Among columns with the same priority, the rightmost is the least important.
            let nextToDrop = visiblePlaces.max { (priorities[$0], $0) < (priorities[$1], $1) }
            guard let leastImportant = nextToDrop, priorities[leastImportant] > 0 else { break }
            visiblePlaces.removeAll { $0 == leastImportant }
        }
        return visiblePlaces
    }

    /// The priority number of each column, in display order. The name has 0, and so is never dropped. With
    /// `dropsFromRight`, the numbers rise from left to right, whatever priorities the columns declare.
    private func dropPriorities(dropsFromRight: Bool) -> [Int] {
        order.enumerated().map { place, index -> Int in
            if columns[index].isName { return 0 }
            return dropsFromRight ? place + 1 : columns[index].layout.priority
        }
    }

    /// The width that these columns leave unused; negative if they do not fit. Each column takes one extra cell on its
    /// left, for a space or the row's marker.
    private func spareWidth(_ widths: [Int], _ places: [Int], width: Int) -> Int {
        places.reduce(width) { remaining, place in remaining - widths[place] - Self.columnGap }
    }

    /// The initial column widths, in display order. A column is widened for a long text or its full title, but only if
    /// every column that an 80-column screen would show still fits.
    private func initialWidths(width: Int) -> [Int] {
        let order = order
        let baseWidth = min(width, Self.standardWidth)
        let minWidths = order.map { columns[$0].layout.width(in: baseWidth) }
        var essentialPlaces = placesThatFit(minWidths, width: baseWidth)
        var widths = order.map { columns[$0].layout.width(in: width) }
        // Size the name column first, because its width decides which other columns still fit.
        if let namePlace = order.firstIndex(where: { columns[$0].isName }) {
            let roomAtBaseWidth = minWidths[namePlace] + spareWidth(minWidths, essentialPlaces, width: baseWidth)
            let nameLimit = nameLimit(at: namePlace, atLeast: roomAtBaseWidth, widths, width: width)
            let longestName = longest(order[namePlace])
            widths[namePlace] = max(minWidths[namePlace], min(longestName, nameLimit))
            // A column that the name has pushed out is no longer essential.
            essentialPlaces = placesThatFit(widths, width: width).filter(essentialPlaces.contains)
        }
        let wantedWidths = order.indices.map { wantedWidth(of: order[$0], currentWidth: widths[$0], width: width) }
        return granting(wantedWidths, from: widths, keeping: essentialPlaces, width: width)
    }

    /// The width to which the name column may grow: `minLimit`, or more in a wide table. A name that is kept whole may
    /// also take the room of all columns but the most important ones.
    private func nameLimit(at namePlace: Int, atLeast minLimit: Int, _ widths: [Int], width: Int) -> Int {
        let order = order
        let shareOfWideTable = width > Self.standardWidth ? width / 2 - Self.nameShareDeduction : 0
        let limit = max(minLimit, shareOfWideTable)
        guard columns[order[namePlace]].layout.keepsWhole else { return limit }
        let maxKeptPriority = width < Self.narrowWidth ? 0 : Self.mainPriority
        let indispensablePlaces = order.indices.filter { place in
            place != namePlace && columns[order[place]].layout.priority <= maxKeptPriority
        }
        let roomBesideIndispensable = spareWidth(widths, indispensablePlaces, width: width) - Self.columnGap
        return max(limit, min(Self.maxNameWidth, roomBesideIndispensable))
    }

    /// The width that a column needs for its full title and its longest text, within the limits for its kind. The name
    /// column keeps `currentWidth`, because it has been sized already.
    private func wantedWidth(of index: Int, currentWidth: Int, width: Int) -> Int {
        let column = columns[index]
        if column.isName { return currentWidth }
        if column.layout.isBeforeName {
            return max(currentWidth, min(longest(index), width / Self.leadingShareDivisor))
        }
        let isWide = width > Self.standardWidth
        let isAbbreviated = column.wholeTitle != column.title
        // A wide table reserves one cell for the sort mark, even if it is not sorted by this column.
        let titleWidth = isWide && isAbbreviated ? column.wholeTitle.count + Self.sortMarkWidth : wholeTitleWidth(index)
        guard column.holdsText else { return max(currentWidth, titleWidth) }
        let mayShrink = isWide && currentWidth > Self.maxFixedTextWidth
        let minWidth = mayShrink ? column.title.count + Self.sortMarkWidth : currentWidth
        let textWidth = min(longest(index), max(currentWidth, Self.maxTextWidth))
        return max(minWidth, titleWidth, textWidth)
    }

    /// Gives columns their wanted widths, starting with the smallest increase. A column in `essentialPlaces` grows only
    /// if all essential columns still fit. The other columns are resized only in a table wider than 80 cells.
    private func granting(_ wantedWidths: [Int], from currentWidths: [Int], keeping essentialPlaces: [Int], width: Int)
        -> [Int]
    {
        var widths = currentWidths
        var spare = spareWidth(widths, essentialPlaces, width: width)
        let increases = zip(wantedWidths, currentWidths).map { wanted, current in wanted - current }
        for place in increases.indices.sorted(by: { increases[$0] < increases[$1] }) {
            if essentialPlaces.contains(place) {
                guard increases[place] <= max(0, spare) else { continue }
                spare -= increases[place]
                widths[place] = wantedWidths[place]
            } else if width > Self.standardWidth {
                widths[place] = wantedWidths[place]
            }
        }
        return widths
    }

    /// The width of a text column, in cells, that neither its longest text nor its title needs. It is 0 for other
    /// columns, and for narrow ones that show a state such as "running", so that the table does not shift.
    private func unusedWidth(of index: Int, currentWidth: Int) -> Int {
        let column = columns[index]
        guard column.holdsText, currentWidth > Self.stateWidth else { return 0 }
        return max(0, currentWidth - max(longest(index), column.wholeTitle.count + Self.sortMarkWidth))
    }

    /// How many cells each of the columns at `places` lacks, the smallest shortfall first. Columns that are wide enough
    /// are left out.
    private func shortfalls(of places: [Int], _ widths: [Int], wanted: (_ place: Int) -> Int) -> [(
        place: Int, width: Int
    )] {
        let differences = places.map { place in (place: place, width: wanted(place) - widths[place]) }
        return differences.filter { $0.width > 0 }.sorted { $0.width < $1.width }
    }

    /// Takes unused width from text columns to spell out abbreviated titles, starting with the title that needs the
    /// least extra width.
    private func makeRoomForWholeTitles(_ widths: inout [Int], width: Int) {
        let order = order
        let visiblePlaces = placesThatFit(widths, width: width)
        var spare = max(0, spareWidth(widths, visiblePlaces, width: width))
        var unusedWidths = order.indices.map { place in
            visiblePlaces.contains(place) ? unusedWidth(of: order[place], currentWidth: widths[place]) : 0
        }
        let shortfalls = shortfalls(of: visiblePlaces, widths) { wholeTitleWidth(order[$0]) }
        for (place, shortfall) in shortfalls {
            let availableWidth = unusedWidths.reduce(spare, +)
            guard shortfall <= availableWidth else { continue }
            widths[place] += shortfall
            spare -= shortfall
            // Cover any deficit one cell at a time, each from the column with the most unused width.
            while spare < 0, let donor = unusedWidths.indices.max(by: { unusedWidths[$0] < unusedWidths[$1] }) {
                unusedWidths[donor] -= 1
                widths[donor] -= 1
                spare += 1
            }
        }
    }

    /// Distributes the remaining width: first to the name, then to indents, truncated texts and charts, and last as
    /// padding. Returns the places of the columns that were indented by one cell, because their text would otherwise
    /// run into the number to their left.
    private func shareSpareRoomAndIndent(_ widths: inout [Int], width: Int) -> [Int] {
        let order = order
        let visiblePlaces = placesThatFit(widths, width: width)
        var spare = max(0, spareWidth(widths, visiblePlaces, width: width))
        /// Widens each column towards its `wanted` width. The column that needs the least comes first, so that one very
        /// long text does not take all the room.
        func widen(_ wanted: (Column<Item>, _ longest: Int, _ currentWidth: Int) -> Int) {
            let shortfalls = self.shortfalls(of: visiblePlaces, widths) { place in
                wanted(columns[order[place]], longest(order[place]), widths[place])
            }
            for (servedCount, (place, shortfall)) in shortfalls.enumerated() {
                let fairShare = spare / (shortfalls.count - servedCount)
                let extra = min(shortfall, fairShare)
                widths[place] += extra
                spare -= extra
            }
        }
        // First widen only the name column, to its longest name.
        widen { column, longest, _ in column.isName ? longest : 0 }
        let textsAfterNumbers = zip(visiblePlaces, visiblePlaces.dropFirst())
            .filter { left, right in columns[order[left]].alignsRight && !columns[order[right]].alignsRight }
        // Each indent takes one of the spare cells.
        let indentedPlaces = textsAfterNumbers.prefix(spare).map { _, textPlace in textPlace }
        spare -= indentedPlaces.count
        // Then widen the truncated texts, then the charts, and last pad every column.
        widen { _, longest, _ in longest }
        widen { column, _, _ in column.layout.isChart ? Self.maxChartWidth : 0 }
        widen { _, _, currentWidth in currentWidth + Self.maxPadding }
        for place in indentedPlaces { widths[place] += 1 }
        return indentedPlaces
    }
}
