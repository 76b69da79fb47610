internal import WarrenManagementModel

/// Combines the answers of several nodes into one.
extension EmbeddedEndpoint {
    /// Runs `work` in parallel on all nodes whose metadata has caught up, or on the only node outside a cluster.
    /// Returns the answers in the order of the nodes; a node that stops meanwhile is left out. With `evenStarting`,
    /// nodes that are still starting are asked too, which suits only questions about the nodes themselves.
    func askAll<Value: Sendable>(
        evenStarting: Bool = false,
        _ work: @escaping @Sendable (Node, _ reply: @escaping @Sendable (Value?) -> Void) -> Void
    ) async throws(EndpointError) -> [Value] {
        guard let cluster else { return [try await ask(nil, work)] }
        let allMembers = cluster.members
        let askedMembers = allMembers.filter { evenStarting ? $0.isReachable : $0.knowsObjects }
        // If the endpoint's own node cannot answer, say so; the other nodes' answers would hide it.
        let asksOwnNode = askedMembers.contains { $0.name == address }
        if !asksOwnNode, let ownMember = allMembers.first(where: { $0.name == address }) {
            throw ownMember.isReachable ? startingError : stoppedError
        }
        let answers = await Self.askInParallel(askedMembers, work)
        if !answers.isEmpty { return answers }
        // No node has answered. If one is running nevertheless, it is taken to be still starting.
        let isAnyNodeRunning = cluster.members.contains(where: \.isReachable)
        throw isAnyNodeRunning ? startingError : .unreachable(address, reason: "no node runs")
    }

    /// The answers of the members, in the members' order. A member that does not answer is left out.
    private static func askInParallel<Value: Sendable>(
        _ askedMembers: [ClusterMemberAccess],
        _ work: @escaping @Sendable (Node, _ reply: @escaping @Sendable (Value?) -> Void) -> Void
    ) async -> [Value] {
        await withTaskGroup(of: (Int, Value?).self) { group in
            for (index, member) in askedMembers.enumerated() {
                group.addTask { (index, await member.loop.ask(work)) }
            }
            var answers = [Value?](repeating: nil, count: askedMembers.count)
            for await (index, answer) in group { answers[index] = answer }
            return answers.compactMap { $0 }
        }
    }

    /// Asks all nodes a question whose answer depends on which vhosts, exchanges or queues exist.
    /// - Returns: `all` has every answer, and `nodes` has the names of the nodes that gave them. `authoritative` is the
    ///   answer that decides which objects exist, because the nodes may disagree. It comes from the endpoint's own
    ///   node or, if that one has not answered, from the node with the newest metadata.
    func askAboutObjects<Value: Sendable>(
        _ work: @escaping @Sendable (Node, _ reply: @escaping @Sendable (Value) -> Void) -> Void
    ) async throws(EndpointError) -> (authoritative: Value, all: [Value], nodes: [String]) {
        let answers: [(node: String, index: UInt64, value: Value)] = try await askAll { node, reply in
            let name = node.configuration.name
            let index = node.topology.index
            work(node) { value in reply((node: name, index: index, value: value)) }
        }
        let ownAnswer = answers.first { $0.node == address }
        let newestAnswer = answers.max { $0.index < $1.index }
        guard let decidingAnswer = ownAnswer ?? newestAnswer else { throw stoppedError }
        return (decidingAnswer.value, answers.map(\.value), answers.map(\.node))
    }

    /// The loop of the node with this name; nil if the node is not reachable, or is starting.
    func reachableLoop(of name: String) -> (any NodeLoop)? {
        cluster?.members.first { $0.name == name && $0.knowsObjects }?.loop
    }

    /// The loop of a queue's home node or leader; nil without a cluster or a known leader.
    /// - Throws: `notFound` if there is no such queue; `refused` if its node is down.
    func home(of queue: String, _ vhost: String) async throws(EndpointError) -> (any NodeLoop)? {
        guard cluster != nil else { return nil }
        // The reply `.some(nil)` means that there is no such queue. A plain nil would mean that the node has stopped.
        let answer: (name: String?, isQuorum: Bool)?? = try await ask { node, reply in
            guard let queue = node.topology.virtualHosts[vhost]?.queuesByName[queue] else { return reply(.some(nil)) }
            let isQuorum = queue.settings.isQuorum
            let isLeaderUnknown = isQuorum && node.quorum.member(queue.id)?.leader == nil
            let knownHome: String? = isLeaderUnknown ? nil : node.homeName(of: queue)
            reply((knownHome, isQuorum))
        }
        let resource = Self.title(queue: queue, vhost)
        guard case .some(.some(let location)) = answer else { throw .notFound(resource) }
        var homeName = location.name
        if homeName == nil {
            // This node does not know the quorum queue's leader, perhaps because it is not a member. Ask the members.
            homeName = try await quorumQueue(QueueID(vhost: vhost, name: queue))?.leader
        }
        guard let name = homeName else { return nil }
        if let loop = reachableLoop(of: name) { return loop }
        if location.isQuorum { throw .refused(resource, reason: "its leader's node '\(name)' is down or inaccessible") }
        throw .refused(
            resource,
            reason: "home node '\(name)' of durable queue '\(queue)' in vhost '\(vhost)' is down or inaccessible")
    }

    // MARK: Lists

    /// Sets the state of a queue when the node that holds its messages has not described it: unknown if that node
    /// `isUp`, and "down" otherwise.
    static func withUnknownContents(_ info: QueueInfo, isUp: Bool) -> QueueInfo {
        var info = info
        info.state = isUp ? nil : "down"
        return info
    }

