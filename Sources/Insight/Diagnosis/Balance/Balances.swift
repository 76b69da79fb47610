import WarrenManagementModel
import WarrenTopology

/// The balances of all queues. This is the only place that decides whether a queue loses messages; the rules explain it.
struct Balances {
    /// Chooses the figures of a sample that a balance adds up.
    typealias Figures = (StatsSample) -> (entered: Int, left: Int, held: Int)

    /// What one group, or one queue that messages leave only with an ack, adds up to.
    struct Entry {
        let queues: [QueueID]
        let balance: Balance
        /// The messages that their queue is meant to drop.
        var dropped = 0
        var falls: [Balance.Fall]
        /// The dead letters that are counted as publishes again in the queues that they reach.
        var passedOn = 0
    }

    private(set) var entries: [Entry] = []
    /// The losses of the last ten minutes, except for the intended ones.
    private(set) var losses: [QueueLoss] = []
    /// The differences that may be no loss.
    private(set) var unaccounted: [QueueLoss] = []
    /// The queues whose sum cannot be made.
    private(set) var uncounted: [QueueID: BalanceSheet.Obstacle] = [:]
    /// The dead-letter targets whose history is shorter than that of their sources.
    private(set) var targetsWithoutHistory: [QueueID] = []
    /// The targets of each queue in a group.
    fileprivate var routes: [QueueID: [QueueID]] = [:]

    init(_ facts: Facts) {
        let queues = facts.queues.filter(\.hasRecentFigures)
        let sources = queues.filter { $0.hasUnackedDepartures && !$0.passesDeadLettersOn }
        let (groups, unfollowed) = QueueGroup.all(from: sources.map(\.id)) { id in
            facts.queue(id).flatMap { $0.obstacle == nil ? $0.balanceTargets : nil }
        }
        for id in unfollowed { uncounted[id] = .deadLetterRoute }
        for group in groups { add(group, facts) }

        let joined = Set(groups.flatMap(\.queues) + unfollowed)
        for queue in queues where !joined.contains(queue.id) { add(whole: queue) }

        retainEarlierLosses(facts)
    }

    /// What was proven to be lost stays lost, whatever has become of its queue or its channels.
    private mutating func retainEarlierLosses(_ facts: Facts) {
        let current = Set(losses.flatMap(\.members))
        let doubted = Set(unaccounted.flatMap(\.members))
        let earlier = facts.balanceMemory.losses.filter { !current.contains($0.queue) }
        let retained = earlier.compactMap { loss in
            let stands = doubted.contains(loss.queue) || !isRefuted(loss)
            return loss.interrupted(facts) ?? (stands ? loss.stopped(facts) : nil)
        }
        unaccounted.removeAll { doubt in retained.contains { doubt.members.contains($0.queue) } }
        losses += retained
    }

    /// Whether the sum of its queues has since accounted for most of the messages.
    private func isRefuted(_ loss: QueueLoss) -> Bool {
        guard let entry = entries.first(where: { $0.queues.contains(loss.queue) }) else { return false }
        return 2 * (entry.balance.missing - entry.dropped - entry.passedOn) < loss.count
    }

    /// The numbers of queues whose sum cannot be made, including those that were not read.
    func uncountedQueues(_ facts: Facts) -> [BalanceSheet.Obstacle: Gap.Queues] {
        var counts: [BalanceSheet.Obstacle: Gap.Queues] = [:]
        for (id, obstacle) in uncounted { counts[obstacle, default: [:]][id.vhost, default: 0] += 1 }
        guard facts.observed.isScreened else { return counts }

        var unread = facts.observed.queues.countsByVhost
        for queue in facts.queues where queue.hasRecentFigures { unread[queue.id.vhost]? -= 1 }
        unread = unread.filter { $0.value > 0 }
        if !unread.isEmpty { counts[.unread] = unread }
        return counts
    }

