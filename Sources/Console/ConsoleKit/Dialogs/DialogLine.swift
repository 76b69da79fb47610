package import WarrenTerminal

/// One line of a dialog's content.
package enum DialogLine {
    case text(String, ThemeRole)
    /// A line of text in several colours. It must not be wider than the dialog.
    case phrases([Phrase])
    /// A label, padded to at least ``labelWidth``, followed by a text field. With a `note`, the field keeps to its
    /// `width`, and the note gets the rest of the line.
    case field(String, TextField, isFocused: Bool, width: Int = 36, note: Phrase? = nil)
    /// A line that can be selected: a short label, such as a key or a check box, followed by its text.
    case choice(String, String, isFocused: Bool, isGrey: Bool = false)
    /// A continuation line of a choice that is too long for one line, indented by `indent` columns.
    case rest(String, indent: Int, isFocused: Bool, isGrey: Bool)
    case buttons([(String, isFocused: Bool, isEnabled: Bool)])
    case empty

    package static let labelWidth = 12
    /// The columns that `[ ` and ` ]` add to a button's label.
    private static let bracketsWidth = 4
    private static let buttonGap = 2

    /// Wraps a text into at most `limit` lines. The default limit is enough for a sentence with five long names on the
    /// narrowest screen.
    package static func wrap(_ text: String, _ role: ThemeRole, _ width: Int, limit: Int = 12) -> [DialogLine] {
        TextWidth.wrap(text, width, limit: limit).map { .text($0, role) }
    }

    /// Wraps a text in the ordinary colour, to the right of a margin that only its first line shows.
    package static func wrap(_ text: String, after margin: [Phrase], _ width: Int) -> [DialogLine] {
        let marginWidth = DialogLine.phrases(margin).width
        let indent: [Phrase] = [(String(repeating: " ", count: marginWidth), .text)]
        return TextWidth.wrap(text, max(1, width - marginWidth)).enumerated().map { index, line in
            .phrases((index == 0 ? margin : indent) + [(line, .text)])
        }
    }

    package static func check(_ isOn: Bool) -> String { isOn ? "[x]" : "[ ]" }

    /// Wraps a line that is too long, because text in a dialog is never truncated.
    fileprivate func wrapped(width: Int) -> [DialogLine] {
        switch self {
        case .text(let text, let role) where TextWidth.of(text) > width:
            return TextWidth.wrap(text, width).map { .text($0, role) }
        case .choice(let label, let value, let isFocused, let isGrey):
            let indent = TextWidth.of(label) + 1
            guard indent + TextWidth.of(value) > width else { return [self] }
            let parts = TextWidth.wrap(value, width - indent)
            return [.choice(label, parts.first ?? "", isFocused: isFocused, isGrey: isGrey)]
                + parts.dropFirst().map { .rest($0, indent: indent, isFocused: isFocused, isGrey: isGrey) }
        case .text, .phrases, .rest, .field, .buttons, .empty: return [self]
        }
    }

    /// Returns the lines to show in a dialog that is `rows` high. If the text does not all fit, only the requested page
    /// of it is included, and `note` is a hint for the bottom border, such as "page 2 of 3". `page` is nil if the
    /// dialog has no keys for paging.
    fileprivate static func page(_ page: Int?, of lines: [DialogLine], rows: Int) -> (
        lines: [DialogLine], note: String?
    ) {
        var visibleLines = fit(lines, rows: rows)
        let textLines = lines.filter(\.isText)
        // Only the lines of text change from page to page. Fields, choices and buttons stay in place.
        let textSlots = visibleLines.indices.filter { visibleLines[$0].isText }
        let hiddenCount = textLines.count - textSlots.count
        guard hiddenCount > 0 else { return (visibleLines, nil) }
        guard let page, !textSlots.isEmpty else {
            return (visibleLines, " \(hiddenCount) more \(hiddenCount == 1 ? "line" : "lines") ")
        }
        let pageCount = (textLines.count + textSlots.count - 1) / textSlots.count
        // The page number wraps around, and may be negative.
        let pageIndex = (page % pageCount + pageCount) % pageCount
        guard pageIndex > 0 else { return (visibleLines, " \(hiddenCount) more: pgdn ") }
        for (slot, textIndex) in zip(textSlots, (pageIndex * textSlots.count)...) {
            visibleLines[slot] = textIndex < textLines.count ? textLines[textIndex] : .empty
        }
        return (visibleLines, " page \(pageIndex + 1) of \(pageCount) ")
    }

    /// The lines that fit. Blank lines are removed first, then text from the end, then the choices farthest from the
    /// focused one. Fields and buttons are kept, and so is the first sentence, which says what will be lost. If they
    /// still do not fit and no choice has the focus, that sentence is removed too, and the rest is scrolled.
    private static func fit(_ lines: [DialogLine], rows: Int) -> [DialogLine] {
        var lines = lines
        let minTextLines = 3
        while lines.count > rows {
            if let blank = lines.firstIndex(where: \.isBlank) {
                lines.remove(at: blank)
                continue
            }
            let textIndices = lines.indices.filter { lines[$0].isText }
            if textIndices.count > minTextLines, let lastText = textIndices.last {
                lines.remove(at: lastText)
                continue
            }
            guard let focus = lines.firstIndex(where: \.isFocusedChoice) else {
                // No choice has the focus, so give up the remaining text. If that is not enough, scroll the fields.
                let linesWithLessText = fit(removing: textIndices, from: lines, rows: rows)
                return linesAroundFocus(linesWithLessText, rows: rows)
            }
            let otherChoices = lines.indices.filter { $0 != focus && lines[$0].isChoice }
            guard let farthest = otherChoices.max(by: { abs($0 - focus) < abs($1 - focus) }) else { break }
            lines.remove(at: farthest)
        }
        return lines
    }

    /// The `rows` lines around the focused field, or the last lines if no field has the focus.
    private static func linesAroundFocus(_ lines: [DialogLine], rows: Int) -> [DialogLine] {
        let focus = lines.firstIndex { if case .field(_, _, isFocused: true, _, _) = $0 { true } else { false } }
        let lastStart = max(0, lines.count - rows)
        let centredStart = focus.map { $0 - rows / 2 } ?? lastStart
        let first = max(0, min(centredStart, lastStart))
        return Array(lines.dropFirst(first).prefix(rows))
    }

    /// Removes up to three remaining lines of text, for a very short screen. `texts` holds their indices. The second
    /// line, which names the vhost and the endpoint, is removed first, and the first line last.
    private static func fit(removing texts: [Int], from lines: [DialogLine], rows: Int) -> [DialogLine] {
        let secondThirdFirst = [1, 2, 0]
        let removalOrder = secondThirdFirst.filter(texts.indices.contains).map { texts[$0] }
        let excessCount = lines.count - rows
        let removedIndices = removalOrder.prefix(excessCount)
        return lines.indices.filter { !removedIndices.contains($0) }.map { lines[$0] }
    }

    /// The number of columns that the line needs without wrapping.
    fileprivate var width: Int {
        switch self {
        case .text(let text, _): TextWidth.of(text)
        case .phrases(let phrases): phrases.map { TextWidth.of($0.text) }.reduce(0, +)
        case .field(let label, _, _, let width, _): max(Self.labelWidth, TextWidth.of(label)) + width
        case .choice(let label, let value, _, _): TextWidth.of(label) + 2 + TextWidth.of(value)
        case .rest(let text, let indent, _, _): indent + TextWidth.of(text)
        case .buttons(let buttons): Self.widthWithGaps(of: buttons)
        case .empty: 0
        }
    }

    /// The width of a row of buttons, with a gap after each.
    private static func widthWithGaps(of buttons: [(String, isFocused: Bool, isEnabled: Bool)]) -> Int {
        buttons.map { label, _, _ in TextWidth.of(label) + bracketsWidth + buttonGap }.reduce(0, +)
    }

    /// Draws a row of buttons at the right of an area.
    private static func drawButtons(
        _ buttons: [(String, isFocused: Bool, isEnabled: Bool)], in area: Rect, _ canvas: inout Canvas
    ) {
        let width = widthWithGaps(of: buttons) - buttonGap
        var pen = area.column + max(0, area.columns - width)
        for (label, isFocused, isEnabled) in buttons {
            let role: ThemeRole = if isFocused { .focus } else if isEnabled { .button } else { .dim }
            let text = isFocused ? "[ \(label) ]" : "  \(label)  "
            pen += canvas.put(text, role, column: pen, row: area.row, on: isFocused ? nil : .button) + buttonGap
        }
    }

    /// Draws the line in the first row of `area`. The `>` that marks the focus goes in the column to the left of the
    /// area.
    fileprivate func draw(in area: Rect, _ canvas: inout Canvas) {
        let row = area.row
        let areaWithMark = Rect(column: area.column - 1, row: row, columns: area.columns + 1, rows: 1)
        switch self {
        case .text(let text, let role):
            canvas.put(TextWidth.cutEnd(text, area.columns), role, column: area.column, row: row, on: .dialog)
        case .phrases(let phrases):
            var pen = area.column
            for (text, role) in phrases {
                let fittingText = TextWidth.cutEnd(text, max(0, area.endColumn - pen))
                pen += canvas.put(fittingText, role, column: pen, row: row, on: .dialog)
            }
        case .field(let label, let field, let isFocused, let width, let note):
            let labelWidth = max(Self.labelWidth, TextWidth.of(label))
            canvas.put(isFocused ? ">" : " ", .key, column: areaWithMark.column, row: row, on: .dialog)
            canvas.put(label, isFocused ? .key : .dialog, column: area.column, row: row, on: .dialog)
            let fieldWidth = min(note == nil ? .max : width, area.columns - labelWidth)
            canvas.put(
                field: field, column: area.column + labelWidth, row: row, width: fieldWidth, isFocused: isFocused)
            guard let note else { return }
            let noteColumn = area.column + labelWidth + fieldWidth + 1
            let text = TextWidth.cutEnd(note.text, max(0, area.endColumn - noteColumn))
            canvas.put(text, note.role, column: noteColumn, row: row, on: .dialog)
        case .choice(let label, let value, let isFocused, let isGrey):
            let mark = isFocused ? ">" : " "
            let text = "\(mark)\(label) \(value)"
            let style = Self.role(ofChoiceFocused: isFocused, isGrey: isGrey)
            canvas.put(
                text, style, column: areaWithMark.column, row: row, width: areaWithMark.columns,
                on: isFocused ? nil : .dialog)
        case .rest(let text, let indent, let isFocused, let isGrey):
            if isFocused { canvas.fill(areaWithMark, .focus) }
            let style = Self.role(ofChoiceFocused: isFocused, isGrey: isGrey)
            canvas.put(text, style, column: area.column + indent, row: row, on: isFocused ? nil : .dialog)
        case .buttons(let buttons):
            Self.drawButtons(buttons, in: area, &canvas)
        case .empty: break
        }
    }

    private static func role(ofChoiceFocused isFocused: Bool, isGrey: Bool) -> ThemeRole {
        if isFocused { return .focus }
        return isGrey ? .dim : .dialog
    }

    fileprivate var isText: Bool {
        switch self {
        case .text, .phrases: true
        case .field, .choice, .rest, .buttons, .empty: false
        }
    }

    private var isBlank: Bool { if case .empty = self { true } else { false } }
    private var isFocusedChoice: Bool { if case .choice(_, _, isFocused: true, _) = self { true } else { false } }

    /// Whether it is a choice, or a part of one.
    fileprivate var isChoice: Bool {
        switch self {
        case .choice, .rest: true
        case .text, .phrases, .field, .buttons, .empty: false
        }
    }
}

