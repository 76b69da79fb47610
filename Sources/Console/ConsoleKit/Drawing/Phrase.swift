import WarrenTerminal

package typealias Phrase = (text: String, role: ThemeRole)

extension Canvas {
    /// Writes the phrases that fit before a column, with a gap between them. The first one is cut if necessary.
    @discardableResult
    package mutating func put(_ phrases: [Phrase], column: Int = 0, row: Int, end: Int? = nil, gap: Int = 2) -> Int {
        var pen = column
        for (place, phrase) in phrases.enumerated() where !phrase.text.isEmpty {
            let room = (end ?? size.columns) - pen
            guard place == 0 || TextWidth.of(phrase.text) <= room else { break }
            pen += put(TextWidth.cutEnd(phrase.text, max(0, room)), phrase.role, column: pen, row: row) + gap
        }
        return pen
    }

    /// Says in place of rows why there are none.
    package mutating func putEmpty(_ text: String, from row: Int = 0) {
        for (line, words) in TextWidth.wrap(text, size.columns, limit: max(1, size.rows - row)).enumerated() {
            put(words, .dim, column: 0, row: row + line)
        }
    }
}

extension Sequence {
    /// The columns of the widest text.
    package func widest(_ text: (Element) -> String) -> Int { map { TextWidth.of(text($0)) }.max() ?? 0 }
}

extension TextWidth {
    /// Cuts names to a width so that two different names never look the same. Names that would are shown from where they differ.
    package static func cutDistinct(
        _ names: [String], _ width: Int, cut: (String, Int) -> String = { cutMiddle($0, $1) }
    ) -> [String] {
        var shown = names.map { cut($0, width) }
        guard width > 2, shown != names else { return shown }
        func alike() -> [[Int]] {
            Dictionary(grouping: names.indices) { shown[$0] }.values.filter { Set($0.map { names[$0] }).count > 1 }
        }
        for _ in 0..<3 {
            for group in alike() {
                let first = names[group[0]]
                let common = group.map { zip(first, names[$0]).prefix { $0 == $1 }.count }.min() ?? 0
                // A few letters before the difference make it readable.
                let start = max(0, common - (width - 2) / 3)
                for place in group {
                    shown[place] = cutEnd((start == 0 ? "" : "…") + names[place].dropFirst(start), width)
                }
            }
        }
        // Names that differ in several places, in a narrow column: their rows number them.
        for place in alike().joined() {
            let mark = "~\(place + 1)"
            shown[place] = cutEnd(shown[place], max(0, width - mark.count)) + mark
        }
        return shown
    }
}
