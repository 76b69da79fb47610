/// Makes text from outside safe to show: characters that could control the terminal, reorder the line or be invisible
/// are replaced by visible ones.
///
/// C0 controls and DEL become the control pictures (U+2400 …); C1 controls, bidi marks, overrides and isolates,
/// zero-width and other ignorable characters, line and paragraph separators and unassigned code points become U+FFFD.
enum Sanitizer {
    /// What is shown for one scalar, and the columns it takes: 0 for a combining mark.
    static func visible(_ scalar: Unicode.Scalar) -> (scalar: Unicode.Scalar, width: Int) {
        let value = scalar.value
        if isPlain(scalar) { return (scalar, 1) }
        if value < 0x20 { return (Unicode.Scalar(0x2400 + value) ?? replacement, 1) }
        if value == 0x7F { return ("␡", 1) }
        if value < 0xA0 || value == 0xAD { return (replacement, 1) }
        let properties = scalar.properties
        if properties.isDefaultIgnorableCodePoint { return (replacement, 1) }
        switch properties.generalCategory {
        case .control, .format, .surrogate, .lineSeparator, .paragraphSeparator, .unassigned:
            return (replacement, 1)
        default:
            return (scalar, WidthTable.width(of: scalar))
        }
    }

    /// Latin letters, dashes and dots, boxes, blocks and braille: they take one column, and need no table look-up.
    @inline(__always) static func isPlain(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0x20..<0x7F, 0xA0..<0xAD, 0xAE..<0x300, 0x2010...0x2027, 0x2500...0x259F, 0x2800...0x28FF: true
        default: false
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
