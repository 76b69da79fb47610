import WarrenAMQPServer
import WarrenAuth
import WarrenEngine
import WarrenJournal
import WarrenLocalCluster
import WarrenManagementModel
import WarrenManagementServer
import WarrenServerTLS
import WarrenTerminal

extension BrokerOptions {
    /// Starts the broker, and its management API if `--http-port` or `defaultHTTPPort` gives a port. With `tls`, both
    /// also listen on a TLS port, or only on that port if `isTLSOnly` is set.
    ///
    /// - Throws: ``Failure`` if the options conflict, a port cannot be opened or the data directory cannot be used.
    func start(
        defaultPort: Int, defaultHTTPPort: Int? = nil, defaultData: String? = nil, login: LoginOptions, tls: ServerTLS?,
        isTLSOnly: Bool = false, log: EventLog? = nil
    ) async throws -> RunningServices {
        // Faults can only be injected into a cluster.
        if faults, nodeCount == 1 { throw Failure("--faults requires a cluster: use --nodes 3", .usage) }
        let users = try login.users()
        OpenFiles.raiseLimit()
        if let notice = remoteAccessNotice(for: login.user) { Main.standardError(notice) }
        let dataPath = ephemeral ? nil : (data ?? defaultData)
        let dataOptions = dataPath.map { DataOptions(path: $0, sync: sync.mode, salvages: salvage) }
        let ports = try listeningPorts(
            defaultAMQP: defaultPort, defaultHTTP: defaultHTTPPort, hasTLS: tls != nil, isTLSOnly: isTLSOnly)
        do {
            var settings = settings(users: users, log)
            settings.management.tls = tls
            var options = ClusterOptions(nodes: nodeCount, host: bind, data: dataOptions, allowsFaults: faults)
            options.plainHost = plainHost
            let services = try await RunningServices.start(
                options, ports: ports,
                node: settings.node, management: settings.management, trouble: Self.printUnlessOnScreen,
                progress: Self.progressReporter())
            do {
                return try await services.withMetrics(
                    host: options.host(isEncrypted: isTLSOnly), port: metricsPort, isEncrypted: isTLSOnly,
                    settings: settings.management)
            } catch let error as ManagementListenError {
                throw Failure(
                    "the metrics port \(address(error.port)) cannot be opened: \(error.reason). "
                        + "Choose another with --metrics-port; 0 picks a free port", .unavailable)
            }
        } catch let error as StorageError where error.isInUse && dataPath == consoleData {
            throw Failure(
                """
                another warren is already running with its own broker, whose data is in \(consoleData). You can:
                  connect to that broker:      start it with --http-port 15672, and then run: warren localhost
                  start one that keeps no data: warren --ephemeral --amqp-port 0
                """, .unavailable)
        } catch let error as StorageError {
            throw Failure(error.description, .ioError)
        } catch let error as ListenError where error.isTaken {
            throw failure(amqpPortTaken: error, among: ports)
        } catch let error as ListenError {
            throw Failure("\(error). Choose an address of this machine with --bind", .unavailable)
        } catch let error as ManagementListenError {
            throw failure(managementPortUnavailable: error, among: ports)
        }
    }

    /// The ports to listen on. Throws if any of them overlap.
    private func listeningPorts(defaultAMQP: Int, defaultHTTP: Int?, hasTLS: Bool, isTLSOnly: Bool) throws
        -> BrokerPorts
    {
        var ports = chosenPorts
        ports.amqp = amqpPort ?? defaultAMQP
        ports.http = httpPort ?? defaultHTTP
        if hasTLS { ports.addTLS(nodes: nodeCount, isOnly: isTLSOnly) }
        try ports.checkOverlap(nodes: nodeCount)
        return ports
    }

    /// The failure for an AMQP port that is in use. It suggests another port, and opening the console on the default
    /// management port, in case another broker is running there.
    private func failure(amqpPortTaken error: ListenError, among ports: BrokerPorts) -> Failure {
        let option = ports.option(of: error.port, nodes: nodeCount) ?? "--amqp-port"
        let defaultManagementPort = 15672
        return Failure(
            """
            \(error). You can:
              use another port:             \(option) 0 (any free one) or \(option) \(min(error.port + 1, 65535))
              see what is listening there:  warren http://\(address(defaultManagementPort))
            """, .unavailable)
    }

    private func failure(managementPortUnavailable error: ManagementListenError, among ports: BrokerPorts) -> Failure {
        let option = ports.option(of: error.port, nodes: nodeCount) ?? "--http-port"
        let scheme = option == "--https-port" ? "https" : "http"
        return Failure(
            """
            \(error). You can:
              use another port:             \(option) 0 (any free one) or \(option) \(min(error.port + 1, 65535))
              see what is listening there:  warren \(scheme)://\(address(error.port))
            """, .unavailable)
    }

    /// The `--bind` address with a port, such as "127.0.0.1:5672" or "[::1]:5672".
    private func address(_ port: Int) -> String { "\(bind):\(port)".bracketingHost }

    /// Writes a line to standard error, but only if there is no terminal on which the console could be drawn.
    @Sendable private static func printUnlessOnScreen(_ text: String) {
        if !Screen.isAvailable { Main.standardError("warren: \(text)") }
    }

    /// Reports the progress of reading a journal, if that takes more than a second.
    private static func progressReporter() -> @Sendable (DataDirectory.Progress) -> Void {
        let startedAt = ContinuousClock.now
        return { progress in
            guard progress.total > 0, ContinuousClock.now - startedAt > .seconds(1) else { return }
            printUnlessOnScreen("reading segment \(progress.segments) of \(progress.total) …")
        }
    }
}

extension BrokerPorts {
    /// Each port with the command-line option that sets it. In a cluster, it is the port of the first node.
    var withOptionNames: [(option: String, port: Int?)] {
        [
            ("--amqp-port", amqp), ("--http-port", http), ("--amqps-port", amqps), ("--https-port", https),
            ("--metrics-port", metrics),
        ]
    }

    /// The command-line option that requested a port; nil if the system chose the port. Each option covers one
    /// consecutive port for each of the `nodes`.
    func option(of port: Int, nodes: Int) -> String? {
        let match = withOptionNames.first { _, firstPort in
            guard let firstPort else { return false }
            return (firstPort..<firstPort + nodes).contains(port)
        }
        return match?.option
    }

    /// Throws if two options ask for the same port.
    func checkOverlap(nodes: Int) throws {
        // Port 0 asks for any free port, so it cannot overlap.
        var fixedPorts: [(option: String, port: Int)] = []
        for (option, port) in withOptionNames {
            if let port, port != 0 { fixedPorts.append((option: option, port: port)) }
        }
        for (index, second) in fixedPorts.enumerated() {
            // Each option takes one consecutive port for each node.
            for first in fixedPorts[..<index] where abs(second.port - first.port) < nodes {
                throw Failure(
                    "\(first.option) \(first.port) and \(second.option) \(second.port) overlap: choose ports that are at "
                        + "least \(nodes) apart", .usage)
            }
        }
    }
}
