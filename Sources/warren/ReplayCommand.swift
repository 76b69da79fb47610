import ArgumentParser
import WarrenConsoleApp
import WarrenManagementModel
import WarrenRecording
import WarrenReports
import WarrenTerminal

/// `warren replay`: the console on a recording, or its report.
struct ReplayCommand: AsyncParsableCommand, ConsoleHost, LoggingCommand {
    static let configuration = CommandConfiguration(
        commandName: "replay", abstract: "Open the console on a recording, or report on it.",
        usage: "warren replay [<options>] <file>")
    static let helpPage = HelpPage(
        examples: ["warren replay night.jsonl.gz --report --since 02:00": "what happened after two in the morning"],
        unusedOptions: ["--read-only", "--refresh", "--record"])

    @Argument(help: "A file written by 'warren record', --record or ctrl-w; - is standard input.", completion: .file())
    var file: String
    @Flag(help: "Print the incident as Markdown. The default without a terminal.") var report = false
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
        // A screen is available only if standard input is the terminal, which cannot supply a recording.
        if file == StandardStream.name, Screen.isAvailable {
            throw Failure("standard input is the terminal; name a file, or send a recording through a pipe", .usage)
        }
        if display.record != nil { throw Failure("--record is for a broker, not for a replay", .usage) }
        let settings = try display.settings()
        let recording = try await ConsoleSession.beforeScreen(isEphemeral: false) {
            let path = try StandardStream.path(toRead: file)
            do throws(RecordingError) { return try Recording(path: path) } catch {
                throw Failure(error.description, .usage)
            }
        }
        let wantsReport = report || since != nil || until != nil
        if !Screen.isAvailable || wantsReport {
            do throws(RecordingError) {
                return print(try recording.report(utcOffset: settings.utcOffset, since: since, until: until))
            } catch {
                throw Failure(error.description, .usage)
            }
        }
        try await ConsoleSession.onScreen { try recording.replay(settings: settings) }
    }
}
