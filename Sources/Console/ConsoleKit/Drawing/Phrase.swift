import WarrenTerminal

/// A piece of text with the theme role that it is drawn in.
package typealias Phrase = (text: String, role: ThemeRole)

extension Canvas {
    /// Writes as many phrases as fit before the column `end`, with a gap between them. The first phrase is truncated if
    /// necessary. Returns the column at which a further phrase would begin.
    @discardableResult
    package mutating func put(_ phrases: [Phrase], column: Int = 0, row: Int, end: Int? = nil, gap: Int = 2) -> Int {
        var pen = column
        for (index, phrase) in phrases.enumerated() where !phrase.text.isEmpty {
            let room = (end ?? size.columns) - pen
            guard index == 0 || TextWidth.of(phrase.text) <= room else { break }
            let fittingText = TextWidth.cutEnd(phrase.text, max(0, room))
            let writtenWidth = put(fittingText, phrase.role, column: pen, row: row)
            pen += writtenWidth + gap
        }
        return pen
    }

    /// Draws the dimmed message that an empty list shows, such as "There are no queues", wrapped to the canvas.
    package mutating func putEmpty(_ text: String, from row: Int = 0) {
        for (offset, line) in TextWidth.wrap(text, size.columns, limit: max(1, size.rows - row)).enumerated() {
            put(line, .dim, column: 0, row: row + offset)
        }
    }
}

extension Sequence {
    /// The width of the widest text, in columns.
    package func widest(_ text: (Element) -> String) -> Int { map { TextWidth.of(text($0)) }.max() ?? 0 }
}
