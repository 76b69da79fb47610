import WarrenBasics
import WarrenManagementModel

/// Messages fail, wait and fail again without end, in a retry queue or by a quorum queue's delayed retry.
///
/// If retries succeed or are given up, the number of waiting messages levels off after a few rounds.
struct EndlessRetries: Rule {
    static let kind = Problem.Kind.endlessRetries
    static let explains: Set<Problem.Kind> = [.slowConsumers, .queueFull]

    /// Retries that succeed or are given up level off within so many delays.
    private static let rounds = 5.0
    /// Each waiting message must have failed so many times on average.
    private static let minFailuresEach = 3
    /// With this many times as many failures as new or finished messages, the same messages are circling.
    private static let circlingFactor = 10
    /// More traffic makes more retries too, so it may have risen by at most this factor.
    private static let maxTrafficRise = 4.0 / 3
    /// The problem lasts while this share of the messages still waits.
    private static let lastingShare = 0.8
    /// The least growth in messages: of the level, and of the peaks from one third of the period to the next. For large
    /// counts, the square root of the count takes their place, because that is how far chance moves it.
    private static let minGrowth = (ofLevel: 20.0, ofPeaks: 4.0)
    /// Lower peaks than this are too irregular to compare.
    private static let minPeak = 50

    /// Nil for delayed retry.
    let retryQueue: String?
    let waiting: Int
    let failuresPerSecond: Double
    let acksPerSecond: Double

    static func find(in facts: Facts) -> [Finding] {
        facts.queues.compactMap { queue in
            guard queue.hasConsumers, queue.isCounted else { return nil }
            if queue.delaysRetries, queue.latest.keptBack > 0 {
                let delay =
                    queue.rules["delayed-retry-max"]?.integerValue ?? queue.rules["delayed-retry-min"]?.integerValue
                return finding(
                    queue, nil, waiting: queue.history.map(\.keptBack), failures: queue.history.map(\.redelivered),
                    delay: delay)
            }
            let retries = (facts.deadLetterSources[queue.id] ?? []).filter { $0.role == .delay && $0.latest.ready > 0 }
            return retries.lazy.compactMap { retry in
                // A consumer may reject into the retry queue, or publish there itself.
                let isRejected = queue.deadLetterTargets.contains { $0.id == retry.id }
                guard
                    isRejected
                        || Convention.delayQueue.matches(retry.id.name) && retry.id.name.lowercased().contains("retr")
                else { return nil }
                return finding(
                    queue, retry, waiting: retry.ready,
                    failures: isRejected ? queue.history.map(\.discarded) : retry.published,
                    delay: retry.rules.messageTTL)
            }.first
        }
    }

    private static func finding(
        _ queue: QueueFacts, _ retry: QueueFacts?, waiting: Timeline<Int>, failures: Timeline<Int>, delay: Int?
    ) -> Finding? {
        let facts = queue.facts
        let window = max(facts.periods.trend, rounds * Seconds(milliseconds: delay ?? 0))
        let (failed, isOpen) = (failures.change(over: window), facts.isOpen(kind, queue.object))
        guard isOpen ? failed > 0 : failures.rises(over: window), let count = waiting.values(from: window / 3).max(),
            failed >= minFailuresEach * count || isOpen
        else { return nil }
        let fresh = queue.published.thirds(over: window) ?? []
        let hasSteadyTraffic = Double(fresh.last ?? 0) <= maxTrafficRise * Double(fresh.first ?? 0)
        let hasLevelGrown =
            Double(waiting.growth(over: window) ?? 0) >= max(minGrowth.ofLevel, 2 * Double(count).squareRoot())
        let isGrowing = hasLevelGrown || hasGrown(waiting, over: window, count: count)
        // Each message that is given up after a few attempts is still acknowledged, or published, once.
        let isCircling =
            failed >= circlingFactor * (max(queue.published.change(over: window), 1))
            && failed >= circlingFactor * (retry?.latest.published ?? 0 > 0 ? 0 : queue.settled.change(over: window))
        let earlyCount = waiting.values(from: window, to: window * 2 / 3).max() ?? 0
        let lasts = isOpen && Double(count) >= lastingShare * Double(earlyCount)
        let pilesUp = isGrowing && hasSteadyTraffic
        guard pilesUp || isCircling || lasts else { return nil }
        return Self(
            retryQueue: retry?.id.name, waiting: count, failuresPerSecond: failures.rate(over: window),
            acksPerSecond: queue.settled.rate(over: window)
        )
        .finding(
            .warning, queue.object, with: retry.map { [$0.object] } ?? [], lasted: failures.risingFor(gap: window / 3),
            chart: (.ready, waiting))
    }

    /// Messages that failed together come back together, so a sample may catch the retry queue nearly empty. Its peaks do not.
    private static func hasGrown(_ waiting: Timeline<Int>, over window: Seconds, count: Int) -> Bool {
        let peaks = [3.0, 2, 1].map { waiting.values(from: window * $0 / 3, to: window * ($0 - 1) / 3).max() ?? 0 }
        let least = max(minGrowth.ofPeaks, Double(count).squareRoot() / 2)
        return waiting.span >= window && Double(peaks[1] - peaks[0]) >= least && Double(peaks[2] - peaks[1]) >= least
            && peaks[2] >= minPeak
    }

    var size: Double { failuresPerSecond }

    var summary: String {
        retryQueue.map { "\(waiting.counting("message")) loop through \($0) endlessly: retries never succeed" }
            ?? "\(waiting.counting("message")) keep failing their delayed retries, which never succeed"
    }

    var evidence: [String] {
        [
            "On average, \(failuresPerSecond.perSecond) fail, and \(acksPerSecond.perSecond) are acknowledged.",
            "After several rounds, the number of waiting messages has not levelled off or fallen.",
        ]
    }

    var outlook: String? { "Nothing counts the attempts, so these messages take more and more of the consumers' time." }

    var remedies: [Remedy] {
        [
            Remedy(
                retryQueue == nil
                    ? "Make the consumer reject a message after a few attempts: "
                        + "a nack does not count towards the delivery limit."
                    : "Make the consumer give up after a few attempts (see the x-death count), "
                        + "and park the message in another queue."
            )
        ]
    }
}
