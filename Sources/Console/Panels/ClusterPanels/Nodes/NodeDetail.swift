import WarrenBasics
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

extension ObjectDetail {
    /// A node with its state, queues, links and resources. `stop` says whether it is safe to stop; nil omits that line.
    init(_ node: NodeInfo, _ context: NodeContext = NodeContext(), stop: StopAnswer? = nil) {
        self.init()
        let state = context.state(of: node)
        add("state", state?.rawValue, state?.role ?? .text)
        if let evidence = context.evidence(of: node.name) { add("known because it", evidence) }
        if let stop { add("safe to stop", stop.text, stop.role) }
        add("maintenance", flag: node.beingDrained)
        add("release", node.version)
        add("type", node.type)
        add("up for", node.uptime.map { Figures.age(.milliseconds($0)) })
        addQueueRoles(of: node, context)
        addConnectivity(of: node, context)
        addResources(of: node)
    }

    private mutating func addQueueRoles(of node: NodeInfo, _ context: NodeContext) {
        let roles = context.roles(of: node.name)
        let scope = context.countsAllQueues ? "" : " of those loaded"
        add("leads queues", roles.map { $0.leaders.grouped + scope })
        add("follows queues", roles.map { $0.followers.grouped + scope })
        if context.hasMirroredQueues {
            add("mirrors", roles.map { "\($0.mirrors.grouped), \($0.inSync.grouped) in sync\(scope)" })
        }
        add(
            "replication lag",
            context.lag(of: node.name).map { $0 == 1 ? "1 entry" : "\($0.grouped) entries" })
    }

    private mutating func addConnectivity(of node: NodeInfo, _ context: NodeContext) {
        let hasFaultyLink = context.faultyLinks(of: node.name)?.isEmpty == false
        add("links", context.linkWords(of: node), hasFaultyLink ? .critical : .text)
        if let sides = context.partition {
            add("partition", sides, .critical)
        } else if node.reportsAlarms || !node.partitions.isEmpty {
            // A node without statistics lists no partitions either, so "none" is shown only if it has statistics.
            let peers = node.partitions.isEmpty ? "none" : node.partitions.joined(separator: ", ")
            add("partitioned from", peers, node.partitions.isEmpty ? .text : .critical)
        }
    }

    private mutating func addResources(of node: NodeInfo) {
        add("memory", Figures.bytes(node.memUsed))
        add("memory limit", Figures.bytes(node.memLimit))
        add("memory alarm", flag: node.memAlarm)
        add("disk free", Figures.bytes(node.diskFree))
        add("disk limit", Figures.bytes(node.diskFreeLimit))
        add("disk alarm", flag: node.diskFreeAlarm)
        add("file descriptors", both(node.fdUsed, node.fdTotal).map { "\($0.grouped) of \($1.grouped)" })
        add("sockets", node.socketsUsed.map(\.grouped))
        add("run queue", node.runQueue.map(\.grouped))
        add("processors", node.processors.map(\.grouped))
    }
}

extension ObjectDetail {
    /// The minimum share of a node's memory that a category must use to be listed.
    private static let minMemoryShare = 0.02

    /// The label on the screen for each of RabbitMQ's memory categories. Any category not listed is shown as "other".
    private static let memoryCategories = [
        "connection_readers": "connections", "connection_writers": "connections", "connection_channels": "connections",
        "connection_other": "connections", "queue_procs": "classic queues", "queue_slave_procs": "classic queues",
        "msg_index": "classic queues", "quorum_queue_procs": "quorum queues", "quorum_queue_dlx_procs": "quorum queues",
        "quorum_ets": "quorum queues", "stream_queue_procs": "streams", "stream_queue_replica_reader_procs": "streams",
        "stream_queue_coordinator_procs": "streams", "mgmt_db": "statistics", "metrics": "statistics",
        "plugins": "plugins",
        "mnesia": "definitions", "metadata_store": "definitions", "metadata_store_ets": "definitions", "code": "code",
        "allocated_unused": "unused", "reserved_unallocated": "unused",
    ]

    /// Labels for the memory that message bodies use, keyed by the category of the processes that refer to the bodies.
    private static let bodyHolders = [
        "connection_channels": "bodies in channels", "connection_writers": "bodies to be sent",
        "connection_readers": "bodies being read", "queue_procs": "bodies in queues",
        "queue_slave_procs": "bodies in queues",
        "quorum_queue_procs": "bodies in queues",
    ]

    /// Adds the largest parts of a node's memory.
    mutating func add(memoryUse sample: Sample<Detail>, _ state: any PanelContext) {
        let age = sample.age(at: state.viewedAt).map { ", \(Figures.wholeAge($0)) ago" } ?? ""
        head("MEMORY USE" + age)
        guard let breakdown = sample.value?.memory, !breakdown.categories.isEmpty else {
            let fallbackReason = sample.value == nil ? "reading …" : "the broker does not report it"
            return add("not known", sample.error?.reason ?? fallbackReason, .dim)
        }
        let parts = Self.memoryParts(categories: breakdown.categories, binaries: breakdown.binaries)
        let total = Double(max(1, parts.values.reduce(0, +)))
        for (name, bytes) in parts.sorted(by: { ($0.value, $0.key) > ($1.value, $1.key) }) {
            let share = Double(bytes) / total
            if share >= Self.minMemoryShare { add(name, "\(Figures.bytes(bytes)) (\(Figures.percent(share))%)") }
        }
    }

    /// Sums up RabbitMQ's memory report, in bytes, under the labels that the screen shows.
    ///
    /// - Parameters:
    ///   - categories: The main breakdown. Its "binary" entry includes the message bodies.
    ///   - binaries: How many of the "binary" bytes each kind of process refers to. It is used to split that entry.
    private static func memoryParts(categories: [String: Int], binaries: [String: Int]) -> [String: Int] {
        var parts: [String: Int] = [:]
        var unattributedBytes = categories["binary"] ?? 0
        for (category, bytes) in binaries.sorted(by: { ($0.value, $0.key) > ($1.value, $1.key) }) {
            guard let holder = Self.bodyHolders[category] else { continue }
            // Several processes may refer to the same body, so never attribute more bytes than remain of the total.
            let attributedBytes = min(bytes, unattributedBytes)
            parts[holder, default: 0] += attributedBytes
            unattributedBytes -= attributedBytes
        }
        parts["other bodies"] = unattributedBytes
        for (category, bytes) in categories where category != "binary" {
            parts[Self.memoryCategories[category] ?? "other", default: 0] += bytes
        }
        return parts
    }
}
