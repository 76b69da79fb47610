/// Makes text from outside safe to show: characters that could control the terminal, reorder the line or be invisible
/// are replaced by visible ones.
///
/// C0 controls and DEL become the control pictures (U+2400 …); C1 controls, bidi marks, overrides and isolates,
/// zero-width and other ignorable characters, line and paragraph separators and unassigned code points become U+FFFD.
enum Sanitizer {
    /// What is shown for one scalar, and the columns it takes: 0 for a combining mark.
    static func visible(_ scalar: Unicode.Scalar) -> (scalar: Unicode.Scalar, width: Int) {
        let value = scalar.value
        if value >= 0x20, value < 0x7F { return (scalar, 1) }
        if value < 0x20 { return (Unicode.Scalar(0x2400 + value) ?? replacement, 1) }
        if value == 0x7F { return ("␡", 1) }
        if value < 0xA0 || value == 0xAD { return (replacement, 1) }
        // Latin letters, dashes and dots, boxes, blocks and braille: no table look-up needed.
        switch value {
        case ..<0x300, 0x2010...0x2027, 0x2500...0x259F, 0x2800...0x28FF: return (scalar, 1)
        default: break
        }
        let properties = scalar.properties
        if properties.isDefaultIgnorableCodePoint { return (replacement, 1) }
        switch properties.generalCategory {
        case .control, .format, .surrogate, .lineSeparator, .paragraphSeparator, .unassigned:
            return (replacement, 1)
        default:
            return (scalar, WidthTable.width(of: scalar))
        }
    }

    static let replacement: Unicode.Scalar = "\u{FFFD}"

    /// Carries a combining mark that has no letter before it.
    static let markCarrier: Unicode.Scalar = "\u{25CC}"
}

extension String {
    /// The text as the console shows it: nothing in it controls the terminal, reorders the line or is invisible.
    public var visible: String {
        guard unicodeScalars.contains(where: { Sanitizer.visible($0).scalar != $0 }) else { return self }
        var text = ""
        text.unicodeScalars.append(contentsOf: unicodeScalars.map { Sanitizer.visible($0).scalar })
        return text
    }
}
