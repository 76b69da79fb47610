/// Which exchanges, connections or channels to list, and which page of them. Queues have their own
/// ``QueuePageRequest``, because there can be so many that the broker must sort them.
package struct ListRequest: Hashable, Sendable {
    /// The page number, starting at 1.
    package var page: Int
    /// Items on a page, 1 to ``EndpointCapabilities/largestPage``.
    package var pageSize: Int
    /// Only items whose name contains this, ignoring case; empty means all.
    package var nameFilter: String
    /// Only this vhost; `nil` means all that the user may see.
    package var vhost: String?

    /// Creates a request, by default for the first 500 items. The page and its size are clamped to their ranges.
    package init(
        page: Int = 1, pageSize: Int = EndpointCapabilities.largestPage, nameFilter: String = "",
        vhost: String? = nil
    ) {
        self.page = max(1, page)
        self.pageSize = min(max(1, pageSize), EndpointCapabilities.largestPage)
        self.nameFilter = nameFilter
        self.vhost = vhost
    }

    /// Filters a complete list by this request's vhost and name filter, and returns the requested page. A page past the
    /// end is empty. The two closures return an item's name and its vhost.
    package func page<Item>(
        of items: [Item], name: (Item) -> String, vhost vhostOf: (Item) -> String?
    ) -> Page<Item> {
        var itemsInVhost = items
        if let vhost { itemsInVhost = items.filter { vhostOf($0).exact == vhost.exact } }
        let lowercaseFilter = nameFilter.lowercased()
        var matchingItems = itemsInVhost
        if !lowercaseFilter.isEmpty {
            matchingItems = itemsInVhost.filter { name($0).lowercased().contains(lowercaseFilter) }
        }
        return Page(slicing: matchingItems, page: page, pageSize: pageSize, totalCount: itemsInVhost.count)
    }
}
