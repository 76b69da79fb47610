import WarrenBasics
import WarrenConfig
import WarrenDiagnosis
import WarrenManagementModel
import WarrenReports

/// A notification about problems that appeared together, in the form that is passed to the user's notification command.
/// Its text contains no control characters.
struct Notice: Hashable, Sendable {
    private static let maxLines = 50
    private static let maxLineLength = 300

    /// The contexts that have the problems.
    let contexts: [String]
    /// The number of problems, including those beyond the limit of ``lines``.
    let count: Int
    /// One line for each of the worst problems, prefixed with the name of its context.
    let lines: [String]

    /// The worst problem, and how many more there are.
    var summary: String { lines[0] + Figures.andMore(count - 1, before: " (", after: ")") }

    /// Nil without problems. `currentContext` names the context on the screen.
    init?(_ problems: [Bell.Call], on currentContext: String) {
        guard !problems.isEmpty else { return nil }
        contexts = Set(problems.map { $0.context ?? currentContext }).sorted()
        count = problems.count
        lines = problems.prefix(Self.maxLines).map { call in
            let sentences = call.line.problems.prefix(2).map(\.sentence).joined(separator: " ")
            let line = "\(call.context ?? currentContext): \(sentences)"
            return String(line.visible.unicodeScalars.prefix(Self.maxLineLength))
        }
    }

    /// The user's notification command, with the problems in its environment and on its standard input; nil if no
    /// command is configured. Names from the broker are never passed as arguments.
    func command(_ notify: Notify) -> UserCommand? {
        guard !notify.command.isEmpty else { return nil }
        let rest = count > lines.count ? [Figures.andMore(count - lines.count, before: "")] : []
        var command = UserCommand(words: notify.command, limit: notify.timeout, isOutputKept: false)
        // Keep secrets from the command. A nil value removes the variable from its environment.
        for name in notify.secretVariables { command.variables.updateValue(nil, forKey: name) }
        command.input = (lines + rest).joined(separator: "\n") + "\n"
        command.variables["WARREN_SUMMARY"] = summary
        command.variables["WARREN_PROBLEMS"] = "\(count)"
        command.variables["WARREN_CONTEXTS"] = contexts.joined(separator: " ")
        return command
    }
}
