import WarrenBasics
import WarrenManagementModel
import WarrenTopology

typealias Purpose = FrameworkProfile.Purpose

/// One queue as the rules see it.
final class QueueFacts: QueueUsage {
    /// A consumer with what is known of its channel.
    struct Consumer {
        @Indirect var info: ConsumerInfo
        let client: Client?
        let channel: Timeline<StatsSample>?

        /// The unacknowledged messages of its channel, which may include those of other queues; nil if not known.
        var mostHeld: Int? { info.hasHadNoDelivery ? 0 : channel?.last?.unacked }

        /// The consumer's prefetch count; nil if it is unlimited.
        var prefetch: Int? { info.prefetchCount.flatMap { $0 > 0 ? $0 : nil } }
    }

    /// Browsing a queue ends with a `basic.get` that finds it empty. So the count of such gets indicates a polling
    /// application only if it has had more than this many different values.
    private static let maxManualPolls = 2
    /// Other queues are taken to get the same messages as this one if their publish rate is at least this share of its
    /// own. The share is well below 1, because the rates are sampled at different moments.
    private static let sameTrafficShare = 0.6
    /// The number of messages by which two counters may differ merely because they were sampled separately.
    private static let roundingSlack = 2
    /// The priority that a quorum queue reports for messages that have none (RabbitMQ 4.3).
    private static let defaultPriority = "4"

    let id: QueueID
    let record: QueueRecord
    let rules: QueueRules
    let latest: StatsSample
    unowned let facts: Facts
    private let backlog: Backlog?
    private let isHeldByWarren: Bool

    init(_ id: QueueID, _ record: QueueRecord, _ facts: Facts) {
        self.id = id
        self.record = record
        self.facts = facts
        let backlog = facts.observed.backlogs[id]
        var latest = record.latest ?? StatsSample(nil)
        // Prefer the counts that the screen shows, so that a problem's text agrees with the queue's row.
        if let backlog {
            latest.setLevels(ready: backlog.ready, unacked: backlog.unacknowledged, total: backlog.total)
            record.separateScheduled(in: &latest)
        }
        // What Warren's browser holds goes back to the queue, so it is still waiting.
        isHeldByWarren = record.isHeld(byOwn: facts.ownHolds[id.vhost.exact])
        if isHeldByWarren { latest.ready += exchange(&latest.unacked, with: 0) }
        self.backlog = backlog
        self.latest = latest
        rules = record.rules ?? QueueRules(type: nil, arguments: [:], policy: [:], on: facts.observed.traits)
    }

    var object: BrokerObject { .queue(id) }
    var history: Timeline<StatsSample> { record.history }

    lazy var ready = history.map(\.ready)
    lazy var total = history.map(\.total)
    lazy var published = history.map(\.published)
    lazy var delivered = history.map(\.delivered)
    lazy var settled = history.map(\.settled)

    /// The change of its ready messages per second over the last minute.
    lazy var growth: Double = {
        // Messages that Warren takes and puts back are no growth.
        let wasInOwnUse = facts.now - (record.ownUse?.upperBound ?? -.infinity) < 2 * Backlog.period
        if wasInOwnUse { return total.rate(over: Backlog.period) }
        return backlog?.growth ?? ready.rate(over: Backlog.period)
    }()

    lazy var age = MessageAge(self)

    var ttl: Seconds? { rules.messageTTL.map(Seconds.init(milliseconds:)) }
    /// For how long its last delayed message will still wait, at least; nil if the broker does not say.
    var longestDelay: Seconds? {
        guard let dueAt = record.info?.lastDelayedAt else { return nil }
        return Seconds(milliseconds: dueAt) - (facts.wallClock + facts.now) - Seconds(Hazard.clockMargin)
    }

    var isServing: Bool { record.info?.isServing != false }

    // MARK: Consumers

    /// Whether it has a consumer other than Warren itself. A quorum queue also counts the browser as one.
    var hasConsumers: Bool {
        let ownCount = record.consumers?.count(where: \.isWarrensOwn) ?? 0
        return (record.consumerCount ?? 0) > ownCount && !isHeldByWarren
    }

    /// Whether its messages are taken with `basic.get` alone.
    var isOnlyPolled: Bool {
        guard record.consumers != nil || !facts.observed.lacksConsumers || !hasConsumers else { return false }
        return record.info?.isOnlyPolled(listedConsumers: record.consumers?.count ?? 0) == true
    }
    var listedConsumers: [ConsumerInfo]? { record.consumers }
    var hadConsumers: Bool { record.consumedAt != nil && !isOnlyReadByWarren }
    var wasPublishedTo: Bool { latest.published > 0 }
    var hasLostUnreadMessages: Bool { latest.unread > 0 }
    /// Whether it ever had a consumer, as far as the broker remembers.
    var wasConsumed: Bool { (record.consumedAt != nil || latest.settled > 0) && !isOnlyReadByWarren }

