/// The extent of a screen or frame, in character cells.
package struct Size: Hashable, Sendable {
    /// Maximum width and height of a frame, even if a terminal reports more.
    package static let limit = 2_000

    package let columns: Int
    package let rows: Int

    /// Clamps both values to the range from 0 to ``limit``.
    package init(columns: Int, rows: Int) {
        self.columns = min(max(columns, 0), Self.limit)
        self.rows = min(max(rows, 0), Self.limit)
    }
}
