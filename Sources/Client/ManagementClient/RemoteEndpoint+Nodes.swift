import NIOHTTP1
import NIOSSL
import Synchronization
package import WarrenManagementModel
import WarrenProxy

extension RemoteEndpoint: NodeAsking {
    /// The other nodes that can be asked directly. Empty behind a tunnel or a port mapping, and for a user who cannot
    /// see the listeners.
    package var neighbours: [String] { links.neighbours }

    /// Checks whether a node responds; a nil `neighbour` means the endpoint's own node. RabbitMQ 4.1 and later answer
    /// this health check without a login and do not log it. For older releases, any reply counts as a heartbeat.
    package func heartbeat(of neighbour: String?) async -> Heartbeat {
        guard let transport = links.heartbeatTransport(to: neighbour) else { return .refused }
        do throws(EndpointError) {
            _ = try await transport.perform(
                HTTPTransport.Request(method: .GET, path: "/api/health/checks/is-in-service", resource: "its health"))
            return .answers
        } catch {
            // The statuses 502 and 504 come from a proxy that cannot reach the node or gets no reply from it.
            return switch error {
            case .server(503, _): .outOfService
            case .timedOut, .cancelled, .server(504, _): .silent
            case .unreachable, .server(502, _): .refused
            default: .answers
            }
        }
    }

    /// The status of each member of a quorum queue. Unless the broker is known to be version 4.3 or later, the request
    /// gets a longer timeout, because older versions wait longer for an unresponsive member.
    /// - Throws: `forbidden` without the tag monitoring.
    package func members(of queue: QueueID) async throws(EndpointError) -> [ReplicaStatus] {
        let broker = cachedCapabilities.withLock { $0 } ?? links.identity.withLock { $0 }
        return try await ask(
            Self.path("queues/quorum", queue) + "/status", Self.title("queue", queue),
            over: broker?.has(.promptMemberStatus) == true ? links.status : links.slowStatus)
    }

    /// The broker's version and the logged-in user, from `/api/version` and `/api/whoami`. The result is cached.
    package func identity() async throws(EndpointError) -> EndpointCapabilities {
        if let cachedIdentity = links.identity.withLock({ $0 }) { return cachedIdentity }
        var overview = Overview()
        do throws(EndpointError) {
            overview.rabbitmqVersion = try await ask("/api/version", "its version", over: links.status) as String
        } catch .notFound {
            // RabbitMQ 3 names its release only in the overview.
        }
        var identity = EndpointCapabilities(remote: overview)
        identity.user = try await ask("/api/whoami", "the user", over: links.status)
        links.identity.withLock { $0 = identity }
        return identity
    }

    /// Lists the quorum queues in the Prometheus family `ra_metrics`. The metrics are read from the configured
    /// addresses, or else from the default Prometheus port on the endpoint's host. A list that is not empty is cached.
    package func quorumQueues() async -> [QueueID] {
        if let cachedQueues = links.quorumQueues.withLock({ $0 }) { return cachedQueues }
        let queues = await scraper.quorumQueues()
        if !queues.isEmpty { links.quorumQueues.withLock { $0 = queues } }
        return queues
    }

    /// Lists the nodes without their statistics (`GET /api/nodes?disable_stats=true`).
    package func bareNodes() async throws(EndpointError) -> [NodeInfo] {
        try await ask("/api/nodes?disable_stats=true", "the list of nodes", over: links.slowStatus)
    }

    /// Sends a GET request over one of the status transports, which have their own connections and timeouts, and
    /// decodes its JSON reply. `resource` names the object in errors.
    private func ask<Value: Decodable>(_ path: String, _ resource: String, over link: HTTPTransport)
        async throws(EndpointError) -> Value
    {
        let request = HTTPTransport.Request(method: .GET, path: path, resource: resource, tagNeeded: "monitoring")
        return try HTTPTransport.decode(try await link.perform(request), what: resource)
    }

    /// The Raft term of each quorum queue on a node, from its Prometheus metrics. These take 5 kB for each queue.
    package func terms(on node: String) async -> [QueueID: Int]? {
        await readings([.raft], on: [node]).first?.terms
    }

    /// The message counts of the queues on these nodes, from Prometheus. Only vhosts in which the user had permissions
    /// at the last listing are included.
    package func depths(on nodes: [String]) async -> [QueueCounts.Entry]? {
        let readings = await readings(Series.Family.counts, on: nodes)
        return readings.isEmpty ? nil : QueueCounts(readings).entries
    }

    /// Reads some families of metrics from these nodes. The result is empty if metrics are switched off, or if the
    /// overview and the vhosts have not been read yet.
    func readings(_ families: [Series.Family], on nodes: [String]) async -> [NodeMetrics] {
        // Use the last overview and vhosts, because new requests for them may hang.
        let (overview, vhosts) = recent.withLock { ($0.metricsOverview, $0.vhosts?.list) }
        guard let overview, let vhosts, !scraper.addresses.isOff else { return [] }
        let permittedVhosts = Set(vhosts.filter { !$0.isClosed }.map(\.name.exact))
        return await scraper.readings(families, on: nodes, overview, vhosts: permittedVhosts)
    }
}

