import ArgumentParser
import CWarrenMalloc
import Foundation
import WarrenBasics
import WarrenPOSIX
import WarrenReports
import WarrenTerminal

/// The start of the program: parses and runs the command, and turns an error into a message and an exit code.
@main
enum Main {
    static func main() {
        let parsedCommand: any ParsableCommand
        do {
            try WarrenCommand.checkSubcommands(in: CommandLine.arguments.dropFirst())
            parsedCommand = try parse()
            try (parsedCommand as? any LoggingCommand)?.startLog()
        } catch {
            end(with: error)
        }
        let opensScreen = parsedCommand is any ConsoleHost && Screen.isAvailable
        // Block the signals before any thread starts, so that only the screen receives them.
        if opensScreen { Screen.blockSignals() }
        if opensScreen || parsedCommand is WatchCommand { keepMemorySmall() }
        let command = SendableCommand(parsedCommand)
        let commandEnded = DispatchSemaphore(value: 0)
        Task.detached {
            await run(command.value)
            commandEnded.signal()
        }
        // `dispatchMain` would unblock all signals on this thread, so they would be delivered here or to the handlers
        // of curses, and never reach the screen. With a screen, this thread therefore only waits, with signals blocked.
        if opensScreen { commandEnded.wait() } else { runDispatchMain(until: commandEnded) }
    }

    /// The subcommand whose names begin the command line, and the words after them. Nil for the console, and for a
    /// group of commands.
    private static var namedSubcommand: (type: any ParsableCommand.Type, arguments: [String])? {
        var command: any ParsableCommand.Type = WarrenCommand.self
        var arguments = CommandLine.arguments.dropFirst()
        while let child = command.configuration.subcommands.first(where: { $0.name == arguments.first }) {
            command = child
            arguments.removeFirst()
        }
        guard command.configuration.subcommands.isEmpty, command != ConsoleCommand.self else { return nil }
        return (command, Array(arguments))
    }

    /// Parses the command line. A subcommand that is named first parses it alone, which is much quicker than to go
    /// through all commands. Help and the version need the whole tree.
    private static func parse() throws -> any ParsableCommand {
        guard let (command, arguments) = namedSubcommand else { return try parseWholeLine() }
        let ownResult = Result { try command.parseAsRoot(arguments) }
        if case .success(let parsed) = ownResult, type(of: parsed) == command { return parsed }
        do {
            return try parseWholeLine()
        } catch {
            // `WarrenCommand` shares many options, and would answer a mistake in one of them with its own usage.
            guard isMistake(error), case .failure(let ownError) = ownResult, isMistake(ownError) else { throw error }
            throw usageFailure(command.message(for: ownError), of: command)
        }
    }

    private static func isMistake(_ error: any Error) -> Bool {
        WarrenCommand.exitCode(for: error) == .validationFailure
    }

    private static func usageFailure(_ reason: String, of command: any ParsableCommand.Type) -> Failure {
        let path = subcommandPath(to: command, below: WarrenCommand.self) ?? []
        return Failure("\(reason)\nSee 'warren \(path.joined(separator: " ")) --help'.", .usage)
    }

    private static func parseWholeLine() throws -> any ParsableCommand {
        let command = try WarrenCommand.parseAsRoot()
        try refuseForeignOptions(of: type(of: command))
        return command
    }

    /// Throws if the command line has an option that the subcommand does not take.
    ///
    /// The parser assigns the console's options to `WarrenCommand` wherever they appear, so a subcommand that lacks
    /// them would silently ignore them. To catch that, the subcommand parses the arguments again on its own.
    private static func refuseForeignOptions(of command: any ParsableCommand.Type) throws {
        guard command != ConsoleCommand.self else { return }
        guard let path = subcommandPath(to: command, below: WarrenCommand.self), !path.isEmpty else { return }
        // It may be unclear which words name the subcommand, so it is enough if one reading of the line parses.
        let candidates = possibleArguments(without: path)
        var refusal = ""
        for arguments in candidates {
            do {
                _ = try command.parseAsRoot(arguments)
                return
            } catch {
                refusal = command.message(for: error)
            }
        }
        throw usageFailure(refusal, of: command)
    }

