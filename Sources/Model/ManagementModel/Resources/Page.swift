/// One page of a list, in the shape RabbitMQ gives when `page` is asked for.
package struct Page<Item> {
    /// The items of this page, in the order asked for.
    package var items: [Item]
    /// The page number, starting at 1.
    package var page: Int
    /// How many pages the filtered list has; at least 1.
    package var pageCount: Int
    /// How many items a page holds at most.
    package var pageSize: Int
    /// How many items the list has before filtering.
    package var totalCount: Int
    /// How many items pass the filter.
    package var filteredCount: Int
    package var itemCount: Int
    /// Whether the broker failed to sort the list, so that any page may hold any item.
    package var isUnsorted = false
    /// How many more objects the reply had that cannot be decoded. The other counts leave them out.
    package var unreadableCount = 0

    /// Whether this page is the whole (filtered) list, so that it can be sorted locally.
    package var isWhole: Bool { itemCount >= filteredCount }

    package init(items: [Item], page: Int, pageSize: Int, filteredCount: Int, totalCount: Int) {
        self.items = items
        self.page = page
        self.pageSize = pageSize
        self.filteredCount = filteredCount
        self.totalCount = totalCount
        itemCount = items.count
        if pageSize > 0, filteredCount > 0 {
            // Round up, because the last page may be partly filled.
            pageCount = (filteredCount - 1) / pageSize + 1
        } else {
            pageCount = 1
        }
    }

    /// Cuts one page out of a list that is already filtered; a page past the end is empty. `totalCount` is the number
    /// of items before filtering.
    package init(slicing filtered: [Item], page: Int, pageSize: Int, totalCount: Int) {
        let pageRange = Self.range(of: page, pageSize: pageSize, among: filtered.count)
        self.init(
            items: Array(filtered[pageRange]), page: max(1, page), pageSize: max(1, pageSize),
            filteredCount: filtered.count, totalCount: totalCount)
    }

    /// Where a page lies in a list of `count` items; an empty range for a page past the end.
    package static func range(of page: Int, pageSize: Int, among count: Int) -> Range<Int> {
        let size = max(1, pageSize)
        let pagesBefore = max(1, page) - 1
        let (start, overflow) = pagesBefore.multipliedReportingOverflow(by: size)
        guard !overflow, start < count else { return count..<count }
        let itemsOnPage = min(size, count - start)
        return start..<(start + itemsOnPage)
    }

    /// This page with its items replaced. If the number of items changes, the totals change by the same amount.
    package func replacingItems<Other>(by others: [Other]) -> Page<Other> {
        let removedCount = items.count - others.count
        var other = Page<Other>(
            items: others, page: page, pageSize: pageSize, filteredCount: filteredCount - removedCount,
            totalCount: totalCount - removedCount)
        other.unreadableCount = unreadableCount
        // Objects that are left out still take their places on the broker's pages.
        if unreadableCount > 0 { other.pageCount = pageCount }
        return other
    }

    /// A page that is the whole list.
    package init(whole items: [Item]) {
        self.init(
            items: items, page: 1, pageSize: items.count, filteredCount: items.count, totalCount: items.count)
    }
}

extension Page: Sendable where Item: Sendable {}
extension Page: Equatable where Item: Equatable {}
extension Page: Hashable where Item: Hashable {}

/// The upper bound of a decoded count. It keeps later calculations from overflowing, whatever the broker sends.
private let maxDecodedCount = 1_000_000_000

private enum PageKeys: String, CodingKey {
    case items, page
    case pageCount = "page_count"
    case pageSize = "page_size"
    case totalCount = "total_count"
    case filteredCount = "filtered_count"
    case itemCount = "item_count"
}

extension Page: Decodable where Item: Decodable {
    /// Reads a page. Brokers without pagination return a plain array, which is decoded as a single page.
    package init(from decoder: any Decoder) throws {
        guard let container = try? decoder.container(keyedBy: PageKeys.self) else {
            self.init(whole: try [Item](from: decoder))
            return
        }
        let items = try container.decode([Item].self, forKey: .items)
        func clampedCount(_ key: PageKeys, atLeast minimum: Int) -> Int? {
            container.count(key).map { min(max($0, minimum), maxDecodedCount) }
        }
        let matchingCount = clampedCount(.filteredCount, atLeast: 0) ?? items.count
        self.init(
            items: items,
            page: clampedCount(.page, atLeast: 1) ?? 1,
            pageSize: clampedCount(.pageSize, atLeast: 1) ?? items.count,
            filteredCount: matchingCount,
            totalCount: clampedCount(.totalCount, atLeast: 0) ?? matchingCount)
        if let reportedPageCount = clampedCount(.pageCount, atLeast: 1) { pageCount = reportedPageCount }
    }
}

extension Page: Encodable where Item: Encodable {
    /// Writes the page in RabbitMQ's shape.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: PageKeys.self)
        try container.encode(items, forKey: .items)
        try container.encode(page, forKey: .page)
        try container.encode(pageCount, forKey: .pageCount)
        try container.encode(pageSize, forKey: .pageSize)
        try container.encode(totalCount, forKey: .totalCount)
        try container.encode(filteredCount, forKey: .filteredCount)
        try container.encode(itemCount, forKey: .itemCount)
    }
}
