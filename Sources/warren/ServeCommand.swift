import ArgumentParser
import Foundation
import Logging
import WarrenAMQPServer
import WarrenClientTLS
import WarrenJournal
import WarrenLocalCluster
import WarrenManagementServer

/// `warren serve`: the broker without the console.
struct ServeCommand: AsyncParsableCommand, LoggingCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run only the broker, without the console.",
        discussion: """
            It runs until SIGTERM or SIGINT. 'warren' and 'warren demo' take the same options for their brokers.
            Prints one line when it accepts connections: ready amqp=HOST:PORT http=HOST:PORT
            With --nodes 3 there are three of each, separated by commas. --metrics-port adds prometheus=HOST:PORT.
            With --tls-certificate the line also has amqp/ssl=HOST:PORT https=HOST:PORT, and SIGHUP \
            reloads the TLS files.
            The HTTP port serves RabbitMQ's management API: 'warren HOST:PORT' opens the console on it.
            The default login is guest/guest, from this machine only. --user with --password-file adds an \
            administrator with full permissions. Durable data is stored in --data, by default in
            $XDG_STATE_HOME/warren/data, or in $XDG_STATE_HOME/warren/cluster-3 for a three-node cluster.
            Refused logins, closed connections, blocked publishers and elections are logged to standard error.
            """)
    static let helpPage = HelpPage(examples: [
        "warren serve --nodes 3 --data ./data": "a cluster that keeps its messages in ./data"
    ])

    @OptionGroup var broker: BrokerOptions
    @OptionGroup var login: LoginOptions

    @Flag(name: .customLong("tls-only"), help: "Listen on TLS ports only.")
    var isTLSOnly = false

    @OptionGroup var logging: LogOptions

    var logsByDefault: Bool { true }

    func validate() throws {
        guard isTLSOnly else { return }
        if broker.tls.certificate == nil {
            throw ValidationError("--tls-only requires --tls-certificate and --tls-key")
        }
        if broker.amqpPort != nil || broker.httpPort != nil {
            throw ValidationError("--tls-only does not open plain ports: use --amqps-port and --https-port")
        }
    }

    func run() async throws {
        let signals = StopSignals()
        let log = EventLog(.program)
        defer { log.finish() }
        let tls = try broker.tls.load(log)
        let reloadSignal = tls.map { ReloadSignal($0, log: log) }
        // SIGHUP reloads the TLS files only for as long as this object is alive.
        defer { withExtendedLifetime(reloadSignal) {} }
        let services = try await signals.whileStarting(isEphemeral: broker.ephemeral) {
            try await broker.start(
                defaultPort: 5672, defaultHTTPPort: 15672, defaultData: broker.standardData, login: login, tls: tls,
                isTLSOnly: isTLSOnly, log: log)
        }
        if let report = services.recoveryReport { Main.standardError("warren: " + report) }
        Main.standardOutput(services.readyLine)
        try await serve(services, until: signals)
    }

    /// Waits for a signal or a disk failure, and then stops the broker. Throws if the disk failed.
    private func serve(_ services: RunningServices, until signals: StopSignals) async throws {
        // If a single-node broker's disk fails, stop waiting and shut down. In a cluster, a disk failure stops only the
        // affected node.
        let storageWatcher = Task {
            let failure = await services.storageFailure()
            if failure != nil { signals.cancel() }
            return failure
        }
        await signals.wait()
        try await services.stop()
        if let failure = await storageWatcher.value { throw Failure(failure.description, .ioError) }
    }
}
