import WarrenManagementModel
import WarrenTopology

/// All that was seen of one queue.
struct QueueRecord: Sendable {
    /// On a broker with very many queues, these counts decide whether the queue is read individually.
    struct Screening: Sendable {
        var entry: QueueCounts.Entry
        /// When the counts last changed, and when the queue's consumers last settled a message.
        var changedAt: Seconds
        var settledAt: Seconds?
    }

    let firstSeen: Seconds
    /// Nil until the queue's settings are known.
    private(set) var rules: QueueRules?
    /// When its arguments or its policy were last seen to change.
    private(set) var rulesChangedAt: Seconds?
    private(set) var type: QueueType?
    private(set) var isExclusive = false
    private(set) var isAutoDelete = false
    /// Whether publishers can schedule messages in it. None of its settings shows whether they do.
    private var takesScheduledMessages = false
    /// The queue with its statistics, and when it was read.
    private(set) var info: QueueInfo?
    private(set) var readAt: Seconds?
    /// The average size of its messages when it last had ready ones.
    private(set) var bytesPerMessage: Double?
    /// The connection of an exclusive queue, once the queue was read by itself.
    private(set) var owner: String?
    private(set) var screening: Screening?

    /// Whether the queue was unavailable when its settings were last read.
    private(set) var isListedAsDown = false
    /// The number of ready messages, leaving out the highest priority that has any (quorum queues of RabbitMQ 4.3).
    private(set) var lowerPriorityCounts = Timeline<Int>()

    private(set) var history = Timeline<StatsSample>()
    /// Whether it had messages. Unlike ``history``, this is not thinned out while only the counters change.
    private(set) var occupancy = Timeline<Bool>()
    /// When the queue was last requested individually, and whether ``history`` begins with the samples that the broker
    /// has stored.
    private(set) var askedAt: Seconds?
    private(set) var hasPast = false
    /// Whether that request brought no samples.
    private(set) var lacksSamples = false
    /// Since when the broker has refused to show this queue alone; nil if it has not.
    private(set) var refusedSince: Seconds?

    /// When its counters were last seen to begin anew.
    private(set) var renewedAt: Seconds?

    private(set) var consumerCounts = Timeline<Int>()
    var consumerCount: Int? { consumerCounts.last }
    /// The queue's consumers; nil until they have been read.
    private(set) var consumers: [ConsumerInfo]?
    /// When the queue last had any consumer, and when it last had a consumer whose deliveries the broker does not
    /// count.
    private(set) var consumedAt: Seconds?
    private(set) var uncountedAt: Seconds?
    /// When it was last seen without any consumer.
    private(set) var unconsumedAt: Seconds?
    /// Whether it has had a consumer other than Warren's own.
    private(set) var hadApplication = false
    /// From when to when Warren itself was seen to read it, as in a move or in the browser.
    private(set) var ownUse: ClosedRange<Seconds>?
    /// A running count of the consumers that were new compared with the previous reading.
    private(set) var newConsumerCounts = Timeline<Int>()

    /// The connection of the most recent consumer whose connection was listed. The heartbeat is in seconds; 0 means
    /// none.
    var lastConnection: (user: String?, heartbeat: Int?)?

    init(at now: Seconds) { firstSeen = now }

    /// The newest figures; nil if there are none. For a screened queue, the message counts come from the list of
    /// counts, because the queue itself is rarely read.
    var latest: StatsSample? {
        guard let entry = screening?.entry, entry.ready != nil else { return history.last }
        var sample = history.last ?? StatsSample(nil)
        sample.setLevels(ready: entry.ready, unacked: entry.unacknowledged, total: entry.total)
        if history.last == nil { sample.settled = entry.settled.asCount }
        separateScheduled(in: &sample)
        return sample
    }

    /// Whether returned messages wait before they are delivered again (RabbitMQ 4.3).
    var delaysRetries: Bool { info?.delayedRetry.map { $0 != "disabled" } ?? (rules?["delayed-retry-type"] != nil) }

