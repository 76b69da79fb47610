/// An editable text with a cursor. It has one line, unless ``takesLines`` is set.
package struct TextField: Hashable, Sendable {
    package var text: String { String(characters) }
    /// The place of the cursor, in characters from the start.
    package private(set) var cursor: Int
    /// Maximum number of characters; further input is ignored.
    package var maximumLength: Int
    /// Whether line ends and tabs are kept.
    package let takesLines: Bool
    /// Whether typing or pasting replaces the whole text. A space and the editing keys keep it, and end the selection.
    package private(set) var isSelected = false
    private var characters: [Character]

    /// A field with a text and the cursor at its end.
    package init(text: String = "", maximumLength: Int = 1_024, takesLines: Bool = false) {
        self.maximumLength = max(maximumLength, 0)
        self.takesLines = takesLines
        characters = []
        cursor = 0
        insert(text)
    }

    /// The same field with its whole text selected.
    package var selected: TextField {
        var field = self
        field.isSelected = !characters.isEmpty
        return field
    }

    /// The same field with a star for each character, to show a password.
    package var masked: TextField {
        var field = self
        field.characters = characters.map { _ in "*" }
        return field
    }

    /// Inserts typed or pasted text at the cursor. Control characters are dropped, except for newlines and tabs if the
    /// field ``takesLines``.
    package mutating func insert(_ text: String) {
        if isSelected, !text.hasPrefix(" ") { remove(characters.indices) }
        isSelected = false
        let remainingCapacity = max(maximumLength - characters.count, 0)
        var newCharacters: [Character] = []
        for character in text where newCharacters.count < remainingCapacity {
            // A terminal pastes a line end as a carriage return.
            if takesLines, ["\n", "\r", "\r\n", "\t"].contains(character) {
                newCharacters.append(character == "\t" ? "\t" : "\n")
            } else if !character.unicodeScalars.contains(where: { $0.properties.generalCategory == .control }) {
                newCharacters.append(character)
            }
        }
        characters.insert(contentsOf: newCharacters, at: cursor)
        cursor += newCharacters.count
    }

    /// Edits the text or moves the cursor, and returns false if the field does not use the key. Ctrl-e, ctrl-k, ctrl-u
    /// and ctrl-w work as in a shell.
    @discardableResult
    package mutating func handle(_ key: Key) -> Bool {
        switch key {
        case .character(let character): insert(String(character))
        case .control("n") where takesLines: insert("\n")
        case .up where cursorLine > 0: moveToLine(cursorLine - 1)
        case .down where cursorLine < lines.all.count - 1: moveToLine(cursorLine + 1)
        case .left: cursor = max(cursor - 1, 0)
        case .right: cursor = min(cursor + 1, characters.count)
        case .home: cursor = 0
        case .end, .control("e"): cursor = characters.count
        case .backspace: remove(max(cursor - 1, 0)..<cursor)
        case .delete: remove(cursor..<min(cursor + 1, characters.count))
        case .control("u"): remove(0..<cursor)
        case .control("k"): remove(cursor..<characters.count)
        case .control("w"): remove(wordStart..<cursor)
        default: return false
        }
        isSelected = false
        return true
    }

    /// Each line as a separate field, and the index of the line that contains the cursor.
    package var lines: (all: [TextField], cursor: Int) {
        let textLines = characters.split(separator: "\n", omittingEmptySubsequences: false)
        let fields = textLines.map { line in
            var field = self
            field.characters = line.map { $0 == "\t" ? " " : $0 }
            // A slice keeps the indices of `characters`, so they can be compared with the cursor.
            let hasCursor = (line.startIndex...line.endIndex).contains(cursor)
            field.cursor = hasCursor ? cursor - line.startIndex : 0
            return field
        }
        return (fields, cursorLine)
    }

    private var cursorLine: Int { characters[..<cursor].count { $0 == "\n" } }

    /// Moves the cursor to the same column of another line, or to that line's end if it is shorter.
    private mutating func moveToLine(_ targetIndex: Int) {
        let (allLines, currentIndex) = lines
        // Each earlier line is followed by a newline.
        let lineStart = allLines[..<targetIndex].reduce(0) { $0 + $1.characters.count + 1 }
        let currentColumn = allLines[currentIndex].cursor
        let column = min(currentColumn, allLines[targetIndex].characters.count)
        cursor = lineStart + column
    }

    /// Draws the field in one row. With `hasFocus`, it is scrolled so that its cursor is visible, and the terminal's
    /// cursor is moved there. Without it, a long text is cut at its end.
    package func draw(
        into frame: inout Frame, column: Int, row: Int, width: Int, style: Style = .plain, hasFocus: Bool = true
    ) {
        guard width > 0 else { return }
        frame.fill(Rect(column: column, row: row, columns: width, rows: 1), style: style)
        guard hasFocus else {
            frame.put(TextWidth.cutEnd(text, width), column: column, row: row, style: style, width: width)
            return
        }
        let letters = characters.map(String.init)
        var firstVisible = 0
        var widthBeforeCursor = letters[..<cursor].reduce(0) { $0 + TextWidth.of($1) }
        while widthBeforeCursor >= width, firstVisible < cursor {
            widthBeforeCursor -= TextWidth.of(letters[firstVisible])
            firstVisible += 1
        }
        var textStyle = style
        if isSelected { textStyle.attributes.formSymmetricDifference(.reverse) }
        frame.put(letters[firstVisible...].joined(), column: column, row: row, style: textStyle, width: width)
        frame.cursor = Frame.Cursor(column: Rect.clamped(column) + widthBeforeCursor, row: row)
    }

    /// The index at which the word before the cursor begins. Spaces between that word and the cursor are skipped.
    private var wordStart: Int {
        var start = cursor
        while start > 0, characters[start - 1] == " " { start -= 1 }
        while start > 0, characters[start - 1] != " " { start -= 1 }
        return start
    }

    private mutating func remove(_ range: Range<Int>) {
        characters.removeSubrange(range)
        cursor = range.lowerBound
    }
}
