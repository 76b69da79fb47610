import Foundation
import Subprocess
import Synchronization
import WarrenFiles

#if canImport(System)
    import System
#else
    import SystemPackage
#endif

/// Runs a command that the user has named, within a time limit.
///
/// The command inherits no open file besides its three streams, and no blocked or ignored signal.
package struct UserCommand: Sendable {
    /// Why a command has failed. Never contains its standard output.
    package struct Failure: Error, Hashable {
        package let reason: String
    }

    /// The program, which is found by `PATH`, and its arguments.
    package let words: [String]
    /// Changes to this program's environment; nil removes a variable.
    package var variables: [String: String?] = [:]
    var limit: Duration
    /// Whether the command may use the terminal. If so, it stays in this program's process group, because another group
    /// may not read from the terminal. Otherwise it gets a session of its own, where `/dev/tty` cannot be opened.
    var hasTerminal: Bool
    /// The standard input of a command without a terminal.
    package var input: [UInt8]
    /// Whether the standard output is returned. Otherwise it goes to the terminal, or is discarded if there is none.
    var isOutputKept: Bool
    /// Whether a command without a terminal writes to this program's standard error. Otherwise its errors are
    /// discarded.
    var showsErrors = false
    /// Whether a ``Failure`` names a program that cannot be started, and quotes the last line of the standard error.
    /// Leave it off for a command that may print a secret.
    var explainsFailure = false

    private typealias Ending = (status: TerminationStatus, output: [UInt8], errors: [UInt8])

    private static let maxQuotedCharacters = 200

    /// The process IDs of the running commands that have no terminal. Each is the leader of its own process group.
    private static let detached = Mutex<Set<Int32>>([])

    package init(
        words: [String], limit: Duration, hasTerminal: Bool = false, input: String = "", isOutputKept: Bool = true
    ) {
        self.words = words
        self.limit = limit
        self.hasTerminal = hasTerminal
        self.input = Array(input.utf8)
        self.isOutputKept = isOutputKept
    }

    /// The program and arguments that run a command from the configuration file. A single string is run by `/bin/sh`. A
    /// list of several strings is run as a program with its arguments, without a shell.
    static func program(for words: [String]) -> [String] {
        (words.count == 1 ? ["/bin/sh", "-c"] : ["/usr/bin/env"]) + words
    }

    /// Runs a command for its effect, and waits until it ends. The command gets no terminal, so ctrl-c cannot interrupt
    /// it.
    ///
    /// - Throws: If the command cannot be started, fails, or exceeds the limit.
    package static func run(_ words: [String], variables: [String: String?], limit: Duration) async throws(Failure) {
        var command = UserCommand(words: words, limit: limit, isOutputKept: false)
        command.variables = variables
        command.showsErrors = true
        _ = try await command.run()
    }

    /// Kills the commands that have no terminal, and their children. Call this before exiting, because nothing enforces
    /// their time limit afterwards.
    package static func killDetached() {
        detached.withLock { for leader in $0 { kill(-leader, SIGKILL) } }
    }

    /// Runs the command and returns its output, at most `TextFile.defaultMaxBytes` bytes. Cancelling the caller does not end
    /// the command.
    ///
    /// - Throws: If the command cannot be started, fails, or exceeds the limit.
    package func run() async throws(Failure) -> [UInt8] {
        let execution = Task { try await execute() }
        let timer = Task {
            try await Task.sleep(for: limit)
            execution.cancel()
        }
        let result = await execution.result
        timer.cancel()
        if execution.isCancelled { throw Failure(reason: "it did not finish within \(limitText)") }
        switch result {
        case .success(let ending):
            if case .exited(0) = ending.status { return ending.output }
            throw Failure(reason: Self.reason(of: ending.status) + Self.quotation(of: ending.errors))
        case .failure(let error):
            let subject = explainsFailure ? "\(words.first ?? ""): " : ""
            throw Failure(reason: subject + Self.reason(of: error))
        }
    }

    private static func reason(of status: TerminationStatus) -> String {
        switch status {
        // A shell exits with 127 if it cannot find the command (POSIX, Shell Command Language §2.8.2).
        case .exited(127): "ended with status 127 (command not found)"
        case .exited(let code): "ended with status \(code)"
        // Report a signal as shells do, as 128 plus its number.
        case .signaled(let number): "ended with status \(128 + number)"
        }
    }

    /// The last line of a standard error, after a colon; empty if there is none.
    private static func quotation(of errors: [UInt8]) -> String {
        let lines = String(decoding: errors, as: UTF8.self).split(whereSeparator: \.isNewline)
        guard let lastLine = lines.last else { return "" }
        return ": " + String(lastLine.prefix(maxQuotedCharacters)).withoutControls
    }

    /// The time limit as text, such as "1.0s", "30s" or "2m".
    private var limitText: String {
        let seconds = limit / .seconds(1)
        // The thresholds are the values that would be rounded up to 10.0 s and to 100 s.
        if seconds < 9.95 { return "\((seconds * 10).rounded() / 10)s" }
        return seconds < 99.5 ? "\(Int(seconds.rounded()))s" : "\(Int((seconds / 60).rounded()))m"
    }

    /// Describes for the user why a command could not be started, or why its output could not be collected.
    private static func reason(of error: any Error) -> String {
        guard let error = error as? SubprocessError else { return "cannot be run: \(error)" }
        if error.code == .outputLimitExceeded { return "its output is larger than \(TextFile.defaultMaxBytes) bytes" }
        var cause = error.underlyingError
        if cause == nil, error.code == .executableNotFound { cause = .noSuchFileOrDirectory }
        return "cannot be run: \(cause?.description ?? error.description)"
    }

    /// Chooses the command's standard input, output and error, and runs it.
    private func execute() async throws -> Ending {
        // If the command exits without reading its input, writing that input raises SIGPIPE, which would kill Warren.
        if !input.isEmpty { signal(SIGPIPE, SIG_IGN) }
        let source: any InputProtocol = hasTerminal ? FileDescriptorInput.currentStandardInput : Input(bytes: input)
        let uncapturedOutput: any OutputProtocol =
            hasTerminal ? FileDescriptorOutput.currentStandardOutput : DiscardedOutput.discarded
        let output = isOutputKept ? BytesOutput.bytes(limit: TextFile.defaultMaxBytes) : uncapturedOutput
        var errors: any ErrorOutputProtocol =
            hasTerminal || showsErrors ? FileDescriptorOutput.currentStandardError : DiscardedOutput.discarded
        if explainsFailure { errors = BytesOutput.bytes(limit: TextFile.defaultMaxBytes) }
        return try await execute(source, output, errors)
    }

    /// Runs the command with these streams. A command without a terminal is listed in `detached` while it runs, so
    /// that ``killDetached()`` can find it.
    private func execute(
        _ input: some InputProtocol, _ output: some OutputProtocol, _ errors: some ErrorOutputProtocol
    ) async throws -> Ending {
        var leader: Int32?
        defer { if let leader { Self.detached.withLock { _ = $0.remove(leader) } } }
        let result = try await Subprocess.run(configuration, input: input, output: output, error: errors) { execution in
            guard !hasTerminal else { return }
            leader = execution.processIdentifier.value
            Self.detached.withLock { _ = $0.insert(execution.processIdentifier.value) }
        }
        let outputBytes = result.standardOutput as? [UInt8] ?? []
        let errorBytes = result.standardError as? [UInt8] ?? []
        return (result.terminationStatus, outputBytes, errorBytes)
    }

    /// The program, arguments and environment to launch. Cancelling the run kills the command at once, together with
    /// its process group if it has no terminal.
    var configuration: Subprocess.Configuration {
        var options = PlatformOptions()
        options.createSession = !hasTerminal
        options.teardownSequence = [
            .send(signal: .kill, toProcessGroup: !hasTerminal, allowedDurationToNextStep: .zero)
        ]
        var environmentChanges = Dictionary(
            uniqueKeysWithValues: variables.map { (Subprocess.Environment.Key(stringLiteral: $0.key), $0.value) })
        // GnuPG's agent would open the terminal named in `GPG_TTY`, and draw its passphrase prompt over the console.
        if !hasTerminal { environmentChanges.updateValue(nil, forKey: "GPG_TTY") }
        let program = words.first ?? ""
        return Subprocess.Configuration(
            executable: program.contains("/") ? .path(FilePath(program)) : .name(program),
            arguments: Arguments(Array(words.dropFirst())), environment: .inherit.updating(environmentChanges),
            platformOptions: options)
    }

    private struct Input: InputProtocol {
        let bytes: [UInt8]

        func write(with writer: StandardInputWriter) async {
            // Ignore a failed write: the command may have closed its input, and its exit status shows if it failed.
            if !bytes.isEmpty { _ = try? await writer.write(bytes) }
        }
    }
}