    /// Finds the scheduled messages among those that are neither ready nor unacknowledged. No figure counts them alone,
    /// so they are those that cannot be dead letters or retries.
    func separateScheduled(in sample: inout StatsSample) {
        guard takesScheduledMessages else { return }
        let maxDeadLetters = info?.messagesDeadLettered ?? (rules?.keepsDeadLetters == true ? sample.keptBack : 0)
        let maxRetries = delaysRetries ? max(0, sample.firstDeliveries - sample.settled - sample.unacked) : 0
        sample.scheduled = max(0, sample.keptBack - min(sample.keptBack, maxDeadLetters) - maxRetries)
        sample.keptBack -= sample.scheduled
    }

    /// Whether this is a screened queue that no rule needs to look at: it is empty, all its deliveries are settled, and
    /// its state and settings need no attention. ``QueueTable`` keeps no record for such a queue.
    var isQuiet: Bool {
        guard let entry = screening?.entry, (latest?.stored ?? 0) == 0, entry.delivered.asCount <= entry.settled.asCount
        else { return false }
        return !isListedAsDown && type != .stream && uncountedAt == nil && rules?.deadLetterExchange == nil
    }

    mutating func noteOwnUse(at now: Seconds) { ownUse = min(ownUse?.lowerBound ?? now, now)...now }

    mutating func forgetHistory() {
        history = Timeline()
        hasPast = false
        askedAt = nil
    }

    /// Records the queue's row from a list of all queues with their statistics.
    mutating func record(listed queue: QueueInfo, on broker: BrokerTraits, at now: Seconds) {
        screening = nil
        record(queue, on: broker, at: now)
    }

    mutating func record(settings queue: QueueInfo, on broker: BrokerTraits) {
        isListedAsDown = !queue.isServing
        // A response without the effective policy must not replace rules that were derived with it.
        if queue.effectivePolicyDefinition != nil || rules == nil { rules = QueueRules(queue, on: broker) }
        type = queue.type == .quorum && !broker.has(.quorumQueues) ? .classic : queue.type
        takesScheduledMessages = type == .quorum && broker.has(.scheduledMessages)
        isExclusive = queue.exclusive == true
        isAutoDelete = queue.autoDelete == true
    }

    /// Records the queue's settings, and adds its statistics to the histories.
    private mutating func record(_ queue: QueueInfo, on broker: BrokerTraits, at now: Seconds) {
        let oldRules = rules
        record(settings: queue, on: broker)
        if oldRules != nil, oldRules != rules { rulesChangedAt = now }
        info = queue
        bytesPerMessage = queue.bytesPerReadyMessage ?? bytesPerMessage
        readAt = now
        owner = queue.owner?.name ?? owner
        if var sample = StatsSample(queue) {
            separateScheduled(in: &sample)
            let earlierCount = history.last.map { $0.published + $0.delivered } ?? 0
            if sample.isRenewed(afterCount: earlierCount), history.startsOver(with: sample) { renewedAt = now }
            history.record(sample, at: now)
            occupancy.append(sample.total > 0, at: now)
        }
        if let countsByPriority = queue.messagesByPriority?.filter({ $0.value > 0 }) {
            let lowestFirst = countsByPriority.sorted { (Int($0.key) ?? 0) < (Int($1.key) ?? 0) }
            let belowHighestPriority = lowestFirst.dropLast()
            // `asCount`, which exists only for optionals, clamps each count so that the sum cannot overflow.
            let lowerPriorityCount = belowHighestPriority.reduce(0) { $0 + Optional($1.value).asCount }
            lowerPriorityCounts.append(lowerPriorityCount, at: now)
        }
        // If the history has just started over, it no longer includes the broker's stored samples.
        if history.start == now { hasPast = false }
        record(consumerCount: queue.consumers, at: now)
    }

