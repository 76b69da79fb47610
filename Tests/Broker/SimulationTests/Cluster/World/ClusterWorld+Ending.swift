import WarrenAMQP
import WarrenRaft

@testable import WarrenEngine

/// The set-up, and the checks after all faults are repaired.
extension ClusterWorld {
    /// Virtual milliseconds in which the cluster must recover from any fault.
    static let recoveryMilliseconds: UInt64 = 20_000

    // MARK: The beginning

    /// In some worlds, crashes the whole program while its nodes make their first writes and elect their first leader.
    func crashFirstStarts() throws(SimulationFailure) {
        while weather.crashes > 0, random.chance(30) {
            let last = step + random.below(150)
            try runUntil { step >= last }
            let ending: SurvivingDisk.Ending = random.chance(50) ? .power : .process
            for node in nodes { node.crash(ending) }
            for node in nodes { node.start() }
        }
    }

    /// Waits until every node serves, and declares the stable queues, each on its node.
    func setUp() throws(SimulationFailure) {
        guard try run(Self.recoveryMilliseconds, until: { nodes.allSatisfy(\.isServing) }) else {
            throw ended("the nodes do not begin to serve: \(state)")
        }
        try setMirrorPolicies()
        try setFirstPolicy()
        for node in nodes.prefix(3) {
            try visit(node) { client, channel in
                for queue in topology.stable where queue.declaredOn == node.number {
                    client.declare(queue, on: channel)
                }
            }
        }
        try visit(nodes[0]) { client, channel in
            client.ask(
                ExchangeDeclare(exchange: ClusterTopology.fanout, type: "fanout", durable: true),
                .method(ExchangeDeclareOK.id), on: channel)
            for queue in ClusterTopology.fannedOut {
                client.ask(
                    QueueBind(queue: queue, exchange: ClusterTopology.fanout), .method(QueueBindOK.id), on: channel)
            }
            let exchange = ClusterTopology.deadLetterExchange
            client.ask(
                ExchangeDeclare(exchange: exchange, type: "direct", durable: true), .method(ExchangeDeclareOK.id),
                on: channel)
            for queue in topology.stable where queue.deadLetterRoute == .byOwnKeys {
                client.ask(
                    QueueBind(queue: queue.deadLettersTo ?? "", exchange: exchange, routingKey: queue.name),
                    .method(QueueBindOK.id), on: channel)
            }
        }
        try replaceFirstPolicy()
        guard try run(Self.recoveryMilliseconds, until: { isMetadataEqual }) else {
            throw ended("what was declared first is not known everywhere: \(state)")
        }
        for queue in nodes[0].node?.topology.sortedVirtualHosts.first?.queuesByName.values.sorted(by: { $0.id < $1.id })
            ?? []
        {
            ledger.know(
                queue.name, id: queue.id,
                home: queue.settings.isQuorum || queue.mirroring != nil ? nil : queue.settings.home?.node)
        }
    }

    /// Sends requests to a node through a new client and waits for all answers. A change that the node got only in a
    /// snapshot is never answered: then the requests are sent again.
    private func visit(
        _ node: ClusterNode, attempts: Int = 3, _ work: (ClusterClient, ClusterChannel) -> Void
    ) throws(SimulationFailure) {
        let (client, channel) = try guest(of: node)
        work(client, channel)
        let isDone = try run(Self.recoveryMilliseconds) { channel.expected.isEmpty && channel.unanswered == 0 }
        if channel.isEnded, client.isLeftUncertain, attempts > 1 {
            client.wanted = nil
            return try visit(node, attempts: attempts - 1, work)
        }
        if channel.isEnded { throw ended("node \(node.number) does not serve a client whose world is whole") }
        guard isDone else {
            throw ended("node \(node.number) does not answer \(channel.expected.first.map { "\($0)" } ?? "a publish")")
        }
        try dismiss(client)
    }

    private func guest(of node: ClusterNode) throws(SimulationFailure) -> (ClusterClient, ClusterChannel) {
        let client = addClient()
        client.isScripted = true
        client.wanted = node
        client.connect()
        guard try run(Self.recoveryMilliseconds, until: { client.channel != nil }), let channel = client.channel else {
            throw ended("a client cannot connect to node \(node.number): \(state)")
        }
        return (client, channel)
    }

    private func dismiss(_ client: ClusterClient) throws(SimulationFailure) {
        client.wanted = nil
        client.close()
        guard try run(Self.recoveryMilliseconds, until: { client.connection == nil }) else {
            throw ended("the connection of client \(client.number) does not close")
        }
    }

    func ended(_ reason: String) -> SimulationFailure {
        fail(reason)
        return failure ?? SimulationFailure(step: step, reason: reason)
    }

    // MARK: The end

