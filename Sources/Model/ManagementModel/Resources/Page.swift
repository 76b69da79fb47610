/// One page of a list, in the shape RabbitMQ gives when `page` is asked for.
package struct Page<Item> {
    /// The items of this page, in the order asked for.
    package var items: [Item]
    /// Which page this is, from 1.
    package var page: Int
    /// How many pages the filtered list has; at least 1.
    package var pageCount: Int
    /// How many items a page holds at most.
    package var pageSize: Int
    /// How many items the list has before filtering.
    package var totalCount: Int
    /// How many items pass the filter.
    package var filteredCount: Int
    /// How many items are on this page.
    package var itemCount: Int
    /// Whether the broker failed to sort the list, so that any page may hold any item.
    package var isUnsorted = false

    /// Whether this page is the whole (filtered) list, so that it can be sorted locally.
    package var isWhole: Bool { itemCount >= filteredCount }

    package init(items: [Item], page: Int, pageSize: Int, filteredCount: Int, totalCount: Int) {
        self.items = items
        self.page = page
        self.pageSize = pageSize
        self.filteredCount = filteredCount
        self.totalCount = totalCount
        itemCount = items.count
        pageCount = pageSize > 0 && filteredCount > 0 ? (filteredCount - 1) / pageSize + 1 : 1
    }

    /// Cuts one page out of a complete list; a page past the end is empty.
    package init(slicing filtered: [Item], page: Int, pageSize: Int, totalCount: Int) {
        self.init(
            items: Array(filtered[Self.range(of: page, pageSize: pageSize, among: filtered.count)]), page: max(1, page),
            pageSize: max(1, pageSize), filteredCount: filtered.count, totalCount: totalCount)
    }

    /// Where a page lies in a list of `count` items; an empty range for a page past the end.
    package static func range(of page: Int, pageSize: Int, among count: Int) -> Range<Int> {
        let size = max(1, pageSize)
        let (start, overflow) = (max(1, page) - 1).multipliedReportingOverflow(by: size)
        guard !overflow, start < count else { return count..<count }
        return start..<start + min(size, count - start)
    }

    /// This page with its items replaced. If there are fewer new items, the totals are reduced by the difference.
    package func replacingItems<Other>(by others: [Other]) -> Page<Other> {
        let removedCount = items.count - others.count
        return Page<Other>(
            items: others, page: page, pageSize: pageSize, filteredCount: filteredCount - removedCount,
            totalCount: totalCount - removedCount)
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
        func count(_ key: PageKeys, least: Int) -> Int? {
            container.count(key).map { min(max($0, least), maxDecodedCount) }
        }
        let matchingCount = count(.filteredCount, least: 0) ?? items.count
        self.init(
            items: items, page: count(.page, least: 1) ?? 1, pageSize: count(.pageSize, least: 1) ?? items.count,
            filteredCount: matchingCount, totalCount: count(.totalCount, least: 0) ?? matchingCount)
        if let reportedPageCount = count(.pageCount, least: 1) { pageCount = reportedPageCount }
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
