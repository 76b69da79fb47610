import WarrenBasics

/// Everything about one column of a list. The table, the sort order, the filter, the help and the export read it.
///
/// ```swift
/// .count("UNACK", 6, 0, "deliveries not acknowledged", \.unacked).field("unacked").styled(.warning, if: \.isFull)
/// ```
///
/// The two numbers are the width and the priority. If the table is too narrow, the columns with the highest priority
/// number are dropped first, and those with 0 are never dropped. A column of width 0 is not shown, but a filter can
/// still compare its values.
///
/// Saved preferences use its `id`, which is the name of its filter field or is set with `.id("…")`, and must never
/// change. `ColumnWords` has the whole word for a short head.
package struct Column<Item>: Sendable {
    package typealias Value = @Sendable (Item) -> FilterValue?

    package private(set) var title: String
    /// What the column means, for the help.
    package let meaning: String
    var layout = ColumnLayout()
    package let kind: FilterKind
    /// Reads the value to sort by, compare and export, which is nil if the broker does not provide it. A `picture`
    /// column has no such accessor.
    let value: Value?
    /// Formats an item's cell, given the width of the column.
    package private(set) var text: @Sendable (Item, _ width: Int) -> String
    /// Chooses the colour of a cell. The table asks only for the rows on the screen.
    private(set) var role: Read<ThemeRole> = { _ in .text }
    /// The name and description under which the filter help lists this column; nil if it is not listed. A filter can
    /// still refer to an unlisted column by its title.
    package private(set) var field: (name: String, meaning: String)?
    private(set) var isSearched = false
    /// Returns `count` values for a sparkline; nil in any other column.
    private(set) var series: (@Sendable (Item, _ count: Int) -> [Double?])?

    private(set) var explicitID: String?
    /// Reads the most that a number can be, if ``value`` may be only a lower bound.
    private(set) var upperBound: Read<Double?>?

    /// Identifies the column in the user's saved preferences, so that its title can be reworded. It must never change.
    ///
    /// It is the name of the column's ``field``, or "name" for the name column. Any other column of a panel's list has
    /// to set it with ``id(_:)``. Only a table whose columns are never saved may fall back on the title.
    package var id: String { explicitID ?? field?.name ?? (isName ? "name" : title) }

    /// The title without abbreviations.
    package var wholeTitle: String { ColumnWords.whole[title] ?? title }
    /// Whether the table must measure this column's cells to size it. That applies to text columns, and to any column
    /// that is hidden while it is empty.
    var holdsText: Bool {
        if layout.hidesIfEmpty { return true }
        return kind == .text && !layout.isChart
    }

    /// Whether it is placed before the name. The user cannot hide or move such a column.
    package var isBeforeName: Bool { layout.isBeforeName }
    package var isShown: Bool { layout.width > 0 }
    package var isName: Bool { layout.isName }
    package var alignsRight: Bool { layout.alignsRight }

    /// The items in the order of their values; equal items keep their order. A number that is not provided comes last
    /// in both directions.
    package func sorted(_ items: [Item], descending: Bool) -> [Item] {
        let keys = items.map { value?($0) ?? (kind == .text ? .text("") : nil) }
        let sortedIndices = items.indices.sorted { leftIndex, rightIndex in
            guard keys[leftIndex] != keys[rightIndex] else { return leftIndex < rightIndex }
            let isInAscendingOrder: Bool
            switch (keys[leftIndex], keys[rightIndex]) {
            case (.text(let left)?, .text(let right)?): isInAscendingOrder = left < right
            case (.number(let left)?, .number(let right)?): isInAscendingOrder = left < right
            case (.flag(let left)?, .flag(let right)?): isInAscendingOrder = !left && right
            // A missing value comes last in both directions.
            case (_, let right): return right == nil
            }
            return descending ? !isInAscendingOrder : isInAscendingOrder
        }
        return sortedIndices.map { items[$0] }
    }
}

/// How a table sizes, aligns and positions a column.
struct ColumnLayout {
    var width = 0
    var priority = 0
    var alignsRight = false
    /// Whether the column takes the remaining width, and stays visible when columns are scrolled.
    var isName = false
    /// Alternative widths. Each applies to tables that are at least `table` cells wide.
    var wider: [(table: Int, width: Int)] = []
    /// The minimum table width, in cells, at which the column is shown.
    var minTableWidth = 0
    /// Whether the cells are meters or sparklines, which fill any width.
    var isChart = false
    /// Whether abbreviations in the cells are spelled out as words when there is room.
    var isSpelled = false
    var isBeforeName = false
    /// The title in plain text, which scripts read; nil if it is the one on the screen.
    var plainTitle: String?
    /// Whether the column is left out while all its cells are empty.
    var hidesIfEmpty = false
    /// Whether other columns are dropped before a name is truncated.
    var keepsWhole = false

