import ArgumentParser
import Foundation
import WarrenChanges
import WarrenConfig
import WarrenConsoleApp
import WarrenManagementClient
import WarrenManagementModel
import WarrenRecording
import WarrenReports
import WarrenTerminal

/// `warren replay`: the console on a recording, its report, or the report on a broker's history.
struct ReplayCommand: AsyncParsableCommand, ConsoleHost, LoggingCommand {
    static let configuration = CommandConfiguration(
        commandName: "replay", abstract: "Open a recording, or report on a broker's history.",
        usage: """
            warren replay [<options>] <file>
            warren replay [<options>] <address>
            warren replay [<options>] --context <name>
            """,
        discussion: """
            For a broker, it prints the report on the history that the console, 'warren watch' and 'warren check' have \
            kept, by default on the last 12 hours. It does not contact the broker. To see the screens of that time, \
            open the console and type :goto 03:10.
            """)
    static let helpPage = HelpPage(
        examples: [
            "warren replay night.jsonl.gz": "play a recording",
            "warren replay localhost --since 02:00": "what has happened after two in the morning",
        ], unusedOptions: ["--read-only", "--refresh", "--record", "--no-history"])

    @Argument(
        help: ArgumentHelp(
            "A file written by --record or ctrl-w, - for standard input, or a broker's address.", valueName: "file"),
        completion: .file())
    var source: String?
    @OptionGroup var context: ContextOption
    @Flag(help: "Print what has happened as Markdown. The default without a terminal.") var report = false
    @Flag(help: "End the report with every event.") var timeline = false
    @Option(
        help: ArgumentHelp("Begin the report at this time of day, such as 14:02 or 14:02:10.", valueName: "time"),
        transform: secondsOfDay)
    var since: Int?
    @Option(help: ArgumentHelp("End the report at this time of day.", valueName: "time"), transform: secondsOfDay)
    var until: Int?
    @OptionGroup var display: DisplayOptions
    @OptionGroup var logging: LogOptions

    private static func secondsOfDay(_ text: String) throws -> Int {
        guard let seconds = LocalClock.secondsOfDay(text) else { throw ValidationError("use HH:MM or HH:MM:SS") }
        return seconds
    }

    func run() async throws {
        // In `validate`, this would hide an unknown option, whose value the parser takes for the source.
        if (source == nil) == (context.name == nil) {
            throw Failure("specify one of FILE, ADDRESS and --context NAME", .usage)
        }
        guard let source else { return try printReport(onFirstOf: [context.name].compactMap { $0 }) }
        let isAddress = Operands.isAddress(source) && !FileManager.default.fileExists(atPath: source)
        guard isAddress else { return try await replay(source) }
        let urls = try Failure.reading("ADDRESS") {
            try BrokerAddress(source, allowsInsecure: true).urls.map(EndpointURL.init)
        }
        try printReport(onFirstOf: urls.map(\.address))
    }

    /// Prints the report on the first of these brokers that has a history.
    private func printReport(onFirstOf names: [String]) throws {
        let histories = names.map { BrokerHistory(of: $0, in: ActionLog.standard.directory) }
        guard let history = histories.first(where: \.exists) else {
            throw Failure(
                "there is no history of \(names.joined(separator: " or ")); the console, 'warren watch' and 'warren check' "
                    + "keep one under the address or the context that they were given", .usage)
        }
        let clock = LocalClock(offset: try display.settings().utcOffset)
        do throws(RecordingError) {
            print(
                try history.report(
                    on: clock, since: since, until: until, hasTimeline: timeline, now: Date().timeIntervalSince1970))
        } catch {
            throw Failure(error.description, .usage)
        }
    }

    private func replay(_ file: String) async throws {
        // A screen is available only if standard input is the terminal, which cannot supply a recording.
        if file == StandardStream.name, Screen.isAvailable {
            throw Failure("standard input is the terminal; name a file, or send a recording through a pipe", .usage)
        }
        if display.recording.file != nil { throw Failure("--record is for a broker, not for a replay", .usage) }
        let settings = try display.settings()
        let recording = try await ConsoleSession.beforeScreen(isEphemeral: false) {
            let path = try StandardStream.path(toRead: file)
            do throws(RecordingError) { return try Recording(path: path) } catch {
                throw Failure(error.description, .usage)
            }
        }
        let wantsReport = report || timeline || since != nil || until != nil
        if !Screen.isAvailable || wantsReport {
            do throws(RecordingError) {
                return print(
                    try recording.report(
                        utcOffset: settings.utcOffset, since: since, until: until, hasTimeline: timeline))
            } catch {
                throw Failure(error.description, .usage)
            }
        }
        try await ConsoleSession.onScreen { try recording.replay(settings: settings) }
    }
}
