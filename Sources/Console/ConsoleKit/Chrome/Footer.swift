package import WarrenTerminal

/// A key, and one or two words for what it does.
package typealias KeyHint = (key: String, label: String)

/// The last line of the screen: as many hints as fit.
package struct Footer {
    package let left: [KeyHint]
    package let right: [KeyHint]
    private let width: Int

    /// Keeps all hints of `right`, and as many of `left` as fit. `left` may be lazy: it is read only up to the first
    /// hint that does not fit.
    package init(left: some Sequence<KeyHint>, right: [KeyHint] = [], width: Int) {
        // One column stays blank at each edge of the screen.
        var remainingWidth = width - 2 - right.reduce(0) { $0 + Self.width($1) }
        self.right = right
        self.width = width
        self.left = left.prefix { hint in
            remainingWidth -= Self.width(hint)
            return remainingWidth >= 0
        }
    }

    /// The width of a hint, including the gap after it.
    private static func width(_ hint: KeyHint) -> Int { textWidth(hint) + gap }

    /// The width of a hint's key and label, with the space between them.
    private static func textWidth(_ hint: KeyHint) -> Int { TextWidth.of(hint.key) + 1 + TextWidth.of(hint.label) }

    /// The number of blank columns between two hints.
    private static let gap = 2

    /// Each hint with the column where it begins.
    private var placedHints: [(hint: KeyHint, column: Int)] {
        var placedHints: [(hint: KeyHint, column: Int)] = []
        // One column stays blank at each edge of the screen. The last hint at the right needs no gap after it.
        let margin = 1
        let rightWidth = right.reduce(0) { $0 + Self.width($1) } - Self.gap
        let rightStart = width - margin - rightWidth
        for (hints, start) in [(left, margin), (right, rightStart)] {
            var pen = start
            for hint in hints {
                placedHints.append((hint, pen))
                pen += Self.width(hint)
            }
        }
        return placedHints
    }

    /// The key of the hint at a clicked column; nil between two hints, and on a hint for several keys such as `↑↓`.
    package func key(at column: Int) -> Key? {
        for (hint, start) in placedHints where (start..<start + Self.textWidth(hint)).contains(column) {
            return Key(shortName: hint.key)
        }
        return nil
    }

    package func draw(row: Int, _ canvas: inout Canvas) {
        for (hint, column) in placedHints {
            canvas.put(hint.key, .key, column: column, row: row)
            canvas.put(hint.label, .text, column: column + TextWidth.of(hint.key) + 1, row: row)
        }
    }
}