    /// The column's width in a table that is `table` cells wide.
    func width(in table: Int) -> Int { wider.last { $0.table <= table }?.width ?? width }
}

// MARK: Kinds of columns

extension Column {
    package typealias Read<Part> = @Sendable (Item) -> Part

    /// A column whose `value` is sorted and compared, and whose `text` is shown. Numbers are right-aligned.
    private init(
        _ title: String, _ width: Int, _ priority: Int, _ meaning: String, _ kind: FilterKind,
        _ value: @escaping Value, _ text: @escaping Read<String?>
    ) {
        self.init(
            title: title, meaning: meaning,
            layout: ColumnLayout(width: width, priority: priority, alignsRight: kind.isNumeric),
            kind: kind, value: value, text: { item, _ in text(item) ?? Figures.notProvided })
    }

    /// The column of the name, which takes the remaining width.
    package static func name(_ title: String, _ width: Int, _ meaning: String, _ read: @escaping Read<String?>) -> Self
    {
        text(title, width, 0, meaning, read).with { $0.layout.isName = true }
    }

    package static func text(
        _ title: String, _ width: Int, _ priority: Int, _ meaning: String, _ read: @escaping Read<String?>
    ) -> Self {
        Self(title, width, priority, meaning, .text, { read($0).map(FilterValue.text) }, read)
    }

    package static func count(
        _ title: String, _ width: Int, _ priority: Int, _ meaning: String, _ read: @escaping Read<Int?>
    ) -> Self {
        Self(title, width, priority, meaning, .number, { read($0).map { .number(Double($0)) } }) {
            read($0).map { Figures.count($0) }
        }
    }

    /// A column of floating-point numbers. They are formatted as rates, unless ``written(_:)`` sets another format.
    package static func number(
        _ title: String, _ width: Int, _ priority: Int, _ meaning: String, _ read: @escaping Read<Double?>
    ) -> Self {
        Self(title, width, priority, meaning, .number, { read($0).map(FilterValue.number) }) {
            read($0).map { Figures.rate($0) }
        }
    }

    /// A column of times in seconds, which a filter compares with values such as "5m".
    package static func age(
        _ title: String, _ width: Int, _ priority: Int, _ meaning: String, _ read: @escaping Read<Int?>
    ) -> Self {
        Self(title, width, priority, meaning, .age, { read($0).map { .number(Double($0)) } }) {
            read($0).map { Figures.wholeAge(.seconds($0)) }
        }
    }

    package static func bytes(
        _ title: String, _ width: Int, _ priority: Int, _ meaning: String, _ read: @escaping Read<Int?>
    ) -> Self {
        Self(title, width, priority, meaning, .bytes, { read($0).map { .number(Double($0)) } }) {
            read($0).map { Figures.bytes($0) }
        }
    }

    /// A display-only column, which cannot be sorted or filtered. Set the text of its cells with ``drawn(_:)`` or
    /// ``written(_:)``.
    package static func picture(_ title: String, _ width: Int, _ priority: Int, _ meaning: String) -> Self {
        Self(
            title: title, meaning: meaning, layout: ColumnLayout(width: width, priority: priority), kind: .text,
            value: nil, text: { _, _ in "" })
    }

    /// A column of meters: the share of a limit, 0 to 1.
    package static func meter(
        _ title: String, _ width: Int, _ priority: Int, _ meaning: String, _ share: @escaping Read<Double?>
    ) -> Self {
        picture(title, width, priority, meaning).with { $0.layout.isChart = true }.styled(.meter)
            .drawn { item, width in share(item).map { Meter.text($0, width: min(width, 100)) } ?? "" }
    }

    /// A field that can be used in a filter, but has no column in the table.
    package static func field(_ name: String, _ meaning: String, text read: @escaping Read<String?>) -> Self {
        text(name, 0, 0, meaning, read).field(name)
    }

    /// A whole number that a filter can compare, but that has no column in the table.
    package static func field(_ name: String, _ meaning: String, count read: @escaping Read<Int?>) -> Self {
        count(name, 0, 0, meaning, read).field(name)
    }

    /// A floating-point number that a filter can compare, but that has no column in the table.
    package static func field(_ name: String, _ meaning: String, number read: @escaping Read<Double?>) -> Self {
        number(name, 0, 0, meaning, read).field(name)
    }

    /// A yes-or-no value that a filter can compare, but that has no column in the table.
    package static func field(_ name: String, _ meaning: String, flag read: @escaping Read<Bool?>) -> Self {
        Self(name, 0, 0, meaning, .flag, { read($0).map(FilterValue.flag) }) { read($0).map { $0 ? "yes" : "no" } }
            .field(name)
    }

    /// A hidden column whose text a filter searches. Neither the table nor the help shows it.
    package static func searched(_ read: @escaping Read<String?>) -> Self { text("", 0, 0, "", read).searched }
}

