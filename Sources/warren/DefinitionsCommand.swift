import ArgumentParser
import Foundation
import WarrenBasics
import WarrenChanges
import WarrenConfig
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessagesModel
import WarrenRemote

/// `warren definitions`: exports, compares and imports definitions, for scripts.
struct DefinitionsCommand: Subcommand {
    static let configuration = CommandConfiguration(
        commandName: "definitions", abstract: "Export, compare or import a broker's definitions.",
        subcommands: [Export.self, Diff.self, Import.self])
    static let helpPage = HelpPage(examples: [
        "warren definitions export localhost definitions.json": "save the queues, exchanges, users and policies"
    ])

    private static let vhostHelp = "A context's vhost is ignored here: without --vhost, all vhosts are included."

    struct Export: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "export", abstract: "Write the definitions to a new file that only you can read.",
            usage: "warren definitions export [<options>] [<address> ...] <file>",
            discussion: "\(EndpointOptions.defaultAddressHelp) \(vhostHelp)")
        static let helpPage = HelpPage(
            examples: [
                "warren definitions export localhost definitions.json": "save the queues, exchanges, users and policies"
            ], unusedOptions: [HelpPage.amqp, HelpPage.metrics])

        @OptionGroup var remote: EndpointOptions
        @Argument(
            help: ArgumentHelp(
                "The broker's addresses, then a new file; - is standard output.",
                valueName: "address-or-file"), completion: .file())
        var words: [String] = []

        @OptionGroup var logging: LogOptions

        func run() async throws {
            let operands = try Operands(words, ["FILE"], at: remote, for: .reading)
            let file = operands.values[0]
            let (source, address) = try await operands.remote.withEndpoint { endpoint, _ in
                (try await DefinitionsSource.read(endpoint, vhost: remote.vhost), endpoint.address)
            }
            guard file != StandardStream.name else { return print(try source.json()) }
            do throws(EndpointError) { try source.write(file: file) } catch { throw error.failure }
            print("\(file): \(source.contents) from \(address)")
        }
    }

    struct Diff: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "diff",
            abstract: "List how a file or another broker differs from the broker. Exit code 1 if it differs.",
            usage: "warren definitions diff [<options>] [<address> ...] <file>",
            discussion: "\(EndpointOptions.defaultAddressHelp) \(vhostHelp)")
        static let helpPage = HelpPage(
            examples: ["warren definitions diff localhost definitions.json": "how the file differs from the broker"],
            unusedOptions: [HelpPage.amqp, HelpPage.metrics])

        @OptionGroup var remote: EndpointOptions
        @OptionGroup var source: SourceOptions
        @OptionGroup var logging: LogOptions

        func run() async throws {
            let (remote, file) = try source.brokerAndFile(remote, for: .reading)
            let comparison = try await remote.withEndpoint { endpoint, _ in
                try await source.request(file: file, vhost: remote.vhost).compare(with: endpoint)
            }
            print(comparison.lines.map(\.visible).joined(separator: "\n"))
            if !comparison.isEqual { throw Failure("the definitions differ", .no) }
        }
    }

    struct Import: AsyncParsableCommand, LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "import",
            abstract: "List the differences, and import them with --yes. No definition is deleted.",
            usage: "warren definitions import [<options>] <address> ... <file>",
            discussion:
                "Exits with 1 if any definition from the source is still missing afterwards. With a vhost, from --vhost or the context, only that vhost is changed."
        )
        static let helpPage = HelpPage(
            examples: ["warren definitions import localhost definitions.json --yes": "add what the broker lacks"],
            unusedOptions: [HelpPage.amqp, HelpPage.metrics])

        @OptionGroup var remote: EndpointOptions
        @OptionGroup var source: SourceOptions
        @Flag(help: "Import the differences.") var yes = false
        @Flag(help: "Print what would happen, and change nothing.") var dryRun = false
        @OptionGroup var risks: AcceptOptions
        @Option(help: EndpointOptions.unlockHelp) var unlock: [String] = []
        @OptionGroup var logging: LogOptions

        func run() async throws {
            let (remote, file) = try source.brokerAndFile(remote, for: .changing)
            try await remote.withEndpoint { endpoint, target in
                // Without `--yes` the broker is only read, so it may stay locked.
                let changes = try ShellChanges(
                    at: endpoint, of: target, unlock: unlock, accepting: risks.accept, isDryRun: dryRun || !yes)
                var comparison = try await source.request(file: file, vhost: target.vhost).compare(with: endpoint)
                Main.standardOutput(comparison.lines.map(\.visible).joined(separator: "\n"))
                if dryRun {
                    let omission =
                        comparison.sentCount > 0 ? try await plan(comparison, by: changes, at: endpoint).omission : nil
                    Main.warn("this was a dry run, so nothing was changed")
                    if let omission { throw omission }
                    if comparison.blockedCount > 0 {
                        throw Failure("definitions that cannot be imported: \(comparison.blockedCount)", .no)
                    }
                    return
                }
                if comparison.sentCount > 0 {
                    let (plan, omission) = try await plan(comparison, by: changes, at: endpoint)
                    guard case .compared(let newComparison) = try await send(plan, by: changes) else {
                        if let omission { throw omission }
                        if comparison.loginWarning != nil { return print("Imported.") }
                        throw Failure(
                            "imported, but the broker could not be compared again; diff shows the result", .unavailable)
                    }
                    comparison = newComparison
                    Main.standardOutput("Imported. Compared again: \(comparison.summary).")
                }
                // Count the differences that an import would still have to send, and those that no import can remove.
                let missing = comparison.sentCount + comparison.blockedCount
                if missing > 0 { throw Failure("definitions still missing on the broker: \(missing)", .no) }
            }
        }

        /// Plans an import, and prints the warnings about what it will do.
        /// - Throws: If all of it is left out.
        private func plan(_ comparison: DefinitionsComparison, by changes: ShellChanges, at endpoint: RemoteEndpoint)
            async throws
            -> (plan: ShellChanges.Plan, omission: Failure?)
        {
            if let warning = comparison.loginWarning { Main.warn(warning) }
            let plan = try await changes.plan([.importDefinitions(comparison, isFiltered: false)])[0]
            let omissions = changes.acceptance.omissions(in: plan.radius.harms)
            let failure = changes.acceptable([plan]).failure
            var effects: SideEffects? = plan.radius.effects
            if !omissions.isEmpty { effects = try await plan.order.effects(omitting: omissions, at: endpoint) }
            guard let effects else { throw Failure("nothing was imported", .no) }
            effects.sentences.forEach(Main.warn)
            return (plan, failure)
        }

        /// Sends an import if `--yes` was given.
        private func send(_ plan: ShellChanges.Plan, by changes: ShellChanges) async throws -> OrderResult {
            guard yes else { throw Failure("nothing was sent; add --yes to import", .no) }
            let result = try await changes.carryOut(plan, isCurrent: true)
            do {
                return try result.get()
            } catch {
                let caveat = error.isBeforeSending ? "" : "; it may be partly imported; diff shows the rest"
                throw Failure(error.message + caveat, error.changeStatus)
            }
        }
    }

    /// The options that name the definitions to compare or import: those of a file, or of another broker.
    struct SourceOptions: ParsableArguments {
        @Argument(
            help: ArgumentHelp(
                "The broker's addresses, then a definitions file unless --from is given; - is standard input.",
                valueName: "address-or-file"), completion: .file())
        var words: [String] = []

        @Option(
            help: ArgumentHelp(
                "Another broker in place of a file: the name of a context, or a management URL.",
                discussion:
                    "The login for a URL comes from WARREN_FROM_USER and WARREN_FROM_PASSWORD; guest/guest otherwise.",
                valueName: "broker"))
        var from: String?

        @Flag(help: "Give existing users the source's passwords. Otherwise they keep theirs.") var passwords = false
        @Flag(
            help:
                "Leave out ha-mode and the other mirroring keys of policies. Their other keys may then apply to quorum queues too."
        ) var stripMirroring = false

        /// Splits the plain arguments. Returns `remote` with the broker's addresses added, and the path of the
        /// definitions file, which is empty with `--from`.
        func brokerAndFile(_ remote: EndpointOptions, for use: EndpointOptions.Use) throws -> (EndpointOptions, String)
        {
            let requiredArguments: [String] = from == nil ? ["FILE"] : []
            let operands = try Operands(words, requiredArguments, at: remote, for: use)
            return (operands.remote, try StandardStream.path(toRead: operands.values.first ?? ""))
        }

        func validate() throws {
            if let from, from.contains("@") {
                throw ValidationError("--from does not accept a login; set WARREN_FROM_USER and WARREN_FROM_PASSWORD")
            }
        }

        /// Reads the source definitions, from the `--from` broker or else from `file`, and returns the request to
        /// compare a broker with them.
        func request(file: String, vhost: String?) async throws(EndpointError) -> DefinitionsComparison.Request {
            let environment = ProcessInfo.processInfo.environment
            let other = from.map {
                OtherBroker(
                    name: $0, user: environment["WARREN_FROM_USER"], password: environment["WARREN_FROM_PASSWORD"])
            }
            let source =
                if let other { try await other.definitions() } else {
                    try DefinitionsSource.read(file: file)
                }
            return DefinitionsComparison.Request(
                source: stripMirroring ? source.withoutMirroring : source, vhost: vhost, takesPasswords: passwords)
        }
    }
}
