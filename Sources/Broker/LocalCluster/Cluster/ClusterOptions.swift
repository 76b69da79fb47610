package import WarrenAMQPServer
internal import WarrenEngine
internal import WarrenJournal

/// Options of a cluster that runs in this process.
package struct ClusterOptions: Sendable {
    package static let maxNodes = 7

    /// The number of nodes, from 2 to ``maxNodes``. No node serves clients unless more than half of them are up.
    package var nodes: Int
    /// Address to listen on.
    package var host: String
    /// The address of the ports without TLS; nil for ``host``.
    package var plainHost: String?
    /// The AMQP port of the first node. Node `k` listens on `port + k - 1`. With 0, each node takes any free port; with
    /// nil, there is no plain AMQP port.
    package var port: Int?
    /// The first node's port for AMQP over TLS. The other nodes count up from it, as for ``port``.
    package var amqps: AMQPSPort?
    /// The data directory, which has a subdirectory for each node. If nil, a temporary directory is used and is removed
    /// when the cluster stops. Synced data survives the crash of a node in either case.
    package var data: DataOptions?
    /// Whether users may inject faults through the endpoints.
    package var allowsFaults: Bool

    /// By default there are three nodes on free local ports, with a temporary data directory.
    package init(
        nodes: Int = 3, host: String = "127.0.0.1", port: Int? = 0, amqps: AMQPSPort? = nil, data: DataOptions? = nil,
        allowsFaults: Bool = false
    ) {
        self.nodes = nodes
        self.host = host
        self.port = port
        self.amqps = amqps
        self.data = data
        self.allowsFaults = allowsFaults
    }

    package func host(isEncrypted: Bool) -> String { isEncrypted ? host : plainHost ?? host }

    /// The names of the nodes, from "warren1@localhost" upwards.
    package var names: [String] { (1...nodes).map { "warren\($0)@localhost" } }
}

extension ClusterOptions {
    /// Reserves the ports of the node with this zero-based index. Throws `ListenError` if a port is taken.
    func reservePorts(of index: Int) throws -> [NodePort] {
        func reserve(_ firstNodePort: Int, isEncrypted: Bool) throws -> ReservedPort {
            let wantsAnyFreePort = firstNodePort == 0
            return try ReservedPort(
                host: host(isEncrypted: isEncrypted), port: wantsAnyFreePort ? 0 : firstNodePort + index)
        }
        var ports: [NodePort] = []
        if let port { ports.append(NodePort(reserved: try reserve(port, isEncrypted: false), tls: nil)) }
        if let amqps { ports.append(NodePort(reserved: try reserve(amqps.number, isEncrypted: true), tls: amqps.tls)) }
        return ports
    }
}

/// Settings that all nodes of a cluster share.
struct LocalNodeSettings: @unchecked Sendable {
    /// The configuration that each node starts from. A node then gets its own name, seed and storage.
    let template: NodeConfiguration
    let names: [String]
    let directory: ClusterDirectory
    let data: DataOptions

    /// The template with the node's own name and seed. These stay the same when the node restarts. Nodes are numbered
    /// from 1.
    func configuration(of number: UInt32) -> NodeConfiguration {
        var configuration = template
        configuration.name = names[Int(number) - 1]
        configuration.seed = template.seed &+ UInt64(number)
        // All nodes keep their journals in the cluster's directory, so they share its disk.
        configuration.nodesOnDisk = names.count
        return configuration
    }

    /// The data options of a node: those of the cluster, with the node's own subdirectory as the path.
    func data(of number: UInt32) -> DataOptions {
        DataOptions(path: directory.path(of: directoryName(of: number)), sync: data.sync, salvages: data.salvages)
    }

    /// Whether a node's journal has disappeared from its directory. Throws if that cannot be determined.
    func hasLostJournal(_ number: UInt32) throws(StorageError) -> Bool {
        try directory.hasLostJournal(of: directoryName(of: number))
    }

    private func directoryName(of number: UInt32) -> String { Self.directoryName(names[Int(number) - 1]) }

    /// The name of a node's directory: the node's name without the host.
    static func directoryName(_ node: String) -> String { String(node.prefix { $0 != "@" }) }
}
