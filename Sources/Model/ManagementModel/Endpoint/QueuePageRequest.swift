/// Which queues to list, in which order, and which page of them.
package struct QueuePageRequest: Hashable, Sendable {
    /// The page number, starting at 1.
    package var page: Int
    /// Queues on a page, 1 to ``EndpointCapabilities/largestPage``.
    package var pageSize: Int
    /// What to sort by; `nil` leaves the broker's own order, which is the cheapest.
    package var sort: QueueSortField?
    /// Whether the order is reversed, so that the largest values come first.
    package var descending: Bool
    /// Only queues whose name contains this (or matches it, with `usesRegex`); empty means all.
    package var nameFilter: String
    package var usesRegex: Bool
    /// Whether the expression matches the bytes of a name, as in RabbitMQ's HTTP API, instead of its characters.
    package var matchesBytes = false
    /// Only this vhost; `nil` means all that the user may see.
    package var vhost: String?
    /// If false, only names, states and message counts are requested, provided that the endpoint supports this.
    package var withStatistics: Bool

    /// Creates a request, by default for the first 100 queues in the broker's own order. The page and its size are
    /// clamped to their ranges.
    package init(
        page: Int = 1, pageSize: Int = 100, sort: QueueSortField? = nil, descending: Bool = false,
        nameFilter: String = "", usesRegex: Bool = false, vhost: String? = nil, withStatistics: Bool = true
    ) {
        self.page = max(1, page)
        self.pageSize = min(max(1, pageSize), EndpointCapabilities.largestPage)
        self.sort = sort
        self.descending = descending
        self.nameFilter = nameFilter
        self.usesRegex = usesRegex
        self.vhost = vhost
        self.withStatistics = withStatistics
    }
}

extension QueuePageRequest {
    /// Requests one page of the maximum size, with the queues that have the most ready messages first. A nil `vhost`
    /// means all vhosts.
    package static func fullest(in vhost: String? = nil) -> QueuePageRequest {
        QueuePageRequest(
            pageSize: EndpointCapabilities.largestPage, sort: .messagesReady, descending: true, vhost: vhost)
    }
}
