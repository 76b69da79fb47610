import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Messages that have gone all at once: with their queue, in a restart, or by their own expiration.
struct VanishedBacklog: Sendable, Codable {
    enum Cause: String, Sendable, Codable {
        case restart, queueExpiry, lastConsumerLeft, ownerLeft, messageExpiry
        /// A client has deleted the queue. Nothing says whether it needed the messages.
        case deletion
        case deletionByWarren
    }

    let queue: QueueID
    let count: Int
    var at: Seconds
    let cause: Cause
    /// The exchange whose subscriber has left, if the loss is taken as intended.
    let intendedAt: String?

    var isLoss: Bool { cause != .deletion && cause != .deletionByWarren }

    var how: String {
        switch cause {
        case .restart: "gone in a restart"
        case .queueExpiry: "deleted when the queue expired"
        case .lastConsumerLeft: "deleted with the queue when its last consumer left"
        case .ownerLeft: "deleted with the queue when its connection closed"
        case .messageExpiry: "expired unread"
        case .deletion, .deletionByWarren: "deleted with the queue"
        }
    }
}

/// Follows each backlog to its end. No balance shows that, because a queue's counters go with it.
struct BacklogWatch: Sendable, Codable {
    /// A later run starts with at most this many backlogs, the largest.
    private static let maxKeptStocks = 1_000

    /// What has vanished in the last ten minutes, in the order in which it was found.
    @KnownElements private(set) var vanished: [VanishedBacklog] = []
    private var stocks: [QueueID: Stock] = [:]
    /// When Warren has last purged or deleted each queue.
    private var ownRemovals: [QueueID: Seconds] = [:]

    /// The part that is worth writing to a file.
    var lasting: BacklogWatch {
        var watch = self
        let largest = stocks.sorted { $0.value.count > $1.value.count }.prefix(Self.maxKeptStocks)
        watch.stocks = Dictionary(uniqueKeysWithValues: Array(largest))
        return watch
    }

    /// Moves what an earlier run has saved to the clock of this one, and leaves out what is damaged.
    mutating func shift(by offset: Seconds) {
        stocks = stocks.filter(\.value.isPlausible)
        vanished.removeAll { !(0...QueueCounts.maxCount).contains($0.count) }
        for index in vanished.indices { vanished[index].at += offset }
        for index in stocks.values.indices { stocks.values[index].shift(by: offset) }
        ownRemovals = ownRemovals.mapValues { $0 + offset }
    }

    /// Whether a queue has gone with a backlog, and the next readings will say why.
    func isJudging(_ id: QueueID) -> Bool { stocks[id]?.changedAt != nil }

    /// Whether a queue has been unavailable with its backlog, or has lost that in a restart since some time.
    func suspectsRestart(of id: QueueID, since time: Seconds) -> Bool {
        stocks[id]?.unavailableAt != nil
            || vanished.contains { $0.queue == id && $0.cause == .restart && $0.at >= time }
    }

    /// Whether Warren has purged or deleted a queue at about the time at which its messages went.
    func hasWarrenEmptied(_ id: QueueID, during time: ClosedRange<Seconds>, _ facts: Facts) -> Bool {
        let margin = facts.periods.recent
        return ownRemovals[id].map((time.lowerBound - margin...time.upperBound + margin).contains) == true
    }

    /// Whether a fall in the balance of a queue is among the ``vanished`` backlogs.
    func explains(_ fall: Balance.Fall, in id: QueueID, _ facts: Facts) -> Bool {
        vanished.contains { $0.queue == id && abs($0.at - fall.time.upperBound) <= facts.patience }
    }

    mutating func record(_ intervention: Intervention, at now: Seconds) {
        switch intervention {
        case .deletedQueue(let id), .purgedQueue(let id): ownRemovals[id] = now
        case .closedConnection, .acknowledged: break
        }
    }

    mutating func update(_ facts: Facts) {
        vanished.removeAll { facts.now - $0.at >= Balance.span }
        ownRemovals = ownRemovals.filter { facts.now - $0.value < Balance.span }
        let identity = facts.observed.identity
        if let successor = identity.successor {
            // The queues of another cluster have not ended.
            stocks = stocks.filter { $0.value.seenAt >= successor.since }
            vanished.removeAll { $0.at < min(0, successor.since) }
        }
        let canJudge = !identity.isInDoubt && facts.has(.queues) && facts.canApply(.backlogLost)
        for (id, stock) in stocks {
            if isUnavailable(id, stock, facts) {
                stocks[id]?.unavailableAt = stock.unavailableAt ?? facts.now
            } else if canJudge {
                stocks[id] = review(stock, of: id, facts)
            }
        }
        guard canJudge, facts.observed.contactFailure == nil else { return }
        for queue in facts.queues where stocks[queue.id] == nil { stocks[queue.id] = Stock(queue) }
        noteExpiries(facts)
    }

