import Testing

@testable import WarrenTerminal

@Suite("Decoding of input and colours")
struct KeyDecoderTests {
    @Test("characters become keys; control characters the keys people know them by")
    func characters() {
        var decoder = KeyDecoder()
        #expect(decoder.character(0x61) == .key("a"))
        #expect(decoder.character(0x0D) == .key(.enter))
        #expect(decoder.character(0x09) == .key(.tab))
        #expect(decoder.character(0x7F) == .key(.backspace))
        #expect(decoder.character(0x1B) == nil && decoder.pause() == [.key(.escape)])
        #expect(decoder.character(0x1A) == .key(.control("z")))
        #expect(decoder.character(0x1C) == .key(.control("\\")))
        #expect(decoder.character(0x00) == .key(.control(" ")))
        #expect(decoder.character(0x9B) == nil, "a C1 control is no key")
        #expect(decoder.character(0xD800) == nil)
        #expect(decoder.code(Int32.max) == nil)
    }

    /// The events of parts of input that arrive one after the other.
    private func events(_ parts: String...) -> [InputEvent] {
        var decoder = KeyDecoder()
        return parts.flatMap { part in part.unicodeScalars.compactMap { decoder.character($0.value) } + decoder.pause()
        }
    }

    @Test(
        "a sequence that the terminal's description lacks is ignored whole, and the next key counts",
        arguments: [
            "b", "\u{7F}", "\r", "ö", "[1;5D", "[I", "[O", "Oa", "O5P", "[[A", "[3$", "\u{1B}[1;3A", "[?2004;1$y",
            "[M q!", "]11;rgb:0/0/0\u{7}", "P>|tmux 3.3\u{1B}\\", "[<35;1;1M", "[<0;99999999999999999999;1M",
        ])
    func unknownSequence(rest: String) {
        #expect(events("\u{1B}\(rest)x") == [.key("x")])
    }

