import Synchronization
package import WarrenManagementModel

/// Lists and details of everything but queues.
extension RemoteEndpoint {
    package func exchanges(_ request: ListRequest) async throws(EndpointError) -> Page<ExchangeInfo> {
        var page: Page<ExchangeInfo> = try await list(.exchanges, request, name: \.name, vhost: \.vhost)
        page.items = await completed(page.items)
        return page
    }

    package func allExchanges(in vhost: String?) async throws(EndpointError) -> Page<ExchangeInfo>? {
        guard var list: Page<ExchangeInfo> = try await wholeList(.exchanges, in: vhost) else { return nil }
        list.items = await completed(list.items)
        return list
    }

    package func singleExchange(_ id: ObjectID) async throws(EndpointError) -> ExchangeInfo? {
        guard id.name.urlProblem == nil, !id.name.isEmpty else { return nil }
        let path = Self.path("exchanges", id) + "?disable_stats=true"
        var exchange: ExchangeInfo = try await getObject(path, Self.title("exchange", id))
        translateNames(of: &exchange)
        return exchange
    }

    private func completed(_ exchanges: [ExchangeInfo]) async -> [ExchangeInfo] {
        let figures = await figures()
        return exchanges.map { listed in
            var exchange = listed
            translateNames(of: &exchange)
            figures?.complete(&exchange)
            return exchange
        }
    }

    /// - Throws: `notFound` if the queue or exchange does not exist.
    package func bindings(_ scope: BindingScope) async throws(EndpointError) -> [BindingInfo] {
        let (path, owner) =
            switch scope {
            case .toQueue(let id): (Self.path("queues", id) + "/bindings", Self.title("queue", id))
            case .fromExchange(let id): (Self.path("exchanges", id) + "/bindings/source", Self.title("exchange", id))
            case .toExchange(let id):
                (Self.path("exchanges", id) + "/bindings/destination", Self.title("exchange", id))
            case .all(let vhost): (Self.path(of: .bindings, in: vhost), vhost.map { "vhost '\($0)'" } ?? "every vhost")
            }
        return try await getAll(path, "the bindings of \(owner)", tag: "management")
    }

    /// One page of the client connections. Without the tag "monitoring", LavinMQ and RabbitMQ list only the user's own.
    /// - Throws: `forbidden`, which names that tag, if the broker refuses the list altogether.
    package func connections(_ request: ListRequest) async throws(EndpointError) -> Page<ConnectionInfo> {
        let page: Page<ConnectionInfo> = try await list(.connections, request, name: \.name, vhost: \.vhost)
        await clients.learn(page.items, areAll: request == ListRequest() && page.isWhole)
        // With its metrics collector disabled, RabbitMQ lists no connections, so they are requested user by user
        // instead.
        guard page.totalCount == 0, areStatisticsOff else { return page }
        return request.page(of: try await trackedConnections(), name: \.name, vhost: \.vhost)
    }

    package func allConnections(in vhost: String?) async throws(EndpointError) -> Page<ConnectionInfo>? {
        guard let list: Page<ConnectionInfo> = try await wholeList(.connections, in: vhost) else { return nil }
        await clients.learn(list.items, areAll: vhost == nil)
        guard list.items.isEmpty, areStatisticsOff else { return list }
        return Page(whole: try await trackedConnections().filter { vhost == nil || $0.vhost.exact == vhost.exact })
    }

    /// A long list has only the names of the clients that are known already, so that it costs one request.
    package func allChannels(in vhost: String?) async throws(EndpointError) -> Page<ChannelInfo>? {
        if let channels = await channelsFromMetrics() {
            return Page(whole: channels.filter { vhost == nil || $0.vhost.exact == vhost.exact })
        }
        guard var list: Page<ChannelInfo> = try await wholeList(.channels, in: vhost) else { return nil }
        let isShort = list.itemCount <= EndpointCapabilities.largestPage
        list.items = await addingClientNames(to: list.items, at: \.connectionDetails, mayAsk: isShort)
        return list
    }

