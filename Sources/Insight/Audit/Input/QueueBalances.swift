import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// What the queues' ``Balance`` of the last ten minutes shows. Only RabbitMQ keeps the samples for one; on other
/// brokers, just the queues that are full now are found.
struct QueueBalances: Sendable {
    /// The statistics of more queues than this cost too much to be added up.
    private static let maxCountedQueues = 10_000
    /// For this many seconds after a node has started, its clients are still returning.
    private static let startTime = 30.0

    /// The queues that refuse publishes at their length limit, or recently did.
    var fullQueues: Set<QueueID> = []
    /// The lost messages of each group, under the queue that the most have left, with all the queues that they left.
    var losses: [QueueID: (count: Int, sources: [QueueID])] = [:]
    /// The queues that may be losing messages, but cannot be added up.
    var uncountedQueues: Set<QueueID> = []
    /// Whether the counters were read. They are not for a file, nor for the prediction of a change.
    var isMeasured = false

    /// - Parameter snapshot: It must have its clients and their ``BrokerSnapshot/answers``.
    static func read(for snapshot: BrokerSnapshot, vhost: String?, with reader: BrokerReader)
        async throws(EndpointError) -> QueueBalances
    {
        var balances = QueueBalances(isMeasured: true)
        let policies = PolicyIndex(snapshot.policies, on: snapshot.broker)
        let rulesOfQueues = snapshot.queues.map {
            ($0.id, QueueRules(policies.applied(to: $0), on: snapshot.broker.traits))
        }
        let rules = Dictionary(rulesOfQueues) { first, _ in first }
        let hasSamples = snapshot.broker.has(.keptCounters) && reader.endpoint is any Surveying
        let isAffordable = snapshot.queues.count <= maxCountedQueues
        if hasSamples, !isAffordable { balances.uncountedQueues = Set(rules.keys) }
        guard (hasSamples && isAffordable) || rules.values.contains(where: \.refusesAtLimit) else {
            return balances
        }

        // The list without statistics has the newer depths, and the one with statistics has the bytes and the counters.
        let measured = try await reader.queues(in: vhost, with: .statistics)
        for queue in snapshot.queues + measured where rules[queue.id]?.refuses(queue) == true {
            balances.fullQueues.insert(queue.id)
        }
        let suspects = measured.filter { queue in
            queue.lacksMessages && (isAffordable || rules[queue.id]?.refusesAtLimit == true)
        }
        if hasSamples {
            let uncounted = try await balances.addUp(suspects.map(\.id), Counter(snapshot, measured: measured), reader)
            if isAffordable { balances.uncountedQueues = uncounted }
        }
        // Nacks that no full queue explains must come from one that has room again.
        let refusedChannels = snapshot.channels.filter { snapshot.answers.refusedChannels.contains($0.name) }
        let unexplained = Set(refusedChannels.compactMap(\.vhost)).subtracting(balances.fullQueues.map(\.vhost))
        let candidates = measured.filter { unexplained.contains($0.vhost) && rules[$0.id]?.mayHaveRefused($0) == true }
        balances.fullQueues.formUnion(candidates.map(\.id))
        return balances
    }

    /// Returns the suspects that could not be added up.
    private mutating func addUp(_ suspects: [QueueID], _ counter: Counter, _ reader: BrokerReader)
        async throws(EndpointError) -> Set<QueueID>
    {
        let countable = suspects.filter(counter.isCounted)
        var pasts = try await reader.samples(of: countable).mapValues(\.past)
        var departures: [QueueID: Balance] = [:]
        for (id, past) in pasts { departures[id] = counter.balance(of: [past], ttl: counter.ttl(of: id)) }
        var uncounted = Set(suspects).subtracting(departures.keys)

        let sources = countable.filter { departures[$0]?.loss != nil }
        let (groups, unfollowed) = QueueGroup.all(from: sources, targets: counter.targets)
        uncounted.formUnion(unfollowed)
        let unreadTargets = groups.flatMap(\.targets).filter { pasts[$0] == nil }
        pasts.merge(try await reader.samples(of: unreadTargets).mapValues(\.past)) { first, _ in first }
        for (id, past) in pasts where counter.view[id]?.rules.wasRefusing(past) == true { fullQueues.insert(id) }

        for group in groups {
            let histories = group.queues.compactMap { pasts[$0] }
            let ttl = group.queues.filter(counter.mayLoseExpired).compactMap(counter.ttl).min()
            let firstSigns = group.targets.compactMap { pasts[$0]?.balanceSamples.firstSignOfLife }
            guard histories.count == group.queues.count,
                let balance = counter.balance(of: histories, ttl: ttl, after: firstSigns.max())
            else {
                uncounted.formUnion(group.sources)
                continue
            }
            // Messages that were published and purged between two samples go missing all at once.
            guard let loss = balance.loss, loss.duration > 0,
                let source = group.sources.max(by: { departures[$0]?.missing ?? 0 < departures[$1]?.missing ?? 0 })
            else { continue }
            if counter.isBorneOut(loss, in: group, pasts) {
                losses[source] = (loss.count, group.sources)
            } else {
                uncounted.formUnion(group.sources)
            }
        }
        return uncounted
    }

