import WarrenMonitor

/// Something by which a list can be sorted.
struct SortKey: Hashable, Sendable {
    /// Its name in the sort menu.
    let title: String
    /// The column that shows it; nil if none does.
    let column: Int?
}

/// The order of a list.
struct ListOrder: Hashable, Sendable {
    /// An index of ``Listing/sortKeys``.
    var key: Int
    var isDescending = false
}

/// Sorts and filters a list. ``LocalArranger`` does it in the console; ``QueuePager`` asks the broker for pages.
protocol ListArranger: Sendable {
    /// Whether the broker gets the filter, so that it also hides objects that are not loaded.
    var sendsFilter: Bool { get }

    /// What the list can be sorted by.
    func sortKeys(_ columns: [Column<ObjectRow>]) -> [SortKey]

    /// The order that the user has chosen for the open list. The rows may still have the previous one.
    func wantedOrder(_ state: ConsoleState) -> ListOrder?

    /// Changes the order of a list.
    func setOrder(_ order: ListOrder, of panel: PanelID, _ state: inout ConsoleState) -> [Effect]

    /// Sorts new rows, or updates `order` if they are sorted already.
    func arrange(_ rows: inout [ObjectRow], _ order: inout ListOrder?, _ listing: Listing, _ monitor: MonitorState)

    /// The filter of the open list has changed.
    func filterChanged(_ state: inout ConsoleState) -> [Effect]

    /// Requests the next or the previous page; nil if there is none.
    func turnPage(_ step: Int, _ state: inout ConsoleState) -> [Effect]?

    /// Whether the broker has left out objects because of a filter.
    func isFiltered(_ monitor: MonitorState) -> Bool

    /// How many objects are listed, and by which filter: the title of the list.
    func summary(_ scope: ListScope, _ state: ConsoleState) -> [(String, ThemeRole)]

    /// The totals of all objects that pass the filter, if they are known although only a page is loaded.
    func totals(_ state: ConsoleState) -> String?

    /// How many objects the filter that is being typed lets pass, if it is applied to more than those that are loaded.
    func matches(_ text: String, _ monitor: MonitorState) -> String?

    /// The objects of this name, if names are known beyond the loaded objects.
    func objects(named name: String, _ monitor: MonitorState) -> [ObjectRef]?
}

/// Most lists know only what is loaded.
extension ListArranger {
    func totals(_ state: ConsoleState) -> String? { nil }

    func matches(_ text: String, _ monitor: MonitorState) -> String? { nil }

    func objects(named name: String, _ monitor: MonitorState) -> [ObjectRef]? { nil }
}

/// Sorts and filters the loaded rows in the console.
struct LocalArranger: ListArranger {
    let sendsFilter = false

    func sortKeys(_ columns: [Column<ObjectRow>]) -> [SortKey] {
        columns.enumerated().map { SortKey(title: $0.element.wholeTitle, column: $0.offset) }
    }

    func wantedOrder(_ state: ConsoleState) -> ListOrder? { state.list.order }

    func setOrder(_ order: ListOrder, of panel: PanelID, _ state: inout ConsoleState) -> [Effect] {
        state[panel].order = order
        state.updateList(of: panel)
        return []
    }

    func arrange(_ rows: inout [ObjectRow], _ order: inout ListOrder?, _ listing: Listing, _ monitor: MonitorState) {
        if let order { rows = listing.columns[order.key].sorted(rows, descending: order.isDescending) }
    }

    func filterChanged(_ state: inout ConsoleState) -> [Effect] { [] }

    func turnPage(_ step: Int, _ state: inout ConsoleState) -> [Effect]? { nil }

    func isFiltered(_ monitor: MonitorState) -> Bool { false }

    func summary(_ scope: ListScope, _ state: ConsoleState) -> [(String, ThemeRole)] {
        let list = state.list
        var parts = [(list.panel.count(list.rows.count, of: scope.total), ThemeRole.title)]
        if !scope.isWhole {
            parts.append(("sort and filter cover only the \(Figures.exact(scope.loaded)) loaded", .warning))
        }
        if !list.filter.isEmpty { parts.append(("filter \(list.filter)", .badge)) }
        return parts
    }
}