    /// Nil unless the metrics replace the statistics.
    private func channelsFromMetrics() async -> [ChannelInfo]? {
        guard let figures = await figures(), figures.problem == nil else { return nil }
        return figures.channels
    }

    /// - Throws: `forbidden` without the tag monitoring.
    package func channels(_ request: ListRequest) async throws(EndpointError) -> Page<ChannelInfo> {
        if let channels = await channelsFromMetrics() {
            return request.page(of: channels, name: \.name, vhost: \.vhost)
        }
        var page: Page<ChannelInfo> = try await list(.channels, request, name: \.name, vhost: \.vhost)
        let correctedChannels = page.items.map(correctingLavinMQReturns(in:))
        // The broker reports only the connection of a channel, so look up the name of its client.
        page.items = await addingClientNames(to: correctedChannels)
        return page
    }

    /// - Throws: `notFound` if the channel is closed, `forbidden` without the tag monitoring.
    package func channel(name: String) async throws(EndpointError) -> ChannelInfo {
        if let channels = await channelsFromMetrics() {
            guard var channel = channels.first(where: { $0.name == name }) else { throw .notFound("channel '\(name)'") }
            channel.consumerDetails = try await consumers(vhost: channel.vhost).filter {
                $0.channelDetails?.name == name
            }
            return channel
        }
        let path = "/api/channels/\(name.percentEncoded)"
        let channel: ChannelInfo = try await get(path, "channel '\(name)'", tag: "monitoring")
        let correctedChannel = correctingLavinMQReturns(in: channel)
        return await addingClientNames(to: [correctedChannel])[0]
    }

    /// The consumers of a vhost, or of all that the user may see.
    package func consumers(vhost: String?) async throws(EndpointError) -> [ConsumerInfo] {
        if let consumers = await figures()?.consumers(in: vhost) { return consumers }
        let consumers: [ConsumerInfo] = try await getAll(
            Self.path(of: .consumers, in: vhost), "the list of consumers", tag: "management")
        return await addingClientNames(to: try await correctingActiveConsumers(consumers))
    }

    /// If the list of consumers shows several single active consumers for a queue, that queue is read to find the right
    /// one. This is the maximum number of such extra requests.
    private static let maxDisputedQueues = 20

    /// Corrects the list so that no queue has two single active consumers. After such a consumer was replaced, RabbitMQ
    /// 4.3 can list both the old and the new one as active, even after the queue is deleted. The queue's own details
    /// name the right one.
    private func correctingActiveConsumers(_ consumers: [ConsumerInfo]) async throws(EndpointError) -> [ConsumerInfo] {
        let activeByQueue = Dictionary(grouping: consumers.filter(\.isSingleActive).compactMap(\.queue)) { $0 }
        var consumers = consumers
        let disputedQueues = activeByQueue.filter { $0.value.count > 1 }.keys.sorted()
        for id in disputedQueues.prefix(Self.maxDisputedQueues) {
            do throws(EndpointError) {
                let tag = try await queue(vhost: id.vhost, name: id.name).singleActiveConsumerTag
                consumers = consumers.map { $0.queue == id ? $0.corrected(activeTag: tag) : $0 }
            } catch .notFound {
                consumers.removeAll { $0.queue == id }
            } catch .forbidden, .notBegun {
                // The user may not read this queue, or no URL can address it: the list stays as the broker gave it.
            }
        }
        return consumers
    }

    /// The vhosts that the user may see, sorted by name.
    package func vhosts() async throws(EndpointError) -> [VhostInfo] {
        let vhosts: [VhostInfo] = try await listedVhosts()
        let closedNames = try await closedVhosts(among: vhosts.map(\.name))
        var list = vhosts.sorted { $0.name < $1.name }.map { vhost in
            var vhost = vhost
            vhost.isClosed = closedNames.contains(vhost.name.exact)
            removeUnroutableCount(from: &vhost)
            return vhost
        }
        await figures()?.complete(&list)
        recent.withLock { [list] in $0.vhosts = (list, .now) }
        return list
    }

