import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// What the queues' ``Balance`` of the last ten minutes shows. Only RabbitMQ keeps the samples for one; on other
/// brokers, just the queues that are full now are found.
struct QueueBalances: Sendable {
    /// The statistics of more queues than this cost too much to be added up.
    private static let maxCountedQueues = 2_000
    /// The most queues whose samples are requested at once.
    private static let queuesPerRequest = 40
    /// RabbitMQ's figures are up to this many statistics intervals apart.
    private static let lagIntervals = 2.0
    /// For this many seconds after a node has started, its clients are still returning.
    private static let startTime = 30.0

    /// The queues that refuse publishes at their length limit, or recently did.
    var fullQueues: Set<QueueID> = []
    /// The lost messages of each group, under the queue that the most have left, with all the queues that they left.
    var losses: [QueueID: (count: Int, sources: [QueueID])] = [:]
    /// How many queues may be losing messages, but cannot be added up.
    var uncountedQueues = 0
    /// Whether the counters were read. They are not for a file, nor for the prediction of a change.
    var isMeasured = false

    /// - Parameter snapshot: It must have its clients and their ``BrokerSnapshot/answers``.
    static func read(for snapshot: BrokerSnapshot, vhost: String?, at endpoint: any Inspecting)
        async throws(EndpointError) -> QueueBalances
    {
        var balances = QueueBalances(isMeasured: true)
        let policies = PolicyIndex(snapshot.policies, on: snapshot.broker)
        let rulesOfQueues = snapshot.queues.map {
            ($0.id, QueueRules(policies.applied(to: $0), on: snapshot.broker.traits))
        }
        let rules = Dictionary(rulesOfQueues) { first, _ in first }
        let samples = snapshot.broker.has(.keptCounters) ? endpoint as? any Surveying : nil
        let isAffordable = snapshot.queues.count <= maxCountedQueues
        if samples != nil, !isAffordable { balances.uncountedQueues = snapshot.queues.count }
        guard (samples != nil && isAffordable) || rules.values.contains(where: \.refusesAtLimit) else {
            return balances
        }

        // The list without statistics has the newer depths, and the one with statistics has the bytes and the counters.
        let measured = try await endpoint.everyQueue(vhost: vhost, withStatistics: true)
        for queue in snapshot.queues + measured where rules[queue.id]?.refuses(queue) == true {
            balances.fullQueues.insert(queue.id)
        }
        let suspects = measured.filter { queue in
            queue.lacksMessages && (isAffordable || rules[queue.id]?.refusesAtLimit == true)
        }
        if let samples {
            let counter = Counter(snapshot, measured: measured, rules: rules, policies: policies)
            let uncounted = try await balances.addUp(suspects.map(\.id), counter, samples)
            if isAffordable { balances.uncountedQueues = uncounted }
        }
        // Nacks that no full queue explains must come from one that has room again.
        let refusedChannels = snapshot.channels.filter { snapshot.answers.refusedChannels.contains($0.name) }
        let unexplained = Set(refusedChannels.compactMap(\.vhost)).subtracting(balances.fullQueues.map(\.vhost))
        let candidates = measured.filter { unexplained.contains($0.vhost) && rules[$0.id]?.mayHaveRefused($0) == true }
        balances.fullQueues.formUnion(candidates.map(\.id))
        return balances
    }

    /// Returns the number of suspects that could not be added up.
    private mutating func addUp(_ suspects: [QueueID], _ counter: Counter, _ samples: any Surveying)
        async throws(EndpointError) -> Int
    {
        let countable = suspects.filter(counter.isCounted)
        var pasts = try await Self.pasts(of: countable, samples)
        var departures: [QueueID: Balance] = [:]
        for (id, past) in pasts { departures[id] = counter.balance(of: [past], ttl: counter.ttl(of: id)) }
        var uncounted = suspects.count - departures.count

        let sources = countable.filter { departures[$0]?.loss != nil }
        let (groups, unfollowed) = QueueGroup.all(from: sources, targets: counter.targets)
        uncounted += unfollowed.count
        let unreadTargets = groups.flatMap(\.targets).filter { pasts[$0] == nil }
        pasts.merge(try await Self.pasts(of: unreadTargets, samples)) { first, _ in first }
        for (id, past) in pasts where counter.rules[id]?.wasRefusing(past) == true { fullQueues.insert(id) }

        for group in groups {
            let histories = group.queues.compactMap { pasts[$0] }
            let ttl = group.queues.filter(counter.mayLoseExpired).compactMap(counter.ttl).min()
            guard histories.count == group.queues.count, let balance = counter.balance(of: histories, ttl: ttl) else {
                uncounted += group.sources.count
                continue
            }
            // Messages that were published and purged between two samples go missing all at once.
            guard let loss = balance.loss, loss.duration > 0,
                let source = group.sources.max(by: { departures[$0]?.missing ?? 0 < departures[$1]?.missing ?? 0 })
            else { continue }
            losses[source] = (loss.count, group.sources)
        }
        return uncounted
    }

