package import WarrenManagementModel

/// The effect that a fault would have on queues and the cluster. The console shows the effect before the confirmation.
package struct FaultImpact: Hashable, Sendable {
    /// Replicated queues that lose their leader and elect or promote another one.
    package var losesLeader: [QueueID] = []
    /// Replicated queues that are left without a majority, or without a synchronised mirror.
    package var losesMajority: [QueueID] = []
    /// Replicated queues that have no majority even before the fault.
    package var lacksMajority: [QueueID] = []
    /// Queues without replicas whose node stops serving clients.
    package var unavailable: [QueueID] = []
    /// The ``unavailable`` queues that are exclusive or not durable, and so are lost with their messages if the node
    /// stops.
    package var transient: [QueueID] = []
    /// Whether the fault leaves no node that reaches a majority of all nodes.
    package var stopsCluster = false

    package var isHarmless: Bool {
        losesLeader.isEmpty && losesMajority.isEmpty && unavailable.isEmpty && !stopsCluster
    }

    /// Computes the effect of a fault from the current queues, nodes and links.
    package init(of fault: Fault, queues: [QueueInfo], nodes: [ClusterNode], links: [FaultState.Link]) {
        let before = Reach(nodes: nodes, links: links)
        var after = before
        switch fault {
        case .node(let name, .crash), .node(let name, .powerLoss), .node(let name, .pause), .node(let name, .restart):
            after.remove(name)
        case .node(let name, .isolate): after.cutOff(name)
        case .link(let one, let other, .cut): after.cut(one, other)
        // Repairs and slow links make nothing unavailable.
        case .node(_, .resume), .node(_, .heal), .link(_, _, .slow), .link(_, _, .heal): return
        }
        stopsCluster =
            before.anyReachesMajority(of: nodes.map(\.name))
            && !after.anyReachesMajority(of: nodes.map(\.name))
        for queue in queues.sorted(by: { $0.id < $1.id }) { classify(queue, before, after) }
    }

    private mutating func classify(_ queue: QueueInfo, _ before: Reach, _ after: Reach) {
        // A queue with one member stops and returns with its node, like a classic queue.
        if queue.type?.needsMajority == true, queue.members?.count != 1 {
            classify(needingMajority: queue, before, after)
        } else {
            classify(classic: queue, before, after)
        }
    }

    /// Adds a quorum queue or a stream to the list that describes what the fault does to it, if it does anything.
    /// `before` and `after` are the cluster without and with the fault.
    private mutating func classify(needingMajority queue: QueueInfo, _ before: Reach, _ after: Reach) {
        let leader = queue.leader ?? queue.node
        let members = queue.members ?? ([leader].compactMap { $0 } + (queue.mirrors ?? []))
        // A queue's member can be offline although its node is up, such as in maintenance mode or soon after a
        // start.
        let offlineMembers = members.filter { queue.online?.contains($0) == false || before.drained.contains($0) }
        let before = before.without(offlineMembers)
        let after = after.without(offlineMembers)
        guard before.anyReachesMajority(of: members) else { return lacksMajority.append(queue.id) }
        if !after.anyReachesMajority(of: members) {
            losesMajority.append(queue.id)
        } else if let leader, before.reachesMajority(leader, of: members),
            !after.reachesMajority(leader, of: members)
        {
            losesLeader.append(queue.id)
        }
    }

    /// Adds a classic queue to a list if the fault stops its node. Without mirrors it becomes unavailable. With
    /// mirrors, a synchronised one takes over if its node still serves clients. If none can, the queue is listed with
    /// the replicated queues that lose their majority.
    private mutating func classify(classic queue: QueueInfo, _ before: Reach, _ after: Reach) {
        guard let leader = queue.leader ?? queue.node ?? queue.members?.first else { return }
        let isStoppedByFault = before.serves(leader) && !after.serves(leader)
        guard isStoppedByFault else { return }
        let mirrors = queue.mirrors ?? []
        if mirrors.isEmpty {
            unavailable.append(queue.id)
            if queue.durable == false || queue.exclusive == true { transient.append(queue.id) }
        } else if (queue.synchronisedMirrors ?? mirrors).contains(where: after.serves) {
            losesLeader.append(queue.id)
        } else {
            losesMajority.append(queue.id)
        }
    }
}

/// Which nodes are running, and which of them can reach each other. Only direct links count, because replicas
/// communicate directly.
private struct Reach: Hashable {
    private let all: [String]
    private var alive: Set<String>
    private var cuts: Set<Set<String>>
    /// The nodes that count towards the cluster's majority, but whose queue members are taken to be offline.
    let drained: [String]

    init(nodes: [ClusterNode], links: [FaultState.Link]) {
        all = nodes.map(\.name)
        alive = Set(nodes.filter(\.state.mayVote).map(\.name))
        drained = nodes.filter(\.state.hasStoppedMembers).map(\.name)
        cuts = Set(links.filter(\.isCut).map { Set($0.between) })
    }

    mutating func remove(_ node: String) { alive.remove(node) }

    func without(_ nodes: [String]) -> Reach {
        var rest = self
        rest.alive.subtract(nodes)
        return rest
    }

    mutating func cutOff(_ node: String) { for other in all where other != node { cut(node, other) } }

    mutating func cut(_ one: String, _ other: String) { cuts.insert([one, other]) }

    func reaches(_ one: String, _ other: String) -> Bool {
        guard alive.contains(one), alive.contains(other) else { return false }
        return one == other || !cuts.contains([one, other])
    }

    func reachesMajority(_ node: String, of members: [String]) -> Bool {
        alive.contains(node) && Quorum(of: members.count).isMet(by: members.count { reaches(node, $0) })
    }

    func anyReachesMajority(of members: [String]) -> Bool {
        members.contains { reachesMajority($0, of: members) }
    }

    /// Whether the node serves clients: a node in a minority serves none.
    func serves(_ node: String) -> Bool { reachesMajority(node, of: all) }
}
