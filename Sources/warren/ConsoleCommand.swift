import ArgumentParser
import Logging
import WarrenAMQPServer
import WarrenBrokerLog
import WarrenConfig
import WarrenConsoleApp
import WarrenLocalCluster
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMonitor
import WarrenPanelKit
import WarrenRemote
import WarrenTerminal

/// `warren` without a subcommand: the console, on a remote broker or on the one in this process.
struct ConsoleCommand: AsyncParsableCommand, ConsoleHost, LoggingCommand {
    static let configuration = CommandConfiguration(
        commandName: "console", abstract: "Open the console.",
        discussion: """
            Without an address, the console lists your contexts, if there are any, or else starts an embedded \
            broker, which takes the options of 'warren serve'. That \
            broker keeps its data unless you pass --ephemeral, and stops with the console. For a shared broker, run \
            'warren serve' and open the console separately. Without a terminal, the console prints a snapshot and exits.

            The login comes from --user and --password-file, or from WARREN_USER and WARREN_PASSWORD. The default \
            is guest/guest. If the password is missing or wrong, Warren prompts for it.

            Exit codes: 0 done, 1 negative result, 2 usage, 69 endpoint unreachable, 77 not permitted.
            """, shouldDisplay: false)
    static let helpPage = HelpPage(examples: ["warren console localhost": "the same as: warren localhost"])

    @Argument(help: EndpointOptions.addressHelp) var addresses: [String] = []
    @OptionGroup(title: "A remote broker") var remote: EndpointOptions
    @OptionGroup(title: "A remote broker") var brokerLog: BrokerLogOptions
    @OptionGroup(title: "Without an address") var broker: BrokerOptions
    @OptionGroup var display: DisplayOptions
    @OptionGroup var logging: LogOptions

    var logsByDefault: Bool { addresses.isEmpty && !remote.namesBroker }

    func run() async throws {
        // This is the default command, so a mistyped subcommand arrives here as an address.
        for word in addresses { try WarrenCommand.checkSubcommands(in: [word]) }
        var chosen = try remote.adding(addresses)
        try refuseUnusedOptions(chosen)
        switch try await pickBroker(unlessNamedBy: chosen) {
        case .context(let name): chosen.contextOption.name = name
        case .ownBroker, nil: break
        case .end(.quit): return
        case .end(.signal(let number)): throw Interrupted(signal: number)
        }
        let remote = chosen
        // Connecting may run the context's password command, which can hang, so ctrl-c must work meanwhile.
        let remoteTarget = try await ConsoleSession.beforeScreen(isEphemeral: false) { try await remote.target() }
        if let target = remoteTarget {
            let session = ConsoleSession(broker: try brokerLog.added(to: target).broker(display), display: display)
            let outcome = await Result { try await session.run() }
            for endpoint in target.endpoints { await endpoint.shutdown() }
            return try outcome.get()
        }
        try await runOnEmbeddedBroker(remote)
    }

    /// Lets the user choose among the contexts and the embedded broker. Nil if there is no terminal or no context, or if
    /// the command line has already chosen.
    private func pickBroker(unlessNamedBy remote: EndpointOptions) async throws -> BrokerPicker.Choice? {
        let hasOwnOptions = try broker.firstGivenOption != nil || remote.login.isGiven
        guard Screen.isAvailable, !remote.namesBroker, !hasOwnOptions else { return nil }
        guard let picker = try KnownContexts(display).picker() else { return nil }
        return try await ConsoleSession.onItsOwnThread(isLastScreen: false) {
            var picker = picker
            return try picker.run()
        }
    }

    /// Throws if an option for the embedded broker is given with a remote one, or the other way round.
    private func refuseUnusedOptions(_ remote: EndpointOptions) throws {
        if remote.namesBroker, let option = try broker.firstGivenOption {
            throw Failure(
                "\(option) is for Warren's own broker, which is not started with an address or --context. "
                    + "Remove one of them", .usage)
        }
        if !remote.namesBroker, let option = brokerLog.files.isEmpty ? remote.firstGivenOption : "--broker-log" {
            throw Failure("\(option) is for a remote broker: specify its address or --context NAME", .usage)
        }
    }

    /// Starts a broker in this process, runs the console on it, and stops it again.
    private func runOnEmbeddedBroker(_ remote: EndpointOptions) async throws {
        var broker = broker
        let isEphemeral = broker.ephemeral
        if !isEphemeral { broker.data = broker.data ?? broker.consoleData }
        var settings = try display.settings(label: isEphemeral ? "ephemeral" : nil)
        settings.keepsData = !isEphemeral
        settings.isEmbedded = true
        settings.copiesOwner = broker.identity
        let log = EventLog(.program)
        defer { log.finish() }
        let services = try await ConsoleSession.beforeScreen(isEphemeral: isEphemeral) { [broker] in
            try await broker.start(defaultPort: 5672, login: remote.login, tls: broker.tls.load(log), log: log)
        }
        settings.diagnosis.followLog = {
            await BrokerLog([.recent { Array(log.refusals.text.utf8) }]).follow(report: $0)
        }
        settings.amqpAddress = services.amqpDescription
        if Screen.isAvailable {
            settings.welcome = Welcome(
                readyLine: services.readyLine, user: remote.login.user, keepsUsers: !isEphemeral)
        }
        let embeddedBroker = ConsoleBroker(
            endpoints: [services.endpoint], settings: settings, interval: display.interval ?? .seconds(1),
            mover: try services.mover(), drills: try services.drills())
        let session = ConsoleSession(broker: embeddedBroker, display: display)
        let outcome = await Result { try await session.run() }
        try await services.stop()
        try outcome.get()
    }
}
