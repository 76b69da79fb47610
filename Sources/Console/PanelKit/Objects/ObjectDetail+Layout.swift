package import WarrenConsoleKit
import WarrenTerminal

extension ObjectDetail {
    /// The width of the labels before their values.
    package static let labelWidth = 22
    private static let minColumnWidth = 36
    private static let maxColumns = 4
    static let columnGap = 3
    /// The indent of a table row, and the gap between a label and its value.
    static let spacing = 2
    private static let minWrapWidth = 10
    private static let maxWrappedLines = 40
    /// The maximum number of rows by which a column may exceed the average column height, so that it can end between
    /// two sections.
    private static let maxExtraRows = 6

    /// Adds a sentence, which ``wrapped(to:)`` breaks into lines.
    package mutating func add(paragraph text: String, _ role: ThemeRole = .text) {
        lines.append(.row(text.split(whereSeparator: \.isWhitespace).joined(separator: " "), role, nil))
    }

    /// A copy of the detail with its sentences wrapped to `width`. Names, links and table rows are not wrapped.
    package func wrapped(to width: Int) -> ObjectDetail {
        var detail = self
        detail.lines = lines.flatMap { line -> [Line] in
            guard line.width > width else { return [line] }
            switch line {
            // A row without a space is a name, and a row with two spaces in succession belongs to a table.
            case .row(let text, let role, let link) where link == nil && text.contains(" ") && !text.contains("  "):
                return Self.wrap(text, to: width - Self.spacing).map { .row($0, role, nil) }
            case .figure(let label, let value, let role) where value.contains(" "):
                let valueLines = Self.wrap(value, to: width - Self.labelWidth - Self.spacing)
                return valueLines.enumerated().map { index, text in .figure(index == 0 ? label : "", text, role) }
            default: return [line]
            }
        }
        return detail
    }

    private static func wrap(_ text: String, to width: Int) -> [String] {
        TextWidth.wrap(text, max(minWrapWidth, width), limit: maxWrappedLines)
    }

    /// How many columns of lines fit side by side without truncating any line.
    func columnCount(width: Int) -> Int {
        if needsWholeWidth { return 1 }
        let widest = lines.reduce(Self.minColumnWidth) { max($0, $1.width) }
        // The last column needs no gap after it.
        let fittingCount = (width + Self.columnGap) / (widest + Self.columnGap)
        return min(Self.maxColumns, max(1, fittingCount))
    }

    /// Distributes the lines over side-by-side columns that are as short as possible, and returns the indices of each
    /// column's lines. The columns break between sections if `maxRows` allows it.
    package func columns(width: Int, maxRows: Int) -> [Range<Int>] {
        let count = columnCount(width: width)
        let evenShare = max(1, (lines.count + count - 1) / count)
        let minHeight = max(1, min(evenShare, maxRows))
        let maxHeight = min(maxRows, evenShare + Self.maxExtraRows)
        // Try increasing heights until the lines fit in `count` columns that break between sections.
        for height in stride(from: minHeight, through: maxHeight, by: 1) {
            let columns = columnsBreakingAtSections(height: height)
            if columns.count <= count { return columns }
        }
        return Self.columns(of: lines.indices, height: minHeight, count: count)
    }

    /// Splits a range of lines into at most `count` columns of `height` lines. Lines that do not fit are left out.
    package static func columns(of lines: Range<Int>, height: Int, count: Int) -> [Range<Int>] {
        stride(from: lines.lowerBound, to: lines.upperBound, by: height).prefix(count)
            .map { $0..<min($0 + height, lines.upperBound) }
    }

    /// Splits the lines into columns of at most `height` lines, breaking between sections where possible.
    private func columnsBreakingAtSections(height: Int) -> [Range<Int>] {
        var columns: [Range<Int>] = []
        var start = 0
        while start < lines.count {
            let limit = min(start + height, lines.count)
            let isLastColumn = limit == lines.count
            // A blank line separates two sections. If the column ends there, neither column shows that line.
            let lastBlankLine = isLastColumn ? nil : (start + 1...limit).last { lines[$0] == .empty }
            columns.append(start..<(lastBlankLine ?? limit))
            start = lastBlankLine.map { $0 + 1 } ?? limit
        }
        return columns
    }
}

extension ObjectDetail.Line {
    /// The width that the line needs, in terminal cells.
    package var width: Int {
        switch self {
        case .head(let text): TextWidth.of(text)
        case .figure(let label, let value, _):
            max(ObjectDetail.labelWidth, TextWidth.of(label)) + ObjectDetail.spacing + TextWidth.of(value)
        case .row(let text, _, _): TextWidth.of(text) + ObjectDetail.spacing
        case .empty: 0
        }
    }
}

extension PanelContext {
    /// The open object as the screen shows it; nil if none is open, or if it is not loaded.
    package var openDetail: ObjectDetail? {
        guard let ref = list.opened, let detail = list.type?.detail(ref, self) else { return nil }
        return detail.wrapped(to: panelSize.columns - ObjectDetailView.borderColumns)
    }
}