/// The name of the broker that a dialog affects, shown on the dialog's bottom border.
package struct DialogBadge {
    package let name: String
    package let role: ThemeRole?

    package init(_ name: String, role: ThemeRole?) {
        self.name = name
        self.role = role
    }
}

extension Canvas {
    /// A dialog has a border and a blank column on each side.
    private static let dialogBorderColumns = 4
    private static let dialogBorderRows = 2
    private static let minDialogWidth = 32
    private static let maxSentenceWidth = 64
    private static let maxConsequenceWidth = 90
    /// The rows that a long form needs. A third of the screen's other rows stay free above a form.
    private static let formRows = 22

    /// The maximum inner width of a dialog. It leaves one free column between the dialog and each edge of the screen.
    private var maxDialogWidth: Int { size.columns - Self.dialogBorderColumns - 2 }

    /// The width to which a dialog wraps its sentences.
    package var dialogWidth: Int { min(Self.maxSentenceWidth, maxDialogWidth) }

    /// The width to which a dialog wraps a list of consequences, so that most of them take one line.
    package var consequenceWidth: Int { min(Self.maxConsequenceWidth, maxDialogWidth) }

    /// Draws a dialog in the middle of the screen, as large as its lines need.
    ///
    /// - Parameter page: Which part of the text to show if it does not fit. The number wraps around. Nil if the dialog
    ///   has no keys for paging.
    package mutating func putDialog(_ title: String, _ lines: [DialogLine], badge: DialogBadge? = nil, page: Int? = nil)
    {
        let widestLine = lines.map(\.width).max() ?? 0
        let wantedWidth = max(widestLine, TextWidth.of(title) + Self.dialogBorderColumns, Self.minDialogWidth)
        putDialog(title, lines, width: wantedWidth, top: nil, badge: badge, page: page)
    }