    func end() throws(SimulationFailure) {
        heal()
        try settle()
        try checkNothingWaits()
        for client in clients { client.close() }
        guard try run(Self.recoveryMilliseconds, until: { clients.allSatisfy { $0.connection == nil } }) else {
            throw ended("connections do not close: \(clients.compactMap(\.connection).map(\.state))")
        }
        try checkNobodyHolds()
        try probe()
        if random.chance(30) {
            trace.say { "\(clock) all lose their power once more" }
            for node in nodes { node.crash(.power) }
            for node in nodes { node.start() }
        }
        try settle()
        try drain()
        if let wrong = ledger.torn() ?? ledger.missing() ?? ledger.alternating() { throw ended(wrong) }
        try settle()
        if random.chance(30) {
            trace.say { "\(clock) the whole program ends and starts again" }
            for node in nodes { node.crash(.process) }
            for node in nodes { node.start() }
            try settle()
            ledger.isOver = true
            try drain()
            try settle()
        }
        statistics.elections = logs.elections
        statistics.successions = mirrors.successions
        statistics.burials = logs.burialCounts.values.reduce(0, +)  // order-free: a sum
    }

    /// Waits until all nodes serve and agree and every group has one leader, and checks that it stays so.
    private func settle() throws(SimulationFailure) {
        guard try run(Self.recoveryMilliseconds, until: { isSettled }) else {
            throw ended("\(Self.recoveryMilliseconds) ms after all has healed: \(state)")
        }
        let before = reigns
        try run(1500)
        guard try run(Self.recoveryMilliseconds, until: { isSettled }) else {
            throw ended("what had settled is unsettled again: \(state)")
        }
        let after = reigns
        for (group, reign) in before.sorted(by: { $0.key < $1.key }) {
            // A queue may have been deleted meanwhile, by an earlier request.
            guard let now = after[group], now != reign else { continue }
            throw ended("elections go on: \(FrameText.group(group)) is led \(reign), then \(now)")
        }
        try checkMachines()
        try checkMirrors()
    }

    /// Whether the cluster has settled. All links must be whole and all pauses over: other nodes take a paused node for
    /// down, and a connection that is broken on one side will break on the other.
    private var isSettled: Bool {
        links.allSatisfy(\.isWhole) && nodes.allSatisfy { $0.pausedUntil <= time }
            && nodes.allSatisfy { $0.node?.areLimitsFinal == true && $0.upNodes.count == nodes.count - 1 }
            // The dearest question comes last.
            && areGroupsEqual && isMetadataEqual
    }

    /// All replicas, without the remains of lost members.
    private var replicas: [RaftReplica] { nodes.flatMap { $0.node?.replicas.all.filter { !$0.isLost } ?? [] } }

    /// Leaders and terms, by group.
    private var reigns: [UInt64: String] {
        Dictionary(
            replicas.filter(\.isLeader).map { ($0.group.id, "by \($0.group.member.node) in term \($0.group.term)") },
            uniquingKeysWith: { "\($0) and \($1)" })
    }

    /// Whether each group has one leader, and all its members vote and have applied the whole log. A member in a later
    /// term than its leader still has to make the leader step down.
    private var areGroupsEqual: Bool {
        let replicas = replicas
        return Set(replicas.map(\.group.id)).sorted().allSatisfy { id in
            let members = replicas.filter { $0.group.id == id }
            guard let last = members.first?.group.lastPosition else { return false }
            let voters = Membership(voters: members.map(\.group.member))
            let leaders = members.filter(\.isLeader)
            return leaders.count == 1 && members.allSatisfy { $0.group.term == leaders[0].group.term }
                && members.allSatisfy { $0.group.membership == voters }
                && members.allSatisfy { $0.group.lastPosition == last && $0.group.appliedIndex == last.index }
        }
    }

    private var isMetadataEqual: Bool {
        guard let first = nodes.first?.node?.metadataBytes else { return false }
        return nodes.allSatisfy { $0.node?.metadataBytes == first }
    }

    /// The state of each node, as text for a failure report.
    private var state: String {
        let lines = nodes.map { node in
            guard let broker = node.node else { return "node \(node.number) is down" }
            let groups = broker.replicas.all.map {
                "\(FrameText.group($0.group.id)) \($0.group.role) of term \($0.group.term), led by"
                    + " \($0.group.leader.map { "\($0.node)" } ?? "nobody"), applied \($0.group.appliedIndex)"
                    + " of \($0.group.lastPosition.index)"
            }
            let metadata = broker.metadataBytes.map { bytes in
                var trace = Trace(isReadable: false)
                trace.add(bytes)
                return hex(trace.hash)
            }
            return "node \(node.number) \(broker.isServing ? "serves" : "does not serve"), up \(node.upNodes),"
                + " metadata \(metadata ?? "none")\n    " + groups.joined(separator: "\n    ")
        }
        return "\n" + lines.joined(separator: "\n")
    }

