import ArgumentParser
import Foundation
import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenRemote
import WarrenReports

/// `warren check`: the console's diagnosis, for cron, CI and scripts.
struct CheckCommand: AsyncParsableCommand {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case text, json
    }

    enum Level: String, ExpressibleByArgument, CaseIterable {
        case warning, critical
    }

    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Print what is wrong on a broker now, and why.",
        discussion: """
            This command is read-only. It prints what the console shows under "Needs attention". \
            Without an address or --context, it \
            checks the broker at \(EndpointOptions.localBroker). Problems that you have muted in the console are listed as \
            muted, and do not count.

            Exit codes: 1 if a problem reaches the --fail-on level; otherwise 69 or 77 if the queues, the nodes \
            or their \
            alarms could not be read (unreachable, not permitted); otherwise 0.
            """)

    private static let seconds = 0...3_600

    @Argument(help: EndpointOptions.addressHelp) var addresses: [String] = []
    @OptionGroup var remote: EndpointOptions

    @Option(name: .customLong("for"), help: ArgumentHelp("How long to observe the broker.", valueName: "seconds"))
    var time = 16

    @Option(help: ArgumentHelp("Exit with 1 on problems of this level or higher.", valueName: "level"))
    var failOn = Level.warning

    @Option(help: "Format of the result.")
    var format = Format.text

    @Option(
        help: ArgumentHelp(
            "Also write what was read to a file, as a fixture for tests.", valueName: "file", visibility: .private))
    var readings: String?

    func validate() throws {
        guard Self.seconds.contains(time) else {
            throw ValidationError("--for: use 0 to \(Self.seconds.upperBound) seconds")
        }
    }

    func run() async throws {
        let file = try readings.map { try FileHandle(forWritingTo: URL(filePath: $0)) }
        let check = try await remote.orLocalBroker(adding: addresses).withTarget { target in
            let log = ActionLog.standard(environment: ProcessInfo.processInfo.environment)
            let mutes = try PreferencesFile(beside: log).load().mutes?[target.name]
            var options = DiagnosisOptions()
            options.patience = target.context?.patience ?? options.patience
            if let file { options.observer = { Self.write($0, to: file) } }
            do {
                return try await Check.observe(
                    target.endpoints, vhost: target.vhost, options: options, for: .seconds(time)
                ) { Muting(mutes, lossyQueues: target.context?.lossyQueues ?? [], $0) }
            } catch EndpointError.notFound(let what) {
                throw Failure("--vhost: there is no \(what)", .usage)
            }
        }
        print(format == .text ? check.lines.map(\.visible).joined(separator: "\n") : try check.document.printableJSON())
        if check.verdict.alarms.contains(where: {
            $0.problem.kind != .brokerUnreachable && (failOn == .warning || $0.severity == .critical)
        }) {
            throw ExitCode(ExitStatus.no.rawValue)
        }
        if let error = check.failure { throw error.failure }
    }

    private static func write(_ step: DiagnosisStep, to file: FileHandle) {
        do {
            try file.write(contentsOf: JSONEncoder().encode(step) + [UInt8(ascii: "\n")])
        } catch {
            Main.standardError("warren: --readings: \(error.systemReason)")
        }
    }
}
