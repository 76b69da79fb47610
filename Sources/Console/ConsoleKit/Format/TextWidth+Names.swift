import WarrenTerminal

extension TextWidth {
    /// Cuts names to a width. A name first loses the parts that it shares with its neighbours, and only then its
    /// middle. It still fills the width, and "…" marks each gap. Two different names never look the same.
    ///
    /// ```swift
    /// TextWidth.cutDistinct(["billing.invoice-generation", "billing.dunning"], 23)
    /// // ["bill…invoice-generation", "billing.dunning"]
    /// ```
    ///
    /// - Parameter others: The names in the same list that are not on the screen. Evaluated only if a name must be cut.
    package static func cutDistinct(_ names: [String], _ width: Int, among others: @autoclosure () -> [String] = [])
        -> [String]
    {
        guard width > 2, names.contains(where: { of($0) > width }) else { return names.map { cutMiddle($0, width) } }
        let sharedParts = SharedParts(names + others())
        var cutNames = names.map { of($0) > width ? sharedParts.cut($0, width) : cutMiddle($0, width) }
        // Where dropping the shared parts has made different names look the same, cut their middles instead.
        for index in ambiguousGroups(names, cutTo: cutNames).joined() {
            cutNames[index] = cutMiddle(names[index], width)
        }
        // If they still look the same, show the part where they differ. That can cause new clashes, so repeat it.
        let maxPasses = 3
        for _ in 0..<maxPasses {
            for group in ambiguousGroups(names, cutTo: cutNames) {
                let recutNames = cutFromFirstDifference(group.map { names[$0] }, width)
                for (index, name) in zip(group, recutNames) { cutNames[index] = name }
            }
        }
        // Names that differ in several places may still look the same in a narrow column. They get their row numbers.
        for index in ambiguousGroups(names, cutTo: cutNames).joined() {
            let mark = "~\(index + 1)"
            cutNames[index] = cutEnd(cutNames[index], max(0, width - mark.count)) + mark
        }
        return cutNames
    }

    /// Groups of indices whose names look the same after cutting. A group is left out if its names were identical
    /// anyway.
    private static func ambiguousGroups(_ names: [String], cutTo cutNames: [String]) -> [[Int]] {
        Dictionary(grouping: names.indices) { cutNames[$0] }.values.filter { Set($0.map { names[$0] }).count > 1 }
    }

    /// Shows each of several similar names from shortly before the point where they start to differ.
    private static func cutFromFirstDifference(_ names: [String], _ width: Int) -> [String] {
        let lengthsSharedWithFirst = names.map { name in zip(names[0], name).prefix { $0 == $1 }.count }
        let sharedLength = lengthsSharedWithFirst.min() ?? 0
        // Keep a few of the shared letters as context. They get a third of the width that two ellipses leave.
        let leadIn = (width - 2) / 3
        let start = max(0, sharedLength - leadIn)
        let leadingEllipsis = start == 0 ? "" : "…"
        return names.map { cutEnd(leadingEllipsis + $0.dropFirst(start), width) }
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
        let endings = Set(names.map { Self.lastPart(of: $0) })
        let shareOneEnding = names.count > 1 && endings.count == 1
        ending = shareOneEnding ? names.first.flatMap { Self.lastPart(of: $0) } : nil
        for name in names {
            for index in Self.separators(in: name) { beginnings[name[...index], default: 0] += 1 }
        }
    }

    /// The end of a name from its last separator on; nil if it has no separator.
    private static func lastPart(of name: String) -> Substring? { separators(in: name).last.map { name[$0...] } }

    /// The positions of the separators in a name. Dashes and underscores count only if the name has no `.`, `:` or `/`.
    private static func separators(in name: String) -> [String.Index] {
        let mainSeparators = name.indices.filter { ".:/".contains(name[$0]) }
        return mainSeparators.isEmpty ? name.indices.filter { "-_".contains(name[$0]) } : mainSeparators
    }

    /// Shortens a name to exactly `width`, with an ellipsis for each gap. It takes what it must from the shared
    /// beginning, then from the shared ending, and only then from the middle.
    func cut(_ name: String, _ width: Int) -> String {
        let ellipsisWidth = 1
        let rest = droppingSharedBeginnings(of: name, toFit: width - ellipsisWidth)
        let beginning = name[..<rest.startIndex]
        let spareWidth = width - TextWidth.of(rest)
        if spareWidth >= ellipsisWidth { return TextWidth.cutEnd(beginning, spareWidth) + rest }
        let mark = beginning.isEmpty ? "" : "…"
        let hasSharedEnding = ending.map { rest.count > $0.count } ?? false
        let room = width - TextWidth.of(mark)
        return mark + (hasSharedEnding ? TextWidth.cutEnd(rest, room) : TextWidth.cutMiddle(rest, room))
    }

    /// Drops the leading parts that a name shares with other names, one at a time, until it fits in `width`.
    private func droppingSharedBeginnings(of name: String, toFit width: Int) -> Substring {
        var rest = name[...]
        for index in Self.separators(in: name) where TextWidth.of(rest) > width {
            // If `orders` is listed too, `orders.dlq` keeps its beginning, which shows the queue that it belongs to.
            let isStem = names.contains(String(name[..<index]))
            let isPrefixShared = beginnings[name[...index], default: 0] > 1
            let hasTextAfterSeparator = name[index...].count > 1
            guard isPrefixShared, !isStem, hasTextAfterSeparator else { break }
            rest = name[index...].dropFirst()
        }
        return rest
    }
}
