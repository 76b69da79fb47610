package import WarrenTerminal

/// Supplies the completions that Tab offers in a ``CommandPrompt``.
package protocol CommandCompleting {
    /// The possible completions of a line, in order.
    func completions(of line: String) -> [String]
    /// Whether the command with this name takes an argument. If so, completing its name also appends a space.
    func takesArgument(_ name: String) -> Bool
}

/// The command line that opens when the user presses `:`. Tab completes the text, and the up and down arrows recall
/// earlier commands.
package struct CommandPrompt: Hashable, Sendable {
    /// What a key press does to the prompt: it stays open, is cancelled, or submits its line to be run.
    package enum Outcome: Hashable { case stays, cancelled, run(String) }

    /// The completions that Tab cycles through.
    package struct Cycle: Hashable, Sendable {
        package var options: [String]
        /// The index of the option that the prompt currently shows.
        package var place: Int
    }

    /// A line of the history that is being shown.
    private struct Recall: Hashable, Sendable {
        /// The index of the line in the history.
        var place: Int
        /// What the user had typed before recalling it.
        var draft: String
    }

    package private(set) var field = TextField()
    /// Nil unless the user is cycling through completions with Tab.
    package private(set) var cycle: Cycle?
    private var recall: Recall?
    private let history: [String]

    package init(history: CommandHistory = CommandHistory()) { self.history = history.lines }

    /// Edits, completes or recalls the line for a key press, and returns what happens to the prompt.
    package mutating func press(_ key: Key, candidates: some CommandCompleting) -> Outcome {
        switch key {
        case .escape, .control("c"): return .cancelled
        case .backspace where field.text.isEmpty: return .cancelled
        case .enter: return .run(field.text)
        case .tab: complete(candidates, step: 1)
        case .backTab: complete(candidates, step: -1)
        case .up: recall(step: -1)
        case .down: recall(step: 1)
        default:
            cycle = nil
            recall = nil
            field.handle(key)
        }
        return .stays
    }

    /// Inserts a pasted text; this never runs a command.
    package mutating func paste(_ text: String) {
        cycle = nil
        recall = nil
        field.insert(text)
    }

    /// Completes the line. While cycling through completions, it shows the next one (`step` is 1) or the previous one
    /// (`step` is -1).
    private mutating func complete(_ candidates: some CommandCompleting, step: Int) {
        if let cycle {
            let nextIndex = (cycle.place + step + cycle.options.count) % cycle.options.count
            return showOption(at: nextIndex, of: cycle.options)
        }
        let options = candidates.completions(of: field.text)
        guard let first = options.first else { return }
        recall = nil
        // Complete as a shell does: take a unique match, else extend to the common prefix, else start cycling.
        let sharedPrefix = options.dropFirst().reduce(first) { $0.commonPrefix(with: $1) }
        if options.count == 1 {
            field = TextField(text: candidates.takesArgument(first) ? first + " " : first)
        } else if sharedPrefix.count > field.text.count {
            field = TextField(text: sharedPrefix)
        } else {
            showOption(at: step > 0 ? 0 : options.count - 1, of: options)
        }
    }

    /// Puts one of several completions into the line, and remembers it so that Tab continues from there.
    private mutating func showOption(at place: Int, of options: [String]) {
        cycle = Cycle(options: options, place: place)
        field = TextField(text: options[place])
    }

    /// Shows the previous line of the history (`step` is -1) or the next one (`step` is 1). Going past the newest line
    /// restores what the user had typed.
    private mutating func recall(step: Int) {
        cycle = nil
        // The index after the newest line of the history stands for the user's draft.
        let current = recall ?? Recall(place: history.count, draft: field.text)
        let place = current.place + step
        guard place >= 0, place <= history.count else { return }
        if place == history.count {
            recall = nil
            field = TextField(text: current.draft)
        } else {
            recall = Recall(place: place, draft: current.draft)
            field = TextField(text: history[place])
        }
    }
}

extension String {
    fileprivate func commonPrefix(with other: String) -> String {
        String(zip(self, other).prefix { own, theirs in own == theirs }.map { own, _ in own })
    }
}
