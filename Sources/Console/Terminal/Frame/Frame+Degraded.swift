extension Frame {
    /// The frame for a terminal with fewer glyphs: each missing glyph is replaced by a similar sign, and all text keeps
    /// its place.
    package func degraded(to glyphs: GlyphSet) -> Frame {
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
    static func block(_ scalar: Unicode.Scalar) -> Unicode.Scalar {
        switch scalar.value {
        // The upper half of a braille pattern has the dots 1, 2, 4 and 5.
        case 0x2800: " "
        case 0x2801...0x28FF: scalar.value & 0x1B == 0 ? "▄" : scalar.value & 0xE4 == 0 ? "▀" : "█"
        default: scalar
        }
    }

    static func ascii(_ scalar: Unicode.Scalar) -> Unicode.Scalar {
        if scalar.value < 0x80 { return scalar }
        if let known = signs[scalar] { return known }
        switch scalar.value {
        case 0x2800: return " "
        case 0x2801...0x28FF: return scalar.value & 0x1B == 0 ? "_" : scalar.value & 0xE4 == 0 ? "-" : "|"
        case 0x2500...0x257F: return "+"
        case 0x2580...0x259F: return "#"
        default: return "?"
        }
    }

    private static let signs: [Unicode.Scalar: Unicode.Scalar] = [
        "…": "~", "–": "-", "—": "-", "─": "-", "━": "-", "│": "|", "┃": "|", "▼": "v", "▲": "^", "•": "*", "·": ".",
        "∞": "*", "×": "x", "→": ">", "←": "<", "↑": "^", "↓": "v", "✓": "+", "±": "~", "\u{A0}": " ", "\u{25CC}": "_",
        "▁": "_", "▂": ".", "▃": "-", "▄": "-", "▅": "=", "▆": "+", "▇": "#", "█": "#", "░": ".", "▒": ":", "▓": "#",
        "‹": "<", "›": ">", "≤": "<", "≥": ">", "‘": "'", "’": "'", "“": "\"", "”": "\"", "µ": "u",
        "●": "*", "○": "o", "✖": "x", "▶": ">", "■": "#", "▪": ":",
    ]
}
