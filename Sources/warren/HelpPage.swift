import ArgumentParser

/// Adjustments to the `--help` text that ArgumentParser generates for a command: examples to add and options to hide.
struct HelpPage {
    /// The examples. Each key is a complete command line, and its value says what that command does.
    let examples: KeyValuePairs<String, String>
    /// Options from a shared option group that have no effect on this command. They are hidden from its help, but still
    /// accepted so that existing scripts keep working.
    var unusedOptions: [String] = []

    /// Option names for ``unusedOptions``. Commands list them if they do not connect over AMQP, or read no metrics.
    static let amqp = "--amqp"
    static let metrics = "--metrics"

    /// Adds the examples to a help text from the parser, and removes the unused options. Any other text is returned
    /// unchanged.
    static func complete(_ text: String) -> String {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        guard let usage = lines.first(where: { $0.hasPrefix("USAGE: warren ") }), text.hasPrefix("OVERVIEW:") else {
            return text
        }
        var command: any ParsableCommand.Type = WarrenCommand.self
        // Find the command that this help is for. Its path of subcommands follows the two words "USAGE: warren".
        for word in usage.split(separator: " ").dropFirst(2) {
            guard let child = command.configuration.subcommands.first(where: { $0.name == word }) else { break }
            command = child
        }
        guard let page = (command as? any Subcommand.Type)?.helpPage else { return text }
        return (page.exampleLines + [""] + page.droppingUnusedOptions(from: lines)).joined(separator: "\n")
    }

    private var exampleLines: [String] {
        var lines = [examples.count == 1 ? "EXAMPLE:" : "EXAMPLES:"]
        for (command, explanation) in examples { lines += ["  # \(explanation)", "  \(command)"] }
        return lines
    }

    /// Removes the ``unusedOptions`` from a help text. An option's first line is indented by two spaces, and its
    /// continuation lines by more.
    private func droppingUnusedOptions(from lines: [String]) -> [String] {
        var isDropping = false
        return lines.filter { line in
            let isContinuation = line.hasPrefix("   ")
            if !isContinuation {
                // The trailing space keeps "--amqp" from matching "--amqp-port".
                isDropping = unusedOptions.contains { option in (line + " ").hasPrefix("  \(option) ") }
            }
            return !isDropping
        }
    }
}

/// A subcommand of `warren`, at any depth. Each one supplies the examples for its `--help`.
protocol Subcommand: ParsableCommand {
    static var helpPage: HelpPage { get }
}
