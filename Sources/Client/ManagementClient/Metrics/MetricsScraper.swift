import NIOCore
import NIOHTTP1
import NIOSSL
import Synchronization
import WarrenManagementModel
import WarrenProxy

/// Asks the Prometheus endpoints of all nodes for their metrics. It never has the broker's credentials.
final class MetricsScraper: Sendable {
    /// What the nodes of a cluster have answered.
    struct Scrape: Sendable {
        /// One for each node that has answered.
        let nodes: [NodeMetrics]
        let missing: [QueueCounts.Missing]
    }

    /// Why a node's counts are missing, as text for the user.
    struct Failure: Error {
        var reason: String
        /// What the other nodes have answered.
        var answers: [NodeMetrics] = []
    }

    /// How long a node is skipped after a request to it took long to fail, so that it does not delay every refresh.
    private static let retryWait: Duration = .seconds(30)
    /// A request that fails within this time hardly delays a refresh, so its node is tried again at the next one.
    private static let quickFailure: Duration = .seconds(1)
    /// The size limit is high because the metrics of 100,000 queues take 50 MB. They are parsed as they arrive.
    private static let limits = RemoteLimits(
        connectTimeout: .seconds(2), requestTimeout: .seconds(15), maxReplySize: 1 << 30)

    /// The outcome of the last request for a node's metrics, which decides how the next request is made.
    private enum Link {
        /// The target answered on this transport, so it is used again.
        case open(HTTPTransport)
        /// The request took long to fail, so the target is skipped for ``retryWait``.
        case silent(Failure, since: ContinuousClock.Instant)
    }

    let addresses: MetricsAddresses
    private let management: EndpointURL
    private let tls: TLSConfiguration
    private let proxies: ProxyRules
    private let obstacle: RemoteEndpoint.Obstacle
    private let links = Mutex<[MetricsAddresses.Target: Link]>([:])
    /// The node that has last answered at each address.
    private let nodesByTarget = Mutex<[MetricsAddresses.Target: String]>([:])

    init(
        _ addresses: MetricsAddresses, management: EndpointURL, tls: TLSConfiguration, proxies: ProxyRules,
        obstacle: @escaping RemoteEndpoint.Obstacle = { nil }
    ) {
        self.obstacle = obstacle
        self.addresses = addresses
        self.management = management
        self.tls = tls
        self.proxies = proxies
    }

    /// Closes the connections to all metrics targets except `targets`, and forgets their earlier failures.
    func close(except targets: [MetricsAddresses.Target] = []) {
        links.withLock { links in
            // order-free: each link is closed by itself.
            for (target, link) in links where !targets.contains(target) {
                if case .open(let transport) = link { transport.shutdown() }
                links[target] = nil
            }
        }
    }

    /// Reads some families from all nodes of the overview's cluster, and keeps the objects in `vhosts`, or all if that
    /// is nil. If `vhost` is given, the nodes are asked for only that vhost, which saves them work.
    ///
    /// - Throws: If no node answers.
    func scrape(_ families: [Series.Family], _ overview: Overview, vhosts: Set<ExactName>?, only vhost: String? = nil)
        async throws(Failure) -> Scrape
    {
        let targets = addresses.targets(overview, from: management)
        close(except: targets)
        guard !targets.isEmpty else {
            throw Failure(
                reason: overview.listeners.isEmpty
                    ? "listing the broker's ports requires the 'monitoring' tag; use --metrics"
                    : "enable the plugin rabbitmq_prometheus")
        }
        let nodes = overview.listeningNodes
        let results = await scrape(targets, families, overview, vhosts: vhosts, only: vhost)
        var readings: [NodeMetrics] = []
        var missing: [QueueCounts.Missing] = []
        for (target, result) in zip(targets, results) {
            switch result {
            // Two addresses of a load balancer may lead to the same node.
            case .success(let reading) where readings.contains(where: { $0.node != nil && $0.node == reading.node }):
                break
            case .success(let reading): readings.append(reading)
            case .failure(let failure):
                missing.append(.init(node: target.node ?? target.urls[0].address, reason: failure.reason))
            }
        }
        guard !readings.isEmpty else { throw Failure(reason: missing[0].reason) }
        // `nodes` is empty if the user may not see the listeners. The failed addresses are then reported instead.
        return Scrape(nodes: readings, missing: nodes.isEmpty ? missing : missingNodes(of: nodes, readings, missing))
    }

    /// Reads the metrics of the given nodes, and leaves out those that fail. The node behind an address that the user
    /// configured is unknown until it has answered once, so such an address is queried too.
    func readings(
        _ families: [Series.Family], on nodes: [String], _ overview: Overview, vhosts: Set<ExactName>
    ) async -> [NodeMetrics] {
        let knownNodes = nodesByTarget.withLock { $0 }
        let targets = addresses.targets(overview, from: management).filter { target in
            guard let node = target.node ?? knownNodes[target] else { return true }
            return nodes.contains(node)
        }
        let results = await scrape(targets, families, overview, vhosts: vhosts, only: nil)
        return results.compactMap { try? $0.get() }.filter { reading in
            guard let node = reading.node else { return false }
            return nodes.contains(node)
        }
    }

