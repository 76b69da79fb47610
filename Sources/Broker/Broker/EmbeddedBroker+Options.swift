import WarrenLocalCluster

extension EmbeddedBroker {
    /// How a broker is started. By default it is one node that keeps nothing on disk, with an AMQP port on the loopback
    /// address.
    ///
    /// Each port number applies to the first node, and the other nodes use the following numbers. 0 means any free
    /// port, and nil means that the port is not opened.
    public struct Options: Sendable {
        /// The number of nodes, from 1 to 7. A cluster serves while more than half of its nodes are up.
        public var nodes: Int
        /// The address to listen on.
        public var host = "127.0.0.1"
        /// The port for AMQP without TLS. A cluster needs this port or ``tls``.
        public var amqpPort: Int? = 0
        /// The port for RabbitMQ's management HTTP API, through which policies, users and permissions can also be set.
        public var managementPort: Int?
        /// The port and certificate for AMQP with TLS.
        public var tls: TLS?
        /// The directory for durable data, which is created if it is missing. With a directory, a confirm means that
        /// the message is synced to disk. Without a directory, nothing survives ``EmbeddedBroker/stop()``, although the
        /// nodes of a cluster keep their data when they crash.
        public var dataDirectory: String?
        /// The passwords of the administrators, by name. `guest` may only connect from this machine.
        public var users = ["guest": "guest"]
        /// Publishers are blocked while the messages in a node's memory exceed this many bytes.
        public var memoryLimit = 1 << 30
        /// Whether faults may be injected into a cluster, with ``EmbeddedBroker/inject(_:)`` or through its management
        /// port.
        public var allowsFaults: Bool
        /// Called on any thread with a message when a node of a cluster fails without an injected fault, for example
        /// because of a disk error.
        public var onNodeFailure: @Sendable (String) -> Void = { _ in }

        /// Creates options for a single node or a cluster. The other options can be set afterwards.
        public init(nodes: Int = 1, allowsFaults: Bool = false) {
            self.nodes = nodes
            self.allowsFaults = allowsFaults
        }

        /// Why a broker cannot start with these options, or nil if they are valid.
        var problem: String? {
            guard (1...ClusterOptions.maxNodes).contains(nodes) else {
                return "nodes must be from 1 to \(ClusterOptions.maxNodes), not \(nodes)"
            }
            let ports = [amqpPort, managementPort, tls?.port].compactMap { $0 }
            // Each further node uses the next port, and the last node's port must not exceed 65,535.
            let highestFirstPort = 65_535 - (nodes - 1)
            if let port = ports.first(where: { !(0...highestFirstPort).contains($0) }) {
                return "a port must be from 0 to \(highestFirstPort), not \(port)"
            }
            if nodes > 1, amqpPort == nil, tls == nil { return "a cluster needs amqpPort or tls" }
            if nodes == 1, allowsFaults { return "faults need a cluster: set nodes to 3" }
            return memoryLimit > 0 ? nil : "memoryLimit must be above 0"
        }
    }

    /// A port for AMQP with TLS.
    public struct TLS: Sendable {
        let certificateFile, keyFile: String
        let port: Int

        /// Creates the settings from two PEM files. In the certificate file, the chain may follow the certificate.
        public init(certificateFile: String, keyFile: String, port: Int = 0) {
            self.certificateFile = certificateFile
            self.keyFile = keyFile
            self.port = port
        }
    }
}
