import ArgumentParser
import Foundation
import WarrenAudit
import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenEngine
import WarrenFiles
import WarrenManagementModel
import WarrenRemote

/// `warren audit`: the paths on which a broker can lose messages.
struct AuditCommand: AsyncParsableCommand, LoggingCommand {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case text, json, sarif, markdown
    }

    static let configuration = CommandConfiguration(
        commandName: "audit", abstract: "List the ways in which a broker can lose messages.",
        discussion: """
            This command is read-only. \(EndpointOptions.defaultAddressHelp) The console's \
            :audit and :upgrade panels show the same findings and have keys to fix them.

            Exit codes: 0 no findings at the --fail-on level, 1 such findings or an incomplete audit, \
            69 unreachable, 77 not permitted.
            """)
    static let helpPage = HelpPage(
        examples: [
            "warren audit localhost": "where the broker on this machine can lose messages",
            "warren audit localhost --upgrade-to 4.3": "what to fix before an upgrade",
        ], unusedOptions: [HelpPage.amqp, HelpPage.metrics])

    @Argument(help: EndpointOptions.addressHelp) var addresses: [String] = []
    @OptionGroup var remote: EndpointOptions

    @Option(
        help: ArgumentHelp("Audit a definitions file instead of a broker; - is standard input.", valueName: "file"),
        completion: .file())
    var file: String?

    @Option(help: "Format of the report.")
    var format = Format.text

    @Option(help: FailOn.help) var failOn = FailOn.warning

    @Option(
        help: ArgumentHelp(
            "Findings to ignore, one per line: RULE [NAME] [in VHOST].",
            discussion: "* matches any text, and # starts a comment line.", valueName: "file"), completion: .file())
    var ignore: String?

    @Option(
        help: ArgumentHelp(
            "Print the checklist for an upgrade to this RabbitMQ release, such as 4.2.", valueName: "version"))
    var upgradeTo: String?

    @Flag(help: "List the rules and exit.")
    var listRules = false

    @OptionGroup var logging: LogOptions

    private var vhost: String? { remote.vhost }

    func validate() throws {
        if listRules, format != .text { throw ValidationError("--list-rules prints only text") }
        if let upgradeTo {
            guard let release = Version(upgradeTo)?.series, Version.upgradeTargets.contains(release) else {
                throw ValidationError(
                    "--upgrade-to: use one of \(Version.upgradeTargets.map(\.description).joined(separator: ", "))")
            }
            if ![.text, .json].contains(format) { throw ValidationError("--upgrade-to prints only text or json") }
            if vhost != nil || ignore != nil {
                throw ValidationError("an upgrade affects the whole broker; leave out --vhost and --ignore")
            }
        }
        if file == StandardStream.name, ignore == StandardStream.name {
            throw ValidationError("--file and --ignore cannot both read standard input")
        }
        if addresses.contains(StandardStream.name) {
            throw ValidationError("to audit definitions from standard input, use --file -")
        }
        let namesBroker = remote.namesBroker || !addresses.isEmpty
        if file != nil, namesBroker {
            throw ValidationError("specify a broker or --file, not both")
        }
    }

    func run() async throws {
        if listRules { return printRules() }
        if let goal = upgradeTo.flatMap({ Version($0)?.series }) { return try await printChecklist(for: goal) }
        let ignores = try ignoreList()
        let report = AuditReport(try await readSnapshot(), ignoring: ignores)
        try printReport(report)
        // A report has no grade if the audit had to leave out a part of the broker.
        try failIfNeeded(worst: report.findings.map(\.severity).max(), isComplete: report.grade != nil)
    }

    private func printRules() {
        for line in PlainTable.lines(Rule.allCases.map { [$0.rawValue, $0.summary] }) { print(line) }
    }

    private func printReport(_ report: AuditReport) throws {
        switch format {
        case .text: print(report.text.map(\.visible).joined(separator: "\n"))
        case .markdown: print(report.markdown.map(\.visible).joined(separator: "\n"))
        case .json: print(try report.json.printableJSON())
        case .sarif:
            let uri = file?.addingPercentEncoding(withAllowedCharacters: .urlPathAllowed) ?? report.source
            print(try report.sarif(version: NodeConfiguration.version, uri: uri).printableJSON())
        }
    }

    /// Prints what must be done before an upgrade to the release `goal`, for the definitions file or the live broker.
    private func printChecklist(for goal: Version) async throws {
        func makeChecklist(_ snapshot: UpgradeSnapshot) throws -> UpgradeChecklist {
            do { return try UpgradeChecklist(snapshot, goal: goal) } catch {
                throw Failure("--upgrade-to: \(error.reason)", .usage)
            }
        }
        let checklist: UpgradeChecklist
        if file != nil {
            do {
                checklist = try makeChecklist(UpgradeSnapshot(try await readSnapshot()))
            } catch let error as EndpointError {
                throw Failure("--upgrade-to: \(error.reason)", .usage)
            }
        } else {
            checklist = try await remote.adding(addresses, for: .reading).withEndpoint { endpoint, _ in
                try await makeChecklist(UpgradeSnapshot.read(endpoint)).withSideEffects(at: endpoint)
            }
        }
        if format == .json {
            print(try checklist.json.printableJSON())
        } else {
            print(checklist.text.map(\.visible).joined(separator: "\n"))
        }
        try failIfNeeded(worst: checklist.severity, isComplete: checklist.gaps.isEmpty)
    }

    /// Throws exit code 1 if the worst finding reaches the `--fail-on` level, or if the audit is incomplete. With
    /// `--fail-on never` it does not throw.
    private func failIfNeeded(worst: Severity?, isComplete: Bool) throws {
        guard let level = failOn.findingSeverity else { return }
        let reachesLevel = worst.map { $0 >= level } ?? false
        if !isComplete || reachesLevel { throw ExitCode(ExitStatus.no.rawValue) }
    }

    /// Reads what is to be audited, from `--file` or from the broker. An unknown `--vhost` is a usage error.
    private func readSnapshot() async throws -> BrokerSnapshot {
        if let file {
            return try snapshot(ofFile: file)
        }
        return try await remote.adding(addresses, for: .reading).withEndpoint { endpoint, target in
            do throws(EndpointError) {
                return try await BrokerSnapshot.read(endpoint, vhost: target.vhost)
            } catch {
                guard case .notFound = error, vhost != nil else { throw error }
                throw Failure("--vhost: \(error.message)", .usage)
            }
        }
    }

    /// Reads a definitions file as if it were a broker. Throws a usage failure if the file cannot be used, or has
    /// nothing to audit.
    private func snapshot(ofFile file: String) throws -> BrokerSnapshot {
        let path = try StandardStream.path(toRead: file)
        let snapshot: BrokerSnapshot
        do throws(EndpointError) {
            let source = try DefinitionsSource.read(file: path)
            if let note = source.noteOnUnknownKeys { Main.warn(note) }
            snapshot = BrokerSnapshot(source.definitions, file: path, vhost: vhost)
        } catch {
            guard case .notBegun(_, let reason) = error else { throw error.failure }
            throw Failure("--file: \(reason)", .usage)
        }
        // Policies alone can block an upgrade.
        if snapshot.isEmpty, upgradeTo == nil {
            let vhostClause = vhost.map { " in vhost '\($0)'" } ?? ""
            throw Failure("--file: \(file) has no queue or exchange\(vhostClause)", .usage)
        }
        return snapshot
    }

    private func ignoreList() throws -> IgnoreList {
        guard let ignore = try ignore.map(StandardStream.path(toRead:)) else { return IgnoreList() }
        let text = try Failure.reading("--ignore") { try TextFile.read(ignore) }
        return try Failure.reading("--ignore \(ignore)") { try IgnoreList(text) }
    }
}
