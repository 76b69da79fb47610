import WarrenManagementModel
import WarrenPanelKit
import WarrenReports

/// A command that was typed after `:`.
enum Command: Hashable, Sendable {
    /// An action that was typed without an argument, such as `:help`.
    case action(Action)
    /// An action on the object with this name, such as `:purge orders`. It works in every panel.
    case on(Action, name: String)
    /// List only what is in a vhost.
    case vhost(String)
    case context(String)
    case theme(String)
    /// Set the refresh interval, as in `:refresh 5`.
    case interval(Duration)
    /// Unlock the endpoint with this name, so that changes are allowed for a limited time.
    case unlock(String)
    /// Show the guided tour, or hide it.
    case tour(Bool)
    /// Inject a fault into a node or a link, or repair it.
    case fault(Fault)
    /// Show the state at a time of day, in seconds since midnight.
    case goto(Int)
    /// Quit without asking for confirmation.
    case quitNow
}

/// Explains in full sentences why a line is not a valid command, and what would be valid.
struct CommandError: Error, Hashable, Sendable, CustomStringConvertible {
    var description: String

    init(_ description: String) { self.description = description }
}

extension Command {
    /// Parses a typed line, with or without its leading colon; `nil` for an empty line. A command may be abbreviated to
    /// any unambiguous prefix. The rest of the line, including any spaces in it, is the argument.
    static func parse(_ line: String) throws(CommandError) -> Command? {
        let text = line.drop { $0.isWhitespace || $0 == ":" }
        let name = text.prefix { !$0.isWhitespace }
        if name.isEmpty { return nil }
        let rest = text.dropFirst(name.count).drop(while: \.isWhitespace)
        // Trim the trailing whitespace.
        let argument = String(rest.reversed().drop(while: \.isWhitespace).reversed())
        // As in vi, `:q!` quits without asking.
        if name == "q!", argument.isEmpty { return .quitNow }
        // A time by itself is short for `:goto`.
        if argument.isEmpty, let seconds = LocalClock.secondsOfDay(String(name)) { return .goto(seconds) }
        let entry = try CommandTable.entry(named: String(name))
        let action = Action.named(entry.name)
        if argument.isEmpty {
            if let action { return .action(action) }
            // `:context` without a name lists the contexts.
            if entry.argument == .context { return .action(.show(.contexts)) }
            throw CommandError(":\(entry.name) requires \(entry.argument?.words ?? "an argument").")
        }
        guard let argumentKind = entry.argument else { throw CommandError(":\(entry.name) takes no argument.") }
        if case .object = argumentKind, let action { return .on(action, name: argument) }
        if let command = Command(named: entry.name, argument: argument) { return command }
        throw CommandError(":\(entry.name) takes \(argumentKind.words), not \(argument).")
    }

    /// Parses the argument of the command called `name`; nil if it is not a valid argument for that command.
    private init?(named name: String, argument: String) {
        switch name {
        case "vhost": self = .vhost(argument)
        case "context": self = .context(argument)
        case "theme": self = .theme(argument)
        case "unlock": self = .unlock(argument)
        case "fault":
            guard let fault = Fault(words: argument) else { return nil }
            self = .fault(fault)
        case "goto":
            guard let seconds = LocalClock.secondsOfDay(argument) else { return nil }
            self = .goto(seconds)
        case "tour":
            guard ["on", "off"].contains(argument) else { return nil }
            self = .tour(argument == "on")
        case "refresh":
            guard let interval = Self.refreshInterval(argument) else { return nil }
            self = .interval(interval)
        default: return nil
        }
    }

    /// Parses seconds from 0.5 to 60, such as "2" or "1.5s".
    private static func refreshInterval(_ argument: String) -> Duration? {
        let digits = argument.hasSuffix("s") ? argument.dropLast() : argument[...]
        let isPlainDecimal = digits.utf8.allSatisfy { "0123456789.".utf8.contains($0) }
        guard isPlainDecimal, let seconds = Double(digits), (0.5...60).contains(seconds) else { return nil }
        return .milliseconds(Int((seconds * 1000).rounded()))
    }
}
