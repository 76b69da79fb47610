/// The extent of a screen or frame, in character cells.
package struct Size: Hashable, Sendable {
    /// Maximum width and height of a frame, even if a terminal reports more.
    package static let limit = 2_000

    /// Columns, from 0 to ``limit``.
    package let columns: Int
    /// Rows, from 0 to ``limit``.
    package let rows: Int

    /// A size; values are limited to 0 to ``limit``.
    package init(columns: Int, rows: Int) {
        self.columns = min(max(columns, 0), Self.limit)
        self.rows = min(max(rows, 0), Self.limit)
    }
}