    /// Knows which queues of a snapshot can be added up, and over what time.
    private struct Counter {
        let view: BrokerView
        private let timing: Balance.Timing
        /// The earliest time that can be compared with now, which is 0. A node's counters leave with the node.
        private let since: Double
        /// The vhosts in which a framework publishes a copy of each message that it polls and rejects.
        private let copyingVhosts: Set<String>
        private let channelsByVhost: [String?: [ChannelInfo]]

        init(_ snapshot: BrokerSnapshot, measured: [QueueInfo]) {
            view = BrokerView(
                on: snapshot.broker, queues: measured, exchanges: snapshot.exchanges, bindings: snapshot.bindings,
                policies: snapshot.policies, consumers: snapshot.consumers)
            timing = .sampled(lag: snapshot.broker.statisticsLag / .seconds(1))
            let uptimes = snapshot.nodes.map { $0.running == false ? 0 : Double($0.uptime ?? .max) / 1_000 }
            since = uptimes.count > 1 ? startTime - (uptimes.min() ?? 0) : -.infinity

            let retryExchanges = snapshot.exchanges.filter { FrameworkProfile.Purpose.retryExchange.matches($0.name) }
            copyingVhosts = Set(retryExchanges.map(\.vhost))
            channelsByVhost = Dictionary(grouping: snapshot.channels, by: \.vhost)
        }

        /// The samples reach back to times in which an MQTT client may have been connected. Copies take the diagnosis's
        /// history to be told from losses.
        func isCounted(_ id: QueueID) -> Bool {
            guard let queue = view[id], queue.areDeliveriesCounted, queue.info.mqttClient == nil else { return false }
            return !(queue.isOnlyPolled && copyingVhosts.contains(id.vhost))
        }

        func targets(of id: QueueID) -> [QueueID]? {
            isCounted(id) ? view[id].flatMap { view.routing.balanceTargets(of: id, $0.rules) } : nil
        }

        /// In seconds.
        func ttl(of id: QueueID) -> Double? { view[id]?.rules.messageTTL.map { Double($0) / 1_000 } }

        /// Whether a message that expires may reach no queue.
        func mayLoseExpired(_ id: QueueID) -> Bool {
            view[id].map { !view.routing.routesAllDeadLetters(of: id, $0.rules) } ?? false
        }

        func balance(of pasts: [KeptCounters], ttl: Double?, after start: Double? = nil) -> Balance? {
            Balance(pasts.map(\.balanceSamples), timing: timing, since: max(since, start ?? since), ttl: ttl)
        }

        /// False if the messages may have been finished on channels that have closed, and no queue is set to drop any.
        func isBorneOut(_ loss: Loss, in group: QueueGroup, _ pasts: [QueueID: KeptCounters]) -> Bool {
            let queues = group.queues.compactMap { view[$0] }
            if queues.contains(where: { $0.rules.limitsLength || $0.rules.messageTTL != nil }) { return true }
            let openSince = queues.map { queue in
                let channels = channelsByVhost[queue.id.vhost, default: []].filter {
                    $0.mayTakeMessages(of: queue.info, consumers: queue.listedConsumers ?? [])
                }
                let counts = pasts[queue.id]?.figures["deliver_get"] ?? []
                let deliveries = counts.indices.reversed().map { (-Double($0 * KeptCounters.step), counts[$0]) }
                return timing.openSince(
                    deliveries, byOpenChannels: channels.reduce(0) { $0 &+ ($1.messageStats?.deliverGet?.value ?? 0) },
                    asOf: 0)
            }
            return timing.confirms(loss, channelsOpenSince: openSince.max() ?? -.infinity)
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
