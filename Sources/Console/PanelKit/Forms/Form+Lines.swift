import WarrenBasics
import WarrenChanges
package import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenMonitor
import WarrenTerminal

extension Form {
    /// How many lines of a long text are shown at a time.
    private static let maxFieldLines = 6
    /// How many lines of a long text are shown above the line with the cursor, if the text allows it.
    private static let linesAboveCursor = 2

    /// The columns for the note of an annotated field, and the most for its old value.
    private static let noteWidth = 28
    private static let maxOldValueWidth = 11

    /// The keys that work in the focused field or button.
    package var hints: [KeyHint] {
        let editHints: [KeyHint] =
            switch focused?.value {
            case .choice, .flag: [("space", "change")]
            default: focused?.names == nil ? [] : [("→", "complete")]
            }
        let enterLabel = focus == cancel ? "cancel" : verb
        let selectionHints: [KeyHint] = focused?.isSelected == true ? [("end", "keep and edit")] : []
        return [("esc", "cancel"), ("tab", "next"), ("enter", enterLabel)] + editHints + selectionHints
    }

    /// The form's lines for a dialog of the given width. The fields come first, so that they stay in place while the
    /// errors and the `preview` change.
    package func lines(_ monitor: MonitorState, preview: [DialogLine] = [], width: Int) -> [DialogLine] {
        let widestLabel = fields.map { TextWidth.of($0.label) }.max() ?? 0
        let labelWidth = max(DialogLine.labelWidth, widestLabel + 1)
        let annotations = annotate(fields)
        var lines = fields.enumerated().flatMap { index, field in
            guard let annotation = annotations[field.key] else {
                return self.lines(of: field, isFocused: index == focus, labelWidth: labelWidth, width: width)
            }
            return [line(of: field, annotation, isFocused: index == focus, labelWidth: labelWidth, width: width)]
        }
        let problem = problem
        // An error is shown only once the user has tried to submit the form.
        lines += notes(wasTried ? problem : nil, monitor, width: width)
        let outcome = warningLines(width: width) + preview
        if !outcome.isEmpty { lines += [.empty] + outcome + [.empty] }
        lines.append(
            .buttons([
                ("Cancel", isFocused: focus == cancel, isEnabled: true),
                (verb, isFocused: focus == submit, isEnabled: problem == nil),
            ]))
        return lines
    }

    /// The broker's reason for rejecting the form, or else the form's own warning.
    private func warningLines(width: Int) -> [DialogLine] {
        if let refusal { return TextWidth.wrap(refusal.capitalizedFirst, width).map { .text($0, .critical) } }
        return warning.map { DialogLine.wrap($0, after: [Impact.Severity.risk.sign], width) } ?? []
    }

    /// The lines of one field. Only a text with several lines takes more than one.
    private func lines(of field: Field, isFocused: Bool, labelWidth: Int, width: Int) -> [DialogLine] {
        // Pad the label to one column less, because a space is added after it.
        let label = TextWidth.padRight(field.label, labelWidth - 1)
        switch field.value {
        case .text(let text):
            let (textLines, cursorLineIndex) = (field.isSecret ? text.masked : text).lines
            // A long text shows only the lines around the cursor.
            let maxFirstIndex = textLines.count - Self.maxFieldLines
            let firstIndex = max(0, min(cursorLineIndex - Self.linesAboveCursor, maxFirstIndex))
            let visibleLines = textLines.enumerated().dropFirst(firstIndex).prefix(Self.maxFieldLines)
            return visibleLines.map { index, line in
                // The first visible line starts with the label, and the others start with their line numbers.
                let margin = index == firstIndex ? label : TextWidth.padLeft("\(index + 1)", labelWidth - 1)
                let hasCursor = isFocused && index == cursorLineIndex
                return .field(margin + " ", line, isFocused: hasCursor, width: width - labelWidth)
            }
        case .choice: return [.choice(label, "‹ \(field.text) ›", isFocused: isFocused)]
        case .flag(let isOn): return [.choice(label, DialogLine.check(isOn), isFocused: isFocused)]
        }
    }

    /// A line such as "max length  50,000 → 100,000  by policy, at once".
    private func line(of field: Field, _ annotation: Annotation, isFocused: Bool, labelWidth: Int, width: Int)
        -> DialogLine
    {
        let oldValue = annotation.oldValue.map { TextWidth.cutEnd($0, Self.maxOldValueWidth) + " → " } ?? ""
        let valueWidth = max(1, width - labelWidth - Self.noteWidth - 1)
        guard case .text(let text) = field.value else {
            // A choice shows all of its value, so it has no room for the old one.
            let value = TextWidth.padRight("‹ \(field.text) ›", max(valueWidth, TextWidth.of(field.text) + 4))
            let rest = TextWidth.cutEnd("\(value) \(annotation.note)", width - labelWidth)
            return .choice(TextWidth.padRight(field.label, labelWidth - 1), rest, isFocused: isFocused)
        }
        return .field(
            TextWidth.padRight(field.label, labelWidth) + oldValue, text, isFocused: isFocused,
            width: max(1, valueWidth - TextWidth.of(oldValue)),
            note: (annotation.note, annotation.oldValue == nil ? .dim : .key))
    }

    /// The lines under the fields: the error or else the hint of the focused field, and its completions.
    private func notes(_ problem: Problem?, _ monitor: MonitorState, width: Int) -> [DialogLine] {
        var lines: [DialogLine] = []
        if let problem {
            lines = TextWidth.wrap("! " + problem.text, width).map { .text($0, .critical) }
        } else if let hint = focused?.note {
            lines = TextWidth.wrap(hint, width).map { .text($0, .dim) }
        }
        let completions = completions(monitor)
        let isAlreadyComplete = completions == [focused?.text]
        if !completions.isEmpty, !isAlreadyComplete {
            // There may be thousands of completions, and no more than `width` of them can be visible.
            let completionLine = "→ " + completions.prefix(width).joined(separator: "  ")
            lines.append(.text(TextWidth.cutEnd(completionLine, width), .key))
        }
        // Pad to the height of the tallest notes of any field, so that the dialog keeps its size when the focus moves.
        let paddingCount = max(0, tallestNotesHeight(width: width) - lines.count)
        return [.empty] + lines + Array(repeating: .empty, count: paddingCount)
    }

    /// The number of lines that a field's hint and completions take, for the field that needs the most.
    private func tallestNotesHeight(width: Int) -> Int {
        let noteHeights = fields.map { field in
            let hintLineCount = field.hint.map { TextWidth.wrap($0, width).count } ?? 0
            let hasCompletions = field.names != nil
            let completionLineCount = hasCompletions ? 1 : 0
            return hintLineCount + completionLineCount
        }
        return noteHeights.max() ?? 0
    }
}
