import WarrenManagementModel
import WarrenPattern

/// The queue list for a broker with many queues. It sorts and filters the counts of all queues locally, and builds a
/// page from them. The visible rows are read individually to get their other figures.
struct CountedList: Sendable {
    private struct Details {
        var queue: QueueInfo
        var readAt: Duration
    }

    /// The latest counts of all queues; nil until the first counts have been stored.
    private(set) var counted: CountedQueues?
    private var countedAt: Duration = .zero
    /// The indices of the entries that pass the last filter; nil after the entries have changed.
    private var passing: [Int]?
    private var page = Page<QueueCounts.Entry>(whole: [])
    private var details: [QueueID: Details] = [:]

    /// Stores new counts of all queues. Call ``arrange(_:_:)`` afterwards to rebuild the page from them.
    mutating func store(_ counts: CountedQueues, at now: Duration) {
        counted = counts
        countedAt = now
        passing = nil
        // order-free: a filter.
        details = details.filter { now - $0.value.readAt < PollingLimits.detailsLifetime }
    }

    /// Returns the indices of the entries that pass a filter, and updates the message totals in `counted`.
    private mutating func apply(_ filter: QueueFilter?, to entries: [QueueCounts.Entry]) -> [Int] {
        if let passing, counted?.filter.exact == (filter?.text ?? "").exact { return passing }
        var indices = Array(entries.indices)
        var budget = Pattern.Budget()
        counted?.filter = filter?.text ?? ""
        counted?.filterError = nil
        if let filter {
            var queue = QueueInfo(vhost: "", name: "")
            do {
                indices = try indices.filter {
                    queue.overwrite(with: entries[$0])
                    return try filter.passes(queue, &budget)
                }
            } catch {
                // A filter with an error hides no queue.
                counted?.filterError = "\(error)"
            }
        }
        counted?.ready = indices.reduce(0) { $0 + (entries[$1].ready ?? 0) }
        counted?.unacknowledged = indices.reduce(0) { $0 + (entries[$1].unacknowledged ?? 0) }
        passing = indices
        return indices
    }

    /// Filters and sorts the counts, and stores the requested page. This takes O(n) time in the number of queues for
    /// the first pages, and O(n log n) for the last. As in RabbitMQ, a page past the end becomes the first page.
    mutating func arrange(_ request: QueuePageRequest, _ filter: QueueFilter?) {
        guard let entries = counted?.counts.entries else { return }
        var indices = apply(filter, to: entries)
        let count = indices.count
        let lastPageIndex = (count - 1) / request.pageSize
        let pageExists = request.page - 1 <= lastPageIndex
        let pageNumber = pageExists ? request.page : 1
        let pageRange = Page<Int>.range(of: pageNumber, pageSize: request.pageSize, among: count)
        // Sorts in the same order as `QueueSortKey` at a tenth of the cost, because the entries are already sorted by
        // id.
        @inline(__always) func sort(by value: (_ place: Int) -> (some Comparable)?) {
            let isDescending = request.descending
            indices = indices.least(pageRange.upperBound, key: value) {
                QueueSortKey.isBefore($0, $1, isDescending) == true
            }
        }
        switch request.sort {
        case .messages: sort { entries[$0].messages }
        case .messagesReady: sort { entries[$0].ready }
        case .messagesUnacknowledged: sort { entries[$0].unacknowledged }
        case .consumers: sort { entries[$0].consumers }
        case .type: sort { entries[$0].type?.rawValue }
        case .node: sort { entries[$0].node }
        case .vhost: sort { entries[$0].id.vhost }
        default:
            // If all queues are in one vhost, the order by id is already the order by name.
            guard entries.first?.id.vhost.exact != entries.last?.id.vhost.exact else {
                if request.descending { indices.reverse() }
                break
            }
            sort { entries[$0].id.name }
        }
        page = Page(
            items: indices[pageRange].map { entries[$0] }, page: pageNumber, pageSize: request.pageSize,
            filteredCount: count, totalCount: entries.count)
    }

