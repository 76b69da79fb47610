/// Parses an escape sequence that is missing from the terminal's terminfo entry, such as alt-b, ctrl-left under GNU
/// screen, or a focus report. Curses passes such a sequence on as single characters, which must not be taken for key
/// presses.
///
/// The grammar is that of ECMA-48 §5.4 (control sequences) and §5.6 (control strings).
struct EscapeSequence {
    /// The effect of the next character on the sequence.
    enum Step: Equatable {
        case continues
        /// The sequence is complete. The event is nil for most sequences, which mean nothing to the console.
        case ended(InputEvent?)
        /// The character cannot be part of the sequence, and is handled on its own.
        case broken
    }

    private enum State {
        /// Only Escape characters have been read so far. The value is their number.
        case escapes(Int)
        /// After `ESC [` or `ESC O`, with the parameters so far.
        case parameters(String)
        /// This many more characters, of any kind, complete the sequence.
        case payload(Int)
        /// In a control string, which BEL or `ESC \` ends.
        case string(isEmpty: Bool)
    }

    /// The maximum number of parameter characters that are kept. A mouse report is always shorter than this.
    private static let maxParameterLength = 32

    private var state = State.escapes(1)

    /// How many times the user pressed Escape, assuming that the input ends here. Nil in the middle of a sequence,
    /// whose remainder is still expected.
    var escapesAtPause: Int? {
        switch state {
        case .escapes(let count): count
        // Nothing followed the start of a control string, so this was Alt with a key such as `P` or `]`.
        case .string(isEmpty: true): 0
        case .parameters, .payload, .string: nil
        }
    }

    /// Advances the parser by one character.
    mutating func append(_ scalar: Unicode.Scalar) -> Step {
        switch (state, scalar) {
        case (.escapes(let count), "\u{1B}"): state = .escapes(count + 1)
        case (.escapes, "["), (.escapes, "O"): state = .parameters("")
        // These characters begin a control string: OSC, DCS, APC, PM or SOS.
        case (.escapes, "]"), (.escapes, "P"), (.escapes, "_"), (.escapes, "^"), (.escapes, "X"):
            state = .string(isEmpty: true)
        // Alt with a key, the last character of a payload, or the BEL that ends a control string.
        case (.escapes, _), (.payload(1), _), (.string, "\u{7}"): return .ended(nil)
        case (.payload(let count), _): state = .payload(count - 1)
        // `ESC \` ends a control string. In the `.escapes` state, the backslash that follows ends the sequence.
        case (.string, "\u{1B}"): state = .escapes(1)
        // No other control character belongs in a sequence.
        case (_, "\0"..<" "): return .broken
        case (.string, _): state = .string(isEmpty: false)
        // A mouse report in the old protocol: the button, the column and the row follow.
        case (.parameters(""), "M"): state = .payload(3)
        // A function key of the Linux console.
        case (.parameters(""), "["): state = .payload(1)
        // rxvt ends the sequences of shifted keys with `$`.
        case (.parameters(let text), "$") where Int(text) != nil: return .ended(nil)
        // The characters from space to `?` are parameters. Any other character is the final one.
        case (.parameters(let text), " "..."?"):
            state = .parameters(String((text + String(scalar)).prefix(Self.maxParameterLength)))
        case (.parameters(let text), _): return .ended(Self.event(parameters: text, final: scalar))
        }
        return .continues
    }

    /// The event that a complete control sequence stands for; nil unless it is the Escape key or a mouse report.
    private static func event(parameters: String, final: Unicode.Scalar) -> InputEvent? {
        // The Escape key in kitty's keyboard protocol. Unlike a bare ESC, it cannot merge with the next key.
        if parameters == "27", final == "u" { return .key(.escape) }
        return mouseEvent(parameters: parameters, final: final)
    }

    /// Parses a mouse report of mode 1006 (xterm control sequences): `< button ; column ; row`, then M, or m for a
    /// release.
    private static func mouseEvent(parameters: String, final: Unicode.Scalar) -> InputEvent? {
        guard parameters.first == "<", final == "M" || final == "m" else { return nil }
        let numbers = parameters.dropFirst().split(separator: ";").map { UInt16($0).map(Int.init) }
        guard numbers.count == 3, let code = numbers[0], let column = numbers[1], let row = numbers[2] else {
            return nil
        }
        // The bits for Shift, Meta and Control.
        let modifiers = 4 | 8 | 16
        let buttons: [Int: MouseEvent.Button] = [0: .left, 1: .middle, 2: .right, 64: .wheelUp, 65: .wheelDown]
        guard let button = buttons[code & ~modifiers] else { return nil }
        // The terminal counts columns and rows from 1.
        return .mouse(MouseEvent(column: column - 1, row: row - 1, button: final == "m" ? .release : button))
    }
}
