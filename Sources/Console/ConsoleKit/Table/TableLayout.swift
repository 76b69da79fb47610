/// The positions of a table's columns at a given width.
package struct TableLayout: Hashable, Sendable {
    /// One column that is shown.
    package struct Place: Hashable, Sendable {
        /// Its index in the table's columns.
        package let index: Int
        /// The offset of the column from the table's left edge, in cells.
        let column: Int
        let width: Int
        /// The whole title if there is room for it, otherwise the short one.
        let title: String
    }

    /// The columns that are shown, from the left.
    package let places: [Place]
    /// How many columns had no room. Those that are scrolled out at the left do not count.
    package let dropped: Int

    /// The index of the column at an offset from the table's left edge, to find out which header was clicked.
    package func index(at column: Int) -> Int? {
        places.first { column >= $0.column && column < $0.column + $0.width }?.index
    }
}
