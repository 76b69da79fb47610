import Synchronization
package import WarrenManagementModel

/// The counts of all queues at once.
///
/// The Prometheus metrics are preferred because they take the least CPU time on the broker. RabbitMQ 4.3.6 with 10,000
/// queues takes 0.17 s for the metrics, 0.8 s for the list with a few columns, and 1.1 s for a page sorted by messages.
/// Fetching one queue takes 1 ms, so 30 queues take 30 ms, a tenth of the time for a page filtered to their names.
extension RemoteEndpoint: QueueCounting {
    /// Cached replies that other requests reuse instead of fetching them again.
    struct Recent {
        var overview: Overview?
        var vhosts: (list: [VhostInfo], at: ContinuousClock.Instant)?
        /// Nil until the nodes have been listed.
        var runningNodes: [String]?
        var downNodes: [String] = []
        /// The settings of a vhost's queues, without counts. Used while the broker's statistics are disabled.
        var settings: (queues: [QueueID: QueueInfo], vhost: String?, at: ContinuousClock.Instant)?
        /// The counts from the management API for queues whose nodes provide no Prometheus metrics. They are reused
        /// only for the same `vhost`, and while the same nodes provide metrics (`answeringNodes`).
        var queuesOnNodesWithoutMetrics:
            (entries: [QueueCounts.Entry], vhost: String?, answeringNodes: [String], at: ContinuousClock.Instant)?

        mutating func record(_ nodes: [NodeInfo]) {
            runningNodes = nodes.filter { $0.running != false }.map(\.name)
            downNodes = nodes.filter { $0.running == false }.map(\.name)
        }

        /// The overview from which the addresses of the metrics are taken. Without statistics, RabbitMQ lists no
        /// listeners (docs/findings/overview-without-statistics-has-no-listeners.sh), so the default port is assumed.
        var metricsOverview: Overview? {
            guard var overview, overview.statisticsDisabled == true, overview.listeners.isEmpty else { return overview }
            overview.listeners = (runningNodes ?? []).map(MetricsAddresses.defaultListener)
            return overview
        }
    }

    /// How long the list of vhosts is cached, and so how long queues stay visible after a permission is revoked.
    private static let vhostsLifetime: Duration = .seconds(30)

    /// Returns the counts of all queues from the Prometheus metrics. If some nodes provide no metrics, the counts of
    /// their queues come from RabbitMQ's management API. On Warren and LavinMQ the result is nil in that case, because
    /// fetching a sorted page is cheaper there than listing all queues.
    package func census(vhost: String?) async throws(EndpointError) -> QueueCounts? {
        let capabilities = try await capabilities()
        // Without statistics, a list with `columns=` has no counts.
        let countsOverAPI = capabilities.has(.countsQueuesOverAPI) && !areStatisticsOff
        switch try await scrape(vhost: vhost, capabilities) {
        case .success(var census):
            // If a node is known to be down, give that as the reason why its counts are missing.
            for node in recent.withLock({ $0.downNodes }) where !census.answeringNodes.contains(node) {
                census.missing.removeAll { $0.node == node }
                census.missing.append(.init(node: node, reason: "it is down"))
            }
            if census.missing.isEmpty { return census }
            guard countsOverAPI else { return nil }
            return try await addingQueuesOfMissingNodes(to: census, vhost: vhost)
        case .failure(let failure):
            guard countsOverAPI else { return nil }
            return try await censusFromManagementAPI(vhost: vhost, because: failure.reason)
        }
    }

    /// Counts the queues through the management API; nil if the broker answers with status 500. `reason` says why the
    /// metrics could not be used, and is recorded in the result.
    private func censusFromManagementAPI(vhost: String?, because reason: String) async throws(EndpointError)
        -> QueueCounts?
    {
        let began = ContinuousClock.now
        do throws(EndpointError) {
            let entries = try await listCounts(vhost: vhost)
            return QueueCounts(
                entries: entries, source: .management(reason: reason), replyTime: .now - began)
        } catch .server(status: 500, _) {
            // The broker's statistics are failing. The caller can still read the queues page by page, without them.
            return nil
        }
    }

    private func listCounts(vhost: String?) async throws(EndpointError) -> [QueueCounts.Entry] {
        let columns = "vhost,name,type,node,messages,messages_ready,messages_unacknowledged,consumers"
        let entries = try await getList(
            QueuePageRequest(vhost: vhost).unpagedPath + "?columns=" + columns,
            Self.title(ofVhost: vhost) ?? "the list of queues",
            tag: "management", convert: { (row: CountedRow) in row.entry }
        ).items
        return Array(entries.prefix(QueueCounts.maxSize))
    }

    /// Adds the queues of the nodes whose metrics could not be read, using the management API. Otherwise a closed port
    /// or a crash would hide those queues.
    private func addingQueuesOfMissingNodes(to census: QueueCounts, vhost: String?) async throws(EndpointError)
        -> QueueCounts
    {
        var missingEntries = try await listCounts(vhost: vhost, exceptOn: census.answeringNodes)
        var census = census
        // Prefer a metrics entry that has a node, because it comes from the queue's leader. An entry without a node
        // comes from a follower and has no message counts, so the management API's entry replaces it.
        let countedIDs = Set(census.entries.lazy.filter { $0.node != nil }.map(\.id))
        missingEntries.removeAll { countedIDs.contains($0.id) }
        let missingIDs = Set(missingEntries.map(\.id))
        census.entries.removeAll { missingIDs.contains($0.id) }
        census.entries += missingEntries
        return census
    }

