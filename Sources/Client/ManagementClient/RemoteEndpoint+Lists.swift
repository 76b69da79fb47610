import NIOHTTP1
import WarrenBasics
import WarrenManagementModel

/// Requests whose reply is a list.
extension RemoteEndpoint {
    /// The length at which LavinMQ cuts a list that is requested without `page`.
    private static let cutLength = 10_000

    /// Like ``get(_:_:tag:)``, for a list that is polled: only the objects that have changed are decoded.
    func getList<Sent: Decodable & Sendable, Item>(
        _ path: String, _ resource: String, tag: String, lifetime: Duration = ReplyCache.lifetime,
        convert: (Sent) -> Item
    ) async throws(EndpointError) -> RemoteList<Item> {
        let request = HTTPTransport.Request(method: .GET, path: path, resource: resource, tagNeeded: tag)
        return try replies.list(in: try await perform(request).body, for: request, lifetime: lifetime, convert: convert)
    }

    func getList<Item>(
        _ path: String, _ resource: String, tag: String, lifetime: Duration = ReplyCache.lifetime
    ) async throws(EndpointError) -> RemoteList<Item> {
        try await getList(path, resource, tag: tag, lifetime: lifetime) { (item: Item) in item }
    }

    /// A list that is requested without `page`. If the reply may have been cut, the list is read again by pages.
    func getUnpaged<Item: Hashable>(
        _ path: String, _ resource: String, tag: String, lifetime: Duration = ReplyCache.lifetime
    ) async throws(EndpointError) -> RemoteList<Item> {
        let list: RemoteList<Item> = try await getList(path, resource, tag: tag, lifetime: lifetime)
        guard !list.isPaged, list.page.itemCount + list.page.unreadableCount == Self.cutLength else { return list }
        func page(_ number: Int, _ size: Int) async throws(EndpointError) -> RemoteList<Item> {
            let query = (path.contains("?") ? "&" : "?") + "page=\(number)&page_size=\(size)"
            return try await getList(path + query, resource, tag: tag, lifetime: .zero)
        }
        let first = try await page(1, 1)
        // RabbitMQ has no pages of some lists, and sends them whole.
        if !first.isPaged, try await capabilities().has(.cutsUnpagedLists) {
            throw .malformed("\(resource) may be cut off after \(Self.cutLength.grouped) entries")
        }
        guard first.page.filteredCount > Self.cutLength else { return list }
        let pages = try await Pager.readAll("objects", id: Self.identity) { number, size throws(EndpointError) in
            try await page(number, size).page
        }
        return RemoteList(page: pages, isPaged: false)
    }

    /// What stays the same of an object from one page to the next.
    private static func identity(of item: some Hashable) -> AnyHashable {
        guard let id = (item as? QueueInfo)?.id ?? (item as? QueueOutline)?.id else { return item }
        return id
    }

    /// Every object of a list that has no use if one is missing, such as the bindings or the policies.
    func getAll<Item: Decodable & Hashable & Sendable>(_ path: String, _ resource: String, tag: String)
        async throws(EndpointError) -> [Item]
    {
        let list: RemoteList<Item> = try await getUnpaged(path, resource, tag: tag)
        guard list.page.unreadableCount == 0 else {
            throw .malformed("\(resource): \(list.page.unreadableCount.counting("object")) cannot be read")
        }
        return list.items
    }
}
