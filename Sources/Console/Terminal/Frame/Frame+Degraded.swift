extension Frame {
    /// Adapts the frame to a terminal with fewer glyphs. Each missing glyph is replaced by a similar character, so that
    /// all text keeps its position.
    package func degraded(to glyphs: GlyphSet) -> Frame {
        // A terminal that has braille patterns has every other glyph too.
        guard glyphs < .braille else { return self }
        var frame = self
        if glyphs == .ascii {
            frame.replaceGlyphs(keepsMarks: false, Degradation.ascii)
        } else {
            frame.replaceGlyphs(keepsMarks: true, Degradation.block)
        }
        return frame
    }
}

/// Replacements for glyphs that a terminal cannot show.
enum Degradation {
    /// Replaces a braille pattern (U+2800 to U+28FF) by a block element, and leaves any other character unchanged.
    static func block(_ scalar: Unicode.Scalar) -> Unicode.Scalar {
        switch scalar.value {
        case 0x2800: " "
        case 0x2801...0x28FF: braille(scalar, lower: "▄", upper: "▀", both: "█")
        default: scalar
        }
    }

    /// The closest ASCII character, or "?" if there is none. The ranges are Unicode's braille patterns, box-drawing
    /// characters and block elements.
    static func ascii(_ scalar: Unicode.Scalar) -> Unicode.Scalar {
        if scalar.value < 0x80 { return scalar }
        if let replacement = signs[scalar] { return replacement }
        switch scalar.value {
        case 0x2800: return " "
        case 0x2801...0x28FF: return braille(scalar, lower: "_", upper: "-", both: "|")
        case 0x2500...0x257F: return "+"
        case 0x2580...0x259F: return "#"
        default: return "?"
        }
    }

    /// The bits of the dots 1, 2, 4 and 5, which form the upper half of a braille pattern.
    private static let upperDots: UInt32 = 0x1B
    /// The bits of the dots 3, 6, 7 and 8, which form the lower half.
    private static let lowerDots: UInt32 = 0xE4

    /// Chooses a replacement for a braille pattern by the halves in which it has dots.
    private static func braille(
        _ pattern: Unicode.Scalar, lower: Unicode.Scalar, upper: Unicode.Scalar, both: Unicode.Scalar
    ) -> Unicode.Scalar {
        if pattern.value & upperDots == 0 { return lower }
        return pattern.value & lowerDots == 0 ? upper : both
    }

    private static let signs: [Unicode.Scalar: Unicode.Scalar] = [
        "…": "~", "–": "-", "—": "-", "─": "-", "━": "-", "│": "|", "┃": "|", "▼": "v", "▲": "^", "•": "*", "·": ".",
        "∞": "*", "×": "x", "→": ">", "←": "<", "↑": "^", "↓": "v", "✓": "+", "±": "~", "\u{A0}": " ", "\u{25CC}": "_",
        "▁": "_", "▂": ".", "▃": "-", "▄": "-", "▅": "=", "▆": "+", "▇": "#", "█": "#", "░": ".", "▒": ":", "▓": "#",
        "‹": "<", "›": ">", "≤": "<", "≥": ">", "‘": "'", "’": "'", "“": "\"", "”": "\"", "µ": "u",
        "●": "*", "○": "o", "✖": "x", "▶": ">", "■": "#", "▪": ":",
    ]
}
