import Synchronization
package import WarrenManagementModel

/// Lists and details of everything but queues.
extension RemoteEndpoint {
    package func exchanges(_ request: ListRequest) async throws(EndpointError) -> Page<ExchangeInfo> {
        var page: Page<ExchangeInfo> = try await list(
            "/api/exchanges", request, what: "the list of exchanges", name: \.name, vhost: \.vhost, tag: "management")
        for index in page.items.indices { translateNames(of: &page.items[index]) }
        return page
    }

    /// - Throws: `notFound` if the queue or exchange does not exist.
    package func bindings(_ scope: BindingScope) async throws(EndpointError) -> [BindingInfo] {
        let (path, owner) =
            switch scope {
            case .toQueue(let id): (Self.path("queues", id) + "/bindings", Self.title("queue", id))
            case .fromExchange(let id): (Self.path("exchanges", id) + "/bindings/source", Self.title("exchange", id))
            case .toExchange(let id):
                (Self.path("exchanges", id) + "/bindings/destination", Self.title("exchange", id))
            case .all(let vhost?): ("/api/bindings/\(vhost.percentEncoded)", "vhost '\(vhost)'")
            case .all(nil): ("/api/bindings", "every vhost")
            }
        return try await getList(path, "the bindings of \(owner)", tag: "management").items
    }

    /// One page of the client connections. Without the tag "monitoring", LavinMQ and RabbitMQ list only the user's own.
    /// - Throws: `forbidden`, which names that tag, if the broker refuses the list altogether.
    package func connections(_ request: ListRequest) async throws(EndpointError) -> Page<ConnectionInfo> {
        let page: Page<ConnectionInfo> = try await list(
            "/api/connections", request, what: "the list of connections", name: \.name, vhost: \.vhost,
            tag: "monitoring")
        // With its metrics collector disabled, RabbitMQ lists no connections, so they are requested user by user
        // instead.
        guard page.totalCount == 0, areStatisticsOff else { return page }
        return request.page(of: try await trackedConnections(), name: \.name, vhost: \.vhost)
    }

    /// - Throws: `forbidden` without the tag monitoring.
    package func channels(_ request: ListRequest) async throws(EndpointError) -> Page<ChannelInfo> {
        var page: Page<ChannelInfo> = try await list(
            "/api/channels", request, what: "the list of channels", name: \.name, vhost: \.vhost, tag: "monitoring")
        let correctedChannels = page.items.map(correctingLavinMQReturns(in:))
        // The broker reports only the connection of a channel, so look up the name of its client.
        page.items = await addingClientNames(to: correctedChannels)
        return page
    }

    /// - Throws: `notFound` if the channel is closed, `forbidden` without the tag monitoring.
    package func channel(name: String) async throws(EndpointError) -> ChannelInfo {
        let path = "/api/channels/\(name.percentEncoded)"
        let channel: ChannelInfo = try await get(path, "channel '\(name)'", tag: "monitoring")
        let correctedChannel = correctingLavinMQReturns(in: channel)
        return await addingClientNames(to: [correctedChannel])[0]
    }

    /// The consumers of a vhost, or of all that the user may see.
    package func consumers(vhost: String?) async throws(EndpointError) -> [ConsumerInfo] {
        let scope = vhost.map { "/" + $0.percentEncoded } ?? ""
        let consumers: [ConsumerInfo] = try await getList(
            "/api/consumers\(scope)", "the list of consumers", tag: "management"
        ).items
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
        let list = vhosts.sorted { $0.name < $1.name }.map { vhost in
            var vhost = vhost
            vhost.isClosed = closedNames.contains(vhost.name.exact)
            removeUnroutableCount(from: &vhost)
            return vhost
        }
        recent.withLock { $0.vhosts = (list, .now) }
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
            // The name filter is the regular expression `^$`, which matches only the default exchange's empty name.
            let path = "/api/exchanges?page=\(number)&page_size=\(pageSize)&name=%5E%24&use_regex=true"
            let page: Page<ExchangeInfo> = try await get(path, "the list of exchanges", tag: "management")
            closedNames.subtract(page.items.map(\.vhost.exact))
            if number >= page.pageCount { break }
        }
        return closedNames
    }

    /// The requested page of a list, or the first page if the list has shrunk and that page no longer exists.
    private func list<Item: Decodable & Sendable>(
        _ path: String, _ request: ListRequest, what: String, name: (Item) -> String,
        vhost vhostOf: (Item) -> String?, tag: String
    ) async throws(EndpointError) -> Page<Item> {
        var request = request
        do throws(EndpointError) {
            return try await page(path, request, what, name, vhostOf, tag)
        } catch .refused(_, let reason) where request.page > 1 && reason.hasPrefix(Self.pageOutOfRange) {
            request.page = 1
            return try await page(path, request, what, name, vhostOf, tag)
        }
    }

    /// Requests one page of a list. If the broker sends the whole list instead, it is filtered and paged here, using
    /// `name` and `vhostOf`. `what` and `tag` are for error messages.
    private func page<Item: Decodable & Sendable>(
        _ path: String, _ request: ListRequest, _ what: String, _ name: (Item) -> String,
        _ vhostOf: (Item) -> String?, _ tag: String
    ) async throws(EndpointError) -> Page<Item> {
        // A vhost's exchanges are at `/api/exchanges/VHOST`, but its connections and channels are at
        // `/api/vhosts/VHOST/KIND`.
        var scopedPath = path
        if let vhost = request.vhost {
            let kind = path.dropFirst("/api/".count)
            scopedPath =
                kind == "exchanges"
                ? "/api/exchanges/\(vhost.percentEncoded)" : "/api/vhosts/\(vhost.percentEncoded)/\(kind)"
        }
        // A request for one vhost usually fails because of that vhost, so the error names it instead of the list.
        let nameInErrors = Self.title(ofVhost: request.vhost) ?? what
        let list: RemoteList<Item> = try await getList(scopedPath + request.query, nameInErrors, tag: tag)
        switch list {
        case .page(let page): return page
        case .whole(let items): return request.page(of: items, name: name, vhost: vhostOf)
        }
    }
}