    /// The quorum queues in all vhosts, according to the first node that reports any. This works without an overview.
    func quorumQueues() async -> [QueueID] {
        await withTaskGroup(of: [QueueID].self) { group in
            defer { group.cancelAll() }
            for case .success(let transport) in addresses.guesses(from: management).map(transport(to:)) {
                group.addTask {
                    defer { transport.shutdown() }
                    // A failure is ignored: without metrics, the caller relies on the list of nodes, which is slower.
                    let metrics = try? await Self.read(transport, with: MetricsReader([.raft], vhosts: nil), only: nil)
                    // A node reports a Raft term for each quorum queue that has a member on it.
                    return metrics?.terms.keys.sorted() ?? []
                }
            }
            return await group.first { !$0.isEmpty } ?? []
        }
    }

    /// Queries all targets concurrently. The results are in the order of the targets.
    private func scrape(
        _ targets: [MetricsAddresses.Target], _ families: [Series.Family], _ overview: Overview,
        vhosts: Set<ExactName>?, only vhost: String?
    ) async -> [Result<NodeMetrics, Failure>] {
        let hasEscapes = !EndpointCapabilities(remote: overview).has(.unescapedMetricLabels)
        let reader = MetricsReader(families, vhosts: vhosts, hasEscapes: hasEscapes)
        let nodes = overview.listeningNodes
        return await withTaskGroup(of: (index: Int, result: Result<NodeMetrics, Failure>).self) { group in
            for (index, target) in targets.enumerated() {
                group.addTask { (index, await self.scrape(target, among: nodes, with: reader, only: vhost)) }
            }
            let indexedResults = await group.reduce(into: []) { $0.append($1) }
            return indexedResults.sorted { $0.index < $1.index }.map(\.result)
        }
    }

    /// The nodes that have not answered, each with a reason. If no failure names the node, the reason is taken from the
    /// first configured address that failed, if any.
    private func missingNodes(
        of nodes: [String], _ readings: [NodeMetrics], _ failures: [QueueCounts.Missing]
    ) -> [QueueCounts.Missing] {
        let configuredAddressReason = failures.first?.reason ?? "no URL points to it"
        let fallbackReason = addresses.named.isEmpty ? "it has no Prometheus listener" : configuredAddressReason
        let silentNodes = nodes.filter { node in !readings.contains { $0.node == node } }
        return silentNodes.map { node in
            failures.first { $0.node == node } ?? .init(node: node, reason: fallbackReason)
        }
    }

    /// Reads one target's metrics from the address that worked last time, or else from the first of its URLs at which
    /// the right node answers. If the target names no node, any of `nodes` may answer. After a request that took long
    /// to fail, the target is skipped for ``retryWait``, and that failure is returned again.
    private func scrape(
        _ target: MetricsAddresses.Target, among nodes: [String], with reader: MetricsReader, only vhost: String?
    ) async -> Result<NodeMetrics, Failure> {
        let transports: [Result<HTTPTransport, Failure>]
        switch links.withLock({ $0[target] }) {
        case .silent(let failure, let since)? where .now - since < Self.retryWait: return .failure(failure)
        case .open(let transport)?: transports = [.success(transport)]
        default: transports = target.urls.map { transport(to: $0) }
        }
        let startedAt = ContinuousClock.now
        var firstFailure: Failure?
        for candidate in transports {
            do throws(Failure) {
                let transport = try candidate.get()
                let reading = try await Self.read(transport, with: reader, only: vhost)
                let expectedNodes = target.node.map { [$0] } ?? nodes
                try Self.check(reading, from: transport, isFromOneOf: expectedNodes)
                links.withLock { $0[target] = .open(transport) }
                nodesByTarget.withLock { $0[target] = reading.node }
                return .success(reading)
            } catch {
                firstFailure = firstFailure ?? error
            }
        }
        let failure = firstFailure ?? Failure(reason: "it has no address")
        let wasSlow = .now - startedAt > Self.quickFailure
        links.withLock { $0[target] = wasSlow ? .silent(failure, since: .now) : nil }
        return .failure(failure)
    }

    /// Throws if the reading is from an unexpected node, which happens if a load balancer, a tunnel or a guessed host
    /// leads to another node or broker. An empty `expectedNodes` accepts any node.
    private static func check(
        _ reading: NodeMetrics, from transport: HTTPTransport, isFromOneOf expectedNodes: [String]
    )
        throws(Failure)
    {
        guard expectedNodes.isEmpty || expectedNodes.contains(where: { $0 == reading.node }) else {
            throw Failure(reason: "\(transport.address) belongs to \(reading.node ?? "another broker")")
        }
    }

