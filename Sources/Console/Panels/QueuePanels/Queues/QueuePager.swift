package import WarrenConsoleKit
package import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// Lets the broker sort and filter the queues, because there may be too many to load. The broker sends one page at a
/// time. With many queues, the monitor builds the page itself from the message counts of all queues
/// (``CountedQueues``).
struct QueuePager: ListArranger {
    /// The fields by which the broker can sort. They come first in the list of sort keys, so a `ListOrder.key` beyond
    /// them is a ``QueueHistorySort``, which the console applies itself.
    private static let fields = Array(QueueSortField.allCases)

    let sendsFilter = true

    func sortKeys(_ columns: [Column<ObjectRow>]) -> [SortKey] {
        let brokerKeys = Self.fields.map { field in
            SortKey(id: field.rawValue, title: field.words, column: QueueRows.sortFields.firstIndex(of: field))
        }
        let localKeys = QueueHistorySort.allCases.map { sort in
            SortKey(id: sort.rawValue, title: sort.title, column: QueueRows.historySorts.firstIndex(of: sort))
        }
        return brokerKeys + localKeys
    }

    /// The sort order that the user chose, whether the console applies it or the broker does.
    func wantedOrder(_ state: any PanelContext) -> ListOrder? {
        localOrder(state.queues.order) ?? order(of: state.pageRequest)
    }

    /// Returns `order` if the console must sort by it, and nil if the broker does.
    private func localOrder(_ order: ListOrder?) -> ListOrder? {
        guard let order else { return nil }
        let isSortedByBroker = order.key < Self.fields.count
        return isSortedByBroker ? nil : order
    }

    /// The request for the first page in a new order; nil if the console sorts by that key itself.
    func request(orderedBy order: ListOrder, _ state: any PanelContext) -> QueuePageRequest? {
        guard localOrder(order) == nil else { return nil }
        var request = state.pageRequest
        request.sort = Self.fields[order.key]
        request.descending = order.isDescending
        request.page = 1
        return request
    }

    /// Folds retry and dead-letter queues into the row of their work queue. One with a problem or consumers keeps
    /// its own row.
    func merging(_ rows: [ObjectRow], except inUse: Set<ObjectRef>, _ state: any PanelContext) -> [ObjectRow] {
        guard state.panel == .queues, QueuesPanel.isFolded(state) else { return rows }
        let queues = QueueFamily.fold(rows.compactMap(\.queueRow), QueueContext(state)) {
            $0.isProblem || $0.queue.consumers ?? 0 > 0 || inUse.contains(.queue($0.id))
        }
        let queuesByID = Dictionary(queues.map { ($0.id, $0) }) { first, _ in first }
        return rows.compactMap { row in
            guard let queue = queuesByID[row.ref.id] else { return nil }
            var row = row
            row.item = queue
            return row
        }
    }

    /// Sorts the rows if the console is responsible for `order`. Otherwise the broker has sorted them, and `order` is
    /// set to the order in which they were requested.
    func arrange(_ rows: inout [ObjectRow], _ order: inout ListOrder?, _ listing: Listing, _ monitor: MonitorState) {
        guard let local = localOrder(order), let column = listing.sortKeys[local.key].column else {
            order = self.order(of: monitor.listedQueues)
            return
        }
        rows = listing.columns[column].sorted(rows, descending: local.isDescending)
    }

    private func order(of request: QueuePageRequest) -> ListOrder? {
        request.sort.flatMap(Self.fields.firstIndex).map { ListOrder(key: $0, isDescending: request.descending) }
    }

    func requestAfterFilter(_ state: any PanelContext) -> QueuePageRequest? {
        var request = state.pageRequest
        // If all queues fit on one page, fetch them unfiltered and filter locally, so that the diagnosis can use the
        // same response.
        let fitsPage = (state.monitor.overview.value?.objectTotals.queues ?? .max) <= state.pageRequest.pageSize
        let filterForBroker = fitsPage ? "" : state.list.filter
        Filter<QueueInfo>(unchecked: filterForBroker).apply(to: &request)
        return request
    }

