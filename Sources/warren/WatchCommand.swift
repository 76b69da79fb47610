import ArgumentParser
import Foundation
import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenConsoleApp
import WarrenManagementModel
import WarrenManagementServer
import WarrenMonitor
import WarrenRecording
import WarrenRemote

/// `warren watch`: the console without a screen.
struct WatchCommand: AsyncParsableCommand, LoggingCommand {
    static let configuration = CommandConfiguration(
        commandName: "watch", abstract: "Watch a broker all night, and notify you of problems.",
        discussion: """
            It runs until ctrl-c or SIGTERM. It prints each event, runs the notify command of config.yaml, and keeps the \
            broker's history. To see what has happened, open the console on the same address and type :events or :goto 03:10, or run \
            'warren replay ADDRESS'.

            It outlasts restarts of the broker, a refused login and a full disk. \(EndpointOptions.defaultAddressHelp) \
            With --probe it changes the broker, so it requires an address.
            """)
    static let helpPage = HelpPage(examples: [
        "warren watch localhost": "print events until ctrl-c",
        "warren watch --context production --listen 15693": "also serve /metrics for Prometheus",
    ])

    @Argument(help: EndpointOptions.addressHelp) var addresses: [String] = []
    @OptionGroup var remote: EndpointOptions

    @Option(
        help: ArgumentHelp("Serve /metrics on this port, by default on 127.0.0.1.", valueName: "[host:]port"),
        transform: ListenAddress.init)
    var listen: ListenAddress?

    @OptionGroup var brokerLog: BrokerLogOptions
    @OptionGroup var limits: WaitOptions
    @OptionGroup var history: HistoryOptions
    @OptionGroup var recording: RecordOptions
    @OptionGroup var watching: WatchOptions
    @OptionGroup var logging: LogOptions

    func validate() throws { try recording.file.map(WatchOptions.validate) }

    func run() async throws {
        let notify = try Failure.reading("the configuration") {
            try ContextFile.load(path: nil, environment: ProcessInfo.processInfo.environment).notify
        }
        let label = remote.brokerLabel(adding: addresses)
        try await remote.adding(addresses, for: watching.use).withTarget(rereadsPassword: true) { target in
            var settings = try watching.settings(for: brokerLog.added(to: target), recordingTo: recording.file)
            settings.diagnosis.maxWaits = limits.maxWait + settings.diagnosis.maxWaits
            settings.preferences = PreferencesFile(beside: .standard)
            settings.notify = notify
            settings.history = history.history(of: target)
            let watcher = WatchOptions.watcher(settings, isRecordingToOutput: recording.file == StandardStream.name)
            let exporter = try await startExporter { watcher.metrics(labelled: label) }
            if let exporter { watcher.warn("serving http://\(exporter.address)/metrics") }
            if notify.command.isEmpty { watcher.warn("no notifications are sent: config.yaml has no notify command") }
            target.tunnel?.report { if case .down(let reason) = $0 { watcher.warn("\(reason); it will be restarted") } }
            let outcome = await Result { try await WatchOptions.run(watcher, settings, on: target) }
            await exporter?.stop()
            try outcome.get()
        }
    }

    private func startExporter(metrics: @escaping @Sendable () -> String) async throws -> ManagementListener? {
        guard let listen else { return nil }
        do {
            return try await ManagementListener.startExporter(host: listen.host, port: listen.port, metrics: metrics)
        } catch {
            let reason = (error as? ManagementListenError)?.reason ?? "the host name is unknown"
            throw Failure("--listen: \(listen.host):\(listen.port) cannot be opened: \(reason)", .usage)
        }
    }
}

/// The value of `--listen`.
struct ListenAddress: Decodable {
    let host: String
    let port: Int

    init(_ text: String) throws {
        guard let match = text.wholeMatch(of: /(?:\[(.+)\]:|([^:]+):)?(\d+)/), let port = UInt16(match.3) else {
            throw ValidationError("use a port, such as 15693, or an address and a port, such as 0.0.0.0:15693")
        }
        host = String(match.1 ?? match.2 ?? "127.0.0.1")
        self.port = Int(port)
    }
}
