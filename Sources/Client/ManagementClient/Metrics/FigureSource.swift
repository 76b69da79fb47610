import Synchronization
import WarrenManagementModel

/// Keeps the ``BrokerFigures`` up to date. All requests of one refresh share one scrape.
actor FigureSource {
    typealias Scrape = @Sendable () async throws(MetricsScraper.Failure) -> [NodeMetrics]

    /// A scrape is used for this many times as long as it took, within these limits. The lower one lets each refresh
    /// of 5 s have its own.
    private static let lifetimeFactor = 10
    private static let lifetimes = Duration.seconds(3)...Duration.seconds(25)
    /// Older figures are not used. It allows for the longest lifetime, a polling interval and a slow scrape.
    private static let maxAge = Duration.seconds(45)
    /// The time between the first two scrapes, from which the first rates come.
    private static let firstInterval = Duration.seconds(1)

    private let origin = ContinuousClock.now
    private var ledger = CounterLedger()
    private var latest: (figures: BrokerFigures, at: ContinuousClock.Instant, lifetime: Duration)?
    private var pending: (task: Task<Void, Never>, since: ContinuousClock.Instant)?

    /// Starts a scrape if one is due, and waits until it has run for `patience`. So a node that hangs delays a series
    /// of requests only once.
    ///
    /// - Parameter countsByQueue: See ``CounterLedger/add(_:countsByQueue:at:)``.
    func figures(patience: Duration, countsByQueue: Bool, scrape: @escaping Scrape) async -> BrokerFigures {
        let isDue = latest.map { .now - $0.at >= $0.lifetime } ?? true
        if isDue, pending == nil { pending = (Task { await refresh(countsByQueue: countsByQueue, scrape) }, .now) }
        if let pending { await pending.task.wait(atMost: max(.zero, patience - (.now - pending.since))) }
        guard let latest, .now - latest.at < Self.maxAge else {
            return BrokerFigures(problem: "the nodes have not sent their metrics in time")
        }
        return latest.figures
    }

    private func refresh(countsByQueue: Bool, _ scrape: Scrape) async {
        defer { pending = nil }
        while true {
            let began = ContinuousClock.now
            let figures: BrokerFigures
            do throws(MetricsScraper.Failure) {
                let nodes = try await scrape()
                ledger.add(nodes, countsByQueue: countsByQueue, at: began - origin)
                guard ledger.hasRates else {
                    guard (try? await Task.sleep(for: Self.firstInterval)) != nil else { return }
                    continue
                }
                figures = BrokerFigures(nodes, ledger)
            } catch {
                // A sum without one node would be too low, and the node may restart before it answers again.
                ledger = CounterLedger()
                figures = BrokerFigures(error.answers, problem: error.reason)
            }
            let lifetime = (.now - began) * Self.lifetimeFactor
            latest = (figures, .now, min(max(lifetime, Self.lifetimes.lowerBound), Self.lifetimes.upperBound))
            return
        }
    }
}

extension RemoteEndpoint {
    /// How long a request waits for the metrics, which take 10 s while a node is frozen.
    static let metricsPatience = Duration.seconds(3)

    /// The figures that replace the statistics; nil unless those are switched off.
    func figures(patience: Duration = metricsPatience) async -> BrokerFigures? {
        guard let overview = recent.withLock({ $0.overview }), overview.statisticsDisabled == true else { return nil }
        guard !scraper.addresses.isOff else { return BrokerFigures(problem: "metrics are switched off") }
        let broker = EndpointCapabilities(remote: overview).traits
        return await figureSource.figures(patience: patience, countsByQueue: broker.has(.metricsByQueue)) {
            [self] () throws(MetricsScraper.Failure) in try await scrapeAllNodes(on: broker)
        }
    }

    /// - Throws: If a node is missing, because the counters of its clients are only there.
    private func scrapeAllNodes(on broker: BrokerTraits) async throws(MetricsScraper.Failure) -> [NodeMetrics] {
        if recent.withLock({ $0.runningNodes }) == nil {
            do throws(EndpointError) {
                let nodes = try await bareNodes()
                recent.withLock { $0.record(nodes) }
            } catch {
                throw .init(reason: "it is not known which nodes must answer: \(error.message)")
            }
        }
        let overview = recent.withLock { $0.metricsOverview } ?? Overview()
        let scrape: MetricsScraper.Scrape
        do throws(MetricsScraper.Failure) {
            scrape = try await scraper.scrape(Series.Family.statistics(on: broker), overview, vhosts: nil)
        } catch  where scraper.addresses.named.isEmpty {
            throw .init(reason: error.reason + "; enable rabbitmq_prometheus, or name its addresses with --metrics")
        }
        let downNodes = recent.withLock { $0.downNodes }.filter { name in !scrape.nodes.contains { $0.node == name } }
        if let node = (downNodes.map { .init(node: $0, reason: "it is down") } + scrape.missing).first {
            throw .init(reason: "the metrics of \(node.node) are missing: \(node.reason)", answers: scrape.nodes)
        }
        return scrape.nodes
    }
}