    /// The vhosts among `names` in which the user has no permission. RabbitMQ shows a monitoring user every vhost, but
    /// exchanges only where the user has a permission. So a vhost is closed if its default exchange is not listed.
    private func closedVhosts(among names: [String]) async throws(EndpointError) -> Set<ExactName> {
        let capabilities = try await capabilities()
        guard capabilities.has(.listsClosedVhosts), capabilities.user?.has(.monitoring) == true else {
            return []
        }
        var closedNames = Set(names.map(\.exact))
        let pageSize = EndpointCapabilities.largestPage
        for number in 1...(names.count / pageSize + 1) {
            let path = Self.pathOfDefaultExchanges(page: number)
            let page: Page<ExchangeInfo> = try await get(path, "the list of exchanges", tag: "management")
            closedNames.subtract(page.items.map(\.vhost.exact))
            if number >= page.pageCount { break }
        }
        return closedNames
    }

    /// The name filter is the regular expression `^$`, which matches only the default exchange's empty name.
    static func pathOfDefaultExchanges(page: Int) -> String {
        "/api/exchanges?page=\(page)&page_size=\(EndpointCapabilities.largestPage)&name=%5E%24&use_regex=true"
    }

    /// A whole list in one request; nil if the broker's pages are the cheaper way.
    ///
    /// - Throws: Also if the reply exceeds ``RemoteLimits/maxReplySize``, which bounds the memory that it takes.
    private func wholeList<Item: Decodable & Sendable>(_ kind: ListKind, in vhost: String?) async throws(EndpointError)
        -> Page<Item>?
    {
        guard try await capabilities().has(.buildsWholeLists) else { return nil }
        return try await getList(kind.path(in: vhost), kind.title(in: vhost), tag: kind.tag).page
    }

    /// The requested page of a list, or the first page if the list has shrunk and that page no longer exists.
    private func list<Item: Decodable & Sendable>(
        _ kind: ListKind, _ request: ListRequest, name: (Item) -> String, vhost vhostOf: (Item) -> String?
    ) async throws(EndpointError) -> Page<Item> {
        var request = request
        do throws(EndpointError) {
            return try await page(kind, request, name, vhostOf)
        } catch .refused(_, let reason) where request.page > 1 && reason.hasPrefix(Self.pageOutOfRange) {
            request.page = 1
            return try await page(kind, request, name, vhostOf)
        }
    }

    /// Requests one page of a list. If the broker sends the whole list instead, it is filtered and paged here, using
    /// `name` and `vhostOf`.
    private func page<Item: Decodable & Sendable>(
        _ kind: ListKind, _ request: ListRequest, _ name: (Item) -> String, _ vhostOf: (Item) -> String?
    ) async throws(EndpointError) -> Page<Item> {
        let list: RemoteList<Item> = try await getList(
            kind.path(in: request.vhost) + request.query, kind.title(in: request.vhost), tag: kind.tag)
        var page = list.isPaged ? list.page : request.page(of: list.items, name: name, vhost: vhostOf)
        page.unreadableCount = list.page.unreadableCount
        return page
    }
}

/// A list that has pages, but is not sorted by the broker.
private enum ListKind: String {
    case exchanges, connections, channels

    /// The user tag that the list requires.
    var tag: String { self == .exchanges ? "management" : "monitoring" }

    func path(in vhost: String?) -> String {
        guard let vhost = vhost?.percentEncoded else { return "/api/\(rawValue)" }
        return self == .exchanges ? "/api/exchanges/\(vhost)" : "/api/vhosts/\(vhost)/\(rawValue)"
    }

    /// A request for one vhost usually fails because of that vhost, so its error names the vhost instead of the list.
    func title(in vhost: String?) -> String { RemoteEndpoint.title(ofVhost: vhost) ?? "the list of \(rawValue)" }
}