    /// The samples of these queues. Only a queue that no longer exists is left out.
    private static func pasts(of ids: [QueueID], _ samples: any Surveying) async throws(EndpointError) -> [QueueID:
        KeptCounters]
    {
        var pasts: [QueueID: KeptCounters] = [:]
        for start in stride(from: 0, to: ids.count, by: queuesPerRequest) {
            let batch = Array(ids.dropFirst(start).prefix(queuesPerRequest))
            for (queue, past) in try await samples.queuesWithPast(batch) { pasts[queue.id] = past }
        }
        // Queues of the same names in other vhosts can crowd one out of its batch.
        for id in ids where pasts[id] == nil {
            do throws(EndpointError) {
                pasts[id] = try await samples.queueWithSamples(id, span: KeptCounters.span, step: KeptCounters.step)
                    .samples
            } catch .notFound {
                continue
            }
        }
        return pasts
    }

    /// Knows which queues of a snapshot can be added up, and over what time.
    private struct Counter {
        let rules: [QueueID: QueueRules]
        private let routing: RoutingTable
        private let timing: Balance.Timing
        /// The earliest time that can be compared with now, which is 0. A node's counters leave with the node.
        private let since: Double
        private let countedQueues: Set<QueueID>

        init(_ snapshot: BrokerSnapshot, measured: [QueueInfo], rules: [QueueID: QueueRules], policies: PolicyIndex) {
            self.rules = rules
            routing = RoutingTable(
                queues: snapshot.queues.map(\.id), exchanges: snapshot.exchanges, bindings: snapshot.bindings,
                policies: policies)
            timing = .sampled(lag: lagIntervals * (snapshot.broker.statisticsInterval / .seconds(1)))
            let uptimes = snapshot.nodes.map { $0.running == false ? 0 : Double($0.uptime ?? .max) / 1_000 }
            since = uptimes.count > 1 ? startTime - (uptimes.min() ?? 0) : -.infinity

            // The counters include only the consumers on channels of AMQP 0-9-1.
            let consumersByQueue = Dictionary(grouping: snapshot.consumers ?? [], by: \.queue)
            // Such a framework publishes a copy of each message that it rejects.
            let retryExchanges = snapshot.exchanges.filter { FrameworkProfile.Purpose.retryExchange.matches($0.name) }
            let copyingVhosts = Set(retryExchanges.map(\.vhost))
            let counted = measured.filter { queue in
                let isPolled = queue.isOnlyPolled(listedConsumers: consumersByQueue[queue.id]?.count ?? 0)
                let isCopied = isPolled && copyingVhosts.contains(queue.vhost)
                let channelCount = consumersByQueue[queue.id, default: []].count { $0.channelDetails?.number != nil }
                let areConsumersCounted = isPolled || channelCount >= queue.consumers ?? 0
                return queue.type != .stream && queue.mqttClient == nil && areConsumersCounted && !isCopied
            }
            countedQueues = Set(counted.map(\.id))
        }

        func isCounted(_ id: QueueID) -> Bool { countedQueues.contains(id) }

        func targets(of id: QueueID) -> [QueueID]? {
            isCounted(id) ? rules[id].flatMap { routing.balanceTargets(of: id, $0) } : nil
        }

        /// In seconds.
        func ttl(of id: QueueID) -> Double? { rules[id]?.messageTTL.map { Double($0) / 1_000 } }

        /// Whether a message that expires may reach no queue.
        func mayLoseExpired(_ id: QueueID) -> Bool {
            rules[id].map { !routing.routesAllDeadLetters(of: id, $0) } ?? false
        }

        func balance(of pasts: [KeptCounters], ttl: Double?) -> Balance? {
            Balance(pasts.map(\.balanceSamples), timing: timing, since: since, ttl: ttl)
        }
    }
}

extension QueueInfo {
    /// Whether more was ever published to the queue than it has kept or had acknowledged.
    fileprivate var lacksMessages: Bool {
        guard let stats = self.messageStats, self.type != .stream else { return false }
        let accounted = [self.messages, stats.ack?.value, stats.deliverNoAck?.value, stats.getNoAck?.value]
        return stats.publish?.value ?? 0 > accounted.reduce(Balance.tolerance) { $0 &+ ($1 ?? 0) }
    }
}

extension QueueRules {
    fileprivate var refusesAtLimit: Bool { limitsLength && refusesWhenFull }

    fileprivate func refuses(_ queue: QueueInfo) -> Bool {
        let length = (queue.messages ?? 0) &- (queue.messagesUnacknowledged ?? 0)
        return refuses(length: length, bytesEach: queue.bytesPerReadyMessage)
    }

    /// Whether one of a queue's samples shows it at a limit where it refuses publishes.
    fileprivate func wasRefusing(_ past: KeptCounters) -> Bool {
        refuses(length: past.figures["messages_ready"]?.max() ?? 0, bytesEach: nil)
    }

    private func refuses(length: Int, bytesEach: Double?) -> Bool {
        refusesWhenFull && length > 0 && limitApproached(length: length, bytesEach: bytesEach) != nil
    }

    /// Whether enough was ever published to a queue to fill it.
    fileprivate func mayHaveRefused(_ queue: QueueInfo) -> Bool {
        refusesAtLimit && (queue.messageStats?.publish?.value ?? 0) > (maxBytes == nil ? maxLength ?? 0 : 0)
    }
}
