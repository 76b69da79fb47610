import WarrenManagementModel
import WarrenPattern

/// The queue list for a broker with many queues. It sorts and filters the counts of all queues locally, and builds a
/// page from them. The visible rows are read individually to get their other figures.
///
/// `RemoteEndpoint.census` reads the counts of all queues, and ``Store/counting`` decides between that and the broker's
/// pages. The rows in the console's ``Focus`` are read in full. `QueueTable` keeps the quiet queues out of the
/// diagnosis.
struct CountedList: Sendable {
    /// A queue that was read individually, with all its figures.
    private struct Details {
        var queue: QueueInfo
        var readAt: Duration
    }

    /// The latest counts of all queues; nil until the first counts have been stored.
    private(set) var counted: CountedQueues?
    private var countedAt: Duration = .zero
    /// The indices of the entries that pass the last filter; nil after the entries have changed.
    private var cachedPassingIndices: [Int]?
    private var page = Page<QueueCounts.Entry>(whole: [])
    private var details: [QueueID: Details] = [:]

    /// Stores new counts of all queues. Call ``arrange(_:_:)`` afterwards to rebuild the page from them.
    mutating func store(_ counts: CountedQueues, at now: Duration) {
        counted = counts
        countedAt = now
        cachedPassingIndices = nil
        // order-free: a filter.
        details = details.filter { now - $0.value.readAt < PollingLimits.detailsLifetime }
    }

