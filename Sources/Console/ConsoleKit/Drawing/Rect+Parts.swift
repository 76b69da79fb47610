package import WarrenTerminal

extension Rect {
    /// The first rows of the area, as many as it has.
    package func top(_ count: Int) -> Rect { Rect(column: column, row: row, columns: columns, rows: min(count, rows)) }

    /// The area without its first rows.
    package func below(_ count: Int) -> Rect {
        Rect(column: column, row: row + count, columns: columns, rows: rows - count)
    }

    /// One of `count` parts side by side, which together fill the area.
    package func share(_ place: Int, of count: Int) -> Rect {
        let start = columns * place / count
        let end = columns * (place + 1) / count
        return Rect(column: column + start, row: row, columns: end - start, rows: rows)
    }
}