    /// Records the response to a request for this queue alone. `queue` is nil if there was no response, and `past` is
    /// nil if it had no stored samples.
    mutating func record(alone queue: QueueInfo?, past: KeptCounters?, on broker: BrokerTraits, at now: Seconds) {
        askedAt = now
        refusedSince = queue == nil ? refusedSince ?? now : nil
        // A queue that is watched only through the list of counts is rarely read, so its history has gaps. The broker's
        // samples replace it.
        let isWatchedByCounts = screening != nil
        if past != nil, isWatchedByCounts { history = Timeline() }
        if let queue { record(queue, on: broker, at: now) }
        // Take the consumers only from this response, because Warren's broker omits their channels in the list of
        // queues.
        if let listed = queue?.consumerDetails { record(listed, at: now) }
        // Zeros that lead up to messages which were never published are those of a node that has just started.
        let hasOnlyZeros = past?.figures.values.allSatisfy { $0.allSatisfy { $0 == 0 } } == true
        let hasOlderMessages = history.last.map { $0.stored > $0.published } == true
        if let past, !(hasOnlyZeros && hasOlderMessages) {
            history.prepend(past, at: now) { [self] in separateScheduled(in: &$0) }
            occupancy = history.map { $0.total > 0 }
        }
        // This is set even if no samples came, so that they are not requested again.
        hasPast = true
        lacksSamples = past?.figures.isEmpty != false
    }

    /// Records the queue's row from the list of counts, and notes when the counts and the number of acks last changed.
    mutating func record(_ entry: QueueCounts.Entry, at now: Seconds) {
        var updated = Screening(entry: entry, changedAt: now)
        if let previous = screening {
            if previous.entry == entry { updated.changedAt = previous.changedAt }
            let hasSettledMessages = previous.entry.settled != entry.settled
            updated.settledAt = hasSettledMessages ? now : previous.settledAt
        }
        screening = updated
        // The last sample of the history still holds if the counts have not changed since the queue was last read, and
        // no messages can have passed through without changing them.
        if let readAt, let screening, screening.changedAt <= readAt, !mayChangeUnseen { history.extend(to: now) }
        type = type ?? entry.type
        record(consumerCount: entry.consumers, at: now)
    }

    /// Whether messages may pass through the queue while its row in the list of counts stays the same. That is possible
    /// because the list does not count publishes.
    var mayChangeUnseen: Bool {
        guard let entry = screening?.entry, entry.consumers != 0 else {
            // Without consumers, messages leave unnoticed if they overflow or expire as fast as new ones arrive.
            let dropsExpired = rules?.messageTTL != nil && rules?.deadLetterExchange == nil
            return rules?.limitsLength == true || dropsExpired
        }
        // If the counts omit acknowledgements, consumers that were active earlier may still be keeping up unnoticed.
        guard entry.settled == nil else { return false }
        let oldestSample = history.value(ago: history.span)
        return history.last?.settled != oldestSample?.settled
    }

    /// Records the queue's consumers, and counts those that are new. At the first reading, none counts as new.
    mutating func record(_ all: [ConsumerInfo], at now: Seconds) {
        // The queue's own count leaves out a consumer whose node is gone, and it would look like one of AMQP 1.0.
        let listed = all.filter { !$0.isSuspectedDown }
        func identity(_ consumer: ConsumerInfo) -> [String?] { [consumer.channelDetails?.name, consumer.consumerTag] }
        var newcomerTotal = newConsumerCounts.last ?? 0
        if let previousConsumers = consumers {
            let previousIdentities = Set(previousConsumers.map(identity))
            newcomerTotal += listed.count { !previousIdentities.contains(identity($0)) }
        }
        newConsumerCounts.append(newcomerTotal, at: now)
        consumers = listed
        hadApplication = hadApplication || listed.contains { !$0.isWarrensOwn }
        if listed.contains(where: \.isWarrensOwn) { noteOwnUse(at: now) }
        let areAllDeliveriesCounted = listed.allSatisfy(\.isCounted)
        if !areAllDeliveriesCounted { uncountedAt = now }
    }

    private mutating func record(consumerCount count: Int?, at now: Seconds) {
        if let count { consumerCounts.append(count, at: now) }
        if (count ?? 0) > 0 { consumedAt = now }
        if count == 0 { unconsumedAt = now }
    }
}
