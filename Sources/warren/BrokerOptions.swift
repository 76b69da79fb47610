import ArgumentParser
import Foundation
import WarrenAMQPServer
import WarrenAuth
import WarrenEngine
import WarrenJournal
import WarrenLocalCluster
import WarrenManagementModel
import WarrenManagementServer

/// The options of every command that starts a broker.
struct BrokerOptions: ParsableArguments {
    @Option(
        help: "Number of nodes, 1 to 7. Two or more form an in-process cluster that needs a majority to be up.")
    var nodes: Int?

    @Flag(help: "Allow users on this machine to crash, pause and cut off cluster nodes.")
    var faults = false

    @Option(
        name: .customLong("amqp-port"),
        help: "AMQP port of the first node. Each further node uses the next port. 0 picks a free port.")
    var amqpPort: Int?

    @Option(
        name: .customLong("http-port"),
        help: "Port of the RabbitMQ-compatible management API, numbered like --amqp-port. 0 picks a free port.")
    var httpPort: Int?

    @Option(
        name: .customLong("metrics-port"),
        help: "Prometheus port (no login), numbered like --amqp-port. RabbitMQ uses 15692. Off by default.")
    var metricsPort: Int?

    @Option(help: "Address to listen on.")
    var bind = "127.0.0.1"

    @Option(
        name: .customLong("http-host"),
        help: ArgumentHelp(
            "A host name for the management API, besides localhost and this machine's own. Can be repeated.",
            valueName: "name"))
    var httpHosts: [String] = []

    @Option(
        name: .customLong("memory-limit"),
        help: "Memory limit per node, in MiB. Above it, publishers are blocked.")
    var memoryLimitMiB = 1024

    @Option(
        help: ArgumentHelp("Where to keep durable data; created if it is missing.", valueName: "directory"),
        completion: .directory)
    var data: String?

    @Flag(help: "Keep no data after exit. A cluster uses a temporary directory so that its nodes can restart.")
    var ephemeral = false

    @Option(
        help: "When a write counts as durable: once it is on disk (always), or once the OS has it (os).")
    var sync = SyncOption.always

    @Flag(
        help:
            "Skip damaged data in the data directory. A cluster node recovers committed data from its peers."
    )
    var salvage = false

    /// Lets tests use smaller segments. That speeds up tests that start thousands of brokers, because each start fills
    /// a segment with zeros.
    @Option(
        name: .customLong("segment-size"), help: ArgumentHelp("Size of a journal segment, in KiB.", visibility: .hidden)
    )
    var segmentKiB = Self.segmentKiBRange.upperBound

    /// The valid segment sizes. The default is also the maximum, because the disk alarm leaves no room for larger
    /// segments.
    private static let segmentKiBRange = 64...(Journal.segmentBytes >> 10)

    @OptionGroup(title: "TLS") var tls: TLSArguments

    /// The ports that were given on the command line, without any defaults.
    var chosenPorts: BrokerPorts {
        var ports = BrokerPorts()
        ports.amqp = amqpPort
        ports.http = httpPort
        ports.metrics = metricsPort
        ports.amqps = tls.amqpsPort
        ports.https = tls.httpsPort
        return ports
    }

    /// The name of the first option that differs from its default; nil if none does. Most TLS options are not checked
    /// individually, because they cannot be given without `--tls-certificate`.
    var firstGivenOption: String? {
        get throws {
            let defaults = try Self.parse([])
            let options = [
                ("--nodes", nodes != nil), ("--faults", faults), ("--bind", bind != defaults.bind),
                ("--http-host", !httpHosts.isEmpty), ("--memory-limit", memoryLimitMiB != defaults.memoryLimitMiB),
                ("--data", data != nil), ("--ephemeral", ephemeral), ("--sync", sync != defaults.sync),
                ("--salvage", salvage), ("--tls-certificate", tls.certificate != nil),
                ("--segment-size", segmentKiB != defaults.segmentKiB),
            ]
            let portOptions = chosenPorts.withOptionNames.map { ($0.option, $0.port != nil) }
            guard let (name, _) = (options + portOptions).first(where: { _, isGiven in isGiven }) else { return nil }
            return name
        }
    }

    func validate() throws {
        if data == StandardStream.name { throw ValidationError("--data takes a directory, not standard output") }
        if ephemeral, data != nil { throw ValidationError("--data and --ephemeral cannot be used together") }
        if let nodes, !(1...ClusterOptions.maxNodes).contains(nodes) {
            throw ValidationError("--nodes \(nodes): use 1 to \(ClusterOptions.maxNodes)")
        }
        if let name = httpHosts.first(where: { $0.isEmpty || $0.contains("/") || $0.contains(" ") }) {
            throw ValidationError("--http-host '\(name)' is not a host name: use one like mq.example.com")
        }
        if faults, nodes == 1 { throw ValidationError("--faults requires a cluster: use --nodes 3") }
        try validatePorts()
        if !(16...1_048_576).contains(memoryLimitMiB) {
            throw ValidationError("--memory-limit \(memoryLimitMiB): use 16 to 1048576 MiB")
        }
        let sizes = Self.segmentKiBRange
        if !sizes.contains(segmentKiB) {
            throw ValidationError("--segment-size \(segmentKiB): use \(sizes.lowerBound) to \(sizes.upperBound) KiB")
        }
    }