    /// The consumers that get messages and must acknowledge them, without Warren's own.
    lazy var consumers: [Consumer] = {
        let acknowledgingConsumers = (record.consumers ?? []).filter {
            $0.active != false && $0.ackRequired != false && !$0.isWarrensOwn
        }
        return acknowledgingConsumers.map { info in
            let client = facts.client(of: info.channelDetails, in: id.vhost)
            let channelHistory = info.channelDetails?.name.flatMap { facts.observed.clients.channels[$0]?.history }
            return Consumer(info: info, client: client, channel: channelHistory)
        }
    }()

    /// For how long the oldest of its consumers has been connected; infinite if that is not known.
    var consumedFor: Seconds {
        guard let listedConsumers = record.consumers, hasConsumers, facts.has(.connections) else { return .infinity }
        guard facts.observed.seesAllClients, facts.observed.overview?.counterSource == nil else { return .infinity }
        // A local shovel has no connection, so its age is unknown.
        if facts.observed.forwarding.shovels.values.contains(where: { $0.mayConsume(id) }) { return .infinity }
        // Add the AMQP 1.0 links separately, because the list of consumers does not name their connections.
        let clients =
            listedConsumers.compactMap { facts.client(of: $0.channelDetails, in: id.vhost) }
            + (facts.consumingLinks[id] ?? []).map(\.client)
        // Skip a client that has just disconnected and is no longer among the connections.
        let connections = clients.compactMap { facts.observed.clients.connections[$0.connection] }
        return connections.map { facts.age(of: $0.info) ?? .infinity }.max() ?? 0
    }

    /// For how long the broker's counters have included all deliveries of the queue; 0 if they miss some, or if that is
    /// not known.
    var countedFor: Seconds {
        guard facts.hasCounters, areDeliveriesCounted else { return 0 }
        guard let lastUncountedConsumerAt = record.uncountedAt else { return .infinity }
        return max(0, history.end - lastUncountedConsumerAt - facts.lag)
    }

    /// Whether the broker's counters are known to include all current deliveries of the queue.
    var isCounted: Bool { countedFor > 0 }

    /// Whether its consumers hold scheduled tasks until these are due, so that only its ready messages are waiting.
    lazy var holdsScheduledTasks =
        Purpose.schedulingQueue.matches(id.name)
        || consumers.contains { consumer in
            let connection = consumer.client.flatMap { facts.observed.clients.connections[$0.connection] }
            // The library of another user's client is hidden, but the framework's exchanges are not.
            guard let connection else { return !facts.observed.seesAllClients && sharesVhostWithTaskFramework }
            return connection.info.client.product.map(Purpose.schedulingClient.matches) == true
        }

    var sharesVhostWithTaskFramework: Bool {
        (facts.frameworkExchanges[id.vhost.exact] ?? []).contains { Purpose.resultsMarker.matches($0.info.name) }
    }

    // MARK: Symptoms

    lazy var waitingSymptom = WorkWaits(self)
    lazy var repeatingSymptom = WorkRepeats(self)

    // MARK: Role

    /// What the queue is used for, judged by its consumers, name, settings and routing. The default is a work queue.
    lazy var role: QueueRole = {
        let evidentRole = evidentRole
        guard evidentRole == .work, !hasConsumers else { return evidentRole }
        // A queue that rejects publishes when it is full hurts its publishers, so it is not a harmless buffer.
        let dropsOldMessages = rules.limitsLength ? !rules.refusesWhenFull : rules.messageTTL != nil
        guard dropsOldMessages else { return .work }
        let isForMonitor =
            facts.routing?.bindingsToQueue[id]?.allSatisfy { Purpose.optionalEvents.matches($0.source) } == true
        if isForMonitor { return .buffer }
        // A queue that was never consumed, and whose messages also reach a consumed queue, only keeps copies. If the
        // routing cannot be read, that is listed as not checked, and the queue gets the benefit of the doubt.
        let isRoutingHidden = [.exchanges, .bindings].contains { facts.observed.failures[$0] != nil }
        guard !wasConsumed else { return .work }
        // So does a queue whose consumers the first metrics have yet to show.
        let awaitsConsumers = record.consumerCount == nil && facts.now - record.firstSeen < facts.lag
        return isRoutingHidden || awaitsConsumers || hasConsumedSibling ? .buffer : .work
    }()

    var isReadByApplication: Bool {
        guard !isOnlyReadByWarren else { return false }
        let distinctPollCounts = history.map(\.emptyPolls).rows.count
        // A person empties a queue once. An application keeps it empty while messages arrive.
        let samples = history.rows.map(\.value)
        let timesKeptEmpty = zip(samples, samples.dropFirst()).count { $1.settled > $0.settled && $1.ready == 0 }
        return record.hadApplication || max(distinctPollCounts, timesKeptEmpty) > Self.maxManualPolls
    }