    /// Draws a dialog whose top and width do not depend on its lines, so that the first lines never move.
    package mutating func putForm(_ title: String, _ lines: [DialogLine], width: Int, badge: DialogBadge?, page: Int) {
        let top = max(1, (size.rows - Self.formRows) / 3)
        putDialog(title, lines, width: width, top: top, badge: badge, page: page)
    }

    /// If `top` is nil, the dialog is in the middle of the screen.
    private mutating func putDialog(
        _ title: String, _ lines: [DialogLine], width: Int, top: Int?, badge: DialogBadge?, page: Int?
    ) {
        let innerWidth = min(width, maxDialogWidth)
        // A title that the border may truncate is repeated inside, because it may contain an object's name.
        let spacesAroundTitle = 2
        let wholeTitle: [DialogLine] =
            TextWidth.of(title) + spacesAroundTitle > innerWidth ? [.text(title, .title)] : []
        let lines = (wholeTitle + lines).flatMap { $0.wrapped(width: innerWidth) }
        // A dialog covers neither the header nor the footer.
        let headerRows = 1
        let footerRow = size.rows - 1
        let height = min(lines.count + Self.dialogBorderRows, footerRow - (top ?? headerRows))
        let boxWidth = innerWidth + Self.dialogBorderColumns
        let row = top ?? max(headerRows, (size.rows - height) / 2)
        let area = Rect(column: (size.columns - boxWidth) / 2, row: row, columns: boxWidth, rows: height)
        putBox(title, in: area, badge: badge)
        let (visibleLines, note) = DialogLine.page(page, of: lines, rows: height - Self.dialogBorderRows)
        let contentColumn = area.column + "│ ".count
        if let note { put(note, .warning, column: contentColumn, row: area.endRow - 1, on: .dialog) }
        for (offset, line) in visibleLines.enumerated() {
            let lineArea = Rect(column: contentColumn, row: area.row + 1 + offset, columns: innerWidth, rows: 1)
            line.draw(in: lineArea, &self)
        }
    }

