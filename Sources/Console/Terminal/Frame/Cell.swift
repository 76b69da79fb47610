/// One character position of a frame.
package struct Cell: Hashable, Sendable {
    package internal(set) var glyph: Glyph
    /// How many columns the letter takes: 1 or 2; 0 in the right half of a wide letter.
    package internal(set) var width: UInt8
    package internal(set) var style: Style

    package static let blank = Cell(glyph: .space, width: 1, style: .plain)

    /// What it shows, as text; empty in the right half of a wide letter.
    package var text: String {
        guard width > 0 else { return "" }
        var text = String.UnicodeScalarView()
        let (base, first, second) = glyph.scalars
        text.append(base)
        if let first { text.append(first) }
        if let second { text.append(second) }
        return String(text)
    }
}
