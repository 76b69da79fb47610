import ArgumentParser
import Foundation
import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenConsoleApp
import WarrenDrills
import WarrenManagementClient
import WarrenManagementModel
import WarrenMonitor
import WarrenRecording
import WarrenRemote

/// The options of `warren watch` for its recording and its probe.
struct WatchOptions: ParsableArguments {
    private static let bytesPerMegabyte = 1_000_000

    @Option(help: ArgumentHelp("End the recording when it reaches this size.", valueName: "MB"))
    var limit = RecordingWriter.defaultLimit / WatchOptions.bytesPerMegabyte

    @Flag(help: "Measure confirms through each node, with small quorum queues of its own.")
    var probe = false

    @Option(help: EndpointOptions.unlockHelp) var unlock: [String] = []

    var use: EndpointOptions.Use { probe ? .changing : .reading }

    func validate() throws {
        guard (1...1_000).contains(limit) else { throw ValidationError("--limit \(limit): use 1 to 1000 MB") }
    }

    static func validate(recording file: String) throws {
        if file == StandardStream.name, isatty(STDOUT_FILENO) == 1 {
            throw ValidationError("a recording is compressed; send standard output to a file or a pipe")
        }
    }

    /// Creates the recording, if there is one.
    /// - Throws: If that fails, or if the probe is not allowed on this broker.
    func settings(for target: RemoteTarget, recordingTo file: String?) throws -> Watcher.Settings {
        var settings = Watcher.Settings(name: target.name, endpoints: target.endpoints)
        if probe {
            do { try target.checkAllowed(unlock: unlock) } catch {
                throw Failure("--probe declares queues and publishes, but \(error)", .notPermitted)
            }
            settings.probe = (target.probe, QueueID(vhost: target.vhost ?? "/", name: ConfirmProbe.name()))
        }
        settings.vhost = target.vhost
        settings.isReadOnly = target.context?.isReadOnly == true
        settings.interval = target.context?.refresh ?? settings.interval
        settings.diagnosis = target.diagnosisOptions
        settings.lossyQueues = target.context?.lossyQueues ?? []
        settings.recording = try file.map { try RecordingWriter.create($0, limit: limit * Self.bytesPerMegabyte) }
        return settings
    }

    /// A watcher that prints each event: to standard error if the recording takes standard output.
    static func watcher(_ settings: Watcher.Settings, isRecordingToOutput: Bool) -> Watcher {
        Watcher(
            settings,
            tell: { event in
                // The offset from UTC may change while it runs.
                let clock = LocalClock(offset: .seconds(TimeZone.current.secondsFromGMT()))
                let text = settings.vhost == nil ? event.textWithVhost : event.text
                let line = "\(clock.time(event.time, decimals: 1))  \(event.subject): \(text)".visible
                if isRecordingToOutput { Main.standardError(line) } else { Main.standardOutput(line) }
            }, warn: Main.warn)
    }

    /// Runs a watcher until a signal arrives, which is its usual end.
    static func run(_ watcher: Watcher, _ settings: Watcher.Settings, on target: RemoteTarget) async throws {
        let risk = settings.probe == nil ? "the last minute is not saved" : "the probe's queues stay for 5 minutes"
        do {
            try await StopSignals.run(cleaningUpWithin: StopSignals.cleanupTime, else: risk) {
                guard let queue = settings.probe?.name else { return try await watcher.run() }
                try await ActionLog.standard.logging("start", "probe", queue, at: [target.endpoints[0].address]) {
                    try await watcher.run()
                }
            }
        } catch is Interrupted {
            return
        } catch EndpointError.notFound(let what) where target.vhost != nil {
            throw Failure("--vhost: \(EndpointError.notFound(what).message)", .usage)
        } catch let error as RecordingError {
            throw Failure(error.description, .ioError)
        }
    }
}

extension RecordingWriter {
    /// Creates a writer for a new file, or for standard output if `path` is "-". `limit` is the maximum size in bytes.
    static func create(_ path: String, limit: Int = defaultLimit) throws(Failure) -> RecordingWriter {
        guard path != StandardStream.name else {
            return RecordingWriter(descriptor: STDOUT_FILENO, name: "standard output", limit: limit)
        }
        do { return try RecordingWriter(path: path, limit: limit) } catch { throw Failure(error.description, .usage) }
    }
}