    /// Dims the panel and draws an empty dialog. `hidden` is the number of lines that scrolling down would show.
    package mutating func putBox(_ title: String, in area: Rect, hidden: Int = 0, badge: DialogBadge? = nil) {
        // The header, the status message and the footer are not dimmed, because they still apply while a dialog is
        // open.
        let chrome = ChromeLayout(size)
        let aboveStatus = Rect(size).top(chrome.status)
        let tabsAndPanel = aboveStatus.below(chrome.tabs)
        restyle(tabsAndPanel, .border)
        let box = DialogBox(title: title, style: style(.dialog), titleStyle: style(.title, on: .dialog))
        draw { _ = box.draw(into: &$0, area: area) }
        let bottomRow = area.endRow - 1
        let noteColumn = area.column + "╰──".count
        if let badge { putDialogBadge(badge, inBorderOf: area) }
        if hidden > 0 { put(" \(hidden) more ", .key, column: noteColumn, row: bottomRow, on: .dialog) }
    }

    /// Writes the broker's name at the right of a dialog's bottom border.
    private mutating func putDialogBadge(_ badge: DialogBadge, inBorderOf area: Rect) {
        let row = area.endRow - 1
        // The shortest border around the name is "╰─ on NAME ─╯".
        let decorationWidth = "╰─ on ".count + " ─╯".count
        let maxNameWidth = max(1, area.columns - decorationWidth)
        let text = " on \(TextWidth.cutMiddle(badge.name, maxNameWidth)) "
        let column = area.endColumn - "─╯".count - TextWidth.of(text)
        if let role = badge.role {
            putBadge(text, role, column: column, row: row)
        } else {
            put(text, .title, column: column, row: row, on: .dialog)
        }
    }
}