    /// The command line without the subcommand's names. The same word may also be an option's value, so there is
    /// one result for each occurrence that could be removed.
    private static func possibleArguments(without names: [String]) -> [[String]] {
        var candidates = [Array(CommandLine.arguments.dropFirst())]
        for name in names {
            var shorterCandidates: [[String]] = []
            for arguments in candidates {
                for index in arguments.indices where arguments[index] == name {
                    var remainingArguments = arguments
                    remainingArguments.remove(at: index)
                    shorterCandidates.append(remainingArguments)
                }
            }
            candidates = shorterCandidates
        }
        return candidates
    }

    /// The words that lead from `parent` to `command`, such as `["messages", "move"]`; nil for a command that the
    /// parser provides, such as `help`.
    private static func subcommandPath(to command: any ParsableCommand.Type, below parent: any ParsableCommand.Type)
        -> [String]?
    {
        if parent == command { return [] }
        for child in parent.configuration.subcommands {
            guard let rest = subcommandPath(to: command, below: child) else { continue }
            return [child.name] + rest
        }
        return nil
    }

    /// Tunes the allocator for the console, which reads a long list every few seconds and frees the previous one. By
    /// default the allocator keeps freed memory in one arena per thread. With 10,000 queues, the console then takes
    /// 78 MiB, compared with 56 MiB after this tuning.
    private static func keepMemorySmall() {
        warren_limit_arenas(2)
        // Keep and reuse blocks up to this size, which covers screen frames and API replies. Requesting their memory
        // from the system each time took a tenth of the CPU time.
        let maxReusedBlockBytes: Int32 = 640 << 10
        warren_trim_above(maxReusedBlockBytes)
        warren_map_above(maxReusedBlockBytes)
    }

    /// Gives the main thread to Dispatch. `dispatchMain` never returns, so another thread ends the process once the
    /// command has ended.
    private static func runDispatchMain(until commandEnded: DispatchSemaphore) {
        Thread.detachNewThread {
            commandEnded.wait()
            exit(0)
        }
        dispatchMain()
    }

    /// Hands a command over to the task that runs it. Safe, because no other code uses the command after that.
    private struct SendableCommand: @unchecked Sendable {
        let value: any ParsableCommand
        init(_ value: any ParsableCommand) { self.value = value }
    }

    private static func run(_ parsed: any ParsableCommand) async {
        do {
            if var command = parsed as? any AsyncParsableCommand {
                try await command.run()
            } else {
                var command = parsed
                try command.run()
            }
        } catch {
            end(with: error)
        }
    }

    /// Prints an error and exits with the code that belongs to it.
    private static func end(with error: any Error) -> Never {
        if let report = CheckCommand.nagiosReport(of: error, arguments: CommandLine.arguments) {
            print(report.lines.map(\.visible).joined(separator: "\n"))
            exit(report.state.rawValue)
        }
        if let failure = error as? Failure {
            standardError("warren: \(visible(failure.description))")
            exit(failure.status.rawValue)
        }
        // By shell convention, a process that a signal has ended exits with 128 plus the signal's number.
        if let interrupted = error as? Interrupted { exit(128 + interrupted.signal) }
        let code = WarrenCommand.exitCode(for: error)
        let message = WarrenCommand.fullMessage(for: error)
        // The parser throws for `--help` and `--version` too, with a successful exit code.
        if code.isSuccess {
            print(HelpPage.complete(message))
            exit(0)
        }
        if !message.isEmpty { standardError(visible(message)) }
        exit(code == .validationFailure ? ExitStatus.usage.rawValue : code.rawValue)
    }

    /// An error message without terminal control characters, except line breaks. Parts of it may come from the broker.
    private static func visible(_ message: String) -> String {
        message.split(separator: "\n", omittingEmptySubsequences: false).map { String($0).visible }
            .joined(separator: "\n")
    }

    static func standardError(_ text: String, terminator: String = "\n") { put(text + terminator, to: STDERR_FILENO) }

    /// Writes a line to standard error, with the prefix "warren: " and without control characters.
    @Sendable static func warn(_ text: String) { standardError("warren: \(text.visible)") }

    /// Writes a line to standard output at once: a program at the other end of a pipe may wait for it.
    static func standardOutput(_ text: String) { put(text + "\n", to: STDOUT_FILENO) }

    private static func put(_ text: String, to descriptor: Int32) {
        let bytes = Array(text.utf8)
        // Ignore the result: if the reader has gone, there is nothing to do.
        _ = bytes.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
    }
}

/// A command that opens the console if there is a terminal.
protocol ConsoleHost {}
