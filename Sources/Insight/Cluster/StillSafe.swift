package import WarrenManagementModel

/// Whether a majority of the nodes is up, and which queues one more failure would stop.
package struct StillSafe: Sendable {
    /// The number of nodes that serve clients.
    package let up: Int
    /// The number of nodes in the cluster.
    package let total: Int
    /// Queues that cannot serve clients: their only node, or too many of their members, are down.
    private var stopped: [String] = []
    /// Queues without replicas on the small side of a partition, where they go on serving clients.
    private var cutOff: [String] = []
    /// Those of the stopped queues that have lost their majority.
    package private(set) var inMinority: [String] = []
    /// Replicated queues that one more failure would stop.
    private var atRisk: [String] = []
    private var unreplicated: [(queue: String, node: String)] = []
    /// Streams with several replicas. No response shows whether those replicas have caught up.
    private var streams: [String] = []
    /// Queues with a member that was last listed as offline although its node is running.
    private var withOfflineMember: [String] = []
    private let cluster: Cluster
    /// Whether the location of every queue on the broker is known.
    private var hasAllQueues: Bool

    package var hasMajority: Bool { cluster.hasMajority }
    /// Whether the cluster is known to be safe: the nodes are known, form a majority and reach each other, and no queue
    /// has lost its majority.
    package var isSafe: Bool { total > 1 && hasMajority && !hasUnknownNodes && doubt == nil && inMinority.isEmpty }

    /// Assesses the cluster as the log shows it now.
    ///
    /// - Parameters:
    ///   - listed: The broker's last list of queues. It is used only for queues that the log does not watch, because
    ///     the log is more recent. Exclusive queues are ignored.
    ///   - hasAllQueues: Whether that list has every queue of the broker.
    package init(_ log: ClusterLog, listed: [QueueInfo] = [], hasAllQueues: Bool = true) {
        cluster = log.cluster
        up = cluster.nodes.count(where: \.isServing)
        total = cluster.nodes.count
        self.hasAllQueues = hasAllQueues
        for queue in log.queues where !queue.id.isOfProbe {
            // A queue without replicas counts as online unless it has no leader and its home node is not serving.
            let isHomeAway =
                !queue.isReplicated && queue.leader == nil
                && !queue.members.contains { log.cluster[$0]?.isServing == true }
            // Safety is judged for the clients on the large side of a partition.
            let online = queue.isReplicated ? queue.online.filter { cluster[$0]?.isApart != true } : queue.members
            let isOnSmallSide =
                online != queue.online
                && QueueLeadership.isMinority(type: queue.type, online: online, of: queue.members)
            add(
                queue.id.name, queue.type, members: queue.members, online: isHomeAway ? [] : online,
                isInMinority: queue.isInMinority || isOnSmallSide)
        }
        let watchedIDs = Set(log.queues.map(\.id))
        for queue in listed where queue.exclusive != true && !queue.id.isOfProbe && !watchedIDs.contains(queue.id) {
            add(unwatched: QueueLeadership(queue))
        }
    }

    /// Adds a queue that is known only from the list of queues. That list is some seconds old, so an offline member in
    /// it only raises a doubt. The states of the nodes decide whether the queue has stopped.
    private mutating func add(unwatched queue: QueueLeadership) {
        // If all nodes are known, a member on an unlisted node counts as down. Otherwise such a queue cannot be judged.
        let knowsAllNodes = cluster.hasAllNodes && total > 0
        let canJudgeMembers = knowsAllNodes || queue.members.allSatisfy { cluster[$0] != nil }
        guard !queue.members.isEmpty, canJudgeMembers else {
            hasAllQueues = false
            return
        }
        // A member counts towards a majority only on a running node. Other queues just need a node that is not down.
        let usableMembers = queue.members.filter {
            queue.needsMajority ? cluster[$0]?.state == .running : cluster[$0]?.isAway == false
        }
        if queue.needsMajority, !usableMembers.allSatisfy(queue.online.contains) {
            withOfflineMember.append(queue.id.name)
        }
        let isInMinority = QueueLeadership.isMinority(type: queue.type, online: usableMembers, of: queue.members)
        add(queue.id.name, queue.type, members: queue.members, online: usableMembers, isInMinority: isInMinority)
    }

    /// Adds a queue to the lists that apply to it, depending on how many more of its members it can lose.
    private mutating func add(
        _ name: String, _ type: QueueType, members: [String], online: [String], isInMinority: Bool
    ) {
        guard let homeNode = members.first else { return }
        if isInMinority { inMinority.append(name) }
        if type == .stream, members.count > 1 { streams.append(name) }
        let spareMembers = type.spareMembers(online: online.count, of: members.count)
        if members.count == 1, cluster[homeNode]?.state == .cutOff {
            cutOff.append(name)
        } else if spareMembers < 0 {
            stopped.append(name)
        } else if members.count == 1 {
            unreplicated.append((name, homeNode))
        } else if spareMembers == 0 {
            atRisk.append(name)
        }
    }

    /// Whether there is a node that is neither known to serve clients nor known to be unavailable.
    private var hasUnknownNodes: Bool {
        if cluster.isOutOfContact { return true }
        return !cluster.nodes.allSatisfy { $0.isServing || $0.isAway }
    }

    /// Why counting the nodes is not enough to call the cluster safe; nil if it is enough.
    private var doubt: String? {
        let servingNodes = cluster.nodes.filter(\.isServing).map(\.name)
        if cluster.isSplit { return "Split brain: restarting a side loses the messages that only it has." }
        if cluster.cutLinks.contains(where: { $0.between.allSatisfy(servingNodes.contains) }) {
            return "A link is cut: queues may stall."
        }
        if !cluster.hasAllNodes { return "Only the nodes of the quorum queues in Failover are known." }
        if let link = cluster.unconfirmedLinks.first {
            return "It is not known whether \(link[0]) and \(link[1]) reach each other."
        }
        if !withOfflineMember.isEmpty {
            return "A member of \(withOfflineMember.listed) is listed as offline, although its node runs."
        }
        // Missing knowledge about the queues matters only while a node is not running.
        guard cluster.nodes.contains(where: { $0.state != .running }) else { return nil }
        if let streamWarning { return streamWarning }
        return hasAllQueues ? nil : "Not all queues were read, so some may have stopped."
    }

    private var streamWarning: String? {
        streams.isEmpty
            ? nil
            : "Only rabbitmq-streams stream_status shows whether the replicas of \(streams.listed) have caught up."
    }

    /// The full assessment to display, including the node count and the affected queues.
    package var sentence: String { text(isFull: true) }

    /// Like ``sentence``, but without the node count and without the queues that have no replicas.
    package var shortSentence: String { text(isFull: false) }

    /// Describes the most serious finding. `isFull` selects ``sentence`` rather than ``shortSentence``.
    private func text(isFull: Bool) -> String {
        guard total > 0 else { return "No data about the nodes yet." }
        guard !cluster.isOutOfContact else { return "Safety is unknown: no node answers." }
        guard !hasUnknownNodes else { return "Safety is unknown: \(up) of \(total) nodes are known to be up." }
        guard total > 1 else {
            return "Single node: all queues stop while it is down. A cluster of three survives one failure."
        }
        guard hasMajority else {
            // A quorum queue still works if enough of its members are on the remaining nodes. If there is such a queue,
            // name the stopped ones instead of saying that all quorum queues have stopped.
            let hasWorkingQueue = !atRisk.isEmpty
            let subject = hasWorkingQueue && !inMinority.isEmpty ? inMinority.listed : "quorum queues"
            return
                "\(up) of \(total) is not a majority: \(subject) and declarations are stopped; confirmed messages are kept."
        }
        guard inMinority.isEmpty else {
            return
                "\(up) of \(total) nodes serve, but they hold too few members of \(inMinority.listed): no confirms through them "
                + "until a majority is back."
        }
        let outages = [Self.sentence(stopped, are: "down"), Self.sentence(cutOff, are: "cut off")].compactMap { $0 }
        let verdict: String? =
            switch (outages.isEmpty, isFull) {
            case (true, true): "Still safe: \(up) of \(total) is a majority."
            case (true, false): "Still safe."
            case (false, true): "The other queues work: \(up) of \(total) is a majority."
            case (false, false): nil
            }
        return (outages + [doubt ?? verdict, outlook(isFull: isFull)].compactMap { $0 }).joined(separator: " ")
    }

    /// Such as "mail is down."; nil if there are no queues.
    private static func sentence(_ queues: [String], are state: String) -> String? {
        guard !queues.isEmpty else { return nil }
        let verb = queues.count == 1 ? "is" : "are"
        return "\(queues.listed) \(verb) \(state)."
    }

    /// What one more failure would do.
    private func outlook(isFull: Bool) -> String {
        let losesMajority = cluster.hasAllNodes && cluster.quorum.spare(among: up) <= 0
        if losesMajority || !atRisk.isEmpty {
            let subject = atRisk.isEmpty ? "the cluster" : atRisk.listed
            return "If one more node fails, \(subject) \(atRisk.count > 1 ? "stop" : "stops")."
        }
        guard doubt == nil else { return "If a node fails, replicated queues may stop." }
        // The replicas of streams are not known to have caught up, so the promise must leave streams out.
        let kind = streams.isEmpty ? "replicated" : "quorum"
        let subject = hasAllQueues ? "\(kind) queue" : "\(kind) queue that was read"
        let promise = "If one node fails, no \(subject) stops."
        return [promise, streamWarning, isFull ? unreplicatedWarning : nil].compactMap { $0 }.joined(separator: " ")
    }

    /// A sentence that names the queues without replicas; nil if there are none.
    private var unreplicatedWarning: String? {
        guard let first = unreplicated.first else { return nil }
        guard unreplicated.count > 1 else { return "\(first.queue) is stored only on \(first.node)." }
        return
            "\(unreplicated.count.grouped) queues have one copy, on \(Set(unreplicated.map(\.node)).sorted().listed)."
    }
}
