import WarrenAMQPServer
package import WarrenEngine
package import WarrenJournal
package import WarrenManagementServer

extension RunningServices {
    /// The reserved HTTP ports, or the reserved HTTPS ports, of all nodes in order.
    private typealias Reservation = (ports: [ReservedPort], isEncrypted: Bool)

    /// Starts a single node or a cluster, and its management API. The ports come from `ports`, and those in `options`
    /// are ignored. `trouble` is called with a message when a node fails, and `progress` while a journal is read.
    /// - Throws: `StorageError`, `ListenError` or `ManagementListenError`. Nothing is left running then.
    package static func start(
        _ options: ClusterOptions, ports: BrokerPorts, node: NodeConfiguration, management: ManagementSettings,
        trouble: @escaping @Sendable (String) -> Void, progress: @escaping @Sendable (DataDirectory.Progress) -> Void
    ) async throws -> RunningServices {
        var options = options
        options.port = ports.amqp
        options.amqps = ports.amqps(management.tls)
        guard options.nodes > 1 else {
            let broker = try await RunningBroker.start(
                node, host: options.host, plainHost: options.plainHost, port: options.port, amqps: options.amqps,
                data: options.data,
                progress: progress)
            return try await startManagement(of: broker, options, ports, management)
        }
        let reservations = try reserveManagementPorts(ports, options)
        let cluster = try await RunningCluster.start(options, template: node, trouble: trouble, progress: progress)
        return try await startManagement(of: cluster, on: reservations, management, trouble: trouble)
    }

    /// Reserves the HTTP and HTTPS ports of all nodes, so that no other process can take a port while its node is down.
    private static func reserveManagementPorts(_ ports: BrokerPorts, _ options: ClusterOptions) throws -> [Reservation]
    {
        try ports.management.map { firstPort, isEncrypted in
            (ports: try reservePorts(from: firstPort, isEncrypted: isEncrypted, options), isEncrypted: isEncrypted)
        }
    }

    /// Opens the management API of a cluster's nodes. Stops the cluster if that fails.
    private static func startManagement(
        of cluster: RunningCluster, on reservations: [Reservation],
        _ management: ManagementSettings, trouble: @escaping @Sendable (String) -> Void
    ) async throws -> RunningServices {
        guard !reservations.isEmpty else { return RunningServices(cluster) }
        // A reservation has one port for each node, in order. The cluster numbers its nodes from 1.
        let nodes = reservations.flatMap { ports, isEncrypted in
            ports.enumerated().map { index, port in
                ClusterManagement.Node(
                    endpoint: cluster.endpoint(of: index + 1), host: port.host, port: port.port,
                    isEncrypted: isEncrypted, reservation: port)
            }
        }
        do {
            let listeners = try await ClusterManagement.start(
                nodes, settings: management, changes: cluster.changesOfNodes(), trouble: trouble)
            return RunningServices(cluster, listeners)
        } catch {
            try? await cluster.stop()
            throw error
        }
    }

    /// Opens a metrics port for each node, counting up from `port`, and returns the services with these ports added.
    /// With 0, each node takes any free port; with nil, nothing is opened. The port of a node that is down stays open
    /// and answers 503, which Prometheus counts as down.
    /// - Throws: `ManagementListenError` if a port cannot be opened. The broker has stopped then.
    package func withMetrics(
        host: String, port: Int?, isEncrypted: Bool, settings: ManagementSettings
    ) async throws -> RunningServices {
        guard let port else { return self }
        var services = self
        var settings = settings
        settings.servesOnlyMetrics = true
        do {
            for (index, endpoint) in nodeEndpoints.enumerated() {
                let nodePort = port == 0 ? 0 : port + index
                let listener = try await ManagementListener.start(
                    endpoint, host: host, port: nodePort, isEncrypted: isEncrypted, settings: settings)
                services.metrics.append(listener)
            }
            return services
        } catch {
            try await services.stop()
            throw error
        }
    }

    /// Opens the management API of a single node. Stops the node if that fails.
    private static func startManagement(
        of broker: RunningBroker, _ options: ClusterOptions, _ ports: BrokerPorts, _ settings: ManagementSettings
    ) async throws -> RunningServices {
        var listeners: [ManagementListener] = []
        do {
            for (port, isEncrypted) in ports.management {
                listeners.append(
                    try await ManagementListener.start(
                        broker.endpoint, host: options.host(isEncrypted: isEncrypted), port: port,
                        isEncrypted: isEncrypted, settings: settings))
            }
            return RunningServices(broker, listeners)
        } catch {
            try? await RunningServices(broker, listeners).stop()
            throw error
        }
    }

    /// Reserves a management port for each node, counting up from `first`. If `first` is 0, each node gets any free
    /// port.
    private static func reservePorts(from first: Int, isEncrypted: Bool, _ options: ClusterOptions) throws
        -> [ReservedPort]
    {
        do {
            return try (0..<options.nodes).map { index in
                try ReservedPort(host: options.host(isEncrypted: isEncrypted), port: first == 0 ? 0 : first + index)
            }
        } catch let error as ListenError where error.isTaken {
            throw ManagementListenError(host: error.host, port: error.port, reason: "it is in use", isTaken: true)
        }
    }
}
