import WarrenManagementModel
import WarrenTopology

/// What shows that a queue has dropped messages, apart from the difference in its balance.
extension QueueFacts {
    /// The nodes must have counted this share of the messages. The rest allows for the timing of the readings.
    private static let minCountedShare = 0.8
    /// A node's total has no times. It speaks for one queue only if that makes up this share of what is unexplained.
    private static let minShareOfTotal = 0.25
    /// A backlog has reached its TTL if it is this share of what was published within one TTL.
    private static let minShareOfTTL = 0.9

    /// Whether this queue's own backlog, or a count of the nodes, shows that it loses messages for a reason.
    func hasWitness(of reason: QueueLoss.Reason, for loss: Loss) -> Bool {
        if isWitnessedByBacklog(reason) { return true }
        let causes: [DropCause] =
            switch reason {
            case .expired: [.expired]
            case .overflowed: [.overflowed]
            case .rejected(let limit): limit == nil ? [.rejected] : [.deliveryLimit]
            case .unknown: DropCause.allCases
            case .refused, .givenUp, .notDeadLettered: []
            }
        return causes.contains { isWitnessedByNodes($0, count: loss.count, during: loss.start...loss.end) }
    }

    private func isWitnessedByBacklog(_ reason: QueueLoss.Reason) -> Bool {
        let samples = history.values(from: Balance.span)
        if reason.limit != nil {
            return rules.limitReached(length: samples.map(\.length).max() ?? 0, bytesEach: record.bytesPerMessage)
                != nil
        }
        guard reason == .expired, let ttl else { return false }
        // The samples cannot show a backlog that lasts for less than the time between two of them.
        guard ttl > facts.lag else { return true }
        let publishedWithinTTL = published.rate(over: Balance.span) * ttl
        return Double(samples.map(\.ready).max() ?? 0) >= Self.minShareOfTTL * publishedWithinTTL
            && hasBacklogReachedTTL
    }

    /// Whether the nodes have counted as many drops as this queue misses, beside those that other queues may explain.
    func isWitnessedByNodes(_ cause: DropCause, count: Int, during time: ClosedRange<Seconds>) -> Bool {
        guard canDrop(cause), let counts = facts.observed.nodeCounts, let drops = counts.drops[cause] else {
            return false
        }
        let needed = Self.minCountedShare * Double(count)
        let wasWatched = drops.start <= time.lowerBound
        // The nodes' counters are read less often than the queues.
        let period = time.lowerBound - facts.lag...time.upperBound + facts.patience
        let counted = wasWatched ? drops.rise(in: period) { $0 } : counts.totalDrops[cause, default: 0]
        guard Double(counted) >= needed else { return false }

        func missing(_ sample: StatsSample) -> Int {
            cause == .expired || cause == .overflowed ? sample.unread : sample.discarded
        }
        let others = facts.queues.filter { $0.id != id && $0.canDrop(cause) }
        let ofOthersInPeriod = others.reduce(0) { $0 + max(0, $1.history.rise(in: period, of: missing)) }
        let ofOthers = wasWatched ? ofOthersInPeriod : others.reduce(0) { $0 + max(0, missing($1.latest)) }
        let unexplained = Double(counted - ofOthers)
        // The figures of the other queues depend on the timing too, so a small rest beside large ones proves nothing.
        let errorOfOthers = (1 - Self.minCountedShare) * Double(ofOthersInPeriod)
        guard unexplained - errorOfOthers >= needed else { return false }
        return wasWatched || Double(missing(latest)) >= Self.minShareOfTotal * unexplained
    }

    /// Whether the nodes count its dead letters as dropped. They also do if its dead-letter exchange does not exist.
    var lacksDeadLetterExchange: Bool {
        if case .missingExchange = deadLetterFate { true } else { rules.deadLetterExchange == nil }
    }

    /// Whether its settings allow the queue to drop messages in a way that the nodes count.
    func canDrop(_ cause: DropCause) -> Bool {
        guard record.type != .stream, lacksDeadLetterExchange else { return false }
        return switch cause {
        case .expired, .rejected: true
        case .overflowed: rules.limitsLength
        case .deliveryLimit: rules.deliveryLimit != nil
        }
    }
}

extension Timeline {
    fileprivate func rise(in period: ClosedRange<Seconds>, of figure: (Value) -> Int) -> Int {
        guard let before = value(ago: end - period.lowerBound), let after = value(ago: end - period.upperBound) else {
            return 0
        }
        return figure(after) - figure(before)
    }
}
