import WarrenBasics

/// A list as a table for other programs: comma-separated values (RFC 4180) with exact numbers.
package struct TableExport: Hashable, Sendable {
    /// The kind of objects in the table, such as "queues". It is used in the file name.
    package var name: String
    package var heads: [String]
    /// The rows, with a cell for each column. A cell is empty if the broker does not provide its value.
    package var rows: [[String]]
    /// Says which rows of the list are missing; nil if none is.
    package var omission: String?

    package init(name: String, heads: [String], rows: [[String]]) {
        self.name = name
        self.heads = heads
        self.rows = rows
    }

    /// Exports the values of `items` in `columns`. The headers are the column titles in lower case.
    package init<Item>(name: String, columns: [Column<Item>], items: [Item]) {
        self.init(
            name: name, heads: columns.map { $0.title.lowercased() },
            rows: items.map { item in columns.map { column in Self.exact(column.value?(item)) } })
    }

    /// The text of the file. Cells are quoted if necessary. A text that a spreadsheet would take for a formula gets an
    /// apostrophe in front.
    package var text: String {
        var text = heads.map(\.csvCell).joined(separator: ",") + "\r\n"
        for row in rows { text += row.map(\.csvCell).joined(separator: ",") + "\r\n" }
        return text
    }

    /// A value without rounding; empty if it is not provided. A whole number is written without ".0", unless it is so
    /// large that a `Double` may not hold all its digits.
    private static func exact(_ value: FilterValue?) -> String {
        switch value {
        case .text(let text): text
        case .flag(let flag): String(flag)
        case .number(let number) where number.isFinite:
            number == number.rounded() && abs(number) < 1e15 ? String(Int(number)) : String(number)
        case .number, nil: ""
        }
    }
}