    /// A quorum queue as its leader describes it, or a follower if there is no leader; nil if no member runs.
    func quorumQueue(_ id: QueueID) async throws(EndpointError) -> QueueInfo? {
        let views: [(knowledge: QueueKnowledge, info: QueueInfo)?] = try await askAll { node, reply in
            guard let queue = node.topology.virtualHosts[id.vhost]?.queuesByName[id.name] else {
                // This node has no such queue. A plain nil would mean that the node has stopped.
                return reply(.some(nil))
            }
            reply((node.knowledge(of: queue), node.info(of: queue)))
        }
        let memberViews = views.compactMap { $0 }.filter { $0.knowledge > .nothing }
        return memberViews.max { $0.knowledge < $1.knowledge }?.info
    }

    /// Asks the node called `home` to describe a classic queue. If that node is down, returns `info` marked as down.
    func queue(
        _ info: QueueInfo, at home: String, in cluster: any ClusterAccess
    ) async throws(EndpointError) -> QueueInfo {
        guard let loop = reachableLoop(of: home) else { return Self.withUnknownContents(info, isUp: false) }
        return try await queue(vhost: info.vhost, name: info.name, on: loop)
    }

    /// Describes all nodes of the cluster. A node that is down is described only by its name and as not running.
    func nodes(of cluster: any ClusterAccess) async throws(EndpointError) -> [NodeInfo] {
        let answers: [(info: NodeInfo, peersUp: [String])] = try await askAll(evenStarting: true) { node, reply in
            reply((node.nodeInfo(), node.namesOfPeersUp))
        }
        let runningNames = answers.map(\.info.name)
        return cluster.members.map { member in
            guard let answer = answers.first(where: { $0.info.name == member.name }) else {
                var info = NodeInfo(name: member.name)
                info.running = false
                return info
            }
            var info = answer.info
            // A node is partitioned from every other node that runs but exchanges no heartbeats with it.
            info.partitions = runningNames.filter { $0 != member.name && !answer.peersUp.contains($0) }
            return info
        }
    }

    // MARK: Sums

    /// Combines the overviews of all nodes (`parts`) into one. It starts from `base`, adds the counts of the other
    /// nodes, and lists the listeners of all nodes.
    func combined(_ base: Overview, _ parts: [Overview]) -> Overview {
        var total = base
        for part in parts where part.node != base.node {
            total.queueTotals = total.queueTotals.adding(part.queueTotals)
            total.messageStats = total.messageStats.adding(part.messageStats)
            total.objectTotals.connections = Self.sum(total.objectTotals.connections, part.objectTotals.connections)
            total.objectTotals.channels = Self.sum(total.objectTotals.channels, part.objectTotals.channels)
            total.objectTotals.consumers = Self.sum(total.objectTotals.consumers, part.objectTotals.consumers)
        }
        total.listeners = cluster?.members.flatMap(\.listeners) ?? listeners
        return total
    }

    /// Adds two counts that may be unknown. The result is nil only if both are nil.
    private static func sum(_ one: Int?, _ other: Int?) -> Int? {
        guard let one, let other else { return one ?? other }
        return one + other
    }

    /// Returns the exchanges with their message counts summed over all nodes. `lists` has one list for each node.
    static func combined(_ exchangeInfos: [ExchangeInfo], _ lists: [[ExchangeInfo]]) -> [ExchangeInfo] {
        guard lists.count > 1 else { return exchangeInfos }
        let partsByID = Dictionary(grouping: lists.joined(), by: \.id)
        return exchangeInfos.map { exchange in
            var exchange = exchange
            let parts = partsByID[exchange.id] ?? []
            exchange.publishIn = parts.map(\.publishIn).reduce(nil, Measured.sum)
            exchange.publishOut = parts.map(\.publishOut).reduce(nil, Measured.sum)
            return exchange
        }
    }

    /// Returns the vhosts with their message counts summed over all nodes. `lists` has one list for each node.
    static func combined(_ vhosts: [VhostInfo], _ lists: [[VhostInfo]]) -> [VhostInfo] {
        guard lists.count > 1 else { return vhosts }
        return vhosts.map { vhost in
            var vhost = vhost
            let parts = lists.joined().filter { $0.name.exact == vhost.name.exact }
            vhost.messages = parts.map(\.messages).reduce(nil, sum)
            vhost.messagesReady = parts.map(\.messagesReady).reduce(nil, sum)
            vhost.messagesUnacknowledged = parts.map(\.messagesUnacknowledged).reduce(nil, sum)
            vhost.messageStats = parts.compactMap(\.messageStats).reduce(MessageStats()) { $0.adding($1) }
            return vhost
        }
    }
}

/// How much a node knows about a queue's contents.
enum QueueKnowledge: Comparable, Sendable {
    /// The queue lives on other nodes.
    case nothing
    /// The node is a follower in the given Raft term, so its contents may lag behind the leader's.
    case follower(term: UInt64)
    /// The node is the home of a classic queue, or a quorum queue's leader in the given Raft term.
    case leader(term: UInt64)
}

extension Node {
    /// The names of the nodes with which this node exchanges heartbeats in both directions.
    fileprivate var namesOfPeersUp: [String] {
        guard let cluster else { return [] }
        // Node numbers count from 1.
        return cluster.peersUp.map { cluster.configuration.names[Int($0) - 1] }
    }
}
