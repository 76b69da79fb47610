import CWarrenNcurses

/// Turns what curses reads into events: characters, key codes and the brackets around pasted text.
struct KeyDecoder {
    /// The key codes for the start and end markers of a bracketed paste. They are above every code that curses uses.
    static let pasteStart: Int32 = 2_000
    static let pasteEnd: Int32 = 2_001

    /// The key codes of the function keys, from F1 upwards.
    private static let functionKeyCodes = (warren_key_f0 + 1)...(warren_key_f0 + Int32(Key.highestFunction))

    /// The text pasted so far; `nil` outside of a paste.
    private(set) var pasted: String.UnicodeScalarView?
    private var pastedBytes = 0
    /// The escape sequence that has begun but is not complete yet.
    private var sequence: EscapeSequence?

    /// Handles a character, and returns the event that it completes, if any.
    mutating func character(_ value: UInt32) -> InputEvent? {
        guard let scalar = Unicode.Scalar(value) else { return nil }
        if pasted != nil {
            pastedBytes += UTF8.width(scalar)
            // Terminals send the newlines of a pasted text as returns.
            if pastedBytes <= InputEvent.maxPasteLength { pasted?.append(scalar == "\r" ? "\n" : scalar) }
            return nil
        }
        switch sequence?.append(scalar) {
        case .continues: return nil
        case .ended(let event):
            sequence = nil
            return event
        case .broken, nil:
            // An Escape begins a new sequence. Any other character is a key press.
            if scalar == "\u{1B}" {
                sequence = EscapeSequence()
                return nil
            }
            sequence = nil
            return Self.key(scalar).map(InputEvent.key)
        }
    }

    /// Call this after all pending input has been read. Returns a key press for each Escape that nothing followed.
    mutating func pause() -> [InputEvent] {
        guard let count = sequence?.escapesAtPause else { return [] }
        sequence = nil
        return Array(repeating: .key(.escape), count: count)
    }

    /// Discards an incomplete escape sequence, so that the next key press is not taken for a part of it.
    mutating func dropSequence() { sequence = nil }

    /// Returns the event for one of curses' key codes, such as `KEY_UP`, if there is one. A key that is pressed with
    /// Alt is ignored, and so is every code inside a paste except its end marker.
    mutating func code(_ code: Int32) -> InputEvent? {
        // Some terminals send Alt and an arrow as Escape and that arrow.
        let pendingEscapes = sequence?.escapesAtPause
        let isWithAlt = pendingEscapes == 1
        sequence = nil
        switch code {
        case Self.pasteStart:
            if pasted == nil { pasted = String.UnicodeScalarView() }
            return nil
        case Self.pasteEnd: return endPaste()
        default:
            guard pasted == nil, !isWithAlt else { return nil }
            return Self.key(code: code).map(InputEvent.key)
        }
    }

    /// Ends a paste, even if its end marker was not received, and returns its text as an event; nil outside of a paste.
    mutating func endPaste() -> InputEvent? {
        defer {
            pasted = nil
            pastedBytes = 0
        }
        return pasted.map { .paste(String($0)) }
    }

    /// The key that sends this character; nil for a C1 control character (0x80 to 0x9F), which no key sends.
    static func key(_ scalar: Unicode.Scalar) -> Key? {
        switch scalar.value {
        case 0x00: .control(" ")
        case 0x09: .tab
        case 0x0A, 0x0D: .enter
        case 0x08, 0x7F: .backspace
        // Holding Control clears a character's upper bits. Restoring them gives `a` to `z`, or `\`, `]`, `^` or `_`.
        case 0x01...0x1A: .control(Character(Unicode.Scalar(UInt8(scalar.value) + 0x60)))
        case 0x1C...0x1F: .control(Character(Unicode.Scalar(UInt8(scalar.value) + 0x40)))
        case 0x80...0x9F: nil
        default: .character(Character(scalar))
        }
    }

    /// The key for one of curses' key codes. Shifted keys and the corners of the keypad count as the plain keys.
    static func key(code: Int32) -> Key? {
        switch code {
        case KEY_ENTER: .enter
        case KEY_BTAB: .backTab
        case KEY_BACKSPACE: .backspace
        case KEY_DC: .delete
        case KEY_IC: .insert
        case KEY_UP, KEY_SR: .up
        case KEY_DOWN, KEY_SF: .down
        case KEY_LEFT, KEY_SLEFT: .left
        case KEY_RIGHT, KEY_SRIGHT: .right
        // Some terminals send the codes of the VT220's Find and Select keys for Home and End.
        case KEY_HOME, KEY_FIND, KEY_SHOME, KEY_A1: .home
        case KEY_END, KEY_SELECT, KEY_SEND, KEY_C1: .end
        case KEY_PPAGE, KEY_A3: .pageUp
        case KEY_NPAGE, KEY_C3: .pageDown
        case functionKeyCodes: .function(Int(code - warren_key_f0))
        default: nil
        }
    }
}
