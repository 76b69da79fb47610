package import WarrenConsoleKit
package import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

/// Lets the broker sort and filter the queues, because there may be too many to load. The broker sends one page at a
/// time. With many queues, the monitor builds the page itself from the message counts of all queues
/// (``CountedQueues``).
struct QueuePager: ListArranger {
    /// The first sort keys are these fields, in this order. The cases of ``QueueHistorySort`` follow.
    private static let fields = Array(QueueSortField.allCases)

    let sendsFilter = true

    func sortKeys(_ columns: [Column<ObjectRow>]) -> [SortKey] {
        Self.fields.map { SortKey(id: $0.rawValue, title: $0.words, column: QueueRows.sortFields.firstIndex(of: $0)) }
            + QueueHistorySort.allCases.map {
                SortKey(id: $0.rawValue, title: $0.title, column: QueueRows.historySorts.firstIndex(of: $0))
            }
    }

    func wantedOrder(_ state: any PanelContext) -> ListOrder? {
        localOrder(state.queues.order) ?? order(of: state.pageRequest)
    }

    /// Returns `order` if the console must sort by it, and nil if the broker does.
    private func localOrder(_ order: ListOrder?) -> ListOrder? {
        order.flatMap { $0.key < Self.fields.count ? nil : $0 }
    }

    func request(orderedBy order: ListOrder, _ state: any PanelContext) -> QueuePageRequest? {
        guard localOrder(order) == nil else { return nil }
        var request = state.pageRequest
        request.sort = Self.fields[order.key]
        request.descending = order.isDescending
        request.page = 1
        return request
    }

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
        Filter<QueueInfo>(unchecked: fitsPage ? "" : state.list.filter).apply(to: &request)
        return request
    }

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
        // A list built from counts is treated as filtered too, because it may lack a queue that was declared in the
        // last few seconds.
        !monitor.listedQueues.nameFilter.isEmpty || monitor.counted != nil
    }

    func totals(_ state: any PanelContext) -> String? {
        guard let counted = state.monitor.counted, counted.filter == state.list.filter, !state.list.problemsOnly else {
            return nil
        }
        return counted.totals
    }

    func matches(_ text: String, _ monitor: MonitorState) -> String? {
        guard monitor.counted?.filter == text, let scope = monitor.queues.value?.scope else { return nil }
        return "\(scope.filtered.grouped) of \(scope.total.grouped) match"
    }

    func objects(named name: String, _ monitor: MonitorState) -> [ObjectRef]? {
        guard let entries = monitor.counted?.counts.entries, !entries.isEmpty else { return nil }
        return entries.filter { $0.id.name.exact == name.exact }.map(\.id).sorted().map(ObjectRef.queue)
    }

    func summary(_ scope: ListScope, _ state: any PanelContext) -> [(String, ThemeRole)] {
        guard let page = state.monitor.queues.value else { return [] }
        var parts = countParts(page, scope, state) + sortWarnings(page, scope, state)
        if state[QueuesPanel.self].isFolded { parts.append(("folded", .badge)) }
        parts += filterParts(scope, state)
        parts += state.monitor.counted?.summary(state) ?? []
        if state.monitor.wantedQueues != state.monitor.listedQueues, state.monitor.queues.error == nil {
            parts.append(("loading …", .dim))
        }
        return parts
    }

    /// The number of queues, or the range and the page number if they do not fit on one page.
    private func countParts(_ page: Page<QueueInfo>, _ scope: ListScope, _ state: any PanelContext) -> [(
        String, ThemeRole
    )] {
        if scope.isWhole {
            // A filter that is applied here leaves fewer queues than the broker has returned.
            let count = filtersLocally(state) ? state.list.rows.count : scope.filtered
            return [(state.list.panel.count(count, of: scope.total), .title)]
        }
        let firstRow = (page.page - 1) * page.pageSize + 1
        let range = "\(firstRow.grouped)–\((firstRow + scope.loaded - 1).grouped)"
        return [
            ("\(range) of \(scope.filtered.grouped) queues", .title), ("page \(page.page)/\(page.pageCount)", .dim),
        ]
    }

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
        var parts: [(String, ThemeRole)] = [(filter.isEmpty ? "filter \(list.filter)" : filter.words, .badge)]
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

    /// Sets the part of the filter that the broker can apply itself.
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
    case netRate = "net"
    case outlook

    /// Its name in the sort menu.
    fileprivate var title: String {
        switch self {
        case .trend: "trend"
        case .netRate: "net rate"
        case .outlook: "outlook"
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