    /// Adds a queue from which no message is missing.
    private mutating func add(whole queue: QueueFacts) {
        if let obstacle = queue.obstacle {
            uncounted[queue.id] = obstacle
        } else if let balance = queue.departures {
            // A dead-letter queue has a surplus by design, which is no reason for doubt.
            if !balance.hasSurplus {
                let passedOn = balance.loss?.count ?? 0
                entries.append(Entry(queues: [queue.id], balance: balance, falls: balance.falls, passedOn: passedOn))
            } else if queue.facts.deadLetterSources[queue.id] == nil {
                uncounted[queue.id] = .otherPublishers
            }
        } else if !queue.addsUpSinceItsStart {
            uncounted[queue.id] = queue.facts.stableFor < queue.history.span ? .nodeChange : .brief
        }
    }

    private mutating func add(_ group: QueueGroup, _ facts: Facts) {
        let members = group.queues.compactMap(facts.queue)
        let sources = group.sources.compactMap(facts.queue)
        for member in members { routes[member.id] = member.balanceTargets }
        let sourcesEnd = sources.map(\.history.end).min() ?? 0
        targetsWithoutHistory += members.filter { $0.lacksHistory(until: sourcesEnd) }.map(\.id)

        guard let sum = GroupBalance(group, members: members, facts) else { return leaveOut(group, for: .brief) }
        var entry = Entry(queues: group.queues, balance: sum.balance, falls: sum.balance.falls)
        switch sum.meaning {
        case .whole where sum.balance.hasSurplus: return leaveOut(group, for: .otherPublishers)
        case .doubtful: return leaveOut(group, for: .otherConsumers)
        case .whole: break
        case .intended: entry.dropped = sum.balance.missing
        case .vanished(let fall): entry.falls.append(fall)
        case .unaccounted(let difference): unaccounted.append(difference)
        case .lost(let loss):
            // The others are the messages of which a framework has made a copy.
            if case .givenUp = loss.reason { entry.dropped = sum.balance.missing - loss.count }
            losses.append(loss)
        }
        entries.append(entry)
    }

    private mutating func leaveOut(_ group: QueueGroup, for obstacle: BalanceSheet.Obstacle) {
        for id in group.sources { uncounted[id] = obstacle }
    }
}

/// What the balances of earlier evaluations were made from, and what they found.
struct BalanceMemory: Sendable {
    fileprivate struct Route {
        let targets: [QueueID]
        /// Since when the dead letters have had these targets, and when the queue was last in a group.
        let since, seenAt: Seconds
    }

    fileprivate private(set) var routes: [QueueID: Route] = [:]
    fileprivate private(set) var losses: [QueueLoss] = []

    /// The members of each group whose loss was going on.
    fileprivate private(set) var losingQueues: Set<QueueID> = []

    /// When a known queue was last seen to explain the nodes' drops of each kind.
    private(set) var explainedUntil: [DropCause: Seconds] = [:]

    mutating func update(_ facts: Facts) {
        for (cause, drops) in facts.observed.nodeCounts?.drops ?? [:] where drops.change(over: Balance.span) > 0 {
            if UnplacedDrops.areExplained(cause, facts) { explainedUntil[cause] = facts.now }
        }
        losses = facts.balances.losses
        losingQueues = Set(losses.filter(\.continues).flatMap(\.members))
        let ids = Set(routes.keys).union(facts.balances.routes.keys)
        for id in ids {
            let seenAt = facts.balances.routes[id] == nil ? routes[id]?.seenAt ?? 0 : facts.now
            guard facts.now - seenAt < Balance.span, let queue = facts.queue(id) else {
                routes[id] = nil
                continue
            }
            guard let targets = queue.balanceTargets else { continue }
            routes[id] = Route(targets: targets, since: queue.routedSince, seenAt: seenAt)
        }
    }
}

extension QueueFacts {
    /// Why the queue's counters do not show all its departures; nil if they do.
    fileprivate var obstacle: BalanceSheet.Obstacle? {
        if !facts.hasCounters { return .noStatistics }
        if !isServing { return .nodeChange }
        return isCounted ? nil : .otherConsumers
    }

