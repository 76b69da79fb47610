package import WarrenManagementModel

/// Applies ``QueueRules`` to one message that is held, returned or added, and follows its dead letters. Every action on
/// messages asks this type.
///
/// It covers only the queue settings and broker releases whose behaviour is known. That behaviour was measured on
/// RabbitMQ 3.10, 3.13, 4.0, 4.2, 4.3 and 4.4 and on Warren, and read in the source of LavinMQ 2.9. Any other setting or
/// release is reported as a ``Hazard``.
package struct QueueBehaviour: Sendable {
    /// The facts about one message that decide its fate. The defaults describe a message that has not been read.
    package struct Message: Sendable {
        /// Its routing key and the keys in `CC` and `BCC`; nil if they are not known.
        package var keys: [RoutingKey]?
        /// Its failed deliveries (`x-delivery-count`); nil if they are not known.
        package var deliveryCount: Int?
        /// How often it was returned for any reason, as RabbitMQ 4.3 reports it (`x-acquired-count`).
        package var acquiredCount = 0
        /// Its own TTL (`expiration`), in milliseconds.
        package var ttl: Int?
        /// A lower bound on when it entered its queue, in seconds since 1970.
        package var arrivedAfter: Int?
        /// The queues that have dead-lettered it since a consumer last rejected it. It cannot be dead-lettered into one
        /// of them again (RabbitMQ, "Dead Letter Exchanges": dead-letter cycle).
        package var deadLetteredBy: [ExactName] = []

        package init(keys: [RoutingKey]? = nil) { self.keys = keys }
    }

    /// How much a queue holds before it drops, dead-letters or refuses a message.
    package struct Capacity: Hashable, Sendable {
        /// The maximum number of messages; nil if there is no such limit.
        package var maxLength: Int?
        /// The maximum total size of the messages in bytes, as ``size(body:properties:)`` counts them; nil if there is
        /// no such limit.
        package var maxBytes: Int?
        /// Whether the queue drops its oldest messages when it is full. If so, Warren counts all of its messages
        /// against the limit, not only the ready ones. That is because unacknowledged messages may be requeued, and
        /// because the broker counts delayed messages and pending dead letters too.
        package var dropsHead = false
        /// Whether the queue has a TTL of 0 and no dead-letter exchange, so it drops any message that is not consumed
        /// at once.
        package var dropsAtOnce = false
        /// The bytes that a message adds towards `maxBytes` besides its body and its properties; nil if only the body
        /// counts.
        var overheadBytes: Int?

        /// The bytes that a message counts towards `maxBytes`.
        package func size(body: Int, properties: Int) -> Int {
            guard let overheadBytes else { return body }
            return body + properties + overheadBytes
        }
    }

    /// The longest time for which a message is held. It is below RabbitMQ's default consumer timeout of 30 minutes,
    /// because a timeout would count as a failed delivery.
    package static let maxHoldTime: Duration = .seconds(25 * 60)

    /// An exchange and a routing key of 255 bytes each, and 64 bytes for other fields.
    private static let maxEnvelopeBytes = 2 * 255 + 64
    /// The maximum number of a dead letter's target queues that are checked for one that keeps it.
    private static let maxCheckedTargets = 2

    /// The arguments (without `x-`) and policy keys that are taken into account below, or that affect no message.
    private static let knownSettings: Set<String> = [
        "message-ttl", "expires", "max-length", "max-length-bytes", "overflow", "delivery-limit",
        "dead-letter-exchange", "dead-letter-routing-key", "dead-letter-strategy",
        "delayed-retry-type", "delayed-retry-min", "delayed-retry-max", "delayed-retry-multiplier",
        "consumer-timeout", "consumer-disconnected-timeout", "single-active-consumer", "max-priority",
        "queue-type", "queue-mode", "queue-version", "max-in-memory-length", "max-in-memory-bytes",
        "queue-leader-locator", "queue-master-locator", "quorum-initial-group-size", "quorum-target-group-size",
        "target-group-size", "member-placement-tag",
        "ha-mode", "ha-params", "ha-policy", "ha-policy-params", "ha-sync-mode", "ha-sync-batch-size",
        "ha-promote-on-failure", "ha-promote-on-shutdown",
        "max-age", "initial-cluster-size", "stream-max-segment-size-bytes", "stream-filter-size-bytes",
        "federation-upstream", "federation-upstream-set", "federation-upstream-pattern",
        // These keys affect only exchanges, but appear in policies that apply to both queues and exchanges.
        "alternate-exchange", "delayed-message",
    ]

    /// The queue as it was read, with its effective policy.
    package let queue: QueueInfo
    private let rules: QueueRules
    private let broker: QueueReleases
    /// The vhost's exchanges and bindings, which show where dead letters go; nil if they were not read.
    private let topology: VhostTopology?

    /// `queue` must include its effective policy definition. `nodes` supplies the releases that its members run, and
    /// `topology` the routes of its dead letters.
    package init(
        _ queue: QueueInfo, on broker: EndpointCapabilities, nodes: [NodeInfo] = [], in topology: VhostTopology? = nil
    ) {
        self.queue = queue
        rules = QueueRules(queue, on: broker.traits)
        self.topology = topology
        self.broker = QueueReleases(of: queue, on: broker, nodes: nodes)
    }

    private var isQuorum: Bool { rules.type == .quorum }

    /// Whether the broker may delete the queue when its last consumer leaves. Such a queue must be read with
    /// `basic.get`.
    package var isAutoDelete: Bool { queue.autoDelete != false }

    /// Whether a dead-letter exchange is set. It may not exist, or may lead to no queue.
    package var hasDeadLetterExchange: Bool { rules.deadLetterExchange != nil }

    // MARK: Held and returned

    /// The longest time for which a message of this queue is held: less than its consumer timeout, with time to put
    /// the messages back.
    package var holdTime: Duration {
        guard isQuorum || !broker.anyHas(.classicIgnoresConsumerTimeout) else { return Self.maxHoldTime }
        let timeouts = [queue.arguments["x-consumer-timeout"], queue.effectivePolicyDefinition?["consumer-timeout"]]
        guard let timeout = timeouts.compactMap({ $0?.integerValue }).min() else { return Self.maxHoldTime }
        return min(Self.maxHoldTime, .milliseconds(timeout) * Self.heldShareOfTimeout)
    }
    private static let heldShareOfTimeout = 0.6

    /// Whether a channel may hold back acks and requeues for this queue, and discard them when it is closed.
    package var holdsBackSettlements: Bool { isQuorum && broker.anyHas(.holdsBackSettlements) }
    /// Whether the broker can requeue unacknowledged messages without telling their channel.
    package var mayRequeueUnnoticed: Bool { isQuorum && broker.anyHas(.requeuesForSilentNode) }
    /// Whether acks may have been ignored after the broker was silent for so long.
    package func mayIgnoreAcks(afterSilence silence: Duration) -> Bool {
        let isReplicated = (queue.members?.count ?? 1) > 1
        return isReplicated && mayRequeueUnnoticed && silence >= Self.silenceOfLostNode
    }
    /// Less than the three seconds of that trait, because a silence is not measured from its start.
    private static let silenceOfLostNode: Duration = .seconds(2)
    /// Whether the broker closes a connection on which too many bytes of `basic.get` replies wait.
    package var limitsPendingGets: Bool { broker.anyHas(.limitsPendingGets) }
    package var hasSingleActiveConsumer: Bool { rules["single-active-consumer"] == true }

    /// The messages that wait for a time, so that no client can read them yet. The counts do not tell them from dead
    /// letters on their way, which are no longer the queue's to deliver.
    package var delayedCount: Int {
        if let delayed = queue.messagesDelayed { return min(delayed, queue.heldBack) }
        return rules.keepsDeadLetters ? 0 : queue.heldBack
    }

    /// How often a message may be returned, and which returns count; nil if there is no limit.
    package var deliveryLimit: (limit: Int, counting: Hazard.Counting)? {
        rules.deliveryLimit(withMembers: broker.known).map { ($0, deliveryCounting) }
    }

    /// Which returns count towards the delivery limit on the releases that the queue's members run.
    private var deliveryCounting: Hazard.Counting {
        if rules.hasNegativeDeliveryLimit, broker.anyHas(.negativeLimitIsZero) { return .negativeLimit }
        guard broker.anyHas(.uncountedRequeues) else { return .everyReturn }
        // Until all members run 4.3, even a 4.3 leader counts `basic.nack` as a failed delivery.
        guard let member = broker.member(without: .uncountedRequeues) else { return .lostConnections }
        return .olderMember(node: member.name, release: member.version)
    }

    /// The longest time for which a message that is put back stays unavailable, in milliseconds; nil if it is ready at
    /// once (RabbitMQ 4.3, "Quorum Queues": delayed retry).
    package var retryDelay: Int? {
        guard isQuorum, broker.anyHas(.delayedRetry) else { return nil }
        // For `delayed-retry-type`, the policy overrides the queue's argument.
        let type = queue.effectivePolicyDefinition?["delayed-retry-type"] ?? rules["delayed-retry-type"]
        guard type == "all" || type == "returned", let minDelay = rules["delayed-retry-min"]?.integerValue else {
            return nil
        }
        return max(minDelay, rules["delayed-retry-max"]?.integerValue ?? 0)
    }

    /// What could take a message out of the queue because it was delivered and put back.
    ///
    /// - Parameter since: When the message was delivered, in seconds since 1970, if it is then held for a while. Nil if
    ///   it is put back only after a failure, in which case the hazards of holding it are left out.
    package func hazards(returning message: Message = Message(), heldSince since: Int?) -> [Hazard] {
        var hazards = unknownHazards + deliveryLimitHazards(returning: message)
        guard let since else { return hazards }
        if let expiry = expiryHazard(for: message, heldSince: since) { hazards.append(expiry) }
        let mayHaveConsumers = queue.consumers != 0
        // Overflow is a new risk only if the queue has consumers, or if returned messages lose their place. Otherwise
        // the queue would have dropped the same messages anyway.
        var requeuesAtTail: Bool { isQuorum && deliveryLimit == nil }
        if rules.dropsHead, mayHaveConsumers || requeuesAtTail {
            // With a byte limit, the number of messages cannot show whether the queue overflows.
            let limitsBytes = rules.maxBytes != nil
            hazards.append(.overflow(maxLength: limitsBytes ? nil : rules.maxLength))
        }
        // A queue that deletes itself when unused could lose its last consumer while the message is held.
        if let deletion, mayHaveConsumers { hazards.append(deletion) }
        return hazards
    }

    /// The ways in which the delivery limit could drop a message when it is returned. If the message's delivery count
    /// is not known, only likely hazards are reported.
    private func deliveryLimitHazards(returning message: Message) -> [Hazard] {
        guard let (limit, counting) = deliveryLimit else { return [] }
        var hazards: [Hazard] = []
        let countsEveryReturn = counting != .lostConnections
        // Connections are rarely lost, so where only those count, a message is likely to reach only a low limit.
        let isLikelyAtLimit = countsEveryReturn || Self.isLow(deliveryLimit: limit)
        // Where every return counts, use the higher of the two counts, because an upgrade can hide the delivery
        // count (docs/findings/upgrade-hides-delivery-count.sh).
        var count = message.deliveryCount
        if countsEveryReturn, let deliveryCount = count { count = max(deliveryCount, message.acquiredCount) }
        let reachesLimit = if let count { count >= limit } else { isLikelyAtLimit }
        if reachesLimit { hazards.append(.deliveryLimit(limit, counting)) }
        if countsEveryReturn { return hazards }
        // Even a return that does not count drops a message that is already over the limit.
        let isOverLimit = if let count { count > limit } else { expectsDeadLetters(over: limit) }
        if isOverLimit { hazards.append(.overDeliveryLimit(limit)) }
        return hazards
    }

    /// Whether a delivery limit is so low that a few failed deliveries may reach it.
    private static func isLow(deliveryLimit: Int) -> Bool { deliveryLimit < QueueRules.defaultDeliveryLimit }

    /// The hazard that a message expires while it is held; nil if it will be back in the queue before it can expire.
    private func expiryHazard(for message: Message, heldSince since: Int) -> Hazard? {
        guard let ttl = ttl(of: message) else { return nil }
        let ttlSeconds = ttl / 1_000
        // A message cannot have arrived later than it was delivered.
        let earliestExpiry = message.arrivedAfter.map { arrival in min(arrival, since) + ttlSeconds }
        let latestReturn = since + Int(Self.maxHoldTime.components.seconds) + Hazard.clockMargin
        // If its arrival is not known, the message may expire at any time.
        let mayExpireWhileHeld = (earliestExpiry ?? 0) <= latestReturn
        return mayExpireWhileHeld ? .expiry(milliseconds: ttl, notBefore: earliestExpiry) : nil
    }

    /// Whether dead letters may arrive with more failed deliveries than `limit`. They may if their source queue counts
    /// failures and allows at least as many, if it passes on the dead letters of other queues, or if `limit` is so low
    /// that a few rejections exceed it.
    private func expectsDeadLetters(over limit: Int) -> Bool {
        guard let topology else { return false }
        let sources = topology.possibleDeadLetterSources(of: queue.name).compactMap(topology.behaviour(of:))
        // The queue in which they failed may have been deleted or changed since.
        if sources.isEmpty { return QueueRole(suggestedBy: queue.name) == .deadLetters }
        if Self.isLow(deliveryLimit: limit) { return true }
        return sources.contains { source in
            if source.isQuorum { return (source.deliveryLimit?.limit ?? .max) >= limit }
            return topology.possibleDeadLetterSources(of: source.queue.name).contains {
                topology.behaviour(of: $0)?.isQuorum == true
            }
        }
    }

    /// The hazards of requeueing a message that would lose it altogether, instead of dead-lettering it to a queue that
    /// keeps it.
    package func losses(returning message: Message, heldSince since: Int?) -> [Hazard] {
        excludingSafelyDeadLettered(hazards(returning: message, heldSince: since), message, hops: 0)
    }

    // MARK: Added

    /// The length limits of the queue; nil if it accepts any number of messages.
    package var capacity: Capacity? {
        var capacity = Capacity(maxLength: rules.maxLength, maxBytes: rules.maxBytes, dropsHead: rules.dropsHead)
        capacity.dropsAtOnce = rules.messageTTL == 0 && !hasDeadLetterExchange
        guard rules.limitsLength || capacity.dropsAtOnce else { return nil }
        if isQuorum, broker.anyHas(.byteLimitCountsProperties) { capacity.overheadBytes = 0 }
        if broker.anyHas(.byteLimitCountsEnvelope) { capacity.overheadBytes = Self.maxEnvelopeBytes }
        return capacity
    }

    /// The ways in which a message that is published to the queue could be lost before any consumer gets it. Exceeding
    /// the ``capacity`` is not included.
    package func losses(adding message: Message = Message()) -> [Hazard] {
        var message = message
        // RabbitMQ 4 ignores the `x-death` header that a publisher sends, so the queues that dead-lettered the message
        // earlier no longer count as a cycle.
        if broker.known.allSatisfy({ $0.has(.ignoresPublishedDeaths) }) { message.deadLetteredBy = [] }
        return losses(entering: message, hops: 0)
    }

    /// Whether ``losses(adding:)`` can report a hazard for a message that has no TTL of its own.
    package var hasHazardsWhenAdded: Bool { rules.messageTTL != nil || deletion != nil || !unknownHazards.isEmpty }

    /// The ways in which a message that enters the queue could be lost. `hops` is the number of dead-letter steps that
    /// have been followed to reach this queue.
    private func losses(entering message: Message, hops: Int) -> [Hazard] {
        var hazards = unknownHazards
        if let ttl = ttl(of: message) { hazards.append(.expiry(milliseconds: ttl)) }
        if let deletion { hazards.append(deletion) }
        return excludingSafelyDeadLettered(hazards, message, hops: hops)
    }

    // MARK: Dead letters

    /// Where a message with these keys goes when the queue dead-letters it, and with which keys. Nil if the queue has
    /// no dead-letter exchange, or the topology is not known.
    func deadLetterRoute(keys: [RoutingKey]?) -> (route: Route, keys: [RoutingKey]?)? {
        guard let exchange = rules.deadLetterExchange, let topology else { return nil }
        let keys = rules.deadLetterKey.map { [Array($0.utf8)] } ?? keys
        return (topology.route(from: exchange, keys: keys), keys)
    }

    /// Whether the routing key of a message can decide where its dead letter goes.
    package var deadLettersByKey: Bool {
        guard rules.deadLetterKey == nil, let routeOfAnyKey = deadLetterRoute(keys: nil)?.route else { return false }
        return !routeOfAnyKey.isExact
    }

    /// Whether the queue would dead-letter the message to a queue that certainly keeps it.
    package func keepsDeadLetter(of message: Message) -> Bool { keepsDeadLetter(of: message, hops: 0) }

    /// Whether the dead letter of a message certainly reaches a queue that has no length limit and cannot lose it.
    /// `hops` is the number of dead-letter steps that have been followed so far.
    private func keepsDeadLetter(of message: Message, hops: Int) -> Bool {
        guard hops < DeadLetterRoute.maxSteps, let (route, keys) = deadLetterRoute(keys: message.keys),
            !route.passesPlugin
        else {
            return false
        }
        // The message's own TTL is not copied, because dead-lettering removes it.
        var letter = Message(keys: keys)
        letter.deadLetteredBy = message.deadLetteredBy + [queue.name.exact]
        // The broker drops a dead letter instead of sending it round a cycle, so skip the queues that it has left.
        let targets = route.queues.lazy.filter {
            route.certainQueues.contains($0) && !letter.deadLetteredBy.contains($0)
        }
        return targets.prefix(Self.maxCheckedTargets).contains { name in
            guard let target = topology?.behaviour(of: name) else { return false }
            return target.capacity == nil && target.losses(entering: letter, hops: hops + 1).isEmpty
        }
    }

    /// Removes the hazards that only dead-letter the message, provided that a queue certainly keeps the dead letter.
    private func excludingSafelyDeadLettered(_ hazards: [Hazard], _ message: Message, hops: Int) -> [Hazard] {
        guard hazards.contains(where: \.deadLetters), keepsDeadLetter(of: message, hops: hops) else { return hazards }
        return hazards.filter { !$0.deadLetters }
    }

    // MARK: Settings

    /// The shorter of the queue's TTL and the message's own, in milliseconds; nil if neither has one.
    private func ttl(of message: Message) -> Int? { [rules.messageTTL, message.ttl].compactMap { $0 }.min() }

    /// The hazard that the broker deletes the queue by itself; nil if it never does.
    private var deletion: Hazard? {
        if queue.autoDelete == true || queue.exclusive == true { return .deletion(afterMilliseconds: 0) }
        return rules.expires.map { .deletion(afterMilliseconds: $0) }
    }

    /// The settings and releases whose effect Warren does not know. Arguments without `x-` are ignored, as brokers and
    /// their plugins ignore them.
    private var unknownHazards: [Hazard] {
        let unknownArguments = queue.arguments.keys.filter {
            $0.hasPrefix("x-") && !Self.knownSettings.contains(String($0.dropFirst(2)))
        }
        let unknownPolicyKeys = (queue.effectivePolicyDefinition ?? [:]).keys.filter {
            !Self.knownSettings.contains($0)
        }
        let isKnownType = [.classic, .quorum, .stream].contains(queue.type ?? .classic)
        let unknownType = isKnownType ? [] : ["x-queue-type=\(queue.type ?? .classic)"]
        var hazards = (unknownArguments + unknownPolicyKeys + unknownType).sorted().map(Hazard.unknownSetting)
        if let release = broker.unknown { hazards.append(.unknownRelease(release)) }
        return hazards
    }
}

extension Hazard {
    /// Whether the queue dead-letters a message that meets this hazard, if it has a dead-letter exchange.
    package var deadLetters: Bool {
        switch self {
        case .deliveryLimit, .overDeliveryLimit, .expiry, .overflow: true
        case .deletion, .unknownSetting, .unknownRelease: false
        }
    }
}