/// The connections for heartbeats and for the status of quorum queues.
final class NodeLinks: Sendable {
    private static let heartbeatLimits = RemoteLimits(
        connectTimeout: Heartbeat.limit, requestTimeout: Heartbeat.limit, maxReplySize: RemoteLimits.maxErrorBodySize)
    /// The timeout for a quorum queue's status: long enough even if three of seven members do not answer.
    private static let statusTime = Duration.seconds(8)
    /// The timeout for a quorum queue's status before RabbitMQ 4.3: long enough even if two members do not answer.
    private static let slowStatusTime = Duration.seconds(28)
    private static let maxNeighbours = 64
    /// The number of concurrent status requests. It is high because, behind a load balancer, several requests may be
    /// stuck at an unresponsive node.
    private static let statusConnections = 16

    let status: HTTPTransport
    /// Like `status`, with a longer timeout, for requests that an unresponsive node delays for longer.
    let slowStatus: HTTPTransport
    let identity = Mutex<EndpointCapabilities?>(nil)
    let quorumQueues = Mutex<[QueueID]?>(nil)
    private let ownLink: HTTPTransport
    private let neighbourLinks = Mutex<[String: HTTPTransport]>([:])
    private let tls: TLSConfiguration
    private let proxies: ProxyRules

    init(
        _ url: EndpointURL, credentials: Credentials, tls: TLSConfiguration, proxy: ProxyServer?, proxies: ProxyRules,
        obstacle: @escaping RemoteEndpoint.Obstacle
    ) {
        func link(waiting time: Duration) -> HTTPTransport {
            var limits = RemoteLimits(connectTimeout: Heartbeat.limit, requestTimeout: time)
            limits.connections = Self.statusConnections
            return HTTPTransport(
                url, credentials: credentials, limits: limits, tls: tls, proxy: proxy, obstacle: obstacle)
        }
        status = link(waiting: Self.statusTime)
        slowStatus = link(waiting: Self.slowStatusTime)
        ownLink = HTTPTransport(
            url, credentials: nil, limits: Self.heartbeatLimits, tls: tls, proxy: proxy, obstacle: obstacle)
        self.tls = tls
        self.proxies = proxies
    }

    var neighbours: [String] { neighbourLinks.withLock { $0.keys.sorted() } }

    /// The transport for heartbeats to a neighbour, or to the endpoint's own node for nil. Returns nil for an unknown
    /// neighbour.
    func heartbeatTransport(to neighbour: String?) -> HTTPTransport? {
        guard let neighbour else { return ownLink }
        return neighbourLinks.withLock { $0[neighbour] }
    }

    /// Creates heartbeat connections to the other nodes that have a listener in the overview. A node that is down has
    /// no listener there but must still be checked, so connections are never removed.
    func addNeighbours(from overview: Overview) {
        let url = ownLink.url
        let scheme = url.isEncrypted ? "https" : "http"
        let listeners = overview.listeners.filter { $0.protocol == scheme }
        // If the URL's port is not the one that the node listens on, a tunnel or a port mapping is in between, and the
        // ports that the broker reports cannot be used from here.
        guard listeners.contains(where: { $0.node == overview.node && $0.port == url.port }) else { return }
        for listener in listeners.prefix(Self.maxNeighbours) where listener.node != overview.node {
            addNeighbour(at: listener, scheme: scheme)
        }
    }

    /// Creates the heartbeat connection to a listener's node, unless there is one with the same address.
    private func addNeighbour(at listener: Listener, scheme: String) {
        let url = ownLink.url
        guard let node = listener.node, let port = listener.port, let host = listener.hosts(seenFrom: url).first,
            let address = try? EndpointURL("\(scheme)://\(host):\(port)\(url.path)")
        else { return }
        let isAlreadyLinked = heartbeatTransport(to: node)?.url == address
        if isAlreadyLinked { return }
        // The broker supplies the host, so skip one that would add a login to the URL or change its path.
        guard address.user == nil, address.path == url.path else { return }
        do {
            let proxy = try proxies.proxy(for: address.hostName, isEncrypted: url.isEncrypted)
            let link = HTTPTransport(
                address, credentials: nil, limits: Self.heartbeatLimits, tls: tls, proxy: proxy,
                obstacle: ownLink.obstacle)
            neighbourLinks.withLock { linksByNode in
                let isKnownNode = linksByNode[node] != nil
                if isKnownNode || linksByNode.count < Self.maxNeighbours { linksByNode[node] = link }
            }
        } catch {
            // The proxy for this host is misconfigured: the node has no heartbeat, and the console says so.
        }
    }

    func close() {
        for transport in [status, slowStatus, ownLink] + neighbourLinks.withLock({ Array($0.values) }) {
            transport.shutdown()
        }
    }
}