// MARK: Variations

extension Column {
    private func with(_ change: (inout Self) -> Void) -> Self {
        var column = self
        change(&column)
        return column
    }

    /// Lists the column in the help as a field of the filter, by default with the column's own meaning.
    package func field(_ name: String, _ meaning: String? = nil) -> Self {
        with { $0.field = (name, meaning ?? self.meaning) }
    }

    /// Makes the column's number a lower bound for the items that have an upper one. A filter judges such an item only
    /// if its answer is the same for every number in between.
    package func upTo(_ upperBound: @escaping Read<Double?>) -> Self { with { $0.upperBound = upperBound } }

    /// Sets the identifier under which the user's preferences store this column. Write it in lower case with dashes.
    package func id(_ id: String) -> Self { with { $0.explicitID = id } }

    /// Makes a filter search this column for text, even if the column is not shown.
    package var searched: Self { with { $0.isSearched = true } }

    /// Sets alternative widths. Each applies to tables that are at least `table` cells wide.
    package func wider(_ widths: (table: Int, width: Int)...) -> Self { with { $0.layout.wider = widths } }

    /// Hides the column in tables that are narrower than `tableWidth` cells.
    package func minTableWidth(_ tableWidth: Int) -> Self { with { $0.layout.minTableWidth = tableWidth } }

    /// Places the column before the name.
    package var leading: Self { with { $0.layout.isBeforeName = true } }

    /// A copy of the column that is hidden while all its cells are empty.
    package var hiddenIfEmpty: Self { with { $0.layout.hidesIfEmpty = true } }

    /// A copy of the name column for which the table drops other columns rather than truncate a name.
    package var keptWhole: Self { with { $0.layout.keepsWhole = true } }

    /// Sets the column's title in shell output. Scripts rely on it, so it may differ from the title on the screen.
    package func plainTitle(_ title: String) -> Self { with { $0.layout.plainTitle = title } }

    package func titled(_ title: String) -> Self { with { $0.title = title } }

    package func aligned(right: Bool) -> Self { with { $0.layout.alignsRight = right } }

    /// Sets the text of the cells, instead of their formatted value. Nil is shown as "not provided".
    package func written(_ text: @escaping Read<String?>) -> Self { drawn { item, _ in text(item) } }

    /// Sets the text of the cells, for text that depends on the column's width.
    package func drawn(_ text: @escaping @Sendable (Item, _ width: Int) -> String?) -> Self {
        with { column in
            column.text = { item, width in text(item, width) ?? Figures.notProvided }
        }
    }

    /// Draws a sparkline in each cell. `values` returns `count` values, the oldest first.
    package func trends(_ values: @escaping @Sendable (Item, _ count: Int) -> [Double?]) -> Self {
        with {
            $0.layout.isChart = true
            $0.series = values
        }
    }

    /// Sets the full words that replace the abbreviations in the cells, if the column is wide enough for them in every
    /// row.
    package func spelled(_ words: @escaping Read<[String?]>) -> Self {
        drawn { [text] item, width in
            // The table passes a width of `.max` to ask for the full words.
            let fullWords = width == .max ? words(item).compactMap { $0 } : []
            return fullWords.isEmpty ? text(item, width) : fullWords.joined(separator: ", ")
        }.with { $0.layout.isSpelled = true }
    }

    /// Sets the theme role of each cell. If `role` returns nil, the cell keeps its previous role.
    package func styled(_ role: @escaping Read<ThemeRole?>) -> Self {
        let previousRole = self.role
        return with { column in
            column.role = { item in role(item) ?? previousRole(item) }
        }
    }

    /// Sets the theme role of the cells whose item meets `condition`; by default, of all cells.
    package func styled(_ role: ThemeRole, if condition: @escaping Read<Bool> = { _ in true }) -> Self {
        styled { condition($0) ? role : nil }
    }

    /// Dims the cell if its number is 0 or not provided.
    package var dimmedIfZero: Self {
        styled(.dim) { [value] item in
            guard let cellValue = value?(item) else { return true }
            return cellValue == .number(0)
        }
    }

    /// Adapts the column to another row type, from which `item` extracts the original item.
    package func reading<Outer>(_ item: @escaping @Sendable (Outer) -> Item) -> Column<Outer> {
        Column<Outer>(
            title: title, meaning: meaning, layout: layout, kind: kind,
            value: value.map { value in { @Sendable in value(item($0)) } },
            text: { [text] in text(item($0), $1) }, role: { [role] in role(item($0)) }, field: field,
            isSearched: isSearched, series: series.map { series in { @Sendable in series(item($0), $1) } },
            explicitID: explicitID, upperBound: upperBound.map { read in { @Sendable in read(item($0)) } })
    }
}
