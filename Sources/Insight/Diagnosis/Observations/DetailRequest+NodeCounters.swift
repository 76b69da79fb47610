import WarrenManagementModel
import WarrenTopology

/// Decides how often the nodes' own counters are read. RabbitMQ visits every queue, connection and channel to report
/// them, which takes it 0.11 s for 5,000 queues.
extension DetailRequest {
    /// Up to this many queues, connections and channels together, the counters cost too little to be rationed.
    private static let maxObjectsOfSmallBroker = 1_000
    /// The shortest pauses between two readings. The early one gives a default check enough readings for a trend.
    private static let minPauses: (early: Seconds, later: Seconds) = (2.5, 8)
    /// The pause on a small broker while nothing suggests a loss.
    private static let quietPause: Seconds = 18
    /// On a large broker, the pause is this many times the reply time: during the first readings, while there is a
    /// reason to read the counters, and otherwise.
    private static let costFactors = (early: 10.0, withReason: 40.0, routine: 500.0)
    /// The longest routine pause, unless the counters are very costly. It stays below ``Timeline/maxGap``.
    private static let maxRoutinePause: Seconds = 100
    /// The pause after the counters could not be read, if they never could.
    private static let absentPause: Seconds = 300

    /// The request for the nodes' counters. It is never urgent, so no verdict waits for it.
    static func nodeCountersQuestions(_ facts: Facts) -> [ClientQuestion] {
        let observed = facts.observed
        guard observed.traits.has(.nodeCounters), !observed.nodes.isEmpty else { return [] }
        // The cost is unknown until the overview has shown how large the broker is.
        guard let overview = observed.overview, overview.objectTotals.queues != nil else { return [] }
        return [ClientQuestion(request: .nodeCounters, isUrgent: false, dueAt: nodeCountersDueTime(overview, facts))]
    }

    private static func nodeCountersDueTime(_ overview: Overview, _ facts: Facts) -> Seconds {
        let record = facts.observed.nodeCountsRecord
        let totals = overview.objectTotals
        let isSmall =
            totals.queues.asCount + totals.connections.asCount + totals.channels.asCount <= maxObjectsOfSmallBroker
        let isEarly = facts.observedFor < facts.periods.recent
        // Every publish that reaches no exchange closes a channel. Later on, the routine readings find those.
        let areChannelsClosing = (overview.channelsClosed?.rate ?? 0) > 0
        let hasReason = (isEarly && areChannelsClosing) || suspectsLoss(facts)
        guard let askedAt = record.askedAt else {
            // A short check of a large broker does not read them without a reason.
            return isSmall || hasReason ? -.infinity : (facts.observed.startedAt ?? facts.now) + facts.patience
        }
        guard let replyTime = record.replyTime else { return askedAt + absentPause }
        let minPause = isEarly ? minPauses.early : minPauses.later
        if isSmall {
            let isQuiet = !isEarly && !hasReason && !hasSignsOfLoss(facts)
            return askedAt + (isQuiet ? quietPause : minPause)
        }
        let pauseWithReason = replyTime * (isEarly ? costFactors.early : costFactors.withReason)
        let routinePause = min(replyTime * costFactors.routine, maxRoutinePause)
        return askedAt + max(minPause, pauseWithReason, hasReason ? 0 : routinePause)
    }

    /// Whether the nodes have lately dropped messages, even on purpose, or channels close as they do after a publish to
    /// a missing exchange, or a queue's sum begins to come out short. The counters may then rule out a loss.
    private static func hasSignsOfLoss(_ facts: Facts) -> Bool {
        let drops = facts.observed.nodeCounts?.drops ?? [:]
        let hasDrops = drops.values.contains { $0.change(over: facts.periods.trend) > 0 }
        let missesMessages = facts.queues.contains { $0.departures?.missing ?? 0 > Balance.tolerance }
        return hasDrops || missesMessages || MissingExchange.closesUnusedChannels(facts)
    }

    /// Whether publishes have lately reached no exchange, or a problem says that queues lose messages.
    private static func suspectsLoss(_ facts: Facts) -> Bool {
        let withoutExchange = facts.observed.nodeCounts?.withoutExchange.change(over: facts.periods.recent) ?? 0
        return withoutExchange > 0 || facts.recentAlarms.contains { $0.kind.losesMessages }
    }
}
