import ArgumentParser
import Foundation
import Logging

/// Where the log goes, and how much it says.
///
/// Users attach the log to bug reports, so it must hold no secret. Never log a header, a body, the command line, the
/// output of a user's command, or a broker's reason for a refusal, which may quote a shovel's URI.
struct LogOptions: ParsableArguments {
    /// The lowest level that is written.
    enum Level: String, ExpressibleByArgument, CaseIterable {
        case debug, info, warning, error

        var loggerLevel: Logger.Level {
            switch self {
            case .debug: .debug
            case .info: .info
            case .warning: .warning
            case .error: .error
            }
        }
    }

    @Option(help: ArgumentHelp("Append a log to this file.", valueName: "file"), completion: .file())
    var logFile: String?

    @Option(help: ArgumentHelp("The default is info; debug lists each request.", valueName: "level"))
    var logLevel: Level?
}

/// A command that can be run, as opposed to a group of commands.
protocol LoggingCommand: Subcommand {
    var logging: LogOptions { get }
    /// Whether it logs even without a log option. Commands that run a broker for clients do.
    var logsByDefault: Bool { get }
}

extension LoggingCommand {
    var logsByDefault: Bool { false }

    /// Sets up swift-log for the process. Call it once, before any `Logger` is created.
    /// - Throws: A usage failure if `--log-file` cannot be used.
    func startLog() throws(Failure) {
        guard var file = try logDestination() else {
            return LoggingSystem.bootstrap { _ in SwiftLogNoOpLogHandler() }
        }
        file.logLevel = logging.logLevel?.loggerLevel ?? .info
        LoggingSystem.bootstrap { [file] _ in file }
        let system = ProcessInfo.processInfo.operatingSystemVersionString
        Logger.program.debug("\(Build.version) runs '\(Self.name)' on \(system)")
    }

    private func logDestination() throws(Failure) -> LogFile? {
        let isConsole = self is any ConsoleHost
        guard let path = logging.logFile else {
            guard logsByDefault || logging.logLevel != nil else { return nil }
            return isConsole ? LogFile.ofConsole() : LogFile.standardError
        }
        let file = path == StandardStream.name ? LogFile.standardError : try LogFile.open(path)
        if isConsole, file.isTerminal || path == StandardStream.name {
            throw Failure("--log-file: the console cannot log to the terminal; name a file", .usage)
        }
        return file
    }
}

extension Logger {
    static let program = Logger(label: "warren")
}