    /// The request for the page that is `step` pages from the loaded one, but no further than the last page. Nil if
    /// that is the loaded page or lies before the first, or while the previously requested page has not arrived.
    func request(turning step: Int, _ state: any PanelContext) -> QueuePageRequest? {
        guard let page = state.monitor.queues.value else { return nil }
        // If the requested page no longer exists, the broker sends the first page or an empty one.
        let isRequestedPageGone = state.pageRequest.page > page.pageCount
        let hasRequestedPageArrived = page.page == state.pageRequest.page
        guard hasRequestedPageArrived || isRequestedPageGone else { return nil }
        var request = state.pageRequest
        request.page = min(page.page + step, page.pageCount)
        return request.page >= 1 && request.page != page.page ? request : nil
    }

    func isFiltered(_ monitor: MonitorState) -> Bool {
        let hasNameFilter = !monitor.listedQueues.nameFilter.isEmpty
        // A list that is built from message counts may lack a queue that was declared in the last few seconds, so it is
        // treated as filtered too.
        let isBuiltFromCounts = monitor.counted != nil
        return hasNameFilter || isBuiltFromCounts
    }

    /// The totals over all pages, taken from the counts of all queues. Nil if those totals do not describe the list,
    /// because they were computed for another filter or only queues with problems are shown.
    func totals(_ state: any PanelContext) -> String? {
        guard let counted = state.monitor.counted, counted.filter == state.list.filter, !state.list.problemsOnly else {
            return nil
        }
        return counted.totals
    }

    /// Says how many queues on all pages match the filter `text`; nil until the monitor has applied that filter to the
    /// counts of all queues.
    func matches(_ text: String, _ monitor: MonitorState) -> String? {
        guard monitor.counted?.filter == text, let scope = monitor.queues.value?.scope else { return nil }
        return "\(scope.filtered.grouped) of \(scope.total.grouped) match"
    }

    /// The queues with this name in any vhost, on any page; nil unless the counts of all queues are loaded.
    func objects(named name: String, _ monitor: MonitorState) -> [ObjectRef]? {
        guard let entries = monitor.counted?.counts.entries, !entries.isEmpty else { return nil }
        return entries.filter { $0.id.name.exact == name.exact }.map(\.id).sorted().map(ObjectRef.queue)
    }

    /// The parts of the list's title: the count, warnings about the order, the filter, and the age of the figures.
    func summary(_ scope: ListScope, _ state: any PanelContext) -> [(String, ThemeRole)] {
        guard let page = state.monitor.queues.value else { return [] }
        var parts = countParts(page, scope, state) + sortWarnings(page, scope, state)
        if page.unreadableCount > 0 { parts.append(("\(page.unreadableCount.grouped) unreadable", .warning)) }
        parts += foldParts(state)
        parts += filterParts(scope, state)
        if let note = QueuesPanel.unusedNote(state.list) { parts.append((note, .warning)) }
        parts += state.monitor.counted?.summary(state) ?? []
        // The list is loading while the page on the screen answers an earlier request.
        if state.monitor.wantedQueues != state.monitor.listedQueues, state.monitor.queues.error == nil {
            parts.append(("loading …", .dim))
        }
        return parts
    }

    /// Says which key lists the queues that are folded into other rows, if there are any.
    private func foldParts(_ state: any PanelContext) -> [(String, ThemeRole)] {
        guard state.list.hasMergedRows else { return [] }
        let minColumnsForLongHint = 100
        let queues =
            state.panelSize.columns < minColumnsForLongHint ? "them all" : "the retry and dead-letter queues too"
        return [("\(state.keyName(of: .fold)) lists \(queues)", .dim)]
    }

    /// The number of queues, or the range and the page number if they do not fit on one page.
    private func countParts(_ page: Page<QueueInfo>, _ scope: ListScope, _ state: any PanelContext) -> [(
        String, ThemeRole
    )] {
        if scope.isWhole {
            // If the console applies the filter itself, the broker's count is too high, so count the rows instead.
            let count = filtersLocally(state) ? state.list.rows.count : scope.filtered
            let rows = state.list.hasMergedRows ? " in \(state.list.rows.count.counting("row"))" : ""
            return [(state.list.panel.count(count, of: scope.total) + rows, .title)]
        }
        let firstRow = (page.page - 1) * page.pageSize + 1
        let range = "\(firstRow.grouped)–\((firstRow + scope.loaded - 1).grouped)"
        return [
            ("\(range) of \(scope.filtered.grouped) queues", .title), ("page \(page.page)/\(page.pageCount)", .dim),
        ]
    }

