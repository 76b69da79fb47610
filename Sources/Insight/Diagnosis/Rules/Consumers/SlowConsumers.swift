import WarrenBasics
import WarrenManagementModel

/// Consumers work, but more slowly than messages arrive, and for longer than any burst before.
struct SlowConsumers: Rule {
    static let kind = Problem.Kind.slowConsumers
    static let explains: Set<Problem.Kind> = [.queueFull, .messagesExpire]

    /// A backlog must have grown for this long, because most bursts are over sooner.
    static let minBacklogTime: Seconds = 180
    /// If the queue will be full within this time, the patience is enough instead.
    private static let nearOverflow: Seconds = 600
    /// A backlog that grows by fewer messages is not worth an alarm.
    private static let minGrowth = 10

    let ready: Int
    /// See ``QueueFacts/growth``.
    let recentGrowth: Double
    /// The time over which the other rates are the average.
    let period: Seconds
    let growthPerSecond: Double
    /// Nil if deliveries are not counted.
    let outPerSecond: Double?
    let consumers: Int
    /// The messages that get no turn, because some of a higher priority are always ready; nil if there are none.
    let starved: Int?
    let forecast: Forecast?
    /// The messages that a full queue loses instead of growing; nil if it is not full, or if no counter shows them.
    var overflowPerSecond: Double?

    static func find(in facts: Facts) -> [Finding] {
        facts.queues.compactMap { queue in
            guard queue.latest.ready >= minGrowth, queue.role == .work, queue.isServing else { return nil }
            let (ready, forecast) = (queue.ready, queue.forecast)
            let backlogged = ready.duration { $0 > 0 }
            let earlier = ready.map { $0 > 0 }.rows.dropLast().filter(\.value).map { $0.until - $0.time }.max() ?? 0
            let isNearOverflow = forecast?.seconds ?? .infinity < facts.scaled(nearOverflow)
            let wait = isNearOverflow ? facts.patience : facts.scaled(minBacklogTime)
            let least = max(wait, Habit.burstMargin * earlier)
            let window = [least, facts.periods.history].first {
                $0 <= backlogged && $0 >= least && ready.growth(over: $0) ?? 0 >= minGrowth
            }
            let lasts =
                facts.isOpen(kind, queue.object)
                && (ready.change(over: facts.periods.trend) > 0 || queue.reachedLimit != nil)
            guard let window = window ?? (lasts ? facts.periods.trend : nil) else { return nil }
            // A backlog that is held level by expiry drifts with the publish rate. `MessagesExpire` reports that loss.
            if queue.reachedLimit == nil, let expiring = queue.unreadRate, expiring > ready.rate(over: window) {
                return nil
            }
            let out =
                queue.isCounted ? queue.history.map(\.firstDeliveries).rate(over: window) : queue.linkRate(over: window)
            // Consumers that do nothing at all are another problem.
            guard out.map({ $0 > 0 && queue.isTaking(within: facts.periods.trend) }) ?? queue.hasConsumers else {
                return nil
            }
            // A client that has just woken up has had no time for the backlog.
            guard lasts || queue.consumedFor >= (out == nil ? window : facts.comparableTime) else { return nil }
            return Self(
                ready: queue.latest.ready, recentGrowth: queue.growth, period: window,
                growthPerSecond: max(0, ready.rate(over: window)), outPerSecond: out,
                consumers: queue.record.consumerCount ?? 0, starved: queue.starved, forecast: forecast,
                overflowPerSecond: queue.reachedLimit == nil ? nil : queue.unreadRate
            ).finding(.warning, queue.object, lasted: backlogged, chart: (.ready, ready))
        }
    }

    var summary: String {
        if let starved {
            return "higher-priority messages keep its consumers busy: \(starved.grouped) others never get a turn"
        }
        let growth = overflowPerSecond == nil ? ", \(recentGrowth.asGrowth)/min" : ""
        let rates = outPerSecond.map {
            "; they take \(Figures.rate($0)) of \(($0 + size).perSecond) (\(period.asAverage))"
        }
        return "consumers are slower than publishers: \(ready.grouped) ready\(growth)\(rates ?? "")"
    }

    /// How many more messages arrive than are consumed, per second.
    var size: Double { max(growthPerSecond, overflowPerSecond ?? 0) }

    var evidence: [String] {
        let who =
            consumers == 0
            ? "Polling clients take" : consumers == 1 ? "Its consumer takes" : "Its \(consumers) consumers take"
        let growth =
            overflowPerSecond == nil
            ? "continuously, by \(growthPerSecond.perSecond) (\(period.asAverage))" : "to the queue's limit"
        return ["The backlog has grown \(growth)."]
            + [
                outPerSecond.map { "\(who) \($0.perSecond) (\(period.asAverage))." }
                    ?? "The broker does not report deliveries to its consumers."
            ]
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
        guard let out = outPerSecond, consumers > 0 else { return [Remedy("Add consumers, or make them faster.")] }
        let needed = min(1e6, Double(consumers) * (out + size) / out).rounded(.down) + 1
        return [
            Remedy(
                "Run at least \(Int(needed).grouped) consumers instead of \(consumers.grouped), or make them faster.")
        ]
    }
}

extension QueueFacts {
    fileprivate var starved: Int? {
        let lower = record.outranked
        let waited = min(lower.notFallenFor, lower.duration { $0 > 0 })
        return waited >= max(facts.lag, min(lower.span, facts.patience)) ? lower.last : nil
    }

    fileprivate func isTaking(within seconds: Seconds) -> Bool { !isCounted || delivered.change(over: seconds) > 0 }

    /// The deliveries per second to its consumers, if these are all AMQP 1.0 links.
    fileprivate func linkRate(over window: Seconds) -> Double? {
        guard let links = facts.consumingLinks[id], links.count == record.consumerCount,
            links.allSatisfy({ $0.history.span >= facts.lag })
        else { return nil }
        return links.reduce(0) { $0 + $1.history.map(\.deliveryCount).rate(over: window) }
    }
}