    private func isUnavailable(_ id: QueueID, _ stock: Stock, _ facts: Facts) -> Bool {
        let isNodeAway = facts.observed.nodes.contains { $0.name == stock.node && $0.state.isAway }
        return facts.observed.contactFailure != nil || isNodeAway || facts.queue(id)?.isServing == false
    }

    /// Returns the stock while it cannot be judged yet, and nil once it is.
    private mutating func review(_ stock: Stock, of id: QueueID, _ facts: Facts) -> Stock? {
        let queue = facts.queue(id)
        let seenAt = queue?.figuresSeenAt ?? facts.observed.readAt[.queues] ?? -.infinity
        guard seenAt > max(stock.seenAt, stock.unavailableAt ?? -.infinity) else { return stock }
        let node = stock.node.flatMap { facts.observed.resources[$0] }
        let restartedAt = node?.lifetime.flatMap { $0.lowerBound > stock.seenAt ? $0.lowerBound : nil }
        let sample = queue?.record.latest
        let isAnotherLife = sample.map(stock.isOfEarlierLife) ?? true
        let hasShrunk = (sample?.stored ?? 0) < stock.count / 2
        guard isAnotherLife || hasShrunk || restartedAt != nil || stock.unavailableAt != nil else { return nil }

        var stock = stock
        let changedAt = stock.changedAt ?? facts.now
        stock.changedAt = changedAt
        // The counters of the last deliveries arrive later than the depth, and so may the uptime that shows a restart.
        let awaitsUptime = node != nil && (node?.lifetime?.upperBound ?? -.infinity) < changedAt
        guard seenAt - changedAt >= (awaitsUptime ? facts.patience : facts.lag) else { return stock }
        // The vhosts are listed less often than the queues, and one that was deleted is empty of them first.
        let awaitsVhosts = queue == nil && facts.has(.vhosts) && (facts.observed.readAt[.vhosts] ?? 0) < changedAt
        guard !awaitsVhosts else { return stock }

        let unseenFor = min(changedAt, stock.unavailableAt ?? .infinity, restartedAt ?? .infinity) - stock.seenAt
        // Anything may have happened in a longer time, and a vhost that is gone takes its queues along.
        guard unseenFor <= Timeline<Int>.maxGap, facts.showsVhost(id.vhost) else { return nil }
        let seemsRestarted = node?.lifetime == nil && stock.unavailableAt != nil && isAnotherLife
        if restartedAt != nil || seemsRestarted {
            add(stock.lossInRestart(of: queue, unseenFor: unseenFor, facts), .restart, stock, of: id, at: changedAt)
        } else if isAnotherLife, isEndCertain(of: queue, stock, facts) {
            let isOwn = hasWarrenEmptied(id, during: stock.seenAt...changedAt, facts)
            let count = stock.lossAtEnd(successor: sample, unseenFor: unseenFor, facts)
            add(count, isOwn ? .deletionByWarren : stock.end, stock, of: id, at: changedAt)
        }
        return nil
    }

    /// Counters also fall when a node leaves, and the counts of a large broker omit the queues of such a node.
    private func isEndCertain(of queue: QueueFacts?, _ stock: Stock, _ facts: Facts) -> Bool {
        let areNodesSame = facts.stableFor >= facts.now - stock.seenAt
        return areNodesSame || (queue == nil && !facts.observed.isScreened)
    }

    private mutating func add(
        _ count: Int?, _ cause: VanishedBacklog.Cause?, _ stock: Stock, of id: QueueID, at time: Seconds
    ) {
        guard let count, let cause else { return }
        let intendedAt = stock.isDisposable ? stock.exchange : nil
        vanished.append(VanishedBacklog(queue: id, count: count, at: time, cause: cause, intendedAt: intendedAt))
    }

    /// Finds the backlogs that seem to have been purged, and that a node has counted as expired.
    private mutating func noteExpiries(_ facts: Facts) {
        for entry in facts.balances.entries where !entry.falls.isEmpty && entry.queues.count == 1 {
            guard let queue = facts.queue(entry.queues[0]), !queue.isMeantToDrop else { continue }
            for fall in entry.falls where !explains(fall, in: queue.id, facts) {
                guard !hasWarrenEmptied(queue.id, during: fall.time, facts),
                    queue.isWitnessedByNodes(.expired, count: fall.count, during: fall.time)
                else { continue }
                vanished.append(
                    VanishedBacklog(
                        queue: queue.id, count: fall.count, at: fall.time.upperBound, cause: .messageExpiry,
                        intendedAt: nil))
            }
        }
    }
}

extension Facts {
    /// Whether the queues of a vhost would be listed if they existed.
    func showsVhost(_ name: String) -> Bool {
        guard has(.vhosts) else { return true }
        return observed.vhosts[name.exact].map { !$0.info.isClosed && $0.info.stoppedOn.isEmpty } == true
    }
}
