import WarrenBasics
import WarrenCluster
package import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
package import WarrenRecording
import WarrenReports

/// A row of the Nodes panel: the node's own statistics, and what the console knows about it from other sources.
package struct ListedNode: Sendable {
    package let info: NodeInfo
    package let context: NodeContext
    /// Whether the node is safe to stop; nil if it is already unavailable or is the only node.
    package var stop: StopAnswer?

    fileprivate var state: NodeState? { context.state(of: info) }
    fileprivate var roles: NodeContext.Roles? { context.roles(of: info.name) }
    fileprivate var faultyLinks: [String]? { context.faultyLinks(of: info.name) }

    /// The fraction of the node's file descriptors that is in use.
    fileprivate var descriptorShare: Double? {
        guard let (used, total) = both(info.fdUsed, info.fdTotal), total > 0 else { return nil }
        return Double(used) / Double(total)
    }

    fileprivate func queueCountText(_ count: Int?) -> String? { count.map { NodeRows.queueCountText($0, context) } }

    /// The node's mirrors as "in sync/total"; nil if all of them are in sync.
    fileprivate var mirrorsBehind: String? {
        roles.flatMap { $0.inSync < $0.mirrors ? "\($0.inSync)/\($0.mirrors)" : nil }
    }
}

package enum NodeRows {
    /// A condition of a node that needs attention. The raw value is its name on the screen.
    package enum Alarm: String, Sendable {
        case memory, disk, partition

        package static func all(of node: NodeInfo) -> [Alarm] {
            var alarms: [Alarm] = []
            if node.memAlarm == true { alarms.append(.memory) }
            if node.diskFreeAlarm == true { alarms.append(.disk) }
            if !node.partitions.isEmpty { alarms.append(.partition) }
            return alarms
        }

        /// Whether the broker blocks all publishers while the alarm lasts.
        package var blocksPublishers: Bool { self != .partition }

        /// "memory alarm", "disk alarm" or "partition".
        package var title: String { self == .partition ? rawValue : "\(rawValue) alarm" }
    }

    /// A node that uses more than this share of its memory limit is shown with a warning.
    package static let highMemoryShare = 0.8

    package static let columns: [Column<ListedNode>] = [
        .name("NODE", 16, "the node's name", \.info.name).field("name", "the node's full name"),
        .field("type", "disc or ram", text: \.info.type),
        .field("running", "whether it is up", flag: \.info.running),
        .text(
            "STATE", 8, 0,
            "running, draining, stopped (on purpose), starting, silent, cut off, minority, stray, degraded, paused, crashed, down, unknown",
            \.state?.rawValue
        ).styled(\.state?.role).id("state"),
        .text(
            "SAFE TO STOP", 14, 1,
            "whether it may be stopped now, or how many queues would be unavailable; its detail says why", \.stop?.word
        ).styled(\.stop?.role).id("safe-to-stop"),
        .text("RELEASE", 7, 3, "the release that it runs", \.info.version).field("release"),
        .count("LEADERS", 7, 1, "loaded queues that it leads or stores", \.roles?.leaders)
            .written { $0.queueCountText($0.roles?.leaders) }.id("leaders"),
        .count("FOLLOWERS", 9, 2, "replicated queues in which it is a follower", \.roles?.followers)
            .written { $0.queueCountText($0.roles?.followers) }.id("followers"),
        .count("MIRRORS", 7, 3, "its mirrors; in sync/all if some are not in sync", \.roles?.mirrors)
            .written { $0.context.hasMirroredQueues ? $0.mirrorsBehind ?? $0.queueCountText($0.roles?.mirrors) : "" }
            .hiddenIfEmpty
            .styled(.warning) { $0.mirrorsBehind != nil }.id("mirrors"),
        .count("LAG", 5, 5, "entries that it has not written yet, of the quorum queues in Failover") {
            $0.context.lag(of: $0.info.name)
        }.id("lag"),
        .text("LINKS", 14, 4, "ok, or its links that are cut or slow") {
            $0.context.linkWords(of: $0.info)
        }.styled(.critical) { $0.faultyLinks?.isEmpty == false }.id("links"),
        .bytes("MEM/LIMIT", 12, 2, "memory in use and the limit above which publishers are blocked", \.info.memUsed)
            .field("memory", "memory in use")
            .written { "\(Figures.bytes($0.info.memUsed))/\(Figures.bytes($0.info.memLimit))" },
        .meter("USED", 12, 5, "memory in use, as a share of the limit") { memoryShare($0.info) }
            .styled(.warning) { (memoryShare($0.info) ?? 0) > highMemoryShare }.id("memory-used"),
        .bytes("DISK", 6, 6, "free space on its data disk", \.info.diskFree).field("disk", "disk space free"),
        .count("UP", 5, 7, "time since it started", \.info.uptime)
            .written { Figures.age($0.info.uptime.map { .milliseconds($0) }) }.id("uptime"),
        .field("uptime", "seconds since it started", count: { $0.info.uptime.map { $0 / 1000 } }),
        .number("FD%", 4, 9, "file descriptors in use", \.descriptorShare)
            .written { $0.descriptorShare.map(Figures.percent) }.id("files"),
        .field("fd", "file descriptors in use", count: \.info.fdUsed),
        .count("SOCK", 5, 10, "sockets in use", \.info.socketsUsed).field("sockets"),
        .count("RUNQ", 5, 11, "processes waiting to run", \.info.runQueue).field("runq"),
        .text("ALARM", 11, 0, "memory, disk, partition; - for none") { alarmText($0.info) }
            .styled(.critical) { !alarms($0.info).isEmpty }.id("alarm"),
        .field("memory-alarm", "whether a memory alarm blocks publishers", flag: \.info.memAlarm),
        .field("disk-alarm", "whether a disk alarm blocks publishers", flag: \.info.diskFreeAlarm),
        .field("partitions", "nodes that it cannot reach", count: \.info.partitions.count),
    ]

    package static func rows(_ nodes: [NodeInfo], _ monitor: MonitorState) -> [Row<ListedNode>] {
        let context = NodeContext(monitor)
        return nodes.map { listedNode in
            var node = listedNode
            // Only RabbitMQ's nodes can differ in version. Warren's nodes share a process, and LavinMQ lists only the
            // node that answers, so they get the endpoint's version.
            if monitor.capabilities?.has(.independentNodes) != true { node.version = monitor.capabilities?.version }
            var row = row(node, context)
            row.item.stop = StopAnswer(node.name, monitor)
            return row
        }
    }

    /// A node's row, coloured by an alarm, or else by an abnormal state, or else by a faulty link.
    package static func row(_ info: NodeInfo, _ context: NodeContext) -> Row<ListedNode> {
        let node = ListedNode(info: info, context: context)
        let stateRole = node.state?.role ?? .text
        let isStateAbnormal = stateRole != .text
        let hasFaults = node.faultyLinks?.isEmpty == false
        let role: ThemeRole =
            if !alarms(info).isEmpty {
                .critical
            } else if isStateAbnormal {
                stateRole
            } else if hasFaults {
                .warning
            } else {
                .dim
            }
        return Row(.node(info.name), node, words: "\(info.name): \(NodeWords.text(info, context))", role: role)
    }

    /// A count of queues, with "≥" if not all queues are loaded.
    package static func queueCountText(_ count: Int, _ context: NodeContext) -> String {
        (context.countsAllQueues ? "" : "≥") + Figures.count(count)
    }

    package static func alarms(_ node: NodeInfo) -> [String] { Alarm.all(of: node).map(\.rawValue) }

    /// A node's alarms as text. It is a hyphen if there are none, and `Figures.notProvided` if the broker reports no
    /// statistics for the node.
    package static func alarmText(_ node: NodeInfo) -> String {
        let alarms = alarms(node)
        if alarms.isEmpty { return node.reportsAlarms ? "-" : Figures.notProvided }
        return "! " + alarms.joined(separator: " ")
    }

    /// The fraction of its memory limit that a node uses; nil if that is unknown.
    package static func memoryShare(_ node: NodeInfo) -> Double? {
        guard let (used, limit) = both(node.memUsed, node.memLimit), limit > 0 else { return nil }
        return Double(used) / Double(limit)
    }
}