    /// Creates a transport to a metrics address. The proxy is chosen by the scheme of the management API, even if the
    /// metrics use the other scheme. Fails if that proxy is misconfigured.
    private func transport(to url: EndpointURL) -> Result<HTTPTransport, Failure> {
        do {
            let proxy = try proxies.proxy(for: url.hostName, isEncrypted: management.isEncrypted)
            return .success(
                HTTPTransport(
                    url, credentials: addresses.login(for: url), limits: Self.limits, tls: tls, proxy: proxy,
                    obstacle: obstacle))
        } catch {
            return .failure(Failure(reason: "\(error)"))
        }
    }

    /// Requests the metrics from one address, and parses them with `reader` as they arrive. `vhost` limits the reply to
    /// one vhost. `node` is the node to assume if the reply names none.
    ///
    /// - Throws: If the request fails, or the reply cannot be used.
    static func read(
        _ transport: HTTPTransport, with reader: MetricsReader, only vhost: String?, node: String? = nil
    ) async throws(Failure) -> NodeMetrics {
        let sink = Sink(reader)
        var parameters = reader.families.map { "family=" + $0.rawValue }
        if let vhost { parameters.append("vhost=" + vhost.percentEncoded) }
        let path = reader.readsTotals ? "/metrics" : "/metrics/detailed?" + parameters.joined(separator: "&")
        var request = HTTPTransport.Request(method: .GET, path: path, resource: "the metrics")
        request.sink = { piece in
            sink.reader.withLock { reader in
                piece.withUnsafeReadableBytes { bytes in reader.read(bytes) }
            }
        }
        let began = ContinuousClock.now
        do throws(EndpointError) {
            _ = try await transport.perform(request)
        } catch {
            throw Failure(reason: "\(transport.address): \(error.cause)")
        }
        let replyTime = ContinuousClock.now - began
        if let problem = sink.reader.withLock({ $0.problem }) {
            throw Failure(reason: "\(transport.address): \(problem)")
        }
        var metrics = sink.reader.withLock { $0.metrics }
        metrics.node = metrics.node ?? node
        metrics.replyTime = replyTime
        return metrics
    }

    private final class Sink: Sendable {
        let reader: Mutex<MetricsReader>

        init(_ reader: MetricsReader) { self.reader = Mutex(reader) }
    }
}

extension QueueCounts {
    /// Combines the readings of all nodes into one entry for each queue. `missing` lists the nodes that gave none.
    init(_ readings: [NodeMetrics], missing: [Missing] = []) {
        var entries = readings.first?.entries ?? []
        if readings.count > 1 {
            var indexByID = Dictionary(uniqueKeysWithValues: entries.enumerated().lazy.map { ($1.id, $0) })
            for entry in readings.dropFirst().lazy.flatMap(\.entries) {
                if let index = indexByID[entry.id] {
                    entries[index].merge(entry)
                } else {
                    indexByID[entry.id] = entries.count
                    entries.append(entry)
                }
            }
        }
        // Drop queues that have only delivery counters, because RabbitMQ reports these for two more minutes after a
        // queue is deleted (docs/findings/metrics-keep-deleted-queues.sh).
        entries.removeAll { $0.delivered != nil && $0.ready == nil && $0.type == nil && $0.consumers == nil }
        self.init(
            entries: entries, source: .prometheus(nodes: readings.compactMap(\.node)), missing: missing,
            replyTime: readings.map(\.replyTime).max() ?? .zero)
    }
}

extension QueueCounts.Entry {
    /// Merges another node's entry for the same queue. The more authoritative of the two entries is kept. Their
    /// delivery counters are added up, because each node counts only the deliveries to its own clients.
    fileprivate mutating func merge(_ other: Self) {
        var discardedEntry = other
        if other.authority > authority { swap(&self, &discardedEntry) }
        guard let otherDelivered = discardedEntry.delivered else { return }
        add(delivered: otherDelivered, settled: discardedEntry.settled ?? 0)
    }

    /// The rank of this entry among those of other nodes for the same queue. The highest rank wins. A leader ranks
    /// above a follower. RabbitMQ 3 does not say which node leads, so there the larger message count wins, to avoid
    /// understating what a purge would delete.
    fileprivate var authority: Int {
        let followerRank = -2
        let unknownCountRank = -1
        let isFromFollower = node == nil
        if isFromFollower { return followerRank }
        return (ready ?? unknownCountRank) + (unacknowledged ?? 0)
    }
}

extension EndpointError {
    /// What went wrong with a Prometheus endpoint. The usual message would give advice about the management API.
    fileprivate var cause: String {
        switch self {
        case .unreachable(_, let reason, _): reason.description
        case .timedOut: "no answer in time"
        case .unauthorized, .forbidden: "it requires another login; set metrics, metrics_user and metrics_password_file"
        case .notFound: "it has no /metrics/detailed"
        case .server(let status, _): "status \(status)"
        case .malformed(let what): what
        default: message
        }
    }
}
