import WarrenAMQPServer
import WarrenAuth
// The two modules marked `@_exported` are part of this library's API: they declare connections and faults.
@_exported public import WarrenEngine
import WarrenJournal
import WarrenLocalCluster
@_exported public import WarrenManagementModel
import WarrenManagementServer
import WarrenServerTLS

/// An AMQP 0-9-1 broker that runs in this process, as one node or as a cluster. Each node has a thread of its own.
///
/// ```swift
/// let broker = try await EmbeddedBroker.start()
/// print(broker.amqpAddresses)  // ["127.0.0.1:40001"]
/// try await broker.stop()
/// ```
public struct EmbeddedBroker: Sendable {
    private let services: RunningServices

    /// Starts the broker, and returns when all of its nodes accept connections.
    /// - Throws: ``Failure`` if an option is invalid, a port is in use or the data directory cannot be used. Nothing is
    ///   left running then.
    public static func start(_ options: Options = Options()) async throws(Failure) -> EmbeddedBroker {
        if let problem = options.problem { throw Failure(description: problem) }
        return try await translatingErrors {
            var ports = BrokerPorts()
            var management = ManagementSettings()
            ports.amqp = options.amqpPort
            ports.http = options.managementPort
            ports.amqps = options.tls?.port
            management.tls = try options.tls.map {
                try ServerTLS(TLSOptions(certificate: $0.certificateFile, key: $0.keyFile))
            }
            let data = options.dataDirectory.map { DataOptions(path: $0) }
            let node = NodeConfiguration(
                users: Users(options.users), memoryLimit: options.memoryLimit, seed: .random(in: .min ... .max))
            let cluster = ClusterOptions(
                nodes: options.nodes, host: options.host, data: data, allowsFaults: options.allowsFaults)
            let services = try await RunningServices.start(
                cluster, ports: ports, node: node, management: management, trouble: options.onNodeFailure,
                progress: { _ in })
            return EmbeddedBroker(services: services)
        }
    }

    /// The names of the nodes: `warren1@localhost` and so on. The lists of addresses have the same order.
    public var nodeNames: [String] { services.nodes.map(\.name) }
    /// Where AMQP clients connect, as "HOST:PORT" for each node; empty without ``Options/amqpPort``.
    public var amqpAddresses: [String] { services.amqpAddresses }
    /// Where AMQP clients connect with TLS; empty without ``Options/tls``.
    public var amqpsAddresses: [String] { services.amqpsAddresses }
    /// Where RabbitMQ's management HTTP API is served; empty without ``Options/managementPort``.
    public var managementAddresses: [String] { services.httpAddresses }

    /// Opens a connection without a socket, to the virtual host "/" on a node, by default the first.
    /// - Throws: `BrokerError.refused` for a wrong password or an unknown node, and `BrokerError.stopped` if the node
    ///   is down.
    public func connect(
        to node: String? = nil, user: String = "guest", password: String = "guest"
    ) async throws(BrokerError) -> EmbeddedConnection {
        guard let loop = services.nodes.first(where: { node == nil || $0.name == node })?.loop else {
            throw .refused(code: 404, text: "NOT_FOUND - no node '\(node ?? "")'")
        }
        return try await EmbeddedConnection.open(on: loop, user: user, password: password)
    }

    /// The present state of a queue; nil if it does not exist.
    /// - Throws: ``Failure`` if no node can answer.
    public func queue(_ name: String, vhost: String = "/") async throws(Failure) -> QueueStatus? {
        try await Self.translatingErrors {
            do throws(EndpointError) {
                return QueueStatus(try await services.endpoint.queue(vhost: vhost, name: name))
            } catch .notFound {
                return nil
            }
        }
    }

    /// Crashes, pauses, isolates or restarts a node, or cuts or heals a link. Returns when that is done.
    /// - Throws: ``Failure`` without ``Options/allowsFaults``, for an unknown node, or if the node's state does not
    ///   allow it.
    public func inject(_ fault: Fault) async throws(Failure) {
        try await Self.translatingErrors { try await services.endpoint.inject(fault) }
    }

    /// Waits until the disk of a single-node broker fails, after which the broker should be stopped. Returns nil if the
    /// broker is stopped first. A cluster returns nil at once, and reports failures to ``Options/onNodeFailure``.
    public func diskFailure() async -> Failure? {
        await services.storageFailure().map { Failure(description: $0.description) }
    }

    /// Closes all ports and connections, and ends the nodes. The data directory keeps what is durable.
    /// - Throws: ``Failure`` if a port or a thread does not close.
    public func stop() async throws(Failure) {
        try await Self.translatingErrors { try await services.stop() }
    }

    private static func translatingErrors<Value>(_ work: () async throws -> Value) async throws(Failure) -> Value {
        do {
            return try await work()
        } catch {
            throw Failure(description: (error as? EndpointError)?.message ?? "\(error)")
        }
    }
}

extension EmbeddedBroker {
    /// Why the broker could not do something.
    public struct Failure: Error, CustomStringConvertible {
        /// What failed and why, for people to read.
        public let description: String
    }

    /// A queue at one moment. A count is nil while the queue is unavailable.
    public struct QueueStatus: Hashable, Sendable {
        /// Messages that wait for a consumer.
        public let ready: Int?
        /// Messages that were delivered and are not acknowledged yet.
        public let unacknowledged: Int?
        /// The consumers of the queue, on all nodes together.
        public let consumers: Int?
        /// The leader of a replicated queue, or the home node of a classic one.
        public let node: String?

        init(_ queue: QueueInfo) {
            ready = queue.messagesReady
            unacknowledged = queue.messagesUnacknowledged
            consumers = queue.consumers
            node = queue.leader ?? queue.node
        }
    }
}
