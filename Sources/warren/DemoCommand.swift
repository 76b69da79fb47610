import ArgumentParser
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenConsoleApp
import WarrenDrills
import WarrenEngine
import WarrenLoad
import WarrenLocalCluster
import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

/// `warren demo`: the console on a throw-away broker with traffic.
struct DemoCommand: AsyncParsableCommand, ConsoleHost {
    static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Open the console on a throw-away cluster with traffic.",
        discussion: """
            The cluster has three nodes unless you set --nodes. You can crash them, pause them and cut them off. \
            Without a terminal the demo runs for a few seconds, prints its overview and exits.
            """)

    @OptionGroup(title: "The broker") var broker: BrokerOptions
    @OptionGroup(title: "The broker") var login: LoginOptions
    @OptionGroup(title: "The console") var display: DisplayOptions

    func run() async throws {
        var settings = try display.settings(label: broker.data == nil ? "demo, ephemeral" : "demo")
        settings.hasTour = true
        // The shop's consumers take milliseconds, and its problems should show within the first seconds.
        settings.diagnosis.patience = display.patience ?? 3
        settings.isEmbedded = true
        var broker = broker
        broker.nodes = broker.nodes ?? 3
        broker.holdsFewMessages = true
        broker.faults = broker.nodeCount > 1
        let log = EventLog.ofConsole()
        defer { log?.finish() }
        let running = try await ConsoleSession.beforeScreen(isEphemeral: broker.data == nil) { [broker] in
            try await broker.start(defaultPort: 0, login: login, tls: broker.tls.load(log), log: log)
        }
        let workload = DemoWorkload(uris: try running.uris)
        if let folder = broker.data,
            let conflict = try await ConsoleSession.beforeScreen(isEphemeral: false, workload.conflict)
        {
            try await running.stop()
            throw Failure(
                "--data \(folder) is not compatible with this demo: \(conflict). Use an empty directory", .usage)
        }
        for policy in DemoWorkload.policies { try await running.endpoint.setPolicy(policy) }
        running.countClients { workload.counts }
        var endpoint = running.endpoint
        endpoint.onPurge = { vhost, queue in if vhost == "/" { workload.purged(queue) } }
        let traffic = Task { await workload.run() }
        (settings.amqpAddress, settings.copiesOwner) = (running.amqpDescription, broker.identity)
        var embedded = ConsoleBroker(
            endpoints: [endpoint], settings: settings, interval: display.interval ?? .seconds(1),
            mover: try running.mover(), drills: try running.drills())
        (embedded.onTimeline, embedded.onPurgeWithCopy) = (workload.timeline, endpoint.onPurge)
        embedded.onConversion = workload.converting
        embedded.onFrame = workload.frameDrawn
        let session = ConsoleSession(broker: embedded, display: display)
        let end = await Result {
            if Screen.isAvailable { try await session.run() } else { try await Self.printOverview(session, workload) }
        }
        traffic.cancel()
        await traffic.value
        try await running.stop()
        try end.get()
    }

    /// How long the demo watches its traffic without a terminal.
    private static let watching = Duration.seconds(6)
    /// How long the first message, and then the first figures, may take on a busy machine.
    private static let maxStart = Duration.seconds(120)

    /// Waits for the traffic to begin, watches it and prints the overview. A signal ends the wait, so that the caller can
    /// remove the cluster's directory.
    private static func printOverview(_ session: ConsoleSession, _ workload: DemoWorkload) async throws {
        let text = try await StopSignals.run(cleaningUpWithin: .seconds(10), else: "the demo's directory is kept") {
            let deadline = ContinuousClock.now + maxStart
            while workload.counts.confirmed == 0 {
                guard ContinuousClock.now < deadline else {
                    throw Failure("the demo's broker did not confirm any message within \(maxStart)", .unavailable)
                }
                try await Task.sleep(for: .milliseconds(50))
            }
            return try await session.snapshot(
                at: Size(columns: 100, rows: 30), panel: .overview, watching: watching, timeout: maxStart
            ).text
        }
        print(text)
    }
}