    private func validatePorts() throws {
        for (name, port) in chosenPorts.withOptionNames {
            // Each further node uses the next port, and the last node's port must not exceed 65535.
            let highestPort = 65536 - (nodes ?? 1)
            guard let port, !(0...highestPort).contains(port) else { continue }
            throw ValidationError("\(name) \(port) is not a port: use 0 (any free one) to \(highestPort)")
        }
    }

    /// Whether the broker is tuned for few messages; only the demo sets this, and there is no option for it. With few
    /// messages, it costs little to snapshot quorum queues and defragment memory often, and that saves a lot of memory.
    var holdsFewMessages = false

    /// The reduced limits that apply if ``holdsFewMessages`` is set.
    private static let smallQuorumLogBytes = 1 << 20
    private static let smallMaxIdleBytes = 4 << 20

    var nodeCount: Int { nodes ?? 1 }

    /// The settings of a node and of its management API. Both report their events to the log, if there is one.
    func settings(users: Users, _ log: EventLog?) -> (node: NodeConfiguration, management: ManagementSettings) {
        var management = ManagementSettings(hostNames: httpHosts)
        var node = NodeConfiguration(
            users: users, memoryLimit: memoryLimitMiB << 20, seed: .random(in: .min ... .max))
        node.segmentBytes = segmentKiB << 10
        if holdsFewMessages {
            node.quorumLogBytes = Self.smallQuorumLogBytes
            let defaultMaxIdleBytes = node.memoryLimit / 16
            node.maxIdleBytes = min(Self.smallMaxIdleBytes, defaultMaxIdleBytes)
        }
        // The request bodies that the management API holds count towards the node's memory limit.
        node.memoryElsewhere = { [bodies = management.bodies] in bodies.bytes }
        if let log {
            node.report = { event, nodeName in log.record(event, of: nodeName) }
            node.refused = log.refusals.record
            management.recentLog = { log.refusals.text }
            management.loginRefused = { user, address in
                log.refusals.recordHTTPLogin(of: user)
                log.record(.loginRefused(user: user, address: address), of: "management")
            }
            management.connectionClosed = { address, reason in
                log.record(.connectionClosed(user: "", address: address, reason: reason), of: "management")
            }
        }
        return (node, management)
    }

    private var bindsToLoopback: Bool {
        // Without a local address, `isOrigin` tests only for a loopback address.
        bind == "localhost" || ThisMachine.isOrigin(ofPeer: bind, localAddress: nil)
    }

    /// The address of the ports without TLS. If other machines could reach these, they could bypass the certificate.
    var plainHost: String {
        let staysOnLoopback = tls.certificate != nil && !bindsToLoopback
        return tls.plainBind ?? (staysOnLoopback ? "127.0.0.1" : bind)
    }

    /// A message that says who can log in from other machines; nil if they cannot connect.
    func remoteAccessNotice(for user: String?) -> String? {
        if bindsToLoopback { return nil }
        guard let user else {
            return """
                warren: other machines can connect to \(bind), but guest cannot log in from there. If the broker has no \
                other user, add one with --user NAME --password-file FILE
                """
        }
        return "warren: other machines can connect to \(bind), and log in as \(user)"
    }

    /// The default data directory of `warren serve`. A single node and a cluster cannot read each other's directories.
    var standardData: String { Self.stateDirectory + (nodeCount == 1 ? "/data" : "/cluster-\(nodeCount)") }

    /// The default data directory of the broker inside the console.
    var consoleData: String {
        Self.stateDirectory + (nodeCount == 1 ? "/console-data" : "/console-cluster-\(nodeCount)")
    }

    /// XDG Base Directory Specification: state.
    private static var stateDirectory: String {
        let environment = ProcessInfo.processInfo.environment
        // The specification says to ignore a relative path.
        let stateHome = environment["XDG_STATE_HOME"].flatMap { $0.hasPrefix("/") ? $0 : nil }
        let home = environment["HOME"] ?? NSHomeDirectory()
        return (stateHome ?? "\(home)/.local/state") + "/warren"
    }
}

/// The values of `--sync`: when a write counts as durable.
enum SyncOption: String, ExpressibleByArgument, CaseIterable {
    case always, os

    var mode: FileStorage.Sync { self == .always ? .always : .os }
}
