import ArgumentParser
import Foundation
import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenDrills
import WarrenManagementClient
import WarrenManagementModel
import WarrenMonitor
import WarrenRecording
import WarrenRemote
import WarrenReports

/// `warren record`: writes what a console would see, without a terminal.
struct RecordCommand: AsyncParsableCommand, LoggingCommand {
    static let configuration = CommandConfiguration(
        commandName: "record", abstract: "Write what the console sees to a file.",
        discussion: """
            It runs until ctrl-c or SIGTERM, and prints each event. The file is gzipped JSON Lines and contains no \
            passwords or message bodies. View it with 'warren replay FILE'.

            \(EndpointOptions.defaultAddressHelp) With --probe it changes the broker, so it requires an address.
            """)
    static let helpPage = HelpPage(examples: ["warren record night.jsonl.gz localhost": "record until ctrl-c"])
    private static let bytesPerMegabyte = 1_000_000

    @Argument(help: "The file to create; - is standard output.", completion: .file()) var file: String
    @Argument(help: EndpointOptions.addressHelp) var addresses: [String] = []
    @OptionGroup var remote: EndpointOptions

    @Option(help: ArgumentHelp("Stop when the file reaches this size.", valueName: "MB"))
    var limit = RecordingWriter.defaultLimit / RecordCommand.bytesPerMegabyte

    @Flag(help: "Measure confirms through each node, with small quorum queues of its own.")
    var probe = false

    @Option(help: EndpointOptions.unlockHelp) var unlock: [String] = []
    @OptionGroup var logging: LogOptions

    func validate() throws {
        guard (1...1_000).contains(limit) else { throw ValidationError("--limit \(limit): use 1 to 1000 MB") }
        if Operands.isAddress(file) { throw ValidationError("FILE is missing; the arguments are FILE [ADDRESS]") }
        if file == StandardStream.name, isatty(STDOUT_FILENO) == 1 {
            throw ValidationError("a recording is compressed; send standard output to a file or a pipe")
        }
    }

    func run() async throws {
        try await remote.adding(addresses, for: probe ? .changing : .reading).withTarget { target in
            if probe {
                do { try target.checkAllowed(unlock: unlock) } catch {
                    throw Failure("--probe declares queues and publishes, but \(error)", .notPermitted)
                }
            }
            let writer = try RecordingWriter.create(file, limit: limit * Self.bytesPerMegabyte)
            do {
                try await StopSignals.run(
                    cleaningUpWithin: StopSignals.cleanupTime, else: "the probe's queues stay for 5 minutes"
                ) {
                    let queue = QueueID(vhost: target.vhost ?? "/", name: ConfirmProbe.name())
                    try await ActionLog.standard.logging(
                        "start", "probe", queue, at: probe ? [target.endpoints[0].address] : []
                    ) {
                        try await record(target, with: writer, probeQueue: queue)
                    }
                }
            } catch is Interrupted {
                // A signal is the usual end of a recording.
            } catch EndpointError.notFound(let what) where target.vhost != nil {
                // The writer throws `notFound` if the vhost does not exist.
                throw Failure("--vhost: \(EndpointError.notFound(what).message)", .usage)
            } catch let error as RecordingError {
                throw Failure(error.description, .ioError)
            }
        }
    }

    /// Records the broker until the task is cancelled or the file reaches its limit, and prints each event. With
    /// `--probe`, it also measures confirms.
    private func record(_ target: RemoteTarget, with writer: RecordingWriter, probeQueue: QueueID) async throws {
        var diagnosis = DiagnosisOptions()
        diagnosis.patience = target.context?.patience ?? diagnosis.patience
        diagnosis.maxWaits = target.context?.maxWaits ?? []
        let clock = LocalClock(offset: .seconds(TimeZone.current.secondsFromGMT()))
        try await writer.record(
            target.name, at: target.endpoints, vhost: target.vhost, interval: target.context?.refresh ?? .seconds(1),
            diagnosis: diagnosis, probe: probe ? (target.probe, probeQueue) : nil
        ) { event in
            let line = "\(clock.time(event.time, decimals: 1))  \(event.subject): \(event.text)".visible
            // Keep the events out of standard output if the recording itself goes there.
            if file == StandardStream.name { Main.standardError(line) } else { Main.standardOutput(line) }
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
