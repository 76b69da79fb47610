/// The graphical characters that a terminal can draw. The cases are ordered from the smallest set to the largest.
package enum GlyphSet: Int, Comparable, Sendable, CaseIterable {
    /// ASCII only, because the locale is not UTF-8 or the terminal predates UTF-8.
    case ascii
    /// Lines and blocks, as in the fonts of the Linux console.
    case block
    /// Braille patterns, eight dots a cell.
    case braille

    package static func < (left: GlyphSet, right: GlyphSet) -> Bool { left.rawValue < right.rawValue }

    /// The largest set that a terminal can draw. `term` is the value of `TERM`, and `isUTF8` describes the locale.
    package static func best(term: String, isUTF8: Bool) -> GlyphSet {
        guard isUTF8 else { return .ascii }
        let oldTerminalPrefixes = ["vt1", "vt2", "vt3", "vt5", "ansi", "dumb", "sun", "cons25"]
        if oldTerminalPrefixes.contains(where: { term.hasPrefix($0) }) { return .ascii }
        let isLinuxConsole = term == "linux" || term.hasPrefix("linux-")
        return isLinuxConsole ? .block : .braille
    }
}
