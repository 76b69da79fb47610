import ArgumentParser
import WarrenConsoleApp
import WarrenRecording
import WarrenReports
import WarrenTerminal

/// `warren replay`: the console on a recording, or its report.
struct ReplayCommand: AsyncParsableCommand, ConsoleHost {
    static let configuration = CommandConfiguration(
        commandName: "replay", abstract: "Open the console on a recording, or report on it.")

    @Argument(help: "A file written by 'warren record', --record or ctrl-w.", completion: .file()) var file: String
    @Flag(help: "Print the incident as Markdown. The default without a terminal.") var report = false
    @OptionGroup var display: DisplayOptions

    func run() async throws {
        if display.record != nil { throw Failure("--record is for a broker, not for a replay", .usage) }
        let settings = try display.settings()
        let recording = try await ConsoleSession.beforeScreen(isEphemeral: false) {
            do throws(RecordingError) { return try Recording(path: file) } catch {
                throw Failure(error.description, .ioError)
            }
        }
        guard Screen.isAvailable, !report else {
            return print(recording.report(utcOffset: settings.utcOffset))
        }
        try await ConsoleSession.onScreen { try recording.replay(settings: settings) }
    }
}
