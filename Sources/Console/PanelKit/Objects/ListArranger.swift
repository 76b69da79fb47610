package import WarrenConsoleKit
package import WarrenManagementModel
package import WarrenMonitor

/// Something by which a list can be sorted.
package struct SortKey: Hashable, Sendable {
    /// Identifies it in the user's saved preferences. Unlike the title, it must never change.
    package let id: String
    /// Its name in the sort menu.
    package let title: String
    /// The column that shows it; nil if none does.
    package let column: Int?

    package init(id: String, title: String, column: Int?) {
        self.id = id
        self.title = title
        self.column = column
    }
}

package struct ListOrder: Hashable, Sendable {
    /// An index of ``Listing/sortKeys``.
    package var key: Int
    package var isDescending: Bool

    package init(key: Int, isDescending: Bool = false) {
        self.key = key
        self.isDescending = isDescending
    }
}

/// Sorts and filters a list. ``LocalArranger`` does it in the console; ``QueuePager`` asks the broker for pages.
package protocol ListArranger: Sendable {
    /// Whether the filter is sent to the broker, so that it also applies to objects that are not loaded.
    var sendsFilter: Bool { get }

    func sortKeys(_ columns: [Column<ObjectRow>]) -> [SortKey]

    /// The sort order that the user has chosen for the open list. The rows may not be in that order yet, if the broker
    /// sorts them.
    func wantedOrder(_ state: any PanelContext) -> ListOrder?

    /// The page to request after the user has chosen a new order; nil if no request is needed.
    func request(orderedBy order: ListOrder, _ state: any PanelContext) -> QueuePageRequest?
    /// The page to request after the user has changed the filter; nil if no request is needed.
    func requestAfterFilter(_ state: any PanelContext) -> QueuePageRequest?
    /// The request for the next page if `step` is positive, or else the previous one; nil if there is no such page.
    func request(turning step: Int, _ state: any PanelContext) -> QueuePageRequest?

    /// Merges the rows that belong to another row into it, except for those in use. It is not asked while a list is
    /// filtered or printed.
    func merging(_ rows: [ObjectRow], except inUse: Set<ObjectRef>, _ state: any PanelContext) -> [ObjectRow]

    /// Sorts newly loaded rows by `order`. If the rows arrive already sorted, sets `order` to match them instead.
    func arrange(_ rows: inout [ObjectRow], _ order: inout ListOrder?, _ listing: Listing, _ monitor: MonitorState)

    /// Whether the broker has left out objects because of a filter.
    func isFiltered(_ monitor: MonitorState) -> Bool

    /// The parts of the list's title. They say how many objects are listed, and which filter applies.
    func summary(_ scope: ListScope, _ state: any PanelContext) -> [(String, ThemeRole)]

    /// The totals of all objects that pass the filter, including those that are not loaded; nil if they are not known.
    func totals(_ state: any PanelContext) -> String?

    /// Text that says how many objects match the filter being typed; nil if only the loaded objects can be counted.
    func matches(_ text: String, _ monitor: MonitorState) -> String?

    /// All objects with this name, including those that are not loaded; nil if only the loaded objects are known.
    func objects(named name: String, _ monitor: MonitorState) -> [ObjectRef]?
}

/// Defaults for a list that is not paged and knows only its loaded objects.
extension ListArranger {
    package func request(orderedBy order: ListOrder, _ state: any PanelContext) -> QueuePageRequest? { nil }
    package func requestAfterFilter(_ state: any PanelContext) -> QueuePageRequest? { nil }
    package func request(turning step: Int, _ state: any PanelContext) -> QueuePageRequest? { nil }
    package func totals(_ state: any PanelContext) -> String? { nil }

    package func matches(_ text: String, _ monitor: MonitorState) -> String? { nil }

    package func objects(named name: String, _ monitor: MonitorState) -> [ObjectRef]? { nil }
}

/// Sorts and filters the loaded rows in the console.
package struct LocalArranger: ListArranger {
    package let sendsFilter = false

    package init() {}

    package func sortKeys(_ columns: [Column<ObjectRow>]) -> [SortKey] {
        columns.enumerated().map { index, column in SortKey(id: column.id, title: column.wholeTitle, column: index) }
    }

    package func wantedOrder(_ state: any PanelContext) -> ListOrder? { state.list.order }

    package func arrange(
        _ rows: inout [ObjectRow], _ order: inout ListOrder?, _ listing: Listing, _ monitor: MonitorState
    ) {
        if let order { rows = listing.columns[order.key].sorted(rows, descending: order.isDescending) }
    }

    package func isFiltered(_ monitor: MonitorState) -> Bool { false }

    package func summary(_ scope: ListScope, _ state: any PanelContext) -> [(String, ThemeRole)] {
        let list = state.list
        var parts = [(list.panel.count(list.rows.count, of: scope.total), ThemeRole.title)]
        if !scope.isWhole {
            parts.append(("sort and filter cover only the \(scope.loaded.grouped) loaded rows", .warning))
        }
        if !list.filter.isEmpty { parts.append(("filter \(list.filter)", .badge)) }
        return parts
    }
}

extension ListArranger {
    package func merging(_ rows: [ObjectRow], except inUse: Set<ObjectRef>, _ state: any PanelContext) -> [ObjectRow] {
        rows
    }
}
