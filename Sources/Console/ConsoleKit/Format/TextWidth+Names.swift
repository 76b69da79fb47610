import WarrenTerminal

extension TextWidth {
    /// Cuts names to a width. A name first loses the parts that it shares with its neighbours, and only then its
    /// middle.
    /// Two different names never look the same.
    ///
    /// ```swift
    /// TextWidth.cutDistinct(["billing.invoice-generation", "billing.dunning"], 19)
    /// // ["…invoice-generation", "billing.dunning"]
    /// ```
    ///
    /// - Parameter others: The names in the same list that are not on the screen. Evaluated only if a name must be cut.
    package static func cutDistinct(_ names: [String], _ width: Int, among others: @autoclosure () -> [String] = [])
        -> [String]
    {
        guard width > 2, names.contains(where: { of($0) > width }) else { return names.map { cutMiddle($0, width) } }
        let shared = SharedParts(names + others())
        var shown = names.map { of($0) > width ? shared.cut($0, width) : cutMiddle($0, width) }
        func ambiguousGroups() -> [[Int]] {
            Dictionary(grouping: names.indices) { shown[$0] }.values.filter { Set($0.map { names[$0] }).count > 1 }
        }
        for place in ambiguousGroups().joined() { shown[place] = cutMiddle(names[place], width) }
        // If names still look the same, show each from the point where they start to differ.
        for _ in 0..<3 {
            for group in ambiguousGroups() {
                let first = names[group[0]]
                let common = group.map { zip(first, names[$0]).prefix { $0 == $1 }.count }.min() ?? 0
                // A few letters before the difference make it readable.
                let start = max(0, common - (width - 2) / 3)
                for place in group {
                    shown[place] = cutEnd((start == 0 ? "" : "…") + names[place].dropFirst(start), width)
                }
            }
        }
        // Names that differ in several places may still look the same in a narrow column. They get their row numbers.
        for place in ambiguousGroups().joined() {
            let mark = "~\(place + 1)"
            shown[place] = cutEnd(shown[place], max(0, width - mark.count)) + mark
        }
        return shown
    }
}

/// The beginnings and the ending that the names of a list have in common.
private struct SharedParts {
    private let names: Set<String>
    /// The number of names that start with each prefix. A prefix ends with a separator.
    private var beginnings: [Substring: Int] = [:]
    /// The last part of every name, with its separator; nil if they differ.
    private let ending: Substring?

    init(_ all: [String]) {
        names = Set(all)
        let endings = Set(names.map { name in Self.separators(in: name).last.map { name[$0...] } })
        ending = names.count > 1 && endings.count == 1 ? endings.first ?? nil : nil
        for name in names {
            for place in Self.separators(in: name) { beginnings[name[...place], default: 0] += 1 }
        }
    }

    /// The positions of the separators in a name. Dashes and underscores count only if the name has no `.`, `:` or `/`.
    private static func separators(in name: String) -> [String.Index] {
        let strong = name.indices.filter { ".:/".contains(name[$0]) }
        return strong.isEmpty ? name.indices.filter { "-_".contains(name[$0]) } : strong
    }

    /// Drops only as many shared parts as are needed to make the name fit.
    func cut(_ name: String, _ width: Int) -> String {
        var rest = name[...]
        for place in Self.separators(in: name) where TextWidth.of(rest) > width {
            // If `orders` is listed too, `orders.dlq` keeps its beginning, which shows the queue that it belongs to.
            let isStem = names.contains(String(name[..<place]))
            guard beginnings[name[...place], default: 0] > 1, !isStem, name[place...].count > 1 else { break }
            rest = name[place...].dropFirst()
        }
        var text = String(rest)
        if TextWidth.of(rest) > width, let ending, rest.count > ending.count {
            let beginning = rest.dropLast(ending.count)
            guard TextWidth.of(beginning) < width else { return TextWidth.cutEnd(beginning, width) }
            text = beginning + "…"
        }
        let hasRoomForMark = rest.startIndex > name.startIndex && TextWidth.of(text) < width
        return TextWidth.cutMiddle(hasRoomForMark ? "…" + text : text, width)
    }
}
