import ArgumentParser
import Foundation
import WarrenAMQPClient
import WarrenBasics
import WarrenChanges
import WarrenClientTLS
import WarrenDrillModel
import WarrenDrills
import WarrenFiles
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenProxy
import WarrenRemote
import WarrenReports
import WarrenTerminal

/// `warren drill`: experiments that prove or refute what is said about a broker's reliability.
struct DrillCommand: Subcommand {
    static let configuration = CommandConfiguration(
        commandName: "drill", abstract: "Test on a live broker whether messages survive.",
        subcommands: [List.self, Run.self])
    static let helpPage = HelpPage(examples: [
        "warren drill run confirms": "cut the power of a throw-away cluster, and count what survives"
    ])

    /// The width of the column with the drills' names.
    private static let nameWidth = 12

    struct List: LoggingCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the drills and the claims they test.")
        static let helpPage = HelpPage(examples: ["warren drill list": "the name and the claim of each drill"])

        @OptionGroup var logging: LogOptions

        func run() {
            for drill in Drill.allCases { print("\(TextWidth.padRight(drill.rawValue, nameWidth))  \(drill.claim)") }
        }
    }

    struct Run: AsyncParsableCommand, LoggingCommand {
        enum Format: String, ExpressibleByArgument, CaseIterable {
            case text, json
        }

        static let configuration = CommandConfiguration(
            abstract: "Run drills, by default all of them.",
            discussion: """
                Without --uri each drill gets a throw-away cluster of three nodes, and cuts their power. With --uri it \
                runs on that broker, in queues named warren.drill.*, and puts it under full load for a few seconds. \
                Without \
                --management the broker's policies apply to these queues, so use a vhost without policies. A drill \
                deletes its queues and restarts the nodes that it has crashed, even after ctrl-c.

                Exit codes: 0 every claim holds, 1 a claim fails, 69 a drill could not test its claim or could not finish, 130 ctrl-c.
                """)
        static let helpPage = HelpPage(
            examples: [
                "warren drill run confirms": "one drill on a throw-away cluster",
                "warren drill run acks --uri amqp://localhost": "a drill that needs no crash, on that broker",
            ], addedOptions: ["--insecure"])

        /// The names are checked in `run` rather than during parsing. Otherwise the value of an unknown option would be
        /// reported as an unknown drill.
        @Argument(
            help: ArgumentHelp("The drills to run; see 'warren drill list'.", valueName: "name"),
            completion: .list(Drill.allCases.map(\.rawValue)))
        var names: [String] = []

        @Option(
            name: .customLong("uri"),
            help: ArgumentHelp(
                "AMQP URL of a broker; give one for each of its nodes.",
                discussion: [AMQPURI].loginHelp, valueName: "amqp-url"))
        var uris: [String] = []

        @Option(
            help: ArgumentHelp("The broker's management API, for policies and the names of nodes.", valueName: "url"))
        var management: [String] = []

        @Option(
            help: ArgumentHelp(
                "A shell command that kills a node at once. Without it, steps with a crash are skipped.",
                discussion: """
                    The node's name is appended as an argument; without --management that is HOST:PORT of its --uri. \
                    WARREN_NODE_NUMBER is the position of that --uri, from 1. Some drills crash all nodes.
                    """, valueName: "command"))
        var crashCommand: String?

        @Option(
            help: ArgumentHelp(
                "A shell command that starts the node again, and exits. Several may run at once.",
                valueName: "command"))
        var restartCommand: String?

        /// The options for a remote broker, such as `--insecure`. `WarrenCommand` declares the same group and consumes
        /// these options wherever they appear, so this command sees their values only if it declares the group too.
        @OptionGroup(visibility: .private) var remote: EndpointOptions

        @Option(help: ArgumentHelp("Duration of the end-to-end drill.", valueName: "seconds"))
        var duration = 60.0

        @Option(help: ArgumentHelp("How long each rate is measured.", valueName: "seconds"))
        var measure = 1.0

        @Option(help: "Repeat the random choices of an earlier run.")
        var seed: UInt64?

        @Option(help: EndpointOptions.unlockHelp) var unlock: [String] = []

        @Option(help: "text or json.")
        var format = Format.text

        @OptionGroup var logging: LogOptions

        /// How long the cleanup after a signal may take. It has to restart crashed nodes, which may take minutes.
        private static let cleanupPatience = Duration.seconds(600)
        private static let reportWidth = 100
        /// The longest `--duration` in seconds, which is four hours.
        private static let maxDuration = 14_400.0

        private static func drill(_ name: String) throws -> Drill {
            guard let drill = Drill(rawValue: name) else {
                let drillNames = Drill.allCases.map(\.rawValue).joined(separator: ", ")
                throw Failure("there is no drill '\(name)': use \(drillNames)", .usage)
            }
            return drill
        }

        func validate() throws {
            try validateNodeCommands()
            try validateBrokerOptions()
            if !(1...Self.maxDuration).contains(duration) {
                throw ValidationError("--duration \(duration): use 1 to \(Int(Self.maxDuration)) seconds")
            }
            if !(0.1...10).contains(measure) { throw ValidationError("--measure \(measure): use 0.1 to 10 seconds") }
        }

        private func validateNodeCommands() throws {
            if (crashCommand == nil) != (restartCommand == nil) {
                throw ValidationError("--crash-command and --restart-command must be used together")
            }
            for case let command? in [crashCommand, restartCommand] {
                // Refuse a command that is empty or ends with `;`, `&` or `|`, because the shell would run the appended
                // node name as a program.
                let lastCharacter = command.last { !$0.isWhitespace }
                let commandSeparators: Set<Character> = [";", "&", "|"]
                if let lastCharacter, !commandSeparators.contains(lastCharacter) { continue }
                throw ValidationError("'\(command)' must end with a command, to which the node's name is appended")
            }
        }

        private func validateBrokerOptions() throws {
            let requiresURI = crashCommand != nil || !management.isEmpty
            if uris.isEmpty, requiresURI {
                throw ValidationError("--management and --crash-command require --uri: the AMQP address of each node")
            }
            try remote.requireOnlyInsecure(for: "a drill")
        }

        func run() async throws {
            let drills = names.isEmpty ? Drill.allCases : try names.map(Self.drill)
            var options = DrillOptions()
            options.duration = .seconds(duration)
            options.measuring = .seconds(measure)
            options.seed = seed ?? options.seed
            let (remoteBroker, endpoints) = try target()
            let scratchCluster = ScratchCluster(options: options)
            let cleanupRisk = "nodes may be down, and queues warren.drill.* may be left behind"
            let outcome = await Result {
                try await StopSignals.run(cleaningUpWithin: Self.cleanupPatience, else: cleanupRisk) { [options] in
                    // Drills on a throw-away cluster are not logged.
                    let nodes = remoteBroker?.nodes.prefix(1) ?? []
                    let title = ObjectID(
                        vhost: nodes.first?.virtualHost ?? "", name: drills.map(\.rawValue).joined(separator: ", "))
                    return try await ActionLog.standard.logging("run", "drill", title, at: nodes.map(\.description)) {
                        try await runAll(drills) { drill, progress in
                            guard let remoteBroker else { return await scratchCluster.run(drill, progress: progress) }
                            return await drill.run(on: remoteBroker, options: options, progress: progress)
                        }
                    }
                }
            }
            for endpoint in endpoints { await endpoint.shutdown() }
            try failUnlessAllHold(outcome.get())
        }

        /// The broker that `--uri` names, and its management endpoints, which the caller must shut down. The broker is
        /// nil if the drills run on a throw-away cluster.
        private func target() throws -> (DrillTarget?, [RemoteEndpoint]) {
            guard !uris.isEmpty else { return (nil, []) }
            let environment = ProcessInfo.processInfo.environment
            // An invalid --management is reported below.
            let nodes = try [AMQPURI](
                uriOptions: uris, allowsInsecure: remote.insecure, unlock: unlock,
                management: management.first.flatMap { try? EndpointURL($0) })
            if Set(nodes.map(\.virtualHost)).count > 1 { throw Failure("every --uri must use the same vhost", .usage) }
            let endpoints = try managementEndpoints(loggingInLike: nodes[0], environment: environment)
            var target = DrillTarget(nodes: nodes, management: endpoints)
            if let crashCommand, let restartCommand {
                target.control = NodeCommands(crashing: crashCommand, restarting: restartCommand)
            }
            // Reports give this reason only if `control` is nil.
            target.whyNoCrashes = "give --crash-command and --restart-command"
            return (target, endpoints)
        }

        /// The endpoints that `--management` names, with the login and the TLS files of an AMQP address.
        private func managementEndpoints(loggingInLike node: AMQPURI, environment: [String: String]) throws
            -> [RemoteEndpoint]
        {
            var environment = environment
            // Log in to the management API as the AMQP user, because both have the same users.
            environment[Credentials.userVariable] = node.user
            environment[Credentials.passwordVariable] = node.password
            var plan = RemoteTarget.Plan(nil, environment: environment)
            plan.urls = management
            plan.allowsInsecure = remote.insecure
            plan.warn = Main.warn
            plan.tls = ClientTLSFiles(
                authorities: node.tls?.authorities, certificate: node.tls?.certificate, key: node.tls?.key)
            return try Failure.reading("--management") {
                management.isEmpty ? [] : try RemoteTarget(plan).endpoints
            }
        }

        /// Runs the drills in turn with `runDrill`, and prints their progress and reports. Stops after a drill that had
        /// a problem outside its experiments, because the broker is then in an unknown state.
        private func runAll(
            _ drills: [Drill], _ runDrill: (Drill, @escaping @Sendable (DrillReport) -> Void) async -> DrillReport
        ) async throws -> [DrillReport] {
            var reports: [DrillReport] = []
            let line = ProgressLine()
            for drill in drills {
                let report = await runDrill(drill) { partialReport in
                    // Show the step that is running, which is the last one and has no verdict yet.
                    guard line.redraws, let check = partialReport.checks.last, check.verdict == nil else { return }
                    let observation = check.saw
                    let status = observation.isEmpty ? check.claim : observation
                    line.show("\(drill.rawValue), step \(partialReport.checks.count): \(status)".visible)
                }
                line.end()
                reports.append(report)
                if format == .text { Main.standardOutput(Self.text(of: report)) }
                if !report.problems.isEmpty { break }
            }
            try printSummary(of: reports)
            return reports
        }

        private func printSummary(of reports: [DrillReport]) throws {
            if format == .json {
                Main.standardOutput(try reports.printableJSON())
            } else if reports.count > 1 {
                let lines = reports.map { "\(TextWidth.padRight($0.drill.rawValue, nameWidth))  \($0.summary)" }
                Main.standardOutput(lines.joined(separator: "\n"))
            }
        }

        private static func text(of report: DrillReport) -> String {
            let name = report.drill.rawValue
            let brokerClause = report.broker.isEmpty ? "" : " on \(report.broker.visible)"
            let heading: [String] = ["== \(name)\(brokerClause)", report.drill.claim]
            let steps = report.lines(width: reportWidth) { TextWidth.wrap($0, $1) }.map(\.text.visible)
            let summary = "\(name): \(report.summary) (\(Int(report.seconds.rounded(.up))) s)"
            return (heading + steps + ["", summary, ""]).joined(separator: "\n")
        }

        private func failUnlessAllHold(_ reports: [DrillReport]) throws {
            let failedDrills = reports.filter { $0.verdict == .fails }.map(\.drill.rawValue)
            if !failedDrills.isEmpty { throw Failure("a claim fails in: \(failedDrills.joined(separator: ", "))", .no) }
            if let unfinishedReport = reports.first(where: { $0.verdict == .unfinished }) {
                throw Failure("the drill \(unfinishedReport.drill.rawValue) did not finish", .unavailable)
            }
            let untestedDrills = reports.filter { $0.verdict == .skipped }.map(\.drill.rawValue)
            if !untestedDrills.isEmpty {
                throw Failure(
                    "the claim could not be tested in: \(untestedDrills.joined(separator: ", "))", .unavailable)
            }
        }
    }
}
