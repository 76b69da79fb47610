import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Consumers process messages more slowly than they arrive, and this has lasted longer than any earlier burst.
struct SlowConsumers: ProblemRule {
    static let kind = Problem.Kind.slowConsumers
    static let layer = Layer.cause
    static let explains: Set<Problem.Kind> = [.workWaits, .queueFull, .messagesExpire, .messagesDisappear]

    /// The suggested number of consumers is capped, so that it can be converted to an integer.
    private static let maxSuggestedConsumers = 1e6

    let ready: Int
    /// The change in the number of ready messages per second, averaged over the last minute.
    let recentGrowth: Double
    /// The time over which `growthPerSecond` and `outPerSecond` are averaged.
    let period: Seconds
    let growthPerSecond: Double
    /// The rate at which consumers take messages; nil if the broker does not count deliveries.
    let outPerSecond: Double?
    let consumers: Int
    /// The number of messages that are never delivered because higher-priority ones are always ready; nil if none.
    let starved: Int?
    let forecast: Forecast?
    /// The rate at which the full queue loses messages instead of growing; nil if it is not full, or if no counter
    /// shows the loss.
    var overflowPerSecond: Double?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let backlog = queue.waitingSymptom?.backlog else { return nil }
            return Self(
                ready: queue.latest.ready, recentGrowth: queue.growth, period: backlog.period,
                growthPerSecond: max(0, queue.ready.rate(over: backlog.period)), outPerSecond: backlog.outPerSecond,
                consumers: queue.record.consumerCount ?? 0, starved: queue.starved, forecast: queue.forecast,
                overflowPerSecond: queue.reachedLimit == nil ? nil : queue.ongoingUnread?.perSecond
            ).detection(.warning, queue.object, lasted: backlog.seconds, chart: (.ready, queue.ready))
        }
    }

    var summary: String {
        if let starved {
            return "higher-priority messages keep its consumers busy: \(starved.grouped) others never get a turn"
        }
        let backlog = "consumers are slower than publishers: \(ready.grouped) ready"
        guard overflowPerSecond != nil else { return "\(backlog), \(recentGrowth.asGrowth)/min" }
        // A queue that overflows is at its limit, so it has no growth to show.
        guard let outPerSecond else { return backlog }
        return "\(backlog); they take \(Figures.rate(outPerSecond)) of \((outPerSecond + surplusPerSecond).perSecond)"
    }

    var figure: String {
        if let starved { return "\(starved.brief) never get a turn" }
        return ready.asBacklog(growing: overflowPerSecond == nil ? recentGrowth : 0)
    }

    var size: Double { surplusPerSecond }

    /// How many more messages arrive than are consumed, per second.
    private var surplusPerSecond: Double { max(growthPerSecond, overflowPerSecond ?? 0) }

    var evidence: [String] {
        let who =
            switch consumers {
            case 0: "Polling clients take"
            case 1: "Its consumer takes"
            default: "Its \(consumers) consumers take"
            }
        let growth =
            overflowPerSecond == nil
            ? "by \(growthPerSecond.perSecond) (\(period.asAverage))" : "to the queue's limit"
        let consumption =
            outPerSecond.map { "\(who) \($0.perSecond) (\(period.asAverage))." }
            ?? "The broker does not report deliveries to its consumers."
        return ["The backlog has grown \(growth).", consumption]
    }

    var outlook: String? {
        forecast?.sentence
            ?? outPerSecond.map {
                "A new message already waits about \((Double(ready) / $0).asAge), and that time keeps growing."
            }
    }

    var remedies: [Remedy] {
        if starved != nil {
            return [Remedy("Give high-priority messages their own queue, or add consumers.")]
        }
        guard let consumeRate = outPerSecond, consumers > 0 else {
            return [Remedy("Add consumers, or make them faster.")]
        }
        let arrivalRate = consumeRate + surplusPerSecond
        let consumersToKeepUp = Double(consumers) * arrivalRate / consumeRate
        // Suggest the next whole number above `consumersToKeepUp`, so that the backlog shrinks instead of staying
        // level.
        let minCount = min(Self.maxSuggestedConsumers, consumersToKeepUp).rounded(.down) + 1
        return [
            Remedy(
                "Run at least \(Int(minCount).grouped) consumers instead of \(consumers.grouped), or make them faster."
            )
        ]
    }
}

extension QueueFacts {
    /// The number of lower-priority messages that have long been waiting without a delivery; nil if there are none.
    fileprivate var starved: Int? {
        let lowPriorityCount = record.lowerPriorityCounts
        let waitedFor = min(lowPriorityCount.notFallenFor, lowPriorityCount.duration { $0 > 0 })
        // The messages must have waited for `patience` (a minute by default), or throughout a shorter history. A wait
        // that is shorter than the lag of the broker's figures proves nothing.
        let minWait = max(facts.lag, min(lowPriorityCount.span, facts.patience))
        return waitedFor >= minWait ? lowPriorityCount.last : nil
    }
}