    /// Whether messages are proven to leave it without an ack. One burst in its backlog can hide a trickle of them in
    /// the whole sum, but not in that of its deliveries.
    fileprivate var hasUnackedDepartures: Bool {
        guard let departures else { return false }
        if departures.loss != nil { return true }
        return departures.missing > Balance.tolerance && rejections?.loss != nil
    }

    /// Whether its dead letters are certain to be counted in the balance of another queue.
    fileprivate var passesDeadLettersOn: Bool {
        let mayRefuse = rules.refusesWhenFull && undelivered?.loss != nil
        guard !facts.observed.traits.has(.omitsArrivingDeadLetters), !mayRefuse else { return false }
        return facts.routing?.routesAllDeadLetters(of: id, rules) == true
    }

    /// Whether a message that expires may reach no queue.
    var mayLoseExpired: Bool {
        deadLetterFate.isLost || facts.routing?.routesAllDeadLetters(of: id, rules) == false
    }

    var wasLosing: Bool {
        facts.balanceMemory.losingQueues.contains(id) || facts.recalledLosses.contains(object)
    }

    /// The time from which the queue's figures can be compared with each other.
    var countedSince: Seconds {
        max(history.end - countedFor, facts.now - facts.stableFor + facts.lag, configuredSince)
    }

    /// When its settings or the targets of its dead letters were last seen to change.
    var configuredSince: Seconds { max(record.rulesChangedAt ?? -.infinity, routedSince) }

    fileprivate var routedSince: Seconds {
        guard let known = facts.balanceMemory.routes[id] else { return -.infinity }
        guard let targets = balanceTargets, targets != known.targets else { return known.since }
        return facts.now
    }

    /// A balance of some figures of this queue alone; nil if they cannot be added up.
    func balance(of figures: Balances.Figures) -> Balance? {
        obstacle == nil
            ? Balance([samples(figures)], timing: facts.timing, since: countedSince, ttl: ttl, wasLosing: wasLosing)
            : nil
    }

    func samples(_ figures: Balances.Figures) -> [Balance.Sample] {
        let seen = history.rows.map { row in
            let (entered, left, held) = figures(row.value)
            return Balance.Sample(from: row.time, until: row.until, entered: entered, left: left, held: held)
        }
        guard wasSeenToBegin, record.beginsWithItsLife(facts), !seen.isEmpty else { return seen }
        // Its first messages may have come before its first figures. A balance needs a quiet minute before a burst.
        let emptyUntil = record.firstSeen - facts.lag
        let emptyFrom = emptyUntil - 6 * max(facts.lag, Seconds(KeptCounters.step))
        return [Balance.Sample(from: emptyFrom, until: emptyUntil, entered: 0, left: 0, held: 0)] + seen
    }

    /// Whether it was declared while Warren was watching.
    var wasSeenToBegin: Bool { !facts.observed.isScreened && record.firstSeen != facts.observed.queues.firstListedAt }

    /// False for a queue of a large broker that was last read long ago.
    fileprivate var hasRecentFigures: Bool { facts.now - history.end < Balance.span }

    /// Whether everything that the queue has ever counted is accounted for, except for the traffic of the last moments.
    fileprivate var addsUpSinceItsStart: Bool {
        guard let last = history.last else { return false }
        let reportedRate = record.info?.messageStats?.publish?.rate ?? 0
        let inTransit = max(Double(published.change(over: facts.lag)), reportedRate * facts.lag)
        return Double(last.missing - Balance.tolerance) <= inTransit
    }

    /// Whether reading the queue by itself would let a balance cover more of the time up to `end`.
    fileprivate func lacksHistory(until end: Seconds) -> Bool {
        guard facts.observed.keepsSamples else { return false }
        let isBehind = history.end < end - facts.comparableTime && record.askedAt ?? -.infinity < end
        return isBehind || (!record.hasPast && history.span < facts.periods.history)
    }
}

extension QueueRecord {
    /// Whether its history begins when it was first listed, or with the first figures that the broker had of it.
    func beginsWithItsLife(_ facts: Facts) -> Bool {
        (0...facts.periods.recent).contains(history.start - firstSeen)
    }
}