    /// The members of a quorum queue have the same state, to the byte.
    private func checkMachines() throws(SimulationFailure) {
        var known: [UInt64: [UInt8]] = [:]
        for node in nodes {
            for member in node.node?.quorum.sortedMembers ?? [] {
                let bytes = member.machine.snapshot()
                if let other = known[member.queue], other != bytes {
                    throw ended("the member of queue \(member.queue) on node \(node.number) has another state")
                }
                known[member.queue] = bytes
                if member.unreadableEntryCount > 0 {
                    throw ended("queue \(member.queue) has entries that are no batches")
                }
            }
        }
    }

    /// Checks that connected clients have all their answers. Their acknowledgements have then certainly been applied.
    private func checkNothingWaits() throws(SimulationFailure) {
        for client in clients {
            // Channels that are being closed must have theirs too.
            for channel in client.connection?.channels ?? [] where channel.isOpen && !channel.isEnded {
                if let waiting = channel.expected.first { throw ended("\(channel.name) waits for ever for \(waiting)") }
                if channel.unanswered > 0 {
                    let message = channel.published[channel.firstUnanswered]
                    throw ended("\(channel.name) waits for ever for the confirm of message \(message.id)")
                }
                for ack in channel.acks { ledger.isCertain(ack) }
                channel.acks = []
                if let wrong = ledger.missingReply(to: channel) { throw ended(wrong) }
            }
        }
    }

    /// Checks that consumers have ended with their clients, and that no delivery is held any more.
    private func checkNobodyHolds() throws(SimulationFailure) {
        var holder: String?
        func look() -> Bool {
            holder = nil
            for member in nodes.flatMap({ $0.node?.quorum.sortedMembers ?? [] }) where member.replica.isLeader {
                for origin in member.machine.origins {
                    // order-free: an array
                    guard let consumer = origin.consumers.first(where: { !$0.isForGets || $0.held.count > 0 }) else {
                        continue
                    }
                    holder =
                        "consumer \(consumer.id) of start \(origin.incarnation) of node \(origin.node), which holds"
                        + " \(consumer.held.count) of queue \(member.queue)"
                }
            }
            return holder == nil
        }
        guard try run(Self.recoveryMilliseconds, until: look) else {
            throw ended("all clients have gone, and \(holder ?? "nobody") is still there")
        }
    }

    /// Checks that every node can declare a queue and publish to every quorum queue.
    private func probe() throws(SimulationFailure) {
        for node in nodes {
            try visit(node) { client, channel in
                client.declare(ClusterQueue(name: "probe-\(node.number)", declaredOn: node.number), on: channel)
                for queue in ClusterTopology.common where queue.isQuorum {
                    client.publish(to: ClusterAddress(queue.name), true, on: channel)
                }
            }
        }
    }

    private var areDeadLettersKept: Bool {
        nodes.contains { $0.node?.quorum.sortedMembers.contains { $0.machine.keptCount > 0 } == true }
    }

    /// Consumes all messages that are left in the queues.
    private func drain() throws(SimulationFailure) {
        let (client, channel) = try guest(of: random.pick(nodes))
        client.isDraining = true
        for queue in topology.stable + ClusterTopology.volatile {
            client.declare(queue, on: channel)
            client.startConsumer(of: queue.name, noAck: false, on: channel)
        }
        var before = -1
        var idleSince = time
        while statistics.deliveries != before || !channel.expected.isEmpty || areDeadLettersKept {
            if statistics.deliveries != before { idleSince = time }
            if time - idleSince > 2 * Self.recoveryMilliseconds * 1_000_000 {
                throw ended("dead letters stay for ever")
            }
            before = statistics.deliveries
            let waiting = channel.expected.count
            try run(600)
            if channel.isEnded { throw ended("the queues cannot be drained") }
            // Requests that were lost in transit are sent again in time.
            let hasAnswered = try run(waiting == 0 ? 0 : Self.recoveryMilliseconds) { channel.expected.count < waiting }
            if waiting > 0, !hasAnswered {
                throw ended("\(channel.expected[0]) is not answered while the queues are drained")
            }
        }
        try dismiss(client)
    }
}

extension Node {
    /// The node's whole metadata, in the same order on all nodes; nil while a change is open.
    fileprivate var metadataBytes: [UInt8]? {
        guard let metadata = cluster?.metadata, metadata.outstanding.isEmpty else { return nil }
        return MetadataSnapshot(
            index: topology.index, applied: metadata.applied, changes: wholeTopology, mirrorings: allMirrorings
        ).encoded()
    }
}