    /// Whether queues with consumers get the same messages: they share a binding with this queue and have a similar
    /// publish rate.
    private var hasConsumedSibling: Bool {
        guard let routing = facts.routing, let ownBindings = routing.bindingsToQueue[id] else { return false }
        let siblings = consumedSiblings(sharing: ownBindings, routing)
        guard !siblings.isEmpty else { return false }
        // If the histories are too short to compare the rates, assume that the siblings get the same messages.
        let span = min(history.span, siblings.map(\.history.span).min() ?? 0, facts.periods.trend)
        if span < facts.lag + facts.comparableTime { return true }
        // Accept a match in any of three windows, because a bulk import into this queue alone distorts the rates over
        // long windows, and a pause in publishing distorts them over short ones.
        return [span, span / 2, span / 8].contains { window in
            let siblingRate = siblings.reduce(0) { $0 + $1.published.rate(over: window) }
            // Skip a shorter window in which the siblings got no messages, because it may just be a pause.
            guard siblingRate > 0 || window == span else { return false }
            return siblingRate >= Self.sameTrafficShare * published.rate(over: window)
        }
    }

    /// The queues with consumers that are bound to the same exchange as this queue, with a key that also reaches this
    /// queue.
    private func consumedSiblings(sharing ownBindings: [BindingInfo], _ routing: RoutingTable) -> [QueueFacts] {
        let candidates = Set(ownBindings.map(\.sourceID)).flatMap { routing.exchanges[$0]?.bindings ?? [] }
        func overlapsOwnBindings(_ binding: BindingInfo) -> Bool {
            let hasSameKey = ownBindings.contains {
                $0.sourceID == binding.sourceID && $0.routingKey.exact == binding.routingKey.exact
            }
            if hasSameKey { return true }
            let route = routing.route(from: binding.sourceID, keys: [Array(binding.routingKey.utf8)])
            return route.queues.contains(id.name.exact)
        }
        let siblingBindings = candidates.filter { binding in
            binding.destinationType == .queue && facts.queue(binding.destinationID)?.hasConsumers == true
                && overlapsOwnBindings(binding)
        }
        return Set(siblingBindings.map(\.destinationID)).compactMap(facts.queue)
    }

    // MARK: Dead letters

    /// Nil if the routes are not known.
    private lazy var deadLetterRoutes = facts.routing?.deadLetterRoutes(of: id, rules)

    var deadLetterTargets: [QueueFacts] { targetIDs.compactMap(facts.queue) }
    var deadLetterSources: [QueueFacts] { facts.deadLetterSources[id] ?? [] }

    private lazy var targetIDs = rules.deadLetterExchange == nil ? [] : deadLetterRoutes?.targets(of: id) ?? []

    /// A policy that would give it a dead-letter exchange, if another policy did not outrank it. Only one policy
    /// applies to a queue (RabbitMQ, "Policies").
    private var displacedPolicy: String? {
        guard let appliedPolicy = record.info?.policy else { return nil }
        let policy = facts.deadLetterPolicies.matching(id, PolicySubject(queueType: record.type))
        return policy?.name == appliedPolicy ? nil : policy?.name
    }

    /// Whether the queue appeared more than a second after the exchanges or the bindings were last read, so that these
    /// lists may lack its routes.
    var isNewerThanRouting: Bool {
        let routingReadAt = min(facts.observed.readAt[.bindings] ?? 0, facts.observed.readAt[.exchanges] ?? 0)
        let wasInFirstList = record.firstSeen == facts.observed.queues.firstListedAt
        return !wasInFirstList && routingReadAt < record.firstSeen - 1
    }

    /// What becomes of a message that the queue dead-letters.
    lazy var deadLetterFate: DeadLetterFate = {
        guard let exchange = rules.deadLetterExchange else {
            return displacedPolicy.map(DeadLetterFate.displaced) ?? .noExchange
        }
        // With at-least-once dead-lettering, a queue keeps its dead letters until they can be routed. Also assume that
        // they are kept if the routes are unknown or out of date.
        guard !rules.keepsDeadLetters, let routing = facts.routing, let routes = deadLetterRoutes, !isNewerThanRouting
        else { return .kept(in: deadLetterTargets.map(\.id.name)) }
        guard routing.hasExchange(ObjectID(vhost: id.vhost, name: exchange)) else { return .missingExchange(exchange) }
        let deadEnds = routes.filter { $0.queues == [] && !$0.route.passesPlugin }
        let areAllDeadEnds = deadEnds.count == routes.count
        // The routes cover only the keys of the queue's bindings. A message that came through the default exchange has
        // the queue's name as its key, and the dead-letter exchange may route that key.
        let exchangeID = ObjectID(vhost: id.vhost, name: exchange)
        let keepsOriginalKey = rules.deadLetterKey == nil
        let routesQueueName =
            keepsOriginalKey && !routing.route(from: exchangeID, keys: [Array(id.name.utf8)]).queues.isEmpty
        guard areAllDeadEnds, !routesQueueName else { return .kept(in: deadLetterTargets.map(\.id.name)) }
        return .noRoute(exchange: exchange, key: deadEnds.first?.key)
    }()

