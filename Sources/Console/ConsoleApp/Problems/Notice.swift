import Foundation
import WarrenBasics
import WarrenConfig
import WarrenDiagnosis
import WarrenManagementModel
import WarrenRecording
import WarrenReports

/// A notification about problems that appeared together, in the form that is passed to the user's notification command.
/// Its text contains no control characters.
struct Notice: Hashable, Sendable {
    /// The raw values are those of `WARREN_EVENT`.
    enum Kind: String {
        case problem, ended
        /// The broker cannot be checked, or can be again.
        case unknown, known
    }

    private static let maxLines = 50
    private static let maxLineLength = 300

    let kind: Kind
    /// The contexts that have the problems.
    let contexts: [String]
    /// The number of problems, including those beyond the limit of ``lines``.
    let count: Int
    /// One line for each of the worst problems, prefixed with the name of its context.
    let lines: [String]

    /// The worst problem, and how many more there are.
    var summary: String { lines[0] + Figures.andMore(count - 1, before: " (", after: ")") }

    /// Nil without problems. `currentContext` names the context on the screen, and `hasSeveralVhosts` is about that.
    init?(_ problems: [Bell.Call], on currentContext: String, hasSeveralVhosts: Bool = false) {
        guard !problems.isEmpty else { return nil }
        kind = .problem
        contexts = Set(problems.map { $0.context ?? currentContext }).sorted()
        count = problems.count
        lines = problems.prefix(Self.maxLines).map { call in
            let line = call.line
            let namesVhost = line.problem.subject.vhost != "/" || (hasSeveralVhosts && call.context == nil)
            let worstEffect = line.effects.first { $0.severity == line.severity } ?? line.effects.first
            let sentences = [line.problem.sentence(namingVhost: namesVhost), worstEffect?.sentence].compactMap { $0 }
            return Self.line(sentences.joined(separator: " "), on: call.context ?? currentContext)
        }
    }

    /// `texts` must not be empty.
    init(_ kind: Kind, _ texts: [String], on context: String) {
        self.kind = kind
        contexts = [context]
        count = texts.count
        lines = texts.prefix(Self.maxLines).map { Self.line($0, on: context) }
    }

    private static func line(_ text: String, on context: String) -> String {
        String("\(context): \(text)".visible.unicodeScalars.prefix(maxLineLength))
    }

    var isGoodNews: Bool { kind == .ended || kind == .known }

    /// The event that says so if the verdict has stayed unknown. Problems have events of their own.
    func event(at time: Double) -> LoggedEvent? {
        guard kind == .unknown || kind == .known else { return nil }
        let text = String(lines[0].trimmingPrefix(contexts[0] + ": "))
        return LoggedEvent(
            time: time, kind: .console, level: isGoodNews ? .good : .warning, subject: "broker", text: text)
    }

    /// The user's notification command, with the problems in its environment and on its standard input; nil if no
    /// command is configured. Names from the broker are never passed as arguments.
    func command(_ notify: Notify) -> UserCommand? {
        guard !notify.command.isEmpty else { return nil }
        let rest = count > lines.count ? [Figures.andMore(count - lines.count, before: "")] : []
        var command = UserCommand(words: notify.command, limit: notify.timeout, isOutputKept: false)
        command.variables = notify.changesHidingSecrets(in: ProcessInfo.processInfo.environment)
        command.input = Array(((lines + rest).joined(separator: "\n") + "\n").utf8)
        command.variables["WARREN_EVENT"] = kind.rawValue
        command.variables["WARREN_SUMMARY"] = summary
        command.variables["WARREN_PROBLEMS"] = "\(kind == .problem ? count : 0)"
        command.variables["WARREN_CONTEXTS"] = contexts.joined(separator: " ")
        return command
    }
}