    /// Returns the indices of the entries that pass a filter, and stores the filter and their message totals in
    /// `counted`. The result is cached until the filter or the entries change.
    private mutating func indicesPassing(_ filter: QueueFilter?, among entries: [QueueCounts.Entry]) -> [Int] {
        let isSameFilter = counted?.filter.exact == (filter?.text ?? "").exact
        if let cachedPassingIndices, isSameFilter { return cachedPassingIndices }
        var indices = Array(entries.indices)
        var budget = Pattern.Budget()
        counted?.filter = filter?.text ?? ""
        counted?.filterError = nil
        if let filter {
            // A filter tests whole queues. Reuse one for all entries, to avoid an allocation for each.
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
        cachedPassingIndices = indices
        return indices
    }

    /// Filters and sorts the counts, and stores the requested page. This takes O(n) time in the number of queues for
    /// the first pages, and O(n log n) for the last. As in RabbitMQ, a page past the end becomes the first page.
    mutating func arrange(_ request: QueuePageRequest, _ filter: QueueFilter?) {
        guard let entries = counted?.counts.entries else { return }
        var indices = indicesPassing(filter, among: entries)
        let count = indices.count
        let lastPageIndex = (count - 1) / request.pageSize
        let pageExists = request.page - 1 <= lastPageIndex
        let pageNumber = pageExists ? request.page : 1
        let pageRange = Page<Int>.range(of: pageNumber, pageSize: request.pageSize, among: count)
        // Sorts `indices` as far as the end of the page. It gives the same order as `QueueSortKey` at a tenth of the
        // cost, because the entries are already sorted by id and so ties need no comparison of ids.
        @inline(__always) func sortIndices(by value: (_ index: Int) -> (some Comparable)?) {
            let isDescending = request.descending
            indices = indices.least(pageRange.upperBound, key: value) {
                QueueSortKey.isBefore($0, $1, isDescending) == true
            }
        }
        switch request.sort {
        case .messages: sortIndices { entries[$0].messages }
        case .messagesReady: sortIndices { entries[$0].ready }
        case .messagesUnacknowledged: sortIndices { entries[$0].unacknowledged }
        case .consumers: sortIndices { entries[$0].consumers }
        case .type: sortIndices { entries[$0].type?.rawValue }
        case .node: sortIndices { entries[$0].node }
        case .vhost: sortIndices { entries[$0].id.vhost }
        default:
            // The entries are sorted by vhost first, so it is enough to compare the two ends.
            let areAllInOneVhost = entries.first?.id.vhost.exact == entries.last?.id.vhost.exact
            if areAllInOneVhost {
                // The order by id is then already the order by name.
                if request.descending { indices.reverse() }
            } else {
                sortIndices { entries[$0].id.name }
            }
        }
        page = Page(
            items: indices[pageRange].map { entries[$0] }, page: pageNumber, pageSize: request.pageSize,
            filteredCount: count, totalCount: entries.count)
    }

    /// Returns the current page with the newest figures of each row, together with the counts and totals behind it.
    /// Returns nil if no counts have been stored yet.
    ///
    /// - Parameter onScreen: The queues that the screen shows. Those that are not on the page are returned in
    ///   ``CountedQueues/offPage``, if they have been read individually.
    func listed(_ request: QueuePageRequest, onScreen: [QueueID] = []) -> (
        page: Page<QueueInfo>, counted: CountedQueues
    )? {
        guard var counted else { return nil }
        var rows = page.items.map { entry in
            details[entry.id].map { merged($0, with: entry) } ?? QueueInfo(entry)
        }
        // Correct the totals, because a row that was read individually may have newer counts than its entry.
        for (row, entry) in zip(rows, page.items) { counted.adjustTotals(replacing: entry, with: row) }
        // The newer counts may also have changed the order of the rows.
        if let sort = request.sort { rows = rows.sorted(by: sort, descending: request.descending) }
        for entry in page.items { counted.readAt[entry.id] = details[entry.id]?.readAt }
        // No row of the page ends up in `offPage`: it either has a `readAt`, or has no details.
        let offPageCandidates = Set(onScreen).sorted().filter { counted.readAt[$0] == nil }
        counted.offPage = offPageCandidates.compactMap { details[$0]?.queue }
        // A queue that is not on the page is certain to be part of the totals only if there is no filter.
        if counted.filter.isEmpty {
            for row in counted.offPage {
                if let entry = counted.entry(of: row.id) { counted.adjustTotals(replacing: entry, with: row) }
            }
        }
        return (page.replacingItems(by: rows), counted)
    }

    /// Returns the individually read queue, with the message counts from `entry` if those are newer. The counts of
    /// RabbitMQ's management API are 3 to 10 s behind, and those of Prometheus at most 5 s. So Prometheus's counts are
    /// treated as newer even if they arrived a little earlier.
    private func merged(_ details: Details, with entry: QueueCounts.Entry) -> QueueInfo {
        let isEntryNewer: Bool
        if case .prometheus(let nodes)? = counted?.counts.source {
            let toleratedDelay = PollingLimits.minRemoteListInterval
            let areDetailsMuchNewer = details.readAt - countedAt > toleratedDelay
            // If a node's metrics could not be read, the entries of its queues do not come from Prometheus.
            let isFromPrometheus = counted?.counts.missing.isEmpty == true || nodes.contains { $0 == entry.node }
            isEntryNewer = isFromPrometheus && !areDetailsMuchNewer
        } else {
            isEntryNewer = countedAt > details.readAt
        }
        var queue = details.queue
        let hasEntryCounts = entry.ready != nil
        if isEntryNewer, hasEntryCounts { queue.setCounts(from: entry) }
        return queue
    }

    // MARK: Rows

    /// Stores queues that were read individually and adds them to the history, and removes the queues that are gone.
    /// Returns the stored queues, whose message counts may have been replaced by newer ones.
    mutating func store(_ rows: RowsRead, history: inout History, at now: Duration) -> [QueueInfo] {
        for id in rows.gone { details[id] = nil }
        if !rows.gone.isEmpty {
            counted?.counts.entries.removeAll { rows.gone.contains($0.id) }
            cachedPassingIndices = nil
        }
        let pageEntries = Dictionary(page.items.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
        // Limit the number of details here too. While the console is paused, no new counts arrive to expire them, but
        // the user can still load more by paging.
        // order-free: a filter.
        if details.count > PollingLimits.maxDetails { details = details.filter { pageEntries[$0.key] != nil } }
        let queues = rows.queues.map { queue in
            let pageEntry = pageEntries[queue.id]
            let freshDetails = Details(queue: queue, readAt: now)
            let row = pageEntry.map { merged(freshDetails, with: $0) } ?? queue
            return history.record(detail: row, at: now, isListed: pageEntry != nil)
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
        // The last key that survived the latest trim. An element that does not sort before it cannot be in the result.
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