    /// Every queue that its dead letters may reach; nil if they cannot be followed.
    lazy var balanceTargets: [QueueID]? = {
        guard rules.deadLetterExchange != nil else { return [] }
        return isNewerThanRouting ? nil : facts.routing?.balanceTargets(of: id, rules)
    }()

    // MARK: Balances

    /// The balance of the queue alone. It misses the messages that have left without an ack, even as dead letters.
    lazy var departures = balance(of: \.balanceFigures)
    /// The part of ``departures`` that was never delivered: refused, expired or dropped at a limit.
    lazy var undelivered = balance { ($0.published, $0.firstDeliveries, $0.ready + $0.scheduled) }
    /// The part of ``departures`` that was delivered, and not acknowledged.
    lazy var rejections = balance(of: \.deliveryFigures)

    /// Since when no channel that took its messages is known to have closed; minus infinity if none is.
    var channelsOpenSince: Seconds {
        guard facts.observed.traits.has(.missesAcksOfClosedChannels) else { return -.infinity }
        let counts = record.consumerCounts
        // A quorum queue counts a client as a consumer while it holds a message from `basic.get`.
        let hasConsumerLeft = counts.notFallenFor < counts.span && (record.hadApplication || !isOnlyPolled)
        let lastLeftAt = hasConsumerLeft ? counts.end - counts.notFallenFor : -.infinity
        let areChannelsKnown = facts.has(.channels) && facts.observed.seesAllClients
        if !areChannelsKnown, hasConsumers || isOnlyPolled { return lastLeftAt }
        let channels = facts.channels(in: id.vhost).filter {
            $0.info.mayTakeMessages(of: record.info, consumers: record.consumers ?? [])
        }
        let deliveries = delivered.rows.filter { $0.until >= history.end - Balance.span }.map { ($0.time, $0.value) }
        let openSince = facts.timing.openSince(
            deliveries, byOpenChannels: channels.reduce(0) { $0 + ($1.history.last?.delivered ?? 0) },
            asOf: channels.map(\.history.end).min() ?? facts.now)
        return max(lastLeftAt, openSince)
    }

    /// The messages that keep leaving the queue without being delivered; nil if none do.
    var ongoingUnread: Loss? { undelivered?.loss.flatMap { facts.continues($0) ? $0 : nil } }
    /// The messages that its consumers keep rejecting; nil if they do not.
    var ongoingRejections: Loss? { rejections?.loss.flatMap { facts.continues($0) ? $0 : nil } }

    /// The most messages by which figures that are sampled up to ``Facts/lag`` apart can misstate a window: the traffic
    /// of one lag at each end.
    func timingError(over window: Seconds) -> Int {
        let traffic = history.map { $0.published + $0.delivered }
        let trafficAtEnd = traffic.change(over: facts.lag)
        let trafficAtStart = (traffic.value(ago: window - facts.lag) ?? 0) - (traffic.value(ago: window) ?? 0)
        return trafficAtEnd + trafficAtStart + Self.roundingSlack
    }

    /// The limit at which the queue is full.
    lazy var reachedLimit = rules.limitReached(
        length: latest.length, bytesEach: record.bytesPerMessage)

    /// Whether each new message replaces the one before, because the queue is meant to hold only the latest value.
    var keepsLatestValue: Bool { rules.maxLength == 1 && !rules.refusesWhenFull }

    /// When the queue will reach its limit if it goes on growing as it has; nil if it will not, or is full already.
    var forecast: Forecast? {
        let readyBytes = backlog?.readyBytes ?? record.info?.messageBytesReady
        guard reachedLimit == nil,
            let room = Headroom(
                rules, ready: latest.ready, keptBack: latest.length - latest.ready, readyBytes: readyBytes),
            let seconds = room.seconds(growingBy: growth)
        else { return nil }
        return Forecast(
            limit: room.limit, seconds: seconds, refuses: rules.refusesWhenFull, fate: deadLetterFate, head: head)
    }

    /// Says whether the queue drops its oldest or its most urgent messages when it is full.
    var head: QueueHead { QueueHead(hasPriorities: hasPriorities) }

    var hasPriorities: Bool {
        let usesPriorities = record.info?.messagesByPriority?.keys.contains { $0 != Self.defaultPriority } == true
        return rules["max-priority"] != nil || usesPriorities
    }
}
