import WarrenBasics
import WarrenConsoleKit
import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal

/// The prompt for typing a message filter, shown in place of the footer. The list is updated after each key.
struct MessageFilterPrompt: PanelDialog {
    /// The filter that Escape brings back.
    private let originalFilter: MessageSelection
    /// The messages that were marked when the prompt opened. A filter unmarks the messages that it hides, so the marks
    /// are restored from here whenever the half-typed filter changes.
    private let marks: Set<Int>
    private var field: TextField

    let hints: [KeyHint] = []

    init(_ log: MessageLog) {
        originalFilter = log.filter
        marks = log.marks
        field = TextField(text: log.filter.text)
    }

    private var parsedFilter: Result<MessageSelection, Form.Problem> {
        Result { () throws(Form.Problem) in try Form.selection(field.text, field: .selection) }
    }

    func handle(_ key: Key, _ state: any PanelContext) -> [PanelEffect] {
        switch key {
        case .escape, .control("c"): return [.dialog(nil), show(originalFilter)]
        case .enter:
            guard let filter = try? parsedFilter.get() else { return [] }
            // Search a stream or a file again from its start only on Enter. Doing so after every key would be too slow.
            return [.dialog(nil)] + state.filterMessages(filter, after: originalFilter)
        default:
            var prompt = self
            if key == .tab, let correction = state.feed?.log.missingFields.correction {
                prompt.field = TextField(text: correction)
            } else {
                prompt.field.handle(key)
            }
            // While the text is not a valid filter, the list keeps the last valid one.
            guard let filter = try? prompt.parsedFilter.get() else { return [.dialog(prompt)] }
            return [.dialog(prompt), show(filter)]
        }
    }

    /// Applies a filter to the loaded messages, and restores the marks of those that it lists.
    private func show(_ filter: MessageSelection) -> PanelEffect {
        MessagesPanel.change { if $0.feed?.log.filter != filter { $0.feed?.log.setFilter(filter, marks: marks) } }
    }

    mutating func paste(_ line: String) { field.insert(line) }

    /// The filter's error, or the field that it probably means, or else a hint on the syntax.
    private func help(_ state: any PanelContext) -> Phrase {
        if case .failure(let problem) = parsedFilter { return (problem.text, .critical) }
        let missingFields = state.feed?.log.missingFields
        guard let complaint = missingFields?.complaint, let correction = missingFields?.correction else {
            return (MessageSelection.hint, .dim)
        }
        return ("\(complaint.capitalizedFirst), but the bodies do. Tab changes the filter to \(correction)", .warning)
    }

    /// Draws the prompt in the last row, and the help above it.
    func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        let promptRow = canvas.size.rows - 1
        canvas.putPrompt("/", field, row: promptRow)
        let help = help(state)
        let margin = 1
        let lines = TextWidth.wrap(help.text, canvas.size.columns - 2 * margin, limit: 3)
        for (row, line) in zip((promptRow - lines.count)..., lines) {
            canvas.fill(Rect(column: 0, row: row, columns: canvas.size.columns, rows: 1), .text)
            canvas.put(line, help.role, column: margin, row: row)
        }
    }
}