    /// The counts of the queues that are not on `answeringNodes`, from the management API. The last result is reused
    /// for a while if it was for the same vhost and nodes.
    private func listCounts(vhost: String?, exceptOn answeringNodes: [String]) async throws(EndpointError)
        -> [QueueCounts.Entry]
    {
        if let cache = recent.withLock({ $0.queuesOnNodesWithoutMetrics }), cache.vhost.exact == vhost.exact,
            cache.answeringNodes == answeringNodes,
            .now - cache.at < QueueCounts.missingNodesInterval
        {
            return cache.entries
        }
        let entries = try await listCounts(vhost: vhost).filter { entry in
            !answeringNodes.contains { $0 == entry.node }
        }
        recent.withLock { $0.queuesOnNodesWithoutMetrics = (entries, vhost, answeringNodes, .now) }
        return entries
    }

    /// Counts the queues from the Prometheus metrics, in the vhosts in which the user has a permission. A failure in
    /// the result says why the metrics cannot be used.
    ///
    /// - Throws: If the overview or the list of vhosts is needed and cannot be read.
    private func scrape(
        vhost: String?, _ capabilities: EndpointCapabilities
    ) async throws(EndpointError) -> Result<QueueCounts, MetricsScraper.Failure> {
        if scraper.addresses.isOff { return .failure(.init(reason: "metrics are switched off")) }
        let (cachedOverview, cachedVhosts) = recent.withLock { ($0.metricsOverview, $0.vhosts) }
        let overview = if let cachedOverview { cachedOverview } else { try await self.overview() }
        let allVhosts =
            if let cachedVhosts, .now - cachedVhosts.at < Self.vhostsLifetime { cachedVhosts.list } else {
                try await vhosts()
            }
        // The metrics cover all vhosts, so those in which the user has no permission must be filtered out. A user with
        // the `monitoring` tag sees such vhosts too, and `vhosts()` can identify them only if all fit on one page.
        // An administrator may see the queues of every vhost, so nothing has to be filtered out.
        if allVhosts.count > EndpointCapabilities.largestPage, let user = capabilities.user, user.has(.monitoring),
            !user.has(.administrator)
        {
            return .failure(.init(reason: "there are too many vhosts to check the user's permissions"))
        }
        let requestedVhosts = allVhosts.filter { vhost == nil || $0.name.exact == vhost.exact }
        let permittedVhosts = Set(requestedVhosts.filter { !$0.isClosed }.map(\.name.exact))
        guard !permittedVhosts.isEmpty else {
            return .failure(.init(reason: "the user has no permission in this vhost"))
        }
        return await scrape(permittedVhosts, only: vhost, overview, on: capabilities.traits)
    }

    /// Reads the counts of the queues in `permittedVhosts` from the Prometheus metrics of all nodes.
    private func scrape(
        _ permittedVhosts: Set<ExactName>, only vhost: String?, _ overview: Overview,
        on broker: BrokerTraits
    ) async -> Result<QueueCounts, MetricsScraper.Failure> {
        do throws(MetricsScraper.Failure) {
            let hasConfiguredAddresses = !scraper.addresses.named.isEmpty
            let usesManagementPort = broker.has(.metricsOnManagementPort) && !hasConfiguredAddresses
            guard usesManagementPort else {
                let scrape = try await scraper.scrape(
                    Series.Family.counts, overview, vhosts: permittedVhosts, only: vhost)
                return .success(QueueCounts(scrape.nodes, missing: scrape.missing))
            }
            // LavinMQ does not list its metrics port, and serves the same metrics on the management port.
            let reading = try await MetricsScraper.read(
                transport, with: MetricsReader(vhosts: permittedVhosts), only: vhost, node: overview.node)
            return .success(QueueCounts([reading]))
        } catch {
            return .failure(error)
        }
    }
}

extension QueueCounts {
    fileprivate var answeringNodes: [String] { if case .prometheus(let nodes) = source { nodes } else { [] } }
}

/// One row of the queue list that `listCounts` requests. As in ``QueueInfo``, a field with an unexpected JSON type is
/// treated as missing.
private struct CountedRow: Decodable {
    private(set) var entry: QueueCounts.Entry

    private enum CodingKeys: String, CodingKey {
        case vhost, name, type, node, consumers, messages
        case ready = "messages_ready"
        case unacknowledged = "messages_unacknowledged"
    }

    init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        func text(_ key: CodingKeys) -> String? { try? fields.decodeIfPresent(String.self, forKey: key) }
        func count(_ key: CodingKeys) -> Int? {
            QueueCounts.validCount(try? fields.decodeIfPresent(Int.self, forKey: key))
        }
        entry = QueueCounts.Entry(
            QueueID(
                vhost: try fields.decode(String.self, forKey: .vhost),
                name: try fields.decode(String.self, forKey: .name)),
            type: text(.type).map(QueueType.init(rawValue:)), node: text(.node), ready: count(.ready),
            unacknowledged: count(.unacknowledged),
            consumers: count(.consumers))
        entry.total = count(.messages)
    }
}
