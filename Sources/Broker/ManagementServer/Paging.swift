internal import WarrenManagementModel

/// Which page of a list a query asks for (RabbitMQ's HTTP API, "Pagination").
struct Paging {
    let page: Int
    let size: Int
    /// The name filter: a substring, or a regular expression if `usesRegex` is true. An empty filter matches all names.
    let name: String
    let usesRegex: Bool

    /// Nil if the query asks for no page; RabbitMQ ignores `name` then. Refuses invalid numbers and numbers out of
    /// range, as RabbitMQ does.
    init?(_ query: [String: String]) throws(APIFailure) {
        guard let pageText = query["page"] else { return nil }
        guard let page = Int(pageText), let size = Int(query["page_size"] ?? "100") else {
            throw .bad("Pagination parameters are invalid")
        }
        guard page >= 1, (1...EndpointCapabilities.largestPage).contains(size) else {
            throw APIFailure(
                status: 400, error: "invalid_pagination_parameters",
                reason: "Invalid pagination parameters: page number \(page), page size \(size)")
        }
        self.page = page
        self.size = size
        name = query["name"] ?? ""
        usesRegex = query["use_regex"] == "true"
    }

    /// The reply for one page of a list. Refuses a page unless all pages before it are full; the page itself may be
    /// empty. An empty list is reported as having 0 pages, as in RabbitMQ.
    func reply<Item: Encodable>(_ contents: Page<Item>) throws(APIFailure) -> APIReply {
        let count = contents.filteredCount
        let precedingPages = page - 1
        let fullPages = count / size
        guard precedingPages <= fullPages else {
            throw APIFailure(
                status: 400, error: "page_out_of_range",
                reason: "Page out of range, page: \(page) page size: \(size), len: \(count)")
        }
        var contents = contents
        if count == 0 { contents.pageCount = 0 }
        var reply = try APIReply.json(contents)
        reply.isPage = true
        return reply
    }
}

extension APIReply {
    /// The reply for a list that supports paging: the page that the query asks for, or else the whole list. `items`
    /// must be in the default order, which applies unless the query names another.
    static func list<Item: Encodable>(
        _ items: [Item], _ query: [String: String], name: (Item) -> String
    ) throws -> APIReply {
        guard let paging = try Paging(query) else { return try .json(items) }
        var matchingItems = paging.usesRegex ? try NameExpression(paging.name).filter(items, name: name) : items
        if let order = RequestedOrder(query) {
            // The query may sort by any field of the JSON, so the items are encoded to find their order.
            let json = WrittenJSON(bytes: try JSONWriter.write(matchingItems)[...])
            matchingItems = order.positions(of: json.items ?? []).map { matchingItems[$0] }
        }
        // A regular expression has been applied above; a plain name filter is applied here.
        let substringFilter = paging.usesRegex ? "" : paging.name
        let request = ListRequest(page: paging.page, pageSize: paging.size, nameFilter: substringFilter)
        var page = request.page(of: matchingItems, name: name, vhost: { _ in nil })
        page.totalCount = items.count
        return try paging.reply(page)
    }
}

extension Array {
    /// In the order of RabbitMQ's lists: by vhost, then by name.
    func sorted(byID id: (Element) -> ObjectID) -> [Element] {
        let ids = map(id)
        return indices.sorted { ids[$0] < ids[$1] }.map { self[$0] }
    }
}
