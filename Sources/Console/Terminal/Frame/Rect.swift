/// An area of a frame, in character cells. It may lie partly or wholly outside any frame: drawing is clipped.
package struct Rect: Hashable, Sendable {
    /// The first column, from 0 at the left; can be negative.
    package var column: Int
    /// The first row, from 0 at the top; can be negative.
    package var row: Int
    /// The width, which is never negative.
    package let columns: Int
    /// The height, which is never negative.
    package let rows: Int

    /// A negative width or height becomes 0, and all values are clamped so that sums cannot overflow.
    package init(column: Int, row: Int, columns: Int, rows: Int) {
        self.column = Self.clamped(column)
        self.row = Self.clamped(row)
        self.columns = max(Self.clamped(columns), 0)
        self.rows = max(Self.clamped(rows), 0)
    }

    /// The whole of a frame of this size.
    package init(_ size: Size) {
        self.init(column: 0, row: 0, columns: size.columns, rows: size.rows)
    }

    package var size: Size { Size(columns: columns, rows: rows) }

    /// The first column to the right of the area.
    package var endColumn: Int { Self.clamped(column) + columns }

    /// The first row below the area.
    package var endRow: Int { Self.clamped(row) + rows }

    /// The area without this many columns and rows on each side.
    package func inset(columns: Int = 0, rows: Int = 0) -> Rect {
        let x = Self.clamped(columns)
        let y = Self.clamped(rows)
        return Rect(
            column: Self.clamped(column) + x, row: Self.clamped(row) + y, columns: self.columns - 2 * x,
            rows: self.rows - 2 * y)
    }

    /// Limits a coordinate, so that the sum of a few of them cannot overflow.
    static func clamped(_ value: Int) -> Int { min(max(value, -1_000_000), 1_000_000) }
}
