import Synchronization
import WarrenManagementModel

/// How often a broker's statistics change. RabbitMQ does not say so, but each node reports its own figures at the same
/// interval. Its context switches never stand still, so the length of the steps in their samples is the interval.
struct StatisticsPace: Sendable {
    /// The seconds between two samples, and the seconds that they cover.
    static let sampling = (step: 5, span: 300)
    /// A node that has just started has too few steps, so its samples are read again after this time.
    private static let retry = Duration.seconds(15)
    private static let plausibleIntervals = Duration.milliseconds(100)...Duration.seconds(3_600)

    /// Nil until there is a sign of it. Unless it ``isCertain``, it may be longer.
    private(set) var interval: Duration?
    var isCertain = false
    private var askedAt: ContinuousClock.Instant?

    /// Returns whether the samples should be read now.
    mutating func beginReadingIfDue() -> Bool {
        if let askedAt, .now - askedAt < Self.retry { return false }
        guard !isCertain else { return false }
        askedAt = .now
        return true
    }

    mutating func record(announced interval: Duration) {
        if Self.plausibleIntervals.contains(interval) { self.interval = interval }
    }

    /// `series` has the samples of each running node.
    mutating func record(_ series: [[Double]]) {
        let estimates = series.map(Self.estimate)
        isCertain = estimates.allSatisfy(\.isCertain)
        interval = estimates.map(\.steps).max().map { .seconds($0 * Self.sampling.step) }
    }

    private static func estimate(_ samples: [Double]) -> (steps: Int, isCertain: Bool) {
        // The samples before the node's start are 0.
        let measured = samples.filter { $0 > 0 }
        let lengths = Dictionary(grouping: measured) { $0 }.sorted { $0.key < $1.key }.map(\.value.count)
        // The first and the last step are cut off. The median ignores a pause of the node.
        let whole = lengths.dropFirst().dropLast().sorted()
        guard whole.count >= 2 else { return (max(1, (lengths.max() ?? 0) - 1), false) }
        return (whole[(whole.count - 1) / 2], true)
    }
}

extension RemoteEndpoint {
    private struct NodeSamples: Decodable {
        struct Details: Decodable { let samples: [Samples.Sample]? }

        enum CodingKeys: String, CodingKey { case switches = "context_switches_details" }

        let switches: Details?
    }

    /// The interval of the statistics as far as it is known. This sends a request only while it is uncertain.
    func observeStatisticsInterval() async -> Duration? {
        let broker = cachedCapabilities.withLock { $0 }
        let hasSamples = broker?.has(.keptCounters) == true && broker?.keepsHistory == true
        if hasSamples, broker?.user?.has(.monitoring) != false, statisticsPace.withLock({ $0.beginReadingIfDue() }) {
            let (step, span) = StatisticsPace.sampling
            let path = "/api/nodes?node_stats_age=\(span)&node_stats_incr=\(step)&columns=context_switches_details"
            do throws(EndpointError) {
                let nodes: [NodeSamples] = try await get(path, "the history of the nodes", tag: "monitoring")
                let series = nodes.compactMap { $0.switches?.samples?.map(\.sample) }
                statisticsPace.withLock { $0.record(series) }
            } catch {
                // A broker that refuses the samples keeps the default.
                if !error.isUnanswered, error != .cancelled { statisticsPace.withLock { $0.record([]) } }
            }
        }
        return statisticsPace.withLock(\.interval)
    }
}
