import CWarrenNcurses
import WarrenPOSIX

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The few escape sequences that curses does not send itself.
enum TerminalSequences {
    /// Turns on bracketed paste (xterm's mode 2004), in which the terminal marks the start and end of pasted text.
    static let pasteOn = Array("\u{1B}[?2004h".utf8)
    static let pasteOff = Array("\u{1B}[?2004l".utf8)

    /// Turns on mouse reports with decimal coordinates (mode 1006). The terminfo entries of tmux and screen enable only
    /// the old protocol, which cannot report columns beyond 223.
    static let wideMouseOn = Array("\u{1B}[?1006h".utf8)
    static let wideMouseOff = Array("\u{1B}[?1006l".utf8)

    /// The bytes that restore the terminal for the shell without calling curses. They turn off mouse and paste reports,
    /// reset text attributes and the keypad, show the cursor, and leave the alternate screen.
    static func leave() -> [UInt8] {
        var bytes = pasteOff
        let supportsMouse = capability("kmous") != nil
        if supportsMouse {
            // These are xterm's modes for clicks, dragging, any motion, and decimal coordinates.
            for mouseMode in [1000, 1002, 1003, 1006] { bytes += Array("\u{1B}[?\(mouseMode)l".utf8) }
        }
        // These are terminfo's names for plain text, default colours, normal cursor, normal keypad and main screen.
        for name in ["sgr0", "op", "cnorm", "rmkx", "rmcup"] { bytes += capability(name) ?? [] }
        return bytes + Array("\r\n".utf8)
    }

    /// The maximum length of the Base64 text that is sent to the clipboard. GNU screen forwards far less.
    private static let maxCopyBytes = 74_994
    private static let maxCopyBytesThroughScreen = 740

    /// The sequence that copies text to the terminal's clipboard (xterm control sequences, OSC 52); nil if the text is
    /// longer than terminals accept. GNU screen forwards the sequence only if it is wrapped in a short control string.
    static func copy(_ text: String, throughScreen: Bool = false) -> [UInt8]? {
        let limit = throughScreen ? maxCopyBytesThroughScreen : maxCopyBytes
        let encoded = Data(text.utf8).base64EncodedData()
        guard encoded.count <= limit else { return nil }
        let setClipboard = Array("\u{1B}]52;c;".utf8)
        let bell: UInt8 = 0x07
        let request = setClipboard + Array(encoded) + [bell]
        guard throughScreen else { return request }
        let controlStringStart = Array("\u{1B}P".utf8)
        let controlStringEnd = Array("\u{1B}\\".utf8)
        return controlStringStart + request + controlStringEnd
    }

    /// Writes all bytes to the terminal, bypassing curses. They cannot overtake curses' output, because its buffer is
    /// empty between two refreshes.
    static func write(_ bytes: [UInt8], to descriptor: Int32) {
        bytes.withUnsafeBytes { buffer in
            var rest = buffer[...]
            while !rest.isEmpty {
                let count = WarrenPOSIX.write(
                    descriptor, UnsafeRawBufferPointer(rebasing: rest).baseAddress, rest.count)
                if count < 0, errno == EINTR { continue }
                // The terminal is gone: the next poll reports it.
                if count <= 0 { return }
                rest = rest.dropFirst(count)
            }
        }
    }

    /// A string capability without its padding, `$<…>` (terminfo(5)).
    private static func capability(_ name: String) -> [UInt8]? {
        guard let value = warren_capability(name) else { return nil }
        return withoutPadding(Array(String(cString: value).utf8))
    }

    /// Removes each `$<…>` from a terminfo string. Such padding asks for a delay, and is not meant to be sent.
    static func withoutPadding(_ bytes: [UInt8]) -> [UInt8] {
        var result: [UInt8] = []
        var rest = bytes[...]
        while let byte = rest.first {
            if byte == UInt8(ascii: "$"), rest.dropFirst().first == UInt8(ascii: "<"),
                let end = rest.firstIndex(of: UInt8(ascii: ">"))
            {
                rest = rest[(end + 1)...]
            } else {
                result.append(byte)
                rest = rest.dropFirst()
            }
        }
        return result
    }
}
