package import WarrenTerminal

extension Rect {
    /// The first `count` rows of the area, or the whole area if it has fewer rows.
    package func top(_ count: Int) -> Rect { Rect(column: column, row: row, columns: columns, rows: min(count, rows)) }

    /// The area without its first `count` rows.
    package func below(_ count: Int) -> Rect {
        Rect(column: column, row: row + count, columns: columns, rows: rows - count)
    }

    /// Divides the area into `count` equal parts side by side, and returns the part at index `place`.
    package func share(_ place: Int, of count: Int) -> Rect {
        let start = columns * place / count
        let end = columns * (place + 1) / count
        return Rect(column: column + start, row: row, columns: end - start, rows: rows)
    }
}