    /// Returns the current page with the newest figures of each row, together with the counts and totals behind it.
    /// Returns nil if no counts have been stored yet.
    func listed(_ request: QueuePageRequest, onScreen: [QueueID] = []) -> (
        page: Page<QueueInfo>, counted: CountedQueues
    )? {
        guard var counted else { return nil }
        var rows = page.items.map { entry in
            details[entry.id].map { joined($0, entry) } ?? QueueInfo(entry)
        }
        // Correct the totals, because a row that was read individually may have newer counts than its entry.
        for (row, entry) in zip(rows, page.items) { counted.count(row, insteadOf: entry) }
        if let sort = request.sort { rows = rows.sorted(by: sort, descending: request.descending) }
        for entry in page.items { counted.readAt[entry.id] = details[entry.id]?.readAt }
        let offPageIDs = Set(onScreen).sorted().filter { counted.readAt[$0] == nil }
        counted.offPage = offPageIDs.compactMap { details[$0]?.queue }
        if counted.filter.isEmpty {
            for row in counted.offPage {
                if let entry = counted.entry(of: row.id) { counted.count(row, insteadOf: entry) }
            }
        }
        return (page.replacingItems(by: rows), counted)
    }

    /// Returns the individually read queue, with the message counts from `entry` if those are newer. The counts of
    /// RabbitMQ's management API are 3 to 10 s behind, and those of Prometheus at most 5 s. So Prometheus's counts are
    /// treated as newer even if they arrived a little earlier.
    private func joined(_ details: Details, _ entry: QueueCounts.Entry) -> QueueInfo {
        let isNewer =
            switch counted?.counts.source {
            case .prometheus? where details.readAt - countedAt > PollingLimits.minRemoteListInterval: false
            case .prometheus(let nodes)?: counted?.counts.missing.isEmpty == true || nodes.contains { $0 == entry.node }
            default: countedAt > details.readAt
            }
        var queue = details.queue
        if isNewer, entry.ready != nil { queue.setCounts(from: entry) }
        return queue
    }

    // MARK: Rows

    /// Stores rows that were read, adds them to the history, and returns them as they are listed.
    mutating func store(_ rows: RowsRead, history: inout History, at now: Duration) -> [QueueInfo] {
        for id in rows.gone { details[id] = nil }
        if !rows.gone.isEmpty {
            counted?.counts.entries.removeAll { rows.gone.contains($0.id) }
            passing = nil
        }
        let entries = Dictionary(page.items.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
        // Limit the number of details here too. While the console is paused, no new counts arrive to expire them, but
        // the user can still load more by paging.
        // order-free: a filter.
        if details.count > PollingLimits.maxDetails { details = details.filter { entries[$0.key] != nil } }
        let queues = rows.queues.map { queue in
            let row = entries[queue.id].map { joined(Details(queue: queue, readAt: now), $0) } ?? queue
            return history.record(detail: row, at: now, isListed: entries[queue.id] != nil)
        }
        for queue in queues { details[queue.id] = Details(queue: queue, readAt: now) }
        return queues
    }
}

extension [Int] {
    /// The first `count` elements of a stable sort by `key`. It computes each key once, and keeps at most three times
    /// `count` keys in memory. It is inlined because calling the two closures for each element took most of its time.
    @inline(__always)
    fileprivate func least<Key>(_ count: Int, key: (Int) -> Key, by isBefore: (Key, Key) -> Bool) -> [Int] {
        var candidates: [(key: Key, element: Int)] = []
        var cutoffKey: Key?
        for (index, element) in enumerated() {
            let key = key(element)
            let mayBeAmongLeast = cutoffKey.map { isBefore(key, $0) } ?? true
            if mayBeAmongLeast { candidates.append((key, element)) }
            // Sort and trim the candidates only when enough have accumulated, and after the last element.
            guard candidates.count >= 3 * count || index == endIndex - 1 else { continue }
            candidates.sort { isBefore($0.key, $1.key) }
            candidates.removeLast(Swift.max(0, candidates.count - count))
            cutoffKey = candidates.last?.key
        }
        return candidates.map(\.element)
    }
}

/// The answers for some queues, each of which was requested by itself.
struct RowsRead: Sendable {
    var queues: [QueueInfo] = []
    /// The queues that no longer exist, or that this user may no longer read.
    var gone: Set<QueueID> = []
}
