extension String {
    /// The text as Warren shows it: nothing in it controls a terminal, reorders the line or is invisible.
    package var visible: String {
        guard unicodeScalars.contains(where: { $0.visible != $0 }) else { return self }
        var text = ""
        text.unicodeScalars.append(contentsOf: unicodeScalars.map(\.visible))
        return text
    }
}

extension Unicode.Scalar {
    /// The character that is shown in place of this one. C0 controls and DEL become the control pictures (U+2400 …). C1
    /// controls, bidi marks, overrides and isolates, zero-width and other ignorable characters, line and paragraph
    /// separators and unassigned code points become U+FFFD.
    package var visible: Self {
        if isPlain { return self }
        let isC0Control = value < 0x20
        if isC0Control { return Self(0x2400 + value) ?? .replacement }
        let isDelete = value == 0x7F
        if isDelete { return "␡" }
        let isC1Control = value < 0xA0
        let isSoftHyphen = value == 0xAD
        if isC1Control || isSoftHyphen || properties.isDefaultIgnorableCodePoint { return .replacement }
        switch properties.generalCategory {
        case .control, .format, .surrogate, .lineSeparator, .paragraphSeparator, .unassigned: return .replacement
        default: return self
        }
    }

    /// Whether this is a printable ASCII or Latin character, common punctuation, or a box, block or braille character.
    /// These take one column and are safe to show, so they need no look-up in the Unicode tables.
    @inlinable package var isPlain: Bool {
        switch value {
        case 0x20..<0x7F, 0xA0..<0xAD, 0xAE..<0x300, 0x2010...0x2027, 0x2500...0x259F, 0x2800...0x28FF: true
        default: false
        }
    }

    package static var replacement: Self { "\u{FFFD}" }
}
