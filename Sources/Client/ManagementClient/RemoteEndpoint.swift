import Logging
import NIOCore
import NIOHTTP1
import Synchronization
package import WarrenClientTLS
package import WarrenManagementModel
package import WarrenProxy

/// A management HTTP API on another process or machine: RabbitMQ 3.10 to 4.x, LavinMQ or another Warren.
///
/// ```swift
/// let url = try EndpointURL("http://localhost:15672")
/// let endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: environment))
/// let overview = try await endpoint.overview()
/// await endpoint.shutdown()
/// ```
///
/// ``RemoteLimits`` limits the number of requests in flight, and further requests wait. Redirects are not followed, so
/// credentials are never sent to another server.
package final class RemoteEndpoint: Inspecting, Administering {
    /// Returns why no request may be sent now, such as a tunnel that is down; nil if there is no such reason.
    package typealias Obstacle = @Sendable () -> String?

    /// The URL of the API, without user and password.
    package let address: String
    let transport: HTTPTransport
    let scraper: MetricsScraper
    /// Reads `/metrics`. It is separate, so that a slow answer there does not make `scraper` skip the node.
    let countersScraper: MetricsScraper
    let figureSource = FigureSource()
    let links: NodeLinks
    let recent = Mutex(Recent())
    let cachedCapabilities = Mutex<EndpointCapabilities?>(nil)
    /// The versions of the nodes that were running when the nodes were last listed.
    private let nodeVersions = Mutex<Set<String>?>(nil)
    let replies = ReplyCache()
    let statisticsPace = Mutex(StatisticsPace())
    /// Whether a proxy decodes `%2F` in paths; nil until a request needs to know.
    private let decodesSlashes = Mutex<Bool?>(nil)
    /// When each kind of statistics last failed. An entry is removed once they work again.
    let failedStatistics = Mutex<[Statistics: ContinuousClock.Instant]>([:])
    let clients = ClientDirectory()
    /// The fields that the broker failed to sort queues by, and when.
    let failedSorts = Mutex<[QueueSortField: ContinuousClock.Instant]>([:])

    /// Creates an endpoint. Nothing is sent yet.
    ///
    /// - Throws: ``ConfigurationError/insecure(address:)`` for plain http beyond loopback unless `allowInsecure`,
    ///   ``ConfigurationError/unreadable(_:)`` for a file of `tls`, and ``ConfigurationError/proxy(_:)``.
    package init(
        _ url: EndpointURL, credentials: Credentials, limits: RemoteLimits = RemoteLimits(),
        metrics: MetricsAddresses = .listeners,
        allowInsecure: Bool = false, tls: ClientTLSFiles = ClientTLSFiles(), proxies: ProxyRules = .environment,
        obstacle: @escaping Obstacle = { nil }
    ) throws(ConfigurationError) {
        guard url.isEncrypted || proxies.isPrivate(url.hostName) || allowInsecure else {
            throw .insecure(address: url.address)
        }
        if let address = metrics.insecureAddress(proxies), !allowInsecure { throw .insecure(address: address) }
        address = url.address
        let tls = try Result(catching: tls.configuration).mapError(ConfigurationError.unreadable).get()
        let proxy: ProxyServer?
        do { proxy = try proxies.proxy(for: url.hostName, isEncrypted: url.isEncrypted) } catch { throw .proxy(error) }
        transport = HTTPTransport(
            url, credentials: credentials, limits: limits, tls: tls, proxy: proxy, obstacle: obstacle)
        scraper = MetricsScraper(metrics, management: url, tls: tls, proxies: proxies, obstacle: obstacle)
        countersScraper = MetricsScraper(metrics, management: url, tls: tls, proxies: proxies, obstacle: obstacle)
        links = NodeLinks(url, credentials: credentials, tls: tls, proxy: proxy, proxies: proxies, obstacle: obstacle)
    }

    /// The proxy that requests go through; nil for direct connections.
    package var proxy: ProxyServer? { transport.proxy }

    package var obstacle: Obstacle { transport.obstacle }

    /// Ends all requests and closes the connections. The endpoint cannot be used afterwards.
    package func shutdown() async {
        scraper.close()
        countersScraper.close()
        links.close()
        transport.shutdown()
    }

    /// The broker's product and features. The result is cached until the connection is lost or the versions of the
    /// nodes change.
    ///
    /// - Throws: `noManagement` if the server is not a management API, `unauthorized` if it rejects the login.
    package func capabilities() async throws(EndpointError) -> EndpointCapabilities {
        var capabilities = try await announcedCapabilities()
        if let interval = statisticsPace.withLock(\.interval) { capabilities.statisticsInterval = interval }
        return capabilities
    }

    private func announcedCapabilities() async throws(EndpointError) -> EndpointCapabilities {
        if let capabilities = cachedCapabilities.withLock({ $0 }) { return capabilities }
        let overview = try await overviewOfVerifiedBroker()
        var capabilities = try await probe(EndpointCapabilities(remote: overview))
        capabilities.user = try await user()
        capabilities.initialTotals = overview.objectTotals
        Logger.client.conclusions(capabilities, from: overview, at: address)
        cachedCapabilities.withLock { $0 = capabilities }
        return capabilities
    }

    /// A list that can be requested before it is known what kind of broker answers.
    package enum EarlyList: Sendable {
        case vhosts, queues, consumers, bindings
        /// They show the vhosts in which the user has a permission.
        case defaultExchanges
    }

    /// Sends at once the requests that any work begins with, and those for `lists`. That saves their round trips for work
    /// that shares these reads (`SharedReads`), and leaves their errors to it.
    ///
    /// - Parameter vhost: Nil lists the objects of all vhosts, and prepares for changes in the default one.
    package func readAhead(_ lists: [EarlyList], in vhost: String?) async {
        async let login = try? user()
        async let replies = lists.mapAtOnce { list throws(EndpointError) in
            try await self.send(
                HTTPTransport.Request(
                    method: .GET, path: Self.path(of: list, in: vhost), resource: "a list"))
        }
        if (vhost ?? "/").contains("/") { _ = try? await hasDecodingProxy() }
        _ = await (login, replies)
    }

    /// The path of a list. That of the default exchanges is for their first page.
    static func path(of list: EarlyList, in vhost: String?) -> String {
        switch list {
        case .vhosts: "/api/vhosts"
        case .defaultExchanges: pathOfDefaultExchanges(page: 1)
        case .queues: QueuePageRequest(vhost: vhost).unpagedPath
        case .consumers, .bindings: "/api/\(list)" + (vhost.map { "/" + $0.percentEncoded } ?? "")
        }
    }

    /// Returns as soon as the broker has accepted the login, and otherwise throws as ``capabilities()`` does.
    ///
    /// It first asks who the user is. The overview takes RabbitMQ much longer if it has many vhosts, and a minute while a
    /// node is unresponsive.
    package func checkLogin() async throws(EndpointError) {
        do throws(EndpointError) {
            if try await user() != nil { return }
        } catch .refused, .server {
            // This may be no broker at all, which the overview will show.
        }
        _ = try await capabilities()
    }

    /// Reads the overview and checks that it comes from a broker, because any kind of server may listen at an address
    /// that the user typed.
    private func overviewOfVerifiedBroker() async throws(EndpointError) -> Overview {
        let reason: String
        do throws(EndpointError) {
            let overview = try await reportedOverview()
            if overview.namesBroker { return overview }
            reason = "the response is not from a broker"
        } catch {
            switch error {
            case .notFound: reason = "the web server there has no /api/overview"
            case .refused(_, let text): reason = text
            case .malformed(let what): reason = what
            case .server(300..<400, let text): reason = text
            default: throw error
            }
        }
        throw .noManagement(address, reason: reason)
    }

    /// The logged-in user; `nil` where the broker does not say.
    private func user() async throws(EndpointError) -> EndpointUser? {
        do throws(EndpointError) {
            return try await get("/api/whoami", "the user", tag: "management")
        } catch .notFound {
            return nil
        } catch .malformed {
            return nil
        }
    }

    /// Reads the overview (`GET /api/overview`). If statistics are switched off, its figures come from the metrics.
    package func overview() async throws(EndpointError) -> Overview {
        var overview = try await reportedOverview()
        await figures()?.complete(&overview)
        return overview
    }

    /// The overview as the broker sends it, without statistics if those are failing. The reply is also kept for other
    /// requests, and its listeners tell this endpoint where to send heartbeats to the other nodes.
    private func reportedOverview() async throws(EndpointError) -> Overview {
        var overview: Overview = try await readWithFallback(.overview) { withStatistics throws(EndpointError) in
            try await get(
                "/api/overview" + Self.query(withStatistics: withStatistics), "the overview", tag: "management")
        }
        recent.withLock { $0.overview = overview }
        // While the statistics of queues are failing, callers should behave as if statistics were switched off.
        if didStatisticsFail(for: .queues) { overview.statisticsDisabled = true }
        links.addNeighbours(from: overview)
        countReturnsAsDrops(in: &overview.messageStats)
        return overview
    }

    /// Tries the endpoints in order, and returns the index and the overview of the first one that answers.
    package static func firstOverview(
        of endpoints: [RemoteEndpoint]
    ) async throws(EndpointError) -> (index: Int, overview: Overview) {
        var failure = EndpointError.unreachable("the broker", reason: "no address is known")
        for (index, endpoint) in endpoints.enumerated() {
            do throws(EndpointError) {
                return (index, try await endpoint.reportedOverview())
            } catch .timedOut(let address, _) {
                // Callers take `timedOut` to mean that a change may have been made. This request only reads, so report
                // it as `unreachable`.
                failure = .unreachable(address, reason: "no answer in time")
            } catch let error where error.isUnanswered {
                failure = error
            }
        }
        throw failure
    }

    /// Lists the nodes, sorted by name. This also records which nodes are down, and discards the cached capabilities
    /// after an upgrade.
    /// - Throws: `forbidden` without the tag monitoring.
    package func nodes() async throws(EndpointError) -> [NodeInfo] {
        async let interval = observeStatisticsInterval()
        var nodes: [NodeInfo] = try await readWithFallback(.nodes) { withStatistics throws(EndpointError) in
            try await get(
                "/api/nodes" + Self.query(withStatistics: withStatistics), "the list of nodes", tag: "monitoring")
        }
        // A reply without statistics lacks the alarms, so they take another request.
        if areStatisticsOff || didStatisticsFail(for: .nodes) { try await addAlarms(to: &nodes) }
        try await addDiskAlarm(to: &nodes)
        recent.withLock { [nodes] in $0.record(nodes) }
        // The alarms must not wait for the metrics.
        if let figures = await figures(patience: .zero) {
            for index in nodes.indices { figures.complete(&nodes[index]) }
        }
        if let interval = await interval {
            for index in nodes.indices { nodes[index].statisticsInterval = interval }
        }
        discardCapabilitiesIfVersionsChanged(on: nodes)
        return nodes.sorted { $0.name < $1.name }
    }

    private func discardCapabilitiesIfVersionsChanged(on nodes: [NodeInfo]) {
        let versions = Set(nodes.compactMap(\.version))
        guard !versions.isEmpty else { return }
        let previousVersions = nodeVersions.withLock { exchange(&$0, with: versions) }
        if let previousVersions, previousVersions != versions { cachedCapabilities.withLock { $0 = nil } }
    }

    /// Reads one queue, and fills in what the broker's reply may lack: its node (on LavinMQ), its message counts
    /// (without statistics), and the client names of its consumers.
    /// - Throws: `notFound` if the queue does not exist.
    package func queue(vhost: String, name: String) async throws(EndpointError) -> QueueInfo {
        let id = QueueID(vhost: vhost, name: name)
        let path = Self.path("queues", id) + Self.query(withStatistics: !areStatisticsFailing)
        var queue: QueueInfo = try await getObject(path, Self.title("queue", id))
        addNode(to: &queue)
        if areStatisticsOff || areStatisticsFailing { try await addCounts(to: &queue, title: Self.title("queue", id)) }
        if let consumers = queue.consumerDetails { queue.consumerDetails = await addingClientNames(to: consumers) }
        await figures()?.complete(&queue, withConsumers: true)
        return queue
    }

    /// - Throws: `refused` if the queue exists with other settings.
    package func declareQueue(
        vhost: String, name: String, settings: QueueSettings
    ) async throws(EndpointError) {
        try await send(
            HTTPTransport.Request(
                method: .PUT, path: Self.path("queues", QueueID(vhost: vhost, name: name)),
                resource: Self.title("queue", QueueID(vhost: vhost, name: name)), doing: "declaring",
                body: try HTTPTransport.encode(DeclareQueueBody(settings))))
    }

    /// - Throws: `refused` if the queue has messages despite `ifEmpty`, or consumers despite `ifUnused`.
    package func deleteQueue(
        vhost: String, name: String, ifEmpty: Bool, ifUnused: Bool
    ) async throws(EndpointError) {
        let conditions = [ifEmpty ? "if-empty=true" : nil, ifUnused ? "if-unused=true" : nil].compactMap { $0 }
        let query = conditions.isEmpty ? "" : "?" + conditions.joined(separator: "&")
        try await send(
            HTTPTransport.Request(
                method: .DELETE, path: Self.path("queues", QueueID(vhost: vhost, name: name)) + query,
                resource: Self.title("queue", QueueID(vhost: vhost, name: name)), doing: "deleting"))
    }

    /// Removes the ready messages of a queue. Always returns nil, because RabbitMQ does not say how many it removed.
    /// - Throws: `notFound` if the queue does not exist.
    package func purgeQueue(vhost: String, name: String) async throws(EndpointError) -> Int? {
        try await send(
            HTTPTransport.Request(
                method: .DELETE, path: Self.path("queues", QueueID(vhost: vhost, name: name)) + "/contents",
                resource: Self.title("queue", QueueID(vhost: vhost, name: name)), doing: "purging"))
        return nil
    }

    // MARK: Requests

    /// How errors name a list that is limited to one vhost, such as "vhost 'a'"; nil for all vhosts. Such a request
    /// usually fails because the vhost does not exist or the user has no permission in it.
    static func title(ofVhost vhost: String?) -> String? { vhost.map { "vhost '\($0)'" } }

    /// Sends a GET request and decodes its JSON reply. `resource` (such as "the overview") and `tag` (the user tag that
    /// the request requires) are used only in error messages.
    func get<Value: Decodable & Sendable>(
        _ path: String, _ resource: String, tag: String
    ) async throws(EndpointError) -> Value {
        let request = HTTPTransport.Request(method: .GET, path: path, resource: resource, tagNeeded: tag)
        return try HTTPTransport.decode(try await perform(request), what: resource)
    }

    /// Like ``get(_:_:tag:)``, for objects whose arguments a client has chosen.
    func getObject<Value: Decodable & Sendable>(_ path: String, _ resource: String) async throws(EndpointError) -> Value
    {
        let request = HTTPTransport.Request(method: .GET, path: path, resource: resource, tagNeeded: "management")
        return try HTTPTransport.decodeObject(try await perform(request).body, what: resource)
    }

    func send(_ request: HTTPTransport.Request) async throws(EndpointError) {
        _ = try await perform(request)
    }

    /// Sends a request and records how long its reply took.
    /// - Throws: `notBegun` if the broker would apply the request to the wrong object, or the transport's error.
    func perform(_ request: HTTPTransport.Request) async throws(EndpointError) -> HTTPTransport.Reply {
        if let problem = try await addressingProblem(of: request) {
            let action = request.doing ?? "the request for"
            throw .notBegun("\(action) \(request.resource)", reason: problem)
        }
        do throws(EndpointError) {
            let reply = try await transport.perform(request)
            ReplyTimes.current.get()?.add(reply.time)
            if let interval = reply.statisticsInterval { statisticsPace.withLock { $0.record(announced: interval) } }
            return reply
        } catch {
            // The broker or the login may have changed by the next request, so discard the cached capabilities.
            if error.isUnanswered || error.isLoginRefused {
                cachedCapabilities.withLock { $0 = nil }
                statisticsPace.withLock { $0.isCertain = false }
            }
            throw error
        }
    }

    /// Why the broker would apply a request to a different object from the one in its path; nil if the path is safe.
    private func addressingProblem(of request: HTTPTransport.Request) async throws(EndpointError) -> String? {
        if let problem = request.namingProblem { return problem }
        let hasEncodedSlash = request.path.prefix(while: { $0 != "?" }).contains("%2F")
        guard hasEncodedSlash, try await hasDecodingProxy() else { return nil }
        return "a proxy decodes %2F, so names with a slash cannot be addressed; make it pass the URI unchanged "
            + "(nginx: $request_uri in proxy_pass; Apache: nocanon and AllowEncodedSlashes NoDecode)"
    }

    /// Detects whether a proxy decodes `%2F`, by requesting a path that exists only after such decoding. A definite
    /// answer is cached.
    private func hasDecodingProxy() async throws(EndpointError) -> Bool {
        if let cachedAnswer = decodesSlashes.withLock({ $0 }) { return cachedAnswer }
        let request = HTTPTransport.Request(method: .GET, path: "/api%2Fwhoami", resource: "the user")
        var isDecoded = true
        do throws(EndpointError) {
            _ = try HTTPTransport.decode(try await transport.perform(request), what: request.resource) as EndpointUser
        } catch {
            switch error {
            // The path was not recognised, so `%2F` was not decoded. Statuses from 502 up are excluded, because they
            // mean only that the broker is unavailable.
            case .notFound, .refused, .forbidden, .malformed, .server(..<502, _): isDecoded = false
            // Either the login or this path is refused. The caller's own request will show which.
            case .unauthorized: return false
            default: throw error
            }
        }
        decodesSlashes.withLock { $0 = isDecoded }
        return isDecoded
    }
}

extension HTTPTransport.Request {
    /// Why a name in the path cannot be addressed at any broker; nil if all can.
    fileprivate var namingProblem: String? {
        let names = path.prefix { $0 != "?" }.split(separator: "/", omittingEmptySubsequences: false).dropFirst()
        if let problem = names.lazy.compactMap({ String($0).urlProblem }).first { return problem }
        // The first segment is `api`, and the second is the kind of object.
        let kind = names.dropFirst().first
        // The broker changes these objects through AMQP methods, which cannot name a queue or exchange with a line
        // break.
        guard method != .GET, ["queues", "exchanges", "bindings"].contains(kind) else { return nil }
        let namesWithLineBreaksDecoded = names.map {
            String($0).replacing("%0A", with: "\n").replacing("%0D", with: "\r")
        }
        return namesWithLineBreaksDecoded.compactMap(\.amqpProblem).first
    }
}