    @Test("a sequence may arrive in parts; Escape alone is a key, and a sequence without an end swallows nothing")
    func partsOfSequences() {
        #expect(events("\u{1B}[1;", "5D", "x") == [.key("x")])
        #expect(
            events("\u{1B}\u{1B}", "b", "\u{1B}[27ub") == [.escape, .escape, "b", .escape, "b"].map(InputEvent.key))
        #expect(events("\u{1B}P", "x", "\u{1B}[1\u{3}") == [.key("x"), .key(.control("c"))])
        var decoder = KeyDecoder()
        #expect(decoder.character(0x1B) == nil && decoder.code(0o402) == nil, "Alt and an arrow")
        for scalar in "\u{1B}[".unicodeScalars { _ = decoder.character(scalar.value) }
        decoder.dropSequence()
        #expect(decoder.character(0x78) == .key("x"))
    }

    @Test("a mouse report has any column")
    func wideMouse() {
        let buttons: [MouseEvent.Button] = [.left, .release, .wheelDown]
        #expect(
            events("\u{1B}[<0;300;24M\u{1B}[<0;300;24m\u{1B}[<69;300;24M")
                == buttons.map { .mouse(MouseEvent(column: 299, row: 23, button: $0)) })
    }

    @Test("between the brackets of a paste nothing is a key")
    func paste() {
        var decoder = KeyDecoder()
        #expect(decoder.code(KeyDecoder.pasteStart) == nil)
        for scalar in "q\ry\u{1B}".unicodeScalars { #expect(decoder.character(scalar.value) == nil) }
        #expect(decoder.code(0o402) == nil, "an arrow key")
        #expect(decoder.code(KeyDecoder.pasteEnd) == .paste("q\ny\u{1B}"))
        #expect(decoder.character(0x71) == .key("q"))
        #expect(decoder.code(KeyDecoder.pasteEnd) == nil, "an end without a start")
    }

    @Test("the rest of a paste beyond its limit is dropped")
    func longPaste() {
        var decoder = KeyDecoder()
        _ = decoder.code(KeyDecoder.pasteStart)
        for _ in 0..<InputEvent.maxPasteLength + 10 { _ = decoder.character(0x78) }
        guard case .paste(let text) = decoder.endPaste() else {
            Issue.record("no paste")
            return
        }
        #expect(text.utf8.count == InputEvent.maxPasteLength)
    }

    @Test("colours come down the ladder to the nearest there is")
    func ladder() {
        let style = Style(foreground: .rgb(250, 10, 10), background: .rgb(0, 0, 95))
        #expect(ColorDepth.direct.adapt(style) == style)
        #expect(ColorDepth.indexed256.adapt(style) == Style(foreground: .indexed(196), background: .indexed(17)))
        #expect(ColorDepth.ansi16.nearest(.rgb(250, 10, 10)) == .indexed(9))
        #expect(
            ColorDepth.ansi8.adapt(Style(foreground: .indexed(9))) == Style(foreground: .indexed(1), attributes: .bold))
        #expect(ColorDepth.mono.adapt(style) == Style(attributes: .reverse))
        // By hue: pale red stays red, a dark blue behind a selection stays blue, greys stay grey.
        #expect(ColorDepth.ansi16.nearest(.rgb(255, 123, 114)) == .indexed(9))
        #expect(ColorDepth.ansi16.nearest(.rgb(23, 58, 94)) == .indexed(4))
        #expect(ColorDepth.ansi16.nearest(.rgb(152, 164, 177)) == .indexed(7))
        // Dark yellow on white would be hard to read: it becomes black.
        let brown = Style(foreground: .rgb(122, 66, 0), background: .rgb(250, 250, 250))
        #expect(ColorDepth.ansi16.adapt(brown) == Style(foreground: .indexed(0), background: .indexed(15)))
        // Both dark backgrounds become black, so the dialog is shown in reverse video.
        let dialog = Style(foreground: .rgb(250, 250, 250), background: .rgb(34, 42, 51))
        #expect(ColorDepth.ansi16.adapt(dialog, plain: .rgb(18, 22, 27)).attributes == .reverse)
        #expect(ColorDepth.ansi16.adapt(dialog, plain: dialog.background).attributes == [])
        for index in UInt8.min...UInt8.max {
            for depth in ColorDepth.allCases {
                let once = depth.adapt(Style(foreground: .indexed(index), background: .indexed(index)))
                #expect(depth.adapt(once) == once, "\(depth) \(index)")
            }
        }
    }

    @Test("NO_COLOR, when not empty, means no colour")
    func noColor() {
        #expect(ColorDepth.of(colors: 256, isDirect: false, noColor: "1") == .mono)
        #expect(ColorDepth.of(colors: 256, isDirect: false, noColor: "") == .indexed256)
        #expect(ColorDepth.of(colors: 1 << 24, isDirect: true, noColor: nil) == .direct)
        #expect(ColorDepth.of(colors: 8, isDirect: false, noColor: nil) == .ansi8)
        #expect(ColorDepth.of(colors: -1, isDirect: false, noColor: nil) == .mono)
    }

    @Test("padding is taken out of terminal capabilities")
    func padding() {
        #expect(TerminalSequences.withoutPadding(Array("a$<2/>b$<c".utf8)) == Array("ab$<c".utf8))
    }

    @Test("a text goes to the clipboard in base64, on one line, unless it is too long")
    func clipboard() {
        #expect(TerminalSequences.copy("ö?\u{1B}") == Array("\u{1B}]52;c;w7Y/Gw==\u{07}".utf8))
        #expect(TerminalSequences.copy(String(repeating: "x", count: 300))?.count == 408)
        #expect(TerminalSequences.copy(String(repeating: "x", count: 60_000)) == nil)
    }

    @Test("a waker takes any number of wake-ups")
    func waker() throws {
        let waker = try Waker()
        // More than a pipe holds.
        for _ in 0..<70_000 { waker.wake() }
        #expect(!waker.pipe.drain().isEmpty && waker.pipe.drain().isEmpty)
        waker.wake()
        #expect(waker.pipe.drain().count == 1)
    }
}
