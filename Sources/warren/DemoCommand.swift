import ArgumentParser
import Foundation
import Logging
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenBasics
import WarrenChanges
import WarrenConsoleApp
import WarrenDrills
import WarrenEngine
import WarrenLoad
import WarrenLocalCluster
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// `warren demo`: the console on a throw-away broker with traffic.
struct DemoCommand: AsyncParsableCommand, ConsoleHost, LoggingCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Open the console on a throw-away cluster with traffic.",
        discussion: """
            The cluster has three nodes unless you set --nodes. You can crash them, pause them and cut them off. \
            Without a terminal, the demo shows its diagnosis, declares and purges a queue, and crashes and restarts a \
            node. It then exits with 1 if a confirmed message was lost.
            """)
    static let helpPage = HelpPage(
        examples: ["warren demo": "a small shop on three nodes, with a tour"],
        unusedOptions: ["--faults", "--ephemeral", "--no-history"])

    @OptionGroup(title: "The broker") var broker: BrokerOptions
    @OptionGroup(title: "The broker") var login: LoginOptions
    @OptionGroup(title: "The console") var display: DisplayOptions
    @OptionGroup var logging: LogOptions

    var logsByDefault: Bool { true }

    /// Starts the demo's broker, and runs the console on it, or the demo's script if there is no terminal. Stops the
    /// broker afterwards.
    func run() async throws {
        var settings = try demoSettings()
        let broker = demoBroker
        let log = EventLog(.program)
        defer { log.finish() }
        let services = try await ConsoleSession.beforeScreen(isEphemeral: broker.data == nil) { [broker] in
            try await broker.start(defaultPort: 0, login: login, tls: broker.tls.load(log), log: log)
        }
        let workload = DemoWorkload(uris: try services.uris)
        // An existing data directory may have queues or exchanges with the demo's names but other settings.
        if let dataDirectory = broker.data,
            let conflict = try await ConsoleSession.beforeScreen(isEphemeral: false, workload.conflict)
        {
            try await services.stop()
            throw Failure(
                "--data \(dataDirectory) is not compatible with this demo: \(conflict). Use an empty directory", .usage)
        }
        for policy in DemoWorkload.policies { try await services.endpoint.setPolicy(policy) }
        // Show the totals of the demo's publishers and consumers in the cluster's timeline.
        services.countClients { workload.counts }
        services.beforeEachFault(workload.expectFault)
        settings.amqpAddress = services.amqpDescription
        settings.copiesOwner = broker.identity
        let embeddedBroker = try consoleBroker(for: services, settings: settings, reportingTo: workload)
        let outcome = await Result {
            guard Screen.isAvailable else { return try await runScript(on: embeddedBroker, workload) }
            try await runConsole(on: embeddedBroker, workload)
        }
        try await services.stop()
        try outcome.get()
    }

    private func demoSettings() throws -> ConsoleSettings {
        var settings = try display.settings(label: broker.data == nil ? "demo, ephemeral" : "demo")
        settings.keepsData = broker.data != nil
        settings.hasTour = Screen.isAvailable
        // The demo's consumers need only milliseconds for a message, so the diagnosis can wait just 3 seconds before it
        // reports a stuck one. The demo's problems then appear soon after the start.
        settings.diagnosis.patience = display.patience ?? 3
        settings.isEmbedded = true
        return settings
    }

    /// The broker's options with the demo's defaults.
    private var demoBroker: BrokerOptions {
        var broker = broker
        broker.nodes = broker.nodes ?? 3
        broker.holdsFewMessages = true
        broker.faults = broker.nodeCount > 1
        return broker
    }

    /// Wraps the running broker for the console, and makes it notify the demo's workload of purges, conversions and
    /// drawn frames.
    private func consoleBroker(
        for services: RunningServices, settings: ConsoleSettings, reportingTo workload: DemoWorkload
    ) throws -> ConsoleBroker {
        var endpoint = services.endpoint
        endpoint.onPurge = { vhost, queue in if vhost == "/" { workload.purged(queue) } }
        var embeddedBroker = ConsoleBroker(
            endpoints: [endpoint], settings: settings, interval: display.interval ?? .seconds(1),
            mover: try services.mover(), drills: try services.drills())
        embeddedBroker.onPurgeWithCopy = endpoint.onPurge
        embeddedBroker.onConversion = workload.converting
        embeddedBroker.onFrame = workload.frameDrawn
        return embeddedBroker
    }

    /// Runs the console, with the workload's traffic for as long as it is open.
    private func runConsole(on embeddedBroker: ConsoleBroker, _ workload: DemoWorkload) async throws {
        let traffic = Task { await workload.run() }
        let session = ConsoleSession(broker: embeddedBroker, display: display)
        let outcome = await Result { try await session.run() }
        traffic.cancel()
        await traffic.value
        try outcome.get()
    }

    /// How long the last confirmed messages may take to arrive on a busy machine.
    private static let maxDrainTime = Duration.seconds(120)

    /// Runs the demo's script (`DemoStory`), and counts the messages once all have had time to arrive. A signal cancels
    /// the script cleanly, so that the caller can remove the cluster's directory.
    private func runScript(on broker: ConsoleBroker, _ workload: DemoWorkload) async throws {
        if display.recording.file != nil {
            throw Failure("--record requires a terminal; without one, use 'warren watch --record'", .usage)
        }
        // The script's changes are not the user's, so they stay out of the user's action log.
        let directory = try TemporaryDirectory()
        defer { directory.remove() }
        let log = ActionLog(file: directory.url.appending(path: "actions.jsonl"))
        try await StopSignals.run(cleaningUpWithin: .seconds(10), else: "the demo's directory is kept") {
            // The stream has no elements; finishing it tells the traffic to stop. If the script throws instead, leaving
            // this scope cancels the traffic.
            let (scriptEnd, scriptEndContinuation) = AsyncStream.makeStream(of: Never.self)
            async let traffic: Void = workload.run(until: { for await _ in scriptEnd {} }, draining: Self.maxDrainTime)
            do {
                try await DemoStory.run(on: broker, actionLog: log, say: Main.standardOutput)
            } catch let failure as DemoStory.Failure {
                throw Failure(failure.description, .unavailable)
            }
            scriptEndContinuation.finish()
            await traffic
        }
        try reportCounts(of: workload)
    }

    /// Prints how many messages were confirmed, lost and duplicated, and throws if any were lost.
    private func reportCounts(of workload: DemoWorkload) throws {
        let counts = workload.counts
        Main.standardOutput(
            "Messages: \(counts.confirmed.grouped) confirmed, \(counts.lost.grouped) lost, "
                + "\(counts.duplicated.grouped) duplicated")
        guard counts.lost == 0 else { throw Failure("confirmed messages were lost", .no) }
    }
}
