import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

/// A request about a single object, for data that the regular lists do not have. An object's "past" is the history of
/// samples that the broker keeps for it.
package enum DetailRequest: Hashable, Sendable, Codable {
    /// The queue with its consumers and its past.
    case queue(QueueID)
    /// The current figures of a channel, which the broker does not cache.
    case channel(String)
    case channelPast(String)
    case vhostPast(String)
    case nodePast(String)
    case writeAheadLog(node: String)
    case userConnections(String)
    /// How many channels a connection has now.
    case channelCount(connection: String)
    /// The links of an AMQP 1.0 connection.
    case links(connection: String)
    /// The counters of all nodes, from their Prometheus metrics.
    case nodeCounters
    /// The ID that RabbitMQ generates when a cluster first starts.
    case clusterID

    /// A queue that is worth reading by itself.
    struct Suspect {
        /// The order in which queues are read, so the lowest rank is the most suspicious.
        enum Rank: Comparable {
            /// Consumers hold messages, and may be stuck.
            case holding
            /// The queue has a problem. If the broker's queues are listed with full statistics, any queue with messages
            /// has at least this rank.
            case troubled
            /// It has ready messages and has not been read yet, or it has been read and its consumers may be stuck.
            case doubtful
            /// It has been read before, or only its counters are suspicious.
            case changed
            /// It holds nothing, and may only have lost its publisher.
            case idle
        }

        let id: QueueID
        let rank: Rank
        /// Whether the queue has never been requested individually.
        let isUnread: Bool

        /// Whether the diagnosis is incomplete until this queue has been read.
        var isUrgent: Bool { rank < .idle }
    }

    /// A request about a client or a node, which may be repeated.
    struct ClientQuestion {
        let request: DetailRequest
        /// Whether the diagnosis is incomplete until this request has been answered.
        var isUrgent = true
        var dueAt = -Seconds.infinity
    }

    /// Whether the request is sent repeatedly, to follow a client or a node over time.
    package var isRepeated: Bool {
        switch self {
        case .queue, .channelPast, .vhostPast, .nodePast: false
        case .channel, .userConnections, .channelCount, .links, .writeAheadLog, .nodeCounters, .clusterID: true
        }
    }

    /// The minimum time between two requests about one client. More frequent requests would return the same data.
    private static let lookSpacing: Seconds = 2.5
    /// The time between two requests about a user whose short-lived connections have been reported.
    private static let judgedLookSpacing: Seconds = 7.5
    /// How many readings of a user's connections it takes to show whether any of them are short-lived.
    private static let minLooks = 3
    /// How many readings it takes to show whether a user opens short-lived connections regularly.
    private static let decisiveLooks = 6
    /// The increase in new connections per second that is a reason to ask about the users who had opened none.
    private static let minRiseInOpenings = 0.1
    /// At most this many requests about clients and nodes that are not urgent are sent at a time.
    private static let maxFollowedClients = 50
    /// On a broker with too many queues to list them with statistics, a queue that has a problem and changing counts is
    /// read again after this time. Other queues wait for ``Facts/patience``.
    private static let rereadPause: Seconds = 15
    /// Consumers that have acknowledged a message within this time are working.
    private static let workingTime: Seconds = 20

    /// The requests that are due, in the order in which to send them: the most suspicious queues, then the clients and
    /// nodes, then the other queues.
    static func all(_ facts: Facts) -> [DetailRequest] {
        let suspects = facts.suspects.sorted { ($0.rank, $0.id) < ($1.rank, $1.id) }
        let prioritySuspects = suspects.prefix { $0.rank == .holding || $0.rank == .troubled }
        let otherSuspects = suspects.dropFirst(prioritySuspects.count)
        let dueQuestions = facts.clientQuestions.filter { $0.dueAt <= facts.now }.sorted { $0.dueAt < $1.dueAt }
        let clientQuestions =
            dueQuestions.filter(\.isUrgent) + dueQuestions.filter { !$0.isUrgent }.prefix(maxFollowedClients)
        return prioritySuspects.map { .queue($0.id) } + clientQuestions.map(\.request)
            + otherSuspects.map { .queue($0.id) }
    }

    /// The requests about channels, vhosts, nodes, connections and users. They are sent only to RabbitMQ.
    static func aboutClients(_ facts: Facts) -> [ClientQuestion] {
        guard facts.observed.traits.has(.keptCounters) else { return [] }
        let pastRequests = facts.observed.keepsSamples ? channelRequests(facts) + vhostRequests(facts) : []
        let oneOffQuestions = pastRequests.map { ClientQuestion(request: $0) }
        let needsID = facts.observed.overview != nil && facts.observed.identity.needsID
        let idQuestions = needsID ? [ClientQuestion(request: .clusterID, isUrgent: false)] : []
        return idQuestions + oneOffQuestions + nodeQuestions(facts) + linkQuestions(facts)
            + channelCountQuestions(facts)
            + userQuestions(facts) + channelQuestions(facts)
    }

    /// The queues that should be read individually, in no particular order.
    static func suspects(_ facts: Facts) -> [Suspect] {
        let observed = facts.observed
        // Queues are "screened" if there are so many that only their counts are listed. A screened queue is ranked with
        // the help of its settings, and is read for its statistics.
        let canScreen = observed.readAt[.settings] != nil && observed.overview?.lacksFigures != true
        // A queue that is listed with its statistics is read only for the broker's stored samples.
        let keepsSamples = observed.keepsSamples && facts.hasCounters
        let canRankQueues = observed.isScreened ? canScreen : keepsSamples
        let otherSuspects =
            queuesWithUnlistedConsumers(facts) + queuesOfRepeatedList(facts) + exclusiveQueueToIdentify(facts)
        guard canRankQueues else { return otherSuspects.uniqued(on: \.id) }
        let rankedSuspects = observed.queues.records.compactMap { id, record -> Suspect? in
            guard record.type != .stream else { return nil }
            let rank = observed.isScreened ? rank(screened: id, record, facts) : rank(record, facts)
            return rank.map { Suspect(id: id, rank: $0, isUnread: record.askedAt == nil) }
        }
        let workQueues = workQueuesOfHeldTasks(facts) + workQueuesOfRetries(facts) + targetsOfBalances(facts)
        return (workQueues + rankedSuspects + otherSuspects).uniqued(on: \.id)
    }

    /// When to read an object alone because its list repeats itself; nil if there is no need. On an idle broker once is
    /// enough. If the list is contradicted, the object is read again and again.
    private static func dueTime(whileRepeating source: Source, askedAt: Seconds?, _ facts: Facts) -> Seconds? {
        guard let (age, since) = facts.observed.repeats[source], age != .new else { return nil }
        let firstDueAt = since + facts.lag
        guard let askedAt, askedAt >= firstDueAt else { return firstDueAt }
        return age == .contradicted ? askedAt + facts.scaled(rereadPause) : nil
    }

    /// The queues whose messages would seem to stand still while the list of queues repeats itself.
    private static func queuesOfRepeatedList(_ facts: Facts) -> [Suspect] {
        let isContradicted = facts.observed.repeats[.queues]?.age == .contradicted
        return facts.queues.compactMap { queue in
            // Parked messages are common, so their queues are not read on an idle broker.
            let isInDoubt = (isContradicted ? queue.latest.total : queue.latest.unacked) > 0
            guard isInDoubt, let dueAt = dueTime(whileRepeating: .queues, askedAt: queue.record.askedAt, facts) else {
                return nil
            }
            return dueAt <= facts.now ? Suspect(id: queue.id, rank: .changed, isUnread: false) : nil
        }
    }

    /// The channels that would seem to wait for acks or confirms while their list repeats itself, or is read so rarely
    /// that its age is unknown.
    private static func channelQuestions(_ facts: Facts) -> [ClientQuestion] {
        let observed = facts.observed
        let waitingChannels = observed.clients.channels.filter { name, channel in
            channel.info.messagesUnacknowledged.asCount > 0 || observed.clients.unconfirmed[name] != nil
                || observed.clients.uncommitted[name] != nil
        }
        return waitingChannels.keys.sorted().compactMap { name in
            let history = waitingChannels[name]?.history ?? Timeline()
            let askedAt = waitingChannels[name]?.askedAt
            let seemsStalled = max(history.stalledFor, history.unchangedFor) >= facts.patience
            if seemsStalled, observed.possibleAge(ofChannel: name) > facts.lag {
                return ClientQuestion(
                    request: .channel(name), isUrgent: false, dueAt: (askedAt ?? -.infinity) + facts.periods.recent)
            }
            return dueTime(whileRepeating: .channels, askedAt: askedAt, facts).map {
                ClientQuestion(request: .channel(name), isUrgent: false, dueAt: $0)
            }
        }
    }

    /// If the list of consumers is incomplete, only a queue's own answer names them. It is read again if their number
    /// has changed, or if they may be about to be blamed.
    private static func queuesWithUnlistedConsumers(_ facts: Facts) -> [Suspect] {
        guard facts.observed.lacksConsumers, facts.hasCounters else { return [] }
        return facts.queues.compactMap { queue in
            let record = queue.record
            guard queue.hasConsumers, queue.latest.total > 0 || queue.latest.discarded > 0 else { return nil }
            guard let askedAt = record.askedAt else { return Suspect(id: queue.id, rank: .doubtful, isUnread: true) }
            let mayBeBlamed = queue.history.stalledFor > 0 || facts.troubledObjects.contains(queue.object)
            let isWorthReading = mayBeBlamed || record.consumers?.count != record.consumerCount
            guard isWorthReading, facts.now - askedAt >= facts.periods.recent else { return nil }
            return Suspect(id: queue.id, rank: .changed, isUnread: false)
        }
    }

    /// Some task frameworks keep the delayed tasks of a work queue in a separate scheduling queue. This returns the
    /// work queues that have such tasks, even if they are empty, because only their history shows whether the tasks
    /// are retries.
    private static func workQueuesOfHeldTasks(_ facts: Facts) -> [Suspect] {
        facts.observed.queues.records.compactMap { id, schedulingQueue in
            guard (schedulingQueue.latest?.total ?? 0) > 0,
                let name = FrameworkProfile.workQueue(ofSchedulingQueue: id.name)
            else { return nil }
            let workID = QueueID(vhost: id.vhost, name: name)
            guard let workQueue = facts.observed.queues[workID] else { return nil }
            let isUnread = workQueue.askedAt == nil
            let isHistoryTooShort = workQueue.history.span < facts.periods.trend
            guard isUnread, isHistoryTooShort else { return nil }
            return Suspect(id: workID, rank: .troubled, isUnread: true)
        }
    }

    /// The work queues, even empty ones, whose history shows whether the retries in their delay queues succeed.
    private static func workQueuesOfRetries(_ facts: Facts) -> [Suspect] {
        facts.deadLetterSources.keys.compactMap(facts.queue)
            .filter { $0.record.askedAt == nil && $0.hasConsumers && Retries.needHistory(of: $0) }
            .map { Suspect(id: $0.id, rank: .troubled, isUnread: true) }
    }

    /// The dead-letter queues, even empty ones, whose history shows whether the messages of their sources have arrived.
    private static func targetsOfBalances(_ facts: Facts) -> [Suspect] {
        guard facts.canApply(.messagesDisappear) else { return [] }
        return facts.balances.targetsWithoutHistory.map {
            Suspect(id: $0, rank: .troubled, isUnread: facts.observed.queues[$0]?.askedAt == nil)
        }
    }

    /// Ranks a queue that is listed with its full statistics; nil if it need not be read. Reading it fetches the
    /// samples that the broker has stored. They are needed only once, and only if the console's own history does not
    /// cover that time.
    private static func rank(_ record: QueueRecord, _ facts: Facts) -> Suspect.Rank? {
        guard !record.hasPast, record.history.span < facts.periods.history, let latest = record.latest else {
            return nil
        }
        // The broker's samples add nothing for a queue that was declared after the console started, unless the
        // console's history of it has been reset since.
        let existedAtStartup = record.firstSeen < (facts.observed.startedAt ?? 0) + facts.patience
        let hasLostHistory = record.history.start > record.firstSeen + facts.patience
        guard existedAtStartup || hasLostHistory else {
            // Its first messages may have come and gone before it was listed. No verdict needs to wait for them.
            let beganWithTraffic = (record.history.rows.first?.value.published ?? 0) > Balance.tolerance
            return beganWithTraffic && !record.isExclusive && !record.isAutoDelete ? .idle : nil
        }
        // Here the ranks only express urgency: a `.troubled` queue may be healthy, and a `.changed` one unchanged.
        if latest.stored > 0 { return latest.unacked > 0 ? .holding : .troubled }
        let hasSuspiciousCounters = latest.discarded > 0 || latest.unread > 0 || latest.redelivered > 0
        if hasSuspiciousCounters { return .changed }
        // Its counters add up, but its history is needed for the totals and to see that a publisher has stopped.
        return latest.published > 0 && !record.isExclusive ? .idle : nil
    }

    /// Ranks a queue of which only the counts are listed; nil if it need not be read. The queue is read when its counts
    /// look wrong, and again when they change.
    private static func rank(screened id: QueueID, _ record: QueueRecord, _ facts: Facts) -> Suspect.Rank? {
        guard let screening = record.screening, let latest = record.latest else { return nil }
        // Reading a leaked queue would reveal nothing new about the leak.
        guard !facts.leakedQueues.contains(.queue(id)) else { return nil }
        let counts = screening.entry
        let isTroubled = facts.troubledObjects.contains(.queue(id)) || record.isListedAsDown
        // Deliveries that were neither acknowledged nor are still held must have been rejected or requeued.
        let unaccountedDeliveries = counts.delivered.asCount - counts.settled.asCount - latest.unacked
        let sinceSettled = facts.now - (screening.settledAt ?? -.infinity)
        // The consumers were acknowledging messages until recently, and have stopped.
        let hasStopped = (facts.patience...facts.periods.trend).contains(sinceSettled)
        guard latest.stored > 0 || unaccountedDeliveries > 0 || isTroubled || hasStopped else { return nil }
        // A queue that has been read before is read again only for a reason, and after a pause.
        if let askedAt = record.askedAt {
            let mayHaveChanged = screening.changedAt > askedAt || record.mayChangeUnseen
            // Only a problem queue that may have changed, or is down, is read again soon. A queue that is merely
            // stalled can wait, because its counts show at once when it moves again.
            let needsRereading = mayHaveChanged || record.isListedAsDown
            let pause = pauseBetweenReadings(isUrgent: isTroubled && needsRereading, facts)
            guard mayHaveChanged || isTroubled || hasStopped, facts.now - askedAt >= pause else { return nil }
        }
        if isHealthyDelayQueue(id, facts), !isTroubled, facts.waitLimits[id] == nil { return nil }
        let isSettling = sinceSettled < facts.scaled(workingTime)
        // A queue that has never been read ranks higher than one that is only being read again.
        let isUnread = record.askedAt == nil
        if latest.unacked > 0, !isSettling { return isUnread ? .holding : .doubtful }
        if isTroubled { return .troubled }
        if latest.ready > 0 { return isUnread ? .doubtful : .changed }
        // Nothing is ready. If the queue still holds messages and no delivery is missing, it is working normally.
        let isWorkingNormally = latest.total > 0 && unaccountedDeliveries <= 0
        if latest.total > 0, facts.waitLimits[id] != nil { return .changed }
        return isWorkingNormally ? nil : .idle
    }

    /// Whether a queue is a delay queue that empties itself, so that it need not be read.
    private static func isHealthyDelayQueue(_ id: QueueID, _ facts: Facts) -> Bool {
        guard let queue = facts.queue(id), queue.role == .delay, queue.rules.messageTTL != nil else { return false }
        return !queue.deadLetterFate.isLost && queue.reachedLimit == nil && queue.failingSources.isEmpty
    }

    /// The minimum time between two individual readings of a screened queue.
    private static func pauseBetweenReadings(isUrgent: Bool, _ facts: Facts) -> Seconds {
        // If the broker keeps no samples, only frequent readings can build a history.
        let needsOwnSamples = !facts.observed.keepsSamples
        return isUrgent || needsOwnSamples ? facts.scaled(rereadPause) : facts.patience
    }

    /// At most one exclusive queue that is part of a problem, such as a leak. It is read to find its owner, because
    /// only the response for a single queue names the connection.
    private static func exclusiveQueueToIdentify(_ facts: Facts) -> [Suspect] {
        let unreadExclusiveQueues = facts.troubledObjects.filter { object in
            guard object.type == .queue, let record = facts.observed.queues[object.id] else { return false }
            return record.isExclusive && record.askedAt == nil
        }
        guard let id = unreadExclusiveQueues.map(\.id).min() else { return [] }
        return [Suspect(id: id, rank: .idle, isUnread: true)]
    }

    /// Requests for the broker's stored samples of suspicious channels. Each channel is requested once, so that a rule
    /// does not have to watch it for a long time.
    private static func channelRequests(_ facts: Facts) -> [DetailRequest] {
        let channelsInDoubt =
            stalledChannels(facts) + Hoard.channelsInDoubt(facts) + facts.silences.flatMap(\.channelsInDoubt)
        return Set(channelsInDoubt).filter { name in
            guard let channel = facts.observed.clients.channels[name] else { return false }
            let isWatchedLongEnough = channel.history.span >= facts.periods.long
            return !channel.hasPast && !isWatchedLongEnough
        }.sorted().map(DetailRequest.channelPast)
    }

    /// The channels that hold messages and have acknowledged none since they were first listed. Channels whose past is
    /// already known are left out.
    private static func stalledChannels(_ facts: Facts) -> [String] {
        facts.observed.clients.channels.compactMap { name, channel in
            let history = channel.history
            let isWatchedLongEnough = history.span >= facts.periods.long
            guard !channel.hasPast, !isWatchedLongEnough else { return nil }
            // A stall must cover the whole history, and most of a statistics interval. The lag is two such intervals.
            let minStallTime = max(history.span, facts.lag / 3)
            // After a single reading there is no history yet, so the ack rate that the broker reports must decide.
            let looksStalled =
                if history.span == 0 {
                    (history.last?.unacked ?? 0) > 0 && (channel.info.messageStats?.ack?.rate ?? 0) == 0
                } else {
                    history.stalledFor >= minStallTime
                }
            return looksStalled ? name : nil
        }
    }

    /// Requests for the channel counts of connections that may leak channels. The broker keeps no history of this
    /// count, and the list of all connections may be too costly to read often.
    private static func channelCountQuestions(_ facts: Facts) -> [ClientQuestion] {
        ChannelLeak.connectionsInDoubt(facts).map {
            ClientQuestion(request: .channelCount(connection: $0.info.name), dueAt: $0.channels.end + lookSpacing)
        }
    }

    /// Requests for the broker's stored samples of the vhosts that have had unroutable messages, once for each vhost.
    private static func vhostRequests(_ facts: Facts) -> [DetailRequest] {
        let vhostsWithLosses = facts.observed.vhosts.values.filter { vhost in
            let wasRequested = vhost.hasPast
            return !wasRequested && (vhost.history.last?.unroutable ?? 0) > 0
        }
        return vhostsWithLosses.map(\.info.name).sorted().map(DetailRequest.vhostPast)
    }

    /// Requests about the nodes. Each node's stored samples are requested once. After that, its write-ahead log is
    /// requested repeatedly while the node is short of memory or disk space.
    private static func nodeQuestions(_ facts: Facts) -> [ClientQuestion] {
        facts.observed.resources.sorted { $0.key < $1.key }.compactMap { name, node in
            let reportsMemoryUse = node.latest.memory != nil
            guard reportsMemoryUse else { return nil }
            guard node.hasPast || !facts.observed.keepsSamples else { return ClientQuestion(request: .nodePast(name)) }
            let subject = BrokerObject(.node, name)
            guard facts.isOpen(.diskLow, subject) || facts.isOpen(.memoryLow, subject) else { return nil }
            return ClientQuestion(
                request: .writeAheadLog(node: name), isUrgent: node.logAskedAt == nil,
                dueAt: (node.logAskedAt ?? -.infinity) + facts.periods.recent)
        }
    }

    /// Requests for each user's connections, to find short-lived ones. There are none unless connections are being
    /// opened. A user is asked about often until there are enough readings to judge it, and while it opens new
    /// connections. The others are asked about again when the broker counts more new connections than before.
    private static func userQuestions(_ facts: Facts) -> [ClientQuestion] {
        let observed = facts.observed
        let brokerReportsOpenings = (observed.overview?.connectionsCreated?.rate ?? 0) > 0
        let hasRepeatedOpenings = observed.connectionsCreated.change(over: facts.periods.recent) > 1
        guard brokerReportsOpenings || hasRepeatedOpenings else { return [] }
        let openings = observed.connectionsCreated
        let rise = openings.rate(over: facts.periods.recent) - openings.rate(over: facts.periods.long)
        // Longer than this, and two readings could not be compared.
        let longestPause = min(facts.periods.trend, Timeline<Int>.maxGap) - facts.periods.recent
        let quietPause = rise >= minRiseInOpenings ? facts.periods.recent : max(longestPause, facts.periods.recent)
        let users = Set(observed.clients.connections.values.compactMap(\.info.user?.exact)).union(
            observed.clients.turnover.keys)
        return users.sorted().map { user in
            let request = DetailRequest.userConnections(user.wrappedValue)
            guard let turnover = observed.clients.turnover[user] else { return ClientQuestion(request: request) }
            let sinceShortLivedConnection = facts.now - (turnover.visits.last?.seenAt ?? -.infinity)
            let isActive = turnover.hasNewcomer || sinceShortLivedConnection < facts.patience
            let hasChurnProblem = facts.isOpen(.connectionChurn, BrokerObject(.user, user.wrappedValue))
            let requiredLooks = isActive ? decisiveLooks : minLooks
            // A user who already has the problem has been judged, however few readings there are.
            let isUndecided = !hasChurnProblem && turnover.looks.count < requiredLooks
            let activePause = hasChurnProblem ? facts.scaled(judgedLookSpacing) : lookSpacing
            let pause = isActive || isUndecided ? activePause : quietPause
            return ClientQuestion(request: request, isUrgent: isUndecided, dueAt: turnover.lookedAt + pause)
        }
    }

    /// Repeated requests for the links of each AMQP 1.0 connection. Only the first request for a connection is urgent.
    private static func linkQuestions(_ facts: Facts) -> [ClientQuestion] {
        guard facts.observed.traits.has(.sessions) else { return [] }
        let connections = facts.observed.clients.connections.values.filter(\.info.hasSessions)
        return connections.sorted { $0.info.name < $1.info.name }.map { connection in
            ClientQuestion(
                request: .links(connection: connection.info.name), isUrgent: connection.askedAt == nil,
                dueAt: (connection.askedAt ?? -.infinity) + lookSpacing)
        }
    }
}
