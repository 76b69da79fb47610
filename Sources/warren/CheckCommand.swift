import ArgumentParser
import Foundation
import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenConsoleApp
import WarrenDiagnosis
import WarrenFiles
import WarrenManagementClient
import WarrenManagementModel
import WarrenMonitor
import WarrenRecording
import WarrenRemote
import WarrenReports

/// `warren check`: the console's diagnosis, for cron, CI and scripts.
struct CheckCommand: AsyncParsableCommand, LoggingCommand {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case text, json, nagios, prometheus
    }

    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Print what is wrong on a broker now, and why.",
        discussion: """
            This command is read-only. It prints the problems that the console lists under "Needs attention". \
            \(EndpointOptions.defaultAddressHelp) Problems that you have muted in the console are listed as \
            muted, and do not count. It starts from what the last run knew of this broker, so a warning keeps its start \
            time, and ends only once it has been absent for 15 seconds.

            Exit codes: 1 if a problem reaches the --fail-on level. Otherwise 77 if missing rights hide the alarms or \
            some queues, and 69 if failed requests, disabled statistics or --timeout do. \
            Otherwise 0. With --format nagios they are 0 OK, 1 WARNING, 2 CRITICAL and 3 UNKNOWN.

            With --safe-to-stop or --caught-up, it answers that question instead, for all virtual hosts, and exits with 0 only \
            for yes. A no, a wait and an unknown are 1.
            """)
    static let helpPage = HelpPage(
        examples: [
            "warren check localhost": "what is wrong with the broker on this machine",
            "warren check --context production --format nagios": "the same for a monitoring system",
        ], unusedOptions: [HelpPage.amqp])

    private static let validSeconds = 0...3_600

    @Argument(help: EndpointOptions.addressHelp) var addresses: [String] = []
    @OptionGroup var remote: EndpointOptions

    @Option(name: .customLong("for"), help: ArgumentHelp("How long to observe the broker.", valueName: "seconds"))
    var time = 16
    @Option(help: ArgumentHelp("How much longer to wait for a slow broker.", valueName: "seconds"))
    var timeout = 60

    @Option(help: FailOn.help) var failOn = FailOn.warning

    @OptionGroup var brokerLog: BrokerLogOptions
    @OptionGroup var limits: WaitOptions
    @OptionGroup var history: HistoryOptions

    @OptionGroup(title: "Restarting a node") var gate: GateOptions

    @Option(help: "Format of the result.")
    var format = Format.text

    @Option(
        help: ArgumentHelp(
            "Also write what was read to a file, as a fixture for tests.", valueName: "file", visibility: .private))
    var readings: String?

    @OptionGroup var logging: LogOptions

    func validate() throws {
        for (option, value) in [("--for", time), ("--timeout", timeout), ("--wait", gate.wait ?? 0)]
        where !Self.validSeconds.contains(value) {
            throw ValidationError("\(option): use 0 to \(Self.validSeconds.upperBound) seconds")
        }
        if gate.question != nil, ![.text, .json].contains(format) {
            throw ValidationError("--safe-to-stop and --caught-up print only text or json")
        }
    }

    func run() async throws {
        if let (question, node) = gate.question { return try await answer(question, about: node) }
        var endpointAddress: String?
        let check: Check
        do {
            check = try await remote.adding(addresses, for: .reading).withTarget { target in
                endpointAddress = target.endpoints.first?.address
                return try await observe(brokerLog.added(to: target))
            }
        } catch {
            // A program that reads JSON or metrics gets a result in that format even if the check fails.
            if format == .json {
                print(try Check.document(endpoint: endpointAddress, error: "\(error)").printableJSON())
            }
            if format == .prometheus {
                printLines(PrometheusReport(failureOf: brokerLabel, vhost: remote.chosenVhost).lines)
            }
            throw error
        }
        try printReport(of: check, broker: brokerLabel)
        // For Nagios, `printReport` has already decided the exit code.
        if format != .nagios { try failIfNeeded(after: check) }
    }

    private var brokerLabel: String { remote.brokerLabel(adding: addresses) }

    /// Prints the result in the chosen format.
    /// - Throws: For Nagios, which has its own exit codes, any exit code other than 0.
    private func printReport(of check: Check, broker: String) throws {
        switch format {
        case .text: printLines(check.lines)
        case .json: print(try check.document.printableJSON())
        case .prometheus: printLines(PrometheusReport(check, broker: broker).lines)
        case .nagios:
            let report = NagiosReport(check, failingFrom: failOn.problemSeverity)
            printLines(report.lines)
            if report.state == .ok { return }
            throw ExitCode(report.state.rawValue)
        }
    }

    /// Throws if the check found a problem at the `--fail-on` level, or could not finish.
    private func failIfNeeded(after check: Check) throws {
        let hasFailingProblem = !check.problems(from: failOn.problemSeverity).isEmpty
        if let obstacle = check.obstacle {
            // A problem that was found decides the exit code, even if the check is also incomplete.
            let status: ExitStatus = obstacle.isAboutRights ? .notPermitted : .unavailable
            throw Failure(obstacle.message, hasFailingProblem ? .no : status)
        }
        if hasFailingProblem { throw ExitCode(ExitStatus.no.rawValue) }
    }

    private func printLines(_ lines: [String]) { print(lines.map(\.visible).joined(separator: "\n")) }

    /// The Nagios report for a check that failed with an error; nil if the command line does not ask for that format.
    ///
    /// It inspects the raw arguments, because the error may be that they cannot be parsed. Nagios would interpret the
    /// usual exit code 2 as a critical broker.
    static func nagiosReport(of error: any Error, arguments: [String]) -> NagiosReport? {
        let words = arguments.flatMap { $0.split(separator: "=", maxSplits: 1) }
        let asksForNagios = zip(words, words.dropFirst()).contains { option, value in
            option == "--format" && value == Format.nagios.rawValue
        }
        guard asksForNagios, words.contains("check") else { return nil }
        // An `ExitCode` is thrown after the report was printed, and a successful exit is for `--help` or `--version`.
        if error is ExitCode || exitCode(for: error).isSuccess { return nil }
        guard let failure = error as? Failure else {
            return NagiosReport(error: message(for: error), isBrokerDown: false)
        }
        return NagiosReport(error: failure.description, isBrokerDown: failure.status == .unavailable)
    }

    /// Prints the answer to `--safe-to-stop` or `--caught-up`, and throws exit code 1 unless it is yes.
    private func answer(_ question: NodeGate.Question, about node: String) async throws {
        let result: NodeGate
        do {
            result = try await observeGate(question, about: node)
        } catch {
            if format == .json { print(try NodeGate.document(node: node, error: "\(error)").printableJSON()) }
            throw error
        }
        if format == .text { printLines(result.lines) } else { print(try result.document.printableJSON()) }
        guard result.isYes else { throw ExitCode(ExitStatus.no.rawValue) }
    }

    /// Observes the broker until the question about a node is answered, and shows the progress meanwhile.
    private func observeGate(_ question: NodeGate.Question, about node: String) async throws -> NodeGate {
        // `--for` applies only to `--safe-to-stop`. For `--caught-up`, the first yes is enough.
        let times = NodeGate.Times(
            observation: .seconds(question == .safeToStop ? time : 0), wait: .seconds(gate.wait ?? 0),
            timeout: .seconds(timeout))
        return try await remote.adding(addresses, for: .reading).withTarget { target in
            let progress = ProgressLine()
            defer { progress.end() }
            do {
                return try await NodeGate.observe(
                    question, node: node, accepting: gate.accept + (target.context?.acceptedRisks ?? []),
                    clients: ClosedClients.list(of: node), at: target.endpoints, times: times
                ) {
                    if progress.redraws { progress.show($0) }
                }
            } catch EndpointError.notFound(let what) {
                throw Failure("there is no \(what)", .usage)
            }
        }
    }

    /// Runs the diagnosis on the broker for the time given by `--for`, and shows the progress meanwhile. Problems that
    /// the user has muted in the console are muted here too.
    private func observe(_ target: RemoteTarget) async throws -> Check {
        let readingsFile = try readings.map { try FileHandle(forWritingTo: URL(filePath: $0)) }
        let progress = ProgressLine()
        defer { progress.end() }
        let preferences = try Failure.reading("the muted problems") { try PreferencesFile(beside: .standard).load() }
        let mutes = preferences.mutes?[target.name]
        let history = history.history(of: target)
        // Nagios may take standard error for the first line of the result.
        let writer = history.map { HistoryWriter($0) { [format] in if format != .nagios { Main.warn($0) } } }
        defer { writer?.close() }
        var options = target.diagnosisOptions.recalling(history)
        options.maxWaits = limits.maxWait + options.maxWaits
        if let readingsFile { options.observer = { Self.write($0, to: readingsFile) } }
        do {
            return try await Check.observe(
                target.endpoints, vhost: target.vhost, options: options, for: .seconds(time),
                timeout: .seconds(timeout), history: writer,
                progress: { if progress.redraws { progress.show($0) } },
                muting: { state in Muting(mutes, lossyQueues: target.context?.lossyQueues ?? [], state) })
        } catch EndpointError.notFound(let what) {
            // `Check.observe` throws this if the broker lacks the chosen vhost.
            throw Failure("--vhost: \(EndpointError.notFound(what).message)", .usage)
        }
    }

    /// Appends one line of JSON to the `--readings` file. A failure is printed, but does not stop the check.
    private static func write(_ step: DiagnosisStep, to file: FileHandle) {
        do {
            try file.write(contentsOf: JSONEncoder().encode(step) + [UInt8(ascii: "\n")])
        } catch {
            Main.standardError("warren: --readings: \(error.systemReason)")
        }
    }
}
