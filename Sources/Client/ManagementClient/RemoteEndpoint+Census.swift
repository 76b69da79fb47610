import Synchronization
package import WarrenManagementModel

/// The counts of all queues at once.
///
/// CPU time of RabbitMQ 4.3.6 with 10,000 queues: the metrics take 0.17 s, the list with a few columns 0.8 s, and a
/// page sorted by messages 1.1 s. One queue by itself takes 1 ms, so 30 rows cost a tenth of a page filtered to their
/// names.
extension RemoteEndpoint: QueueCounting {
    /// The last answers that other requests need, so that they do not ask for them again.
    struct Recent {
        var overview: Overview?
        var vhosts: (list: [VhostInfo], at: ContinuousClock.Instant)?
        var downNodes: [String] = []
        /// The queues of a vhost without counts, while statistics are off.
        var settings: (queues: [QueueID: QueueInfo], vhost: String?, at: ContinuousClock.Instant)?
        /// The queues of a vhost on other nodes than those that answered.
        var others: (entries: [QueueCounts.Entry], vhost: String?, beside: [String], at: ContinuousClock.Instant)?
    }

    /// A permission that is taken away hides its queues after this time at the latest.
    private static let vhostsLifetime: Duration = .seconds(30)

    /// The counts from Prometheus. For nodes that do not answer there, RabbitMQ lists the queues with a few columns.
    /// On Warren and LavinMQ a sorted page is cheaper than such a list, so the result is nil in that case.
    package func census(vhost: String?) async throws(EndpointError) -> QueueCounts? {
        let capabilities = try await capabilities()
        switch try await scrape(vhost: vhost, capabilities) {
        case .success(var census):
            for node in recent.withLock({ $0.downNodes }) where !census.answeringNodes.contains(node) {
                census.missing.removeAll { $0.node == node }
                census.missing.append(.init(node: node, reason: "it is down"))
            }
            if census.missing.isEmpty { return census }
            return capabilities.product == .rabbitMQ ? try await completed(census, vhost: vhost) : nil
        case .failure(let failure):
            guard capabilities.product == .rabbitMQ else { return nil }
            let began = ContinuousClock.now
            do throws(EndpointError) {
                let entries = try await listCounts(vhost: vhost)
                return QueueCounts(
                    entries: entries, source: .management(reason: failure.reason), replyTime: .now - began)
            } catch .server(status: 500, _) {
                // The broker's statistics are failing. Pages of queues can be read without them.
                return nil
            }
        }
    }

    private func listCounts(vhost: String?) async throws(EndpointError) -> [QueueCounts.Entry] {
        let columns = "vhost,name,type,node,messages,messages_ready,messages_unacknowledged,consumers"
        let entries = try await getList(
            QueuePageRequest(vhost: vhost).scope + "?columns=" + columns, Self.scope(vhost) ?? "the list of queues",
            tag: "management", convert: { (row: CountedRow) in row.entry }
        ).items
        return Array(entries.prefix(QueueCounts.maxSize))
    }

    /// Adds the queues of the missing nodes, so that a closed port or a crash hides no queue.
    private func completed(_ census: QueueCounts, vhost: String?) async throws(EndpointError) -> QueueCounts {
        let nodes = census.answeringNodes
        var others: [QueueCounts.Entry]
        if let last = recent.withLock({ $0.others }), last.vhost.exact == vhost.exact, last.beside == nodes,
            .now - last.at < QueueCounts.missingNodesInterval
        {
            others = last.entries
        } else {
            others = try await listCounts(vhost: vhost).filter { entry in !nodes.contains { $0 == entry.node } }
            recent.withLock { $0.others = (others, vhost, nodes, .now) }
        }
        var census = census
        let counted = Set(census.entries.lazy.filter { $0.node != nil }.map(\.id))
        others.removeAll { counted.contains($0.id) }
        let listed = Set(others.map(\.id))
        census.entries.removeAll { listed.contains($0.id) }
        census.entries += others
        return census
    }

    private func scrape(
        vhost: String?, _ capabilities: EndpointCapabilities
    ) async throws(EndpointError) -> Result<QueueCounts, MetricsScraper.Failure> {
        if scraper.addresses.isOff { return .failure(.init(reason: "metrics are switched off")) }
        let (last, listed) = recent.withLock { ($0.overview, $0.vhosts) }
        let overview = if let last { last } else { try await self.overview() }
        let all = if let listed, .now - listed.at < Self.vhostsLifetime { listed.list } else { try await vhosts() }
        // Beyond one page of vhosts, `vhosts()` cannot tell which of them are closed to a user who sees them all.
        if all.count > EndpointCapabilities.largestPage, let user = capabilities.user, user.has(.monitoring),
            !user.has(.administrator)
        {
            return .failure(.init(reason: "there are too many vhosts to check the user's permissions"))
        }
        let requested = all.filter { vhost == nil || $0.name.exact == vhost.exact }
        let open = Set(requested.filter { !$0.isClosed }.map(\.name.exact))
        guard !open.isEmpty else { return .failure(.init(reason: "the user has no permission in this vhost")) }
        do throws(MetricsScraper.Failure) {
            guard capabilities.product == .lavinMQ, scraper.addresses.named.isEmpty else {
                return .success(try await scraper.census(overview, vhosts: open, only: vhost))
            }
            // LavinMQ does not list its metrics port, and serves the same metrics on the management port.
            let reading = try await MetricsScraper.read(
                transport, with: MetricsReader(vhosts: open), only: vhost, node: overview.node)
            return .success(QueueCounts([reading]))
        } catch {
            return .failure(error)
        }
    }
}

extension QueueCounts {
    fileprivate var answeringNodes: [String] { if case .prometheus(let nodes) = source { nodes } else { [] } }
}

/// A queue in the list with a few columns. As in ``QueueInfo``, a figure of another type is "not provided".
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
        func count(_ key: CodingKeys) -> Int? { QueueCounts.count(try? fields.decodeIfPresent(Int.self, forKey: key)) }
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
