import ArgumentParser

/// Adjustments to the `--help` text that ArgumentParser generates for a command: its examples, and which options it
/// shows.
struct HelpPage {
    /// The examples. Each key is a complete command line, and its value says what that command does.
    let examples: KeyValuePairs<String, String>
    /// Options from a shared option group that have no effect on this command. They are hidden from its help, but still
    /// accepted so that existing scripts keep working.
    var unusedOptions: [String] = []
    /// Options that the command takes from a shared option group whose other options it refuses. The parser hides such
    /// a group as a whole, so their descriptions are copied from the console's help.
    var addedOptions: [String] = []

    /// Option names for ``unusedOptions``. Commands list them if they do not connect over AMQP, or read no metrics.
    static let amqp = "--amqp"
    static let metrics = "--metrics"

    /// What the parser appends to the name of a group of subcommands. Only `warren` itself has such groups.
    private static let groupSuffix = " SUBCOMMANDS:"

    /// Adds the examples to a help text from the parser, and adjusts its options. Any other text is returned unchanged.
    static func complete(_ text: String) -> String {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        guard let usage = lines.first(where: { $0.hasPrefix("USAGE: warren ") }), text.hasPrefix("OVERVIEW:") else {
            return text
        }
        let isTopPage = lines.contains { $0.hasSuffix(groupSuffix) }
        if isTopPage { return completeTopPage(lines).joined(separator: "\n") }
        var command: any ParsableCommand.Type = WarrenCommand.self
        // Find the command that this help is for. Its path of subcommands follows the two words "USAGE: warren".
        for word in usage.split(separator: " ").dropFirst(2) {
            guard let child = command.configuration.subcommands.first(where: { $0.name == word }) else { break }
            command = child
        }
        guard let page = (command as? any Subcommand.Type)?.helpPage else { return text }
        return (page.exampleLines + [""] + page.adjustingOptions(in: lines)).joined(separator: "\n")
    }

    private var exampleLines: [String] {
        var lines = [examples.count == 1 ? "EXAMPLE:" : "EXAMPLES:"]
        for (command, explanation) in examples { lines += ["  # \(explanation)", "  \(command)"] }
        return lines
    }

    /// Removes the ``unusedOptions`` from a help text, and inserts the ``addedOptions`` before those of the log.
    private func adjustingOptions(in lines: [String]) -> [String] {
        let unusedLines = Set(Self.indices(of: unusedOptions, in: lines))
        var adjusted: [String] = []
        for (index, line) in lines.enumerated() where !unusedLines.contains(index) {
            if Self.begins(line, option: "--log-file") { adjusted += Self.consoleLines(for: addedOptions) }
            adjusted.append(line)
        }
        return adjusted
    }

    /// Completes `warren --help`, which is also the help of the console. Of the many options for Warren's own broker,
    /// it shows only the usual two.
    private static func completeTopPage(_ lines: [String]) -> [String] {
        var completed: [String] = []
        for line in lines {
            if begins(line, option: "--amqp") { completed += consoleLines(for: ["--broker-log"]) }
            if line == "OPTIONS:" {
                completed.append("WITHOUT AN ADDRESS (see 'warren serve --help' for more):")
                completed += consoleLines(for: ["--data", "--ephemeral"])
                completed.append("")
            }
            if line.hasSuffix(groupSuffix) {
                completed.append(String(line.dropLast(groupSuffix.count)) + ":")
            } else {
                completed.append(line)
            }
        }
        return completed
    }

    /// The lines of the console's help that describe these options.
    private static func consoleLines(for options: [String]) -> [String] {
        guard !options.isEmpty else { return [] }
        let text = WarrenCommand.helpMessage(for: ConsoleCommand.self, includeHidden: false)
        let lines = text.split(separator: "\n").map { String($0) }
        return indices(of: options, in: lines).map { lines[$0] }
    }

    /// Finds the lines that describe these options. An option's first line is indented by two spaces, and its
    /// continuation lines by more.
    private static func indices(of options: [String], in lines: [String]) -> [Int] {
        var found: [Int] = []
        var isInOption = false
        for (index, line) in lines.enumerated() {
            let isContinuation = line.hasPrefix("   ")
            if !isContinuation { isInOption = options.contains { begins(line, option: $0) } }
            if isInOption { found.append(index) }
        }
        return found
    }

    /// Whether the line is the first one that describes the option.
    private static func begins(_ line: String, option: String) -> Bool {
        // The trailing space keeps "--amqp" from matching "--amqp-port".
        (line + " ").hasPrefix("  \(option) ")
    }
}

/// A subcommand of `warren`, at any depth. Each one supplies the examples for its `--help`.
protocol Subcommand: ParsableCommand {
    static var helpPage: HelpPage { get }
}
