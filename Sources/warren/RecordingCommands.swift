import ArgumentParser
import Foundation
import WarrenChanges
import WarrenConsoleApp
import WarrenManagementClient
import WarrenManagementModel
import WarrenRecording
import WarrenReports
import WarrenTerminal

/// `warren record`: writes what a console would see, without a terminal.
struct RecordCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "record", abstract: "Write what the console sees to a file.",
        discussion: """
            It runs until ctrl-c or SIGTERM, and prints each event. The file is gzipped JSON Lines and contains no \
            passwords or message bodies. View it with 'warren replay FILE'.
            """)

    @Argument(help: "The file to create.") var file: String
    @Argument(help: EndpointOptions.addressHelp) var addresses: [String] = []
    @OptionGroup var remote: EndpointOptions

    @Option(help: ArgumentHelp("Stop when the file reaches this size.", valueName: "MB"))
    var limit = RecordingWriter.defaultLimit / 1_000_000

    @Flag(help: "Measure confirms through each node, with small quorum queues of its own.")
    var probe = false

    @Option(help: EndpointOptions.unlockHelp) var unlock: [String] = []

    func validate() throws {
        guard (1...1_000).contains(limit) else { throw ValidationError("--limit \(limit): use 1 to 1000 MB") }
    }

    func run() async throws {
        guard let target = try await remote.adding(addresses).target() else {
            throw Failure("specify a broker after the file: its address, such as localhost, or --context NAME", .usage)
        }
        let broker = try target.broker(DisplayOptions.parse([]))
        if probe {
            do { try target.checkAllowed(unlock: unlock) } catch {
                throw Failure("--probe declares queues and publishes, but \(error)", .notPermitted)
            }
        }
        let writer = try RecordingWriter.create(file, limit: limit * 1_000_000)
        do {
            try await StopSignals.run(cleaningUpWithin: .seconds(15), else: "the probe's queues stay for 5 minutes") {
                let log = ActionLog.standard(environment: ProcessInfo.processInfo.environment)
                try await writer.record(broker, probe: probe, log: log, tell: Main.standardOutput)
            }
        } catch is Interrupted {
            // A signal is the usual end of a recording.
        } catch let error as EndpointError {
            throw error.failure
        } catch let error as RecordingError {
            throw Failure(error.description, .ioError)
        }
    }
}

/// `warren replay`: the console on a recording, or its report.
struct ReplayCommand: AsyncParsableCommand, ConsoleHost {
    static let configuration = CommandConfiguration(
        commandName: "replay", abstract: "Open the console on a recording, or report on it.")

    @Argument(help: "A file written by 'warren record', --record or ctrl-w.") var file: String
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

extension RecordingWriter {
    static func create(_ path: String, limit: Int = defaultLimit) throws(Failure) -> RecordingWriter {
        do { return try RecordingWriter(path: path, limit: limit) } catch { throw Failure(error.description, .ioError) }
    }
}