/// Describes a node's condition in a sentence.
package enum NodeWords {
    package static func text(_ node: NodeInfo, _ context: NodeContext) -> String {
        stateText(node, context) ?? healthText(node, context)
    }

    /// Describes a node that is not serving normally; nil for any other node.
    private static func stateText(_ node: NodeInfo, _ context: NodeContext) -> String? {
        switch context.state(of: node) {
        case .crashed:
            return "crashed: its classic queues are unavailable until it restarts."
        case .paused: return "frozen: the other nodes treat it as down until it resumes."
        case .minority:
            return "in a minority: it \(context.evidence(of: node.name) ?? "has closed all client connections")."
        case let state? where [.stray, .degraded, .unknown].contains(state):
            return "\(state.rawValue): it \(context.evidence(of: node.name) ?? "is missing from recent responses")."
        case .starting: return "starting: it accepts clients once it has caught up."
        case .down where context.isHearsay(node.name):
            return "down: it \(context.evidence(of: node.name) ?? "is missing")."
        case .down: return "down: its classic queues are unavailable until it is back."
        case .stopped: return "stopped on purpose: its classic queues are unavailable until it is back."
        case .silent: return "silent: it \(context.evidence(of: node.name) ?? "does not answer")."
        case .cutOff:
            if let partition = context.partition, node.partitions.isEmpty {
                // The console has detected a partition that the node does not report itself.
                return "cut off (partition: \(partition)): its clients wait and get no confirms."
            }
            return "cut off: it \(context.evidence(of: node.name) ?? "cannot reach the others")."
        default: return nil
        }
    }

    /// Describes the most serious problem of a running node, or says that it has none.
    private static func healthText(_ node: NodeInfo, _ context: NodeContext) -> String {
        if let links = context.faultyLinks(of: node.name), !links.isEmpty {
            return "faulty links: \(links.joined(separator: ", "))."
                + (context.injectsFaults ? " The fault menu can heal them." : "")
        }
        if node.memAlarm == true {
            return "memory is over its limit: publishers are blocked until consumers free some."
        }
        if node.diskFreeAlarm == true { return "free disk space is under its limit: publishers are blocked." }
        if !node.partitions.isEmpty {
            return "cannot reach \(node.partitions.joined(separator: ", ")): the cluster is partitioned."
        }
        if let reason = context.health.refusal(of: node.name) { return "refuses new clients: \(reason.text)." }
        if let share = NodeRows.memoryShare(node), share > NodeRows.highMemoryShare {
            return "memory is at \(Figures.percent(share)) % of the limit at which publishers are blocked."
        }
        if context.state(of: node) == .draining {
            return "in maintenance: it accepts no clients, and its quorum members are stopped."
        }
        if let evidence = context.evidence(of: node.name) { return "up: it \(evidence)." }
        if node.reportsAlarms { return "up, no alarm." }
        return node.memUsed == nil ? "up; the broker has reported no statistics." : "up; its alarms are unknown."
    }
}

extension NodeState {
    package var role: ThemeRole { level.role }
}

extension LoggedEvent.Level {
    package var role: ThemeRole {
        switch self {
        case .critical: .critical
        case .warning: .warning
        case .good: .good
        case .plain: .text
        }
    }
}

extension MonitorState {
    /// The list of nodes. Nodes that are known only from other responses are added with just their names.
    package var listedNodes: Sample<[NodeInfo]> {
        let listedNames = (nodes.value ?? []).map(\.name)
        let unlistedNodes = cluster.nodes.filter { !listedNames.contains($0.name) }
        guard cluster.isAsked, !unlistedNodes.isEmpty else { return nodes }
        let allNodes = (nodes.value ?? []) + unlistedNodes.map { NodeInfo(name: $0.name) }
        return Sample(
            value: allNodes.sorted { $0.name < $1.name }, sampledAt: nodes.sampledAt ?? time, isStale: nodes.isStale)
    }
}