    /// Warnings for when the broker failed to sort, or the order holds only within the loaded page.
    private func sortWarnings(_ page: Page<QueueInfo>, _ scope: ListScope, _ state: any PanelContext) -> [(
        String, ThemeRole
    )] {
        var parts: [(String, ThemeRole)] = []
        if page.isUnsorted {
            let sortNote = scope.isWhole ? "sorted locally" : "only this page is sorted"
            parts.append(("\(sortNote): the broker could not sort", .warning))
        }
        if localOrder(state.list.order) != nil, !scope.isWhole { parts.append(("only this page is sorted", .warning)) }
        return parts
    }

    /// The filter, with a warning if it was applied only to the loaded page.
    private func filterParts(_ scope: ListScope, _ state: any PanelContext) -> [(String, ThemeRole)] {
        let list = state.list
        guard !list.filter.isEmpty else { return [] }
        let filter = Filter<QueueInfo>(unchecked: list.filter)
        // An invalid text is parsed as an empty filter, and is shown as it was typed.
        let label = filter.isEmpty ? "filter \(list.filter)" : filter.words
        var parts: [(String, ThemeRole)] = [(label, .badge)]
        // The monitor filters the counts of all queues, but only once it has received the current filter.
        let filtersOnlyThisPage =
            if let counted = state.monitor.counted { counted.filter != list.filter } else { filtersLocally(state) }
        if filtersOnlyThisPage, !scope.isWhole {
            parts.append(("\(list.rows.count.grouped) on this page match", .warning))
        }
        return parts
    }

    /// Whether the console applies the filter, or a part of it, instead of the broker.
    private func filtersLocally(_ state: any PanelContext) -> Bool {
        let isFilterUnsent = !state.list.filter.isEmpty && state.pageRequest.nameFilter.isEmpty
        return Filter<QueueInfo>(unchecked: state.list.filter).hasLocalPart || isFilterUnsent
    }
}

/// The filter of the queue list. The broker matches the queue names where it can, and the console applies the rest.
extension Filter<QueueInfo> {
    /// - Throws: If the text is not a valid filter of queues.
    init(_ text: String) throws(FilterError) {
        try self.init(text, columns: QueueRows.plainColumns, searchesColumns: false)
    }

    /// Parses a text that may be invalid. An invalid filter lets every queue pass.
    package init(unchecked text: String) { self = (try? Filter(text)) ?? Filter() }

    /// The filter as text: `with "orders"`, `without "test"`, `filter ready>1k`.
    fileprivate var words: String {
        onlyText.map { "\($0.isInverse ? "without" : "with") \"\($0.text)\"" } ?? "filter \(text)"
    }

    /// Puts the part of the filter that the broker can apply into `request`, and goes back to the first page.
    package func apply(to request: inout QueuePageRequest) {
        let part = serverPart
        request.page = 1
        request.usesRegex = part.isRegex
        request.nameFilter = part.text
    }
}

/// A sort key that needs the history of a queue. The broker cannot sort by it, so only the loaded queues are sorted.
enum QueueHistorySort: String, CaseIterable {
    case trend
    case age
    case outlook

    /// Its name in the sort menu.
    fileprivate var title: String {
        switch self {
        case .trend: "trend"
        case .age: "age of the oldest message"
        case .outlook: "time until full or empty"
        }
    }
}

extension QueueSortField {
    /// Its name in the sort menu.
    fileprivate var words: String {
        switch self {
        case .name: "name"
        case .vhost: "vhost"
        case .type: "type"
        case .state: "state"
        case .node: "node"
        case .messages: "all messages"
        case .messagesReady: "messages ready"
        case .messagesUnacknowledged: "messages unacknowledged"
        case .consumers: "consumers"
        case .memory: "memory"
        case .publishRate: "published per second"
        case .deliverRate: "delivered per second"
        case .ackRate: "acknowledged per second"
        }
    }
}
