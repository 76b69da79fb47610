import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// A dead-letter queue or an error queue is filling.
struct DeadLettersArriving: ProblemRule {
    struct Origin: Sendable {
        enum Reason: Sendable { case rejected, expired, overflowed }

        let queue: String
        /// Why the origin queue dead-letters messages; nil if no counter shows it, as when an application publishes its
        /// failures itself.
        let reason: Reason?
        /// The share of the origin queue's messages that end up here; nil if its messages are not counted.
        let share: Double?
    }

    static let kind = Problem.Kind.deadLettersArriving
    static let layer = Layer.symptom(.waiting)

    /// The minimum share of a source queue's messages that must fail for a warning. Fewer failures than this are
    /// normal.
    private static let everydayShare = 0.05
    /// How many new dead letters it takes to report the problem as `info`, and as a warning.
    private static let minGrowth = (forInfo: 3, forWarning: 10)
    /// The minimum number of dead letters in a single burst that is reported, as `info`.
    private static let minBurst = 100
    /// While the problem is a warning, the thresholds for a warning are divided by this, so that it does not flap.
    private static let hysteresis = 2
    private static let minShownShare = 0.01

    let count: Int
    /// The rate at which dead letters arrive; 0 if all ``count`` messages came in one burst.
    let perSecond: Double
    let origins: [Origin]
    let forecast: Forecast?
    /// The change in the number of ready messages per second, averaged over the last minute.
    var recentGrowth = 0.0

    static func find(in facts: Facts) -> [Detection] { facts.queues.compactMap(detection) }

    /// Returns a detection if the queue holds dead letters and is filling steadily, or has just received a burst. It is
    /// a warning only if many arrive and they are an unusual share of their source's traffic.
    static func detection(_ queue: QueueFacts) -> Detection? {
        let facts = queue.facts
        guard queue.latest.total > 0, queue.role == .deadLetters else { return nil }
        let largestIgnoredRise = minGrowth.forInfo - 1
        let steadyRise = facts.steadyRate(of: queue.total, slack: { _ in largestIgnoredRise })
        guard let window = steadyRise?.window, window >= facts.periods.recent else { return burst(into: queue) }
        let judgedPeriod = max(window, facts.periods.trend)
        let toleratedPause = window / 2
        // Average the rate only over the time for which the queue has been filling. That may have begun up to one lag
        // before the statistics showed it.
        let fillingFor = min(judgedPeriod, queue.total.risingFor(gap: toleratedPause) + facts.lag)
        let rate = queue.total.rate(over: fillingFor)
        let cause = Self(
            count: queue.latest.total, perSecond: rate, origins: origins(of: queue, rate: rate, over: fillingFor),
            forecast: queue.forecast, recentGrowth: queue.growth)
        let wasWarning = facts.problem(kind, of: queue.object)?.severity == .warning
        let divisor = wasWarning ? hysteresis : 1
        let isMany = queue.total.change(over: judgedPeriod) >= minGrowth.forWarning / divisor
        // A share that is not known is assumed to be the worst case, 100%.
        let share = cause.origins.map { $0.share ?? 1 }.max() ?? 1
        let isUnusualShare = share >= everydayShare / Double(divisor)
        return cause.detection(
            isMany && isUnusualShare ? .warning : .info, queue.object,
            with: cause.origins.map { BrokerObject(.queue, $0.queue, in: queue.id.vhost) },
            lasted: queue.total.risingFor(atRate: max(rate, 0), minGap: toleratedPause), chart: (.ready, queue.total))
    }

    /// Returns a detection if consumers rejected many messages at once in the last few minutes. The burst is over, so
    /// its severity is only `info`.
    private static func burst(into queue: QueueFacts) -> Detection? {
        let window = queue.facts.periods.long
        let count = queue.total.change(over: window)
        // Blame the source queues whose rejections account for at least half of the new dead letters.
        // Rejections are known only for a source whose deliveries the broker counts.
        let sources = queue.failingSources.filter {
            $0.isCounted && $0.history.map(\.discarded).change(over: window) * 2 >= count
        }
        guard count >= minBurst, !sources.isEmpty else { return nil }
        let origins = sources.map { Origin(queue: $0.id.name, reason: .rejected, share: nil) }
        let totalBeforeBurst = queue.latest.total - count
        return Self(count: count, perSecond: 0, origins: origins, forecast: nil).detection(
            .info, queue.object, with: sources.map(\.object),
            lasted: queue.total.duration { $0 > totalBeforeBurst },
            chart: (.ready, queue.total))
    }

