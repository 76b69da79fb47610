extension TableWidget {
    /// The positions of a table's columns at a given width.
    public struct Layout: Hashable, Sendable {
        /// One column that is shown.
        public struct Place: Hashable, Sendable {
            /// Its index in the table's columns.
            public var index: Int
            /// Its first column of the terminal, from the table's left edge.
            public var column: Int
            /// How wide it is.
            public var width: Int
        }

        /// The columns that are shown, from the left.
        public var places: [Place]
        /// How many columns had no room.
        public var dropped: Int

        /// The index of the column at a distance from the table's left edge, to find out which head was clicked.
        public func index(at column: Int) -> Int? {
            places.first { column >= $0.column && column < $0.column + $0.width }?.index
        }
    }

    /// Places the columns. The first `scrolledBy` columns that are not pinned are left out, then by priority the
    /// columns that have no room. Flexible columns share the remaining width.
    public func layout(width: Int, scrolledBy: Int = 0) -> Layout {
        var shown: [Int] = []
        var toSkip = scrolledBy
        for index in columns.indices {
            if !columns[index].isPinned, toSkip > 0 { toSkip -= 1 } else { shown.append(index) }
        }
        let skipped = columns.count - shown.count
        while needed(shown) > width, let last = leastImportant(of: shown) { shown.remove(at: last) }

        var spare = max(width - needed(shown), 0)
        var flexible = shown.filter { columns[$0].isFlexible }.count
        var pen = Self.markerWidth
        var places: [Layout.Place] = []
        for index in shown {
            var extent = columns[index].minimum
            if columns[index].isFlexible {
                let share = spare / flexible
                extent += share
                spare -= share
                flexible -= 1
            }
            let start = pen + min(max(0, columns[index].indent), extent)
            places.append(Layout.Place(index: index, column: start, width: max(0, min(pen + extent, width) - start)))
            pen += extent + 1
        }
        return Layout(places: places, dropped: columns.count - shown.count - skipped)
    }

    private func needed(_ shown: [Int]) -> Int {
        shown.reduce(Self.markerWidth) { $0 + columns[$1].minimum } + max(shown.count - 1, 0)
    }

    /// The place in `shown` of the column to drop next: the highest priority number; among equal ones the rightmost.
    private func leastImportant(of shown: [Int]) -> Int? {
        var found: Int?
        for (place, index) in shown.enumerated() where columns[index].priority > 0 {
            if let best = found, columns[shown[best]].priority > columns[index].priority { continue }
            found = place
        }
        return found
    }
}
