package import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

/// The command line covers the footer, and its completions are shown above it.
extension CommandPrompt: ConsoleDialog {
    package var hints: [KeyHint] { [] }

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        var next = self
        switch next.press(key, candidates: state.commandCandidates) {
        case .stays: state.dialog = next
        case .cancelled: state.closeDialog()
        case .run(let line): return state.closeDialog { $0.run(line: line) }
        }
        return []
    }

    /// Draws the prompt, and one of three things above it: why the typed command cannot run now, its completions, or
    /// what it does.
    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        let layout = ChromeLayout(canvas.size)
        canvas.putPrompt(":", field, row: layout.footer)
        canvas.fill(Rect(column: 0, row: layout.status, columns: canvas.size.columns, rows: 1), .text)
        let options = cycle?.options ?? state.commandCandidates.completions(of: field.text)
        let offersOtherText = options.count > 1 || options.contains { $0 != field.text }
        let isCyclingThroughCompletions = cycle != nil
        if !isCyclingThroughCompletions, let reason = refusal(of: field.text, state) {
            canvas.put(TextWidth.cutEnd(reason, canvas.size.columns - 2), .dim, column: 1, row: layout.status)
        } else if offersOtherText {
            drawOptions(options, current: cycle?.place, row: layout.status, &canvas)
        } else if let meaning = meaning(of: field.text) {
            Footnote(meaning, .dim).draw(row: layout.status, &canvas)
        }
    }

    /// Why the typed command cannot be done here; `nil` if it can.
    private func refusal(of line: String, _ state: ConsoleState) -> String? {
        guard let action = Action.named(line), state.keyScope.offers(action) else { return nil }
        return state.refusal(of: action).map { "not now: \($0)" }
    }

    /// What the typed command does, and which argument it takes.
    private func meaning(of line: String) -> String? {
        let name = line.prefix { !$0.isWhitespace }
        guard !name.isEmpty, let entry = try? CommandTable.entry(named: String(name)) else { return nil }
        guard let argument = entry.argument else { return entry.meaning }
        if case .object = argument { return "\(entry.meaning); takes \(argument.words)" }
        return "\(entry.meaning): \(argument.words)"
    }

    /// Shortens a completion for the list above the prompt. If it has an argument, the command's name is left out,
    /// because all completions then share that name.
    private static func shortOption(_ option: String) -> String {
        let maxOptionWidth = 24
        let name = option.prefix { !$0.isWhitespace }
        let hasArgument = name.count < option.count
        return TextWidth.cutMiddle(option.dropFirst(hasArgument ? name.count + 1 : 0), maxOptionWidth)
    }

    /// Draws as many options as fit, so that the current one is visible.
    private func drawOptions(_ options: [String], current: Int?, row: Int, _ canvas: inout Canvas) {
        let gap = 2
        let margin = 1
        let labels = options.map(Self.shortOption)
        let availableWidth = canvas.size.columns - 2 * margin
        var firstVisible = 0
        func width(_ range: ClosedRange<Int>) -> Int {
            let textWidth = labels[range].reduce(0) { $0 + TextWidth.of($1) }
            return textWidth + gap * (range.count - 1)
        }
        if let current {
            while firstVisible < current, width(firstVisible...current) > availableWidth { firstVisible += 1 }
        }
        var column = margin
        for (index, label) in labels.enumerated().dropFirst(firstVisible) {
            guard column + TextWidth.of(label) <= canvas.size.columns - margin else { break }
            column += canvas.put(label, index == current ? .key : .dim, column: column, row: row) + gap
        }
    }
}