    /// The source queues whose counters show that they lose messages. If there are none, the origin is assumed to be
    /// the only source queue, or is guessed from the error queue's name.
    private static func origins(of queue: QueueFacts, rate: Double, over window: Seconds) -> [Origin] {
        /// The fraction of the source's traffic that `failureRate` amounts to; nil if no traffic was counted.
        func share(_ failureRate: Double, of source: QueueFacts) -> Double? {
            let inflow = source.published.rate(over: window)
            let outflow = source.history.map(\.firstDeliveries).rate(over: window)
            let traffic = max(inflow, outflow)
            if traffic > 0 { return min(1, failureRate / traffic) }
            // A source has no rates for that time if it was read only once, or if a restart has reset its counters.
            // Report a share of 0, because nil would raise an alarm.
            let wasReset = source.history.span + 2 * queue.facts.lag < min(window, queue.total.span)
            return source.history.span == 0 || wasReset ? 0 : nil
        }
        let sources = queue.failingSources
        let provenOrigins = sources.compactMap { source -> (rate: Double, origin: Origin)? in
            guard let lossRate = (source.ongoingRejections ?? source.ongoingUnread)?.perSecond else { return nil }
            let reason = lossReason(of: source)
            // A source cannot account for more dead letters than arrive here.
            let sourceShare = share(min(lossRate, rate), of: source)
            return (rate: lossRate, origin: Origin(queue: source.id.name, reason: reason, share: sourceShare))
        }
        if !provenOrigins.isEmpty { return provenOrigins.sorted { $0.rate > $1.rate }.map(\.origin) }
        let guessedSource = sources.count == 1 ? sources[0] : sourceGuessedFromName(of: queue)
        return guessedSource.map { [Origin(queue: $0.id.name, reason: nil, share: share(rate, of: $0))] } ?? []
    }

    private static func lossReason(of source: QueueFacts) -> Origin.Reason {
        if source.ongoingRejections != nil { return .rejected }
        return source.reachedLimit != nil ? .overflowed : .expired
    }

    /// Guesses the source queue by removing the last word from this queue's name: `orders.error` suggests `orders`.
    private static func sourceGuessedFromName(of queue: QueueFacts) -> QueueFacts? {
        guard let separator = queue.id.name.lastIndex(where: { !$0.isLetter }) else { return nil }
        return queue.facts.queue(QueueID(vhost: queue.id.vhost, name: String(queue.id.name[..<separator])))
    }

    var size: Double { perSecond }

    /// The share of its only origin's messages, unless that would be rounded to 0%.
    private var notableShare: Double? {
        guard origins.count == 1, let share = origins[0].share, share >= Self.minShownShare else { return nil }
        return share
    }

    var summary: String {
        if perSecond == 0 {
            return "has just received \(count.counting("message")) rejected by \(origins.map(\.queue).listed)"
        }
        let from =
            switch origins.first?.reason {
            case .rejected: "messages rejected by"
            case .expired: "messages that expire in"
            case .overflowed: "the overflow of"
            case nil: origins.isEmpty ? "failed messages" : "failed messages from"
            }
        let growth = recentGrowth > 0 ? " (\(recentGrowth.asGrowth)/min)" : ""
        var text = "grows\(growth) due to \(from)"
        if !origins.isEmpty { text += " \(origins.map(\.queue).listed)" }
        if let share = notableShare {
            text += " (\(Figures.percent(share))% of its messages)"
        }
        return text
    }

    var figure: String {
        let amount = recentGrowth > 0 ? "\(recentGrowth.asGrowth)/min" : count.brief("message")
        guard let share = notableShare else { return amount }
        let verb =
            switch origins[0].reason {
            case .rejected, nil: "fail"
            case .expired: "expire"
            case .overflowed: "overflow"
            }
        return "\(Figures.percent(share))% \(verb)" + (recentGrowth > 0 ? ", \(amount)" : "")
    }

    var evidence: [String] {
        [
            perSecond == 0
                ? "They arrived all at once, and no more are arriving."
                : "It holds \(count.counting("message")), keeps growing and has no consumer."
        ]
    }
    var outlook: String? { forecast?.sentence }

    var remedies: [Remedy] {
        [
            Remedy(.browse, "Browse the messages: they are grouped by their error."),
            Remedy(.sendBack, "Send them back once the cause is fixed."),
        ]
    }
}
