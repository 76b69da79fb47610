import WarrenBasics

/// Measuring, cutting and padding text by the columns it takes on a terminal.
package enum TextWidth {
    /// The width of a text in columns, after its control characters have been replaced by visible symbols.
    package static func of(_ text: some StringProtocol) -> Int {
        if let columns = plainWidth(String(text)) { return columns }
        var columns = 0
        for (_, width) in GlyphSequence(text) { columns += width }
        return columns
    }

    /// The text in at most `width` columns. A longer text gets "…" in its middle and keeps its end, because names
    /// differ in their suffixes (`orders.eu.de…ead-letter`).
    ///
    /// The result is sanitised.
    package static func cutMiddle(_ text: some StringProtocol, _ width: Int) -> String {
        if let columns = plainWidth(String(text)), columns <= width { return String(text) }
        let glyphs = Array(GlyphSequence(text))
        let total = glyphs.reduce(0) { $0 + $1.width }
        if total <= width { return string(glyphs[...]) }
        guard width > 0 else { return "" }
        // The ellipsis takes one column. The head gets half of the rest, rounded up, and the tail gets what remains.
        let textColumns = width - 1
        let head = prefix(glyphs[...], columns: textColumns - textColumns / 2)
        let tail = suffix(glyphs[...], columns: textColumns - head.reduce(0) { $0 + $1.width })
        return string(head) + "…" + string(tail)
    }

    /// The text in at most `width` columns; a longer text ends with "…". The result is sanitised.
    package static func cutEnd(_ text: some StringProtocol, _ width: Int) -> String {
        if let columns = plainWidth(String(text)), columns <= width { return String(text) }
        let glyphs = Array(GlyphSequence(text))
        if glyphs.reduce(0, { $0 + $1.width }) <= width { return string(glyphs[...]) }
        guard width > 0 else { return "" }
        return string(prefix(glyphs[...], columns: width - 1)) + "…"
    }

    /// The text with spaces before it, so that it ends at column `width`; longer text is cut in the middle.
    package static func padLeft(_ text: some StringProtocol, _ width: Int) -> String {
        let cut = cutMiddle(text, width)
        return spaces(width - of(cut)) + cut
    }

    /// The text with spaces after it up to column `width`; longer text is cut in the middle.
    package static func padRight(_ text: some StringProtocol, _ width: Int) -> String {
        let cut = cutMiddle(text, width)
        return cut + spaces(width - of(cut))
    }

    /// Text wrapped at spaces into lines of at most `width` columns; a longer word is broken. At most `limit` lines.
    /// The result is sanitised.
    package static func wrap(_ text: some StringProtocol, _ width: Int, limit: Int = 1_000) -> [String] {
        guard width > 0 else { return [] }
        var lines: [String] = []
        var line = ""
        var lineWidth = 0
        for word in text.split(whereSeparator: \.isWhitespace) {
            let columns = of(word)
            if !line.isEmpty, lineWidth + 1 + columns <= width {
                let needsSanitising = plainWidth(String(word)) == nil
                line += " " + (needsSanitising ? string(Array(GlyphSequence(word))[...]) : String(word))
                lineWidth += 1 + columns
                continue
            }
            if !line.isEmpty { lines.append(line) }
            line = breakWord(word, width, limit: limit, into: &lines)
            lineWidth = of(line)
            if lines.count >= limit { return Array(lines.prefix(limit)) }
        }
        if !line.isEmpty { lines.append(line) }
        return Array(lines.prefix(limit))
    }

    /// Cuts pieces of `width` columns off a word and appends them to `lines`, until the rest fits in one line or there
    /// are `limit` lines. Returns that rest.
    private static func breakWord(_ word: some StringProtocol, _ width: Int, limit: Int, into lines: inout [String])
        -> String
    {
        var rest = Array(GlyphSequence(word))[...]
        while rest.reduce(0, { $0 + $1.width }) > width, lines.count < limit {
            // If `width` is 1 and the next letter is wide, `head` is empty. Drop that letter, so that the loop ends.
            let head = prefix(rest, columns: width)
            if !head.isEmpty { lines.append(string(head)) }
            rest = rest.dropFirst(max(head.count, 1))
        }
        return string(rest)
    }

    /// The fast path: the width of a text whose scalars are all shown unchanged, one per column; nil for any other
    /// text.
    private static func plainWidth(_ text: String) -> Int? {
        var columns = 0
        for scalar in text.unicodeScalars {
            guard scalar.isPlain else { return nil }
            columns += 1
        }
        return columns
    }

    private typealias Glyphs = ArraySlice<(glyph: Glyph, width: Int)>

    private static func spaces(_ count: Int) -> String {
        String(repeating: " ", count: min(max(count, 0), Size.limit))
    }

    /// As many glyphs from the start as fit in `columns`.
    private static func prefix(_ glyphs: Glyphs, columns: Int) -> Glyphs {
        var remainingColumns = columns
        return glyphs.prefix {
            remainingColumns -= $0.width
            return remainingColumns >= 0
        }
    }

    /// As many glyphs from the end as fit in `columns`.
    private static func suffix(_ glyphs: Glyphs, columns: Int) -> Glyphs {
        var remainingColumns = columns
        var start = glyphs.endIndex
        while start > glyphs.startIndex, glyphs[start - 1].width <= remainingColumns {
            start -= 1
            remainingColumns -= glyphs[start].width
        }
        return glyphs[start...]
    }

    private static func string(_ glyphs: Glyphs) -> String {
        var text = ""
        for (glyph, _) in glyphs { text += Cell(glyph: glyph, width: 1, style: .plain).text }
        return text
    }
}
