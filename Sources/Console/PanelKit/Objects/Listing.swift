package import WarrenConsoleKit
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenTerminal

/// Describes the objects that a panel lists: where they come from, and how they become rows. It erases their type, so
/// that one list view can draw any of them.
package final class Listing: Sendable {
    /// The columns that are shown, from the left.
    package let columns: [Column<ObjectRow>]
    package let arranger: any ListArranger
    package let sortKeys: [SortKey]
    /// The sort order of the list until the user chooses another.
    package let firstOrder: ListOrder
    /// The action that creates an object, which an empty list suggests; nil for none.
    package let creating: Action?
    /// The action that lists the rows that are ``Row/isFoldable``; nil if the list has no such rows.
    package let unfolding: Action?
    /// A hint that an empty list shows on how to create an object, for a panel that has no action to do so.
    package let emptyHint: String?
    /// The explanation of the selected row.
    package let words: @Sendable (any PanelContext) -> RowDescription?
    /// The rows of the loaded objects.
    package let rows: @Sendable (any PanelContext) -> [ObjectRow]
    /// Returns the rows that pass a filter, and the number of those that lack a figure for it. If the filter is
    /// invalid, returns all rows and the error.
    let passing: @Sendable ([ObjectRow], _ filter: String) -> (rows: [ObjectRow], undecided: Int, error: String?)
    package let filterHelp: [(form: String, meaning: String)]
    /// How much of the list is loaded; nil if nothing is.
    package let scope: @Sendable (any PanelContext) -> ListScope?
    package let freshness: @Sendable (any PanelContext) -> Freshness
    /// Why the list is missing; nil if it is loaded.
    package let refusal: @Sendable (any PanelContext) -> EndpointError?
    /// Adds the objects to a snapshot in JSON, under a name.
    package let write: @Sendable (any PanelContext, _ name: String, inout SnapshotDocument) -> Void

    /// The loaded objects, which commands can name: `:purge orders.eu`.
    package let objects: @Sendable (any PanelContext) -> [ObjectRef]
    /// Makes a reference for an object that a command names but that is not loaded. Returns nil if this list is always
    /// complete. The vhost of the ID is ignored for objects that do not belong to a vhost.
    package let unlisted: @Sendable (ObjectID) -> ObjectRef?

    /// The totals of the rows, for the line above them; empty if there are none.
    package let totals: @Sendable ([ObjectRow]) -> String
    /// Makes the table to export from the rows; nil to export the values of the columns.
    package let export: (@Sendable ([ObjectRow]) -> TableExport)?

    /// Draws the rows in place of ``ObjectListView/drawTable(_:_:in:offset:selected:_:)``; nil for a plain table.
    package let drawTable: DrawTable?
    package typealias DrawTable =
        @Sendable (ObjectList, any PanelContext, Rect, _ offset: Int, _ selected: Int?, inout Canvas) -> Void

    /// Brings a row up to date just before it is drawn, if its cells depend on the time or on other rows.
    package let refresh: @Sendable (inout ObjectRow, any PanelContext) -> Void

    /// Creates a listing of objects of type `Item`. `items` reads them from the monitor, `ref` identifies one, and
    /// `rows` turns them into rows of type `Shown`, which is what the columns read. The other parameters set the
    /// properties of the same names.
    package init<Item: Sendable & Encodable, Shown: Sendable>(
        _ columns: [Column<Shown>], firstOrder: ListOrder = ListOrder(key: 0),
        drawTable: DrawTable? = nil, arranger: any ListArranger = LocalArranger(),
        creating: Action? = nil, unfolding: Action? = nil, emptyHint: String? = nil,
        items: @escaping @Sendable (any PanelContext) -> Sample<Page<Item>>,
        ref: @escaping @Sendable (Item) -> ObjectRef,
        objects: (@Sendable (any PanelContext) -> [ObjectRef])? = nil,
        unlisted: @escaping @Sendable (ObjectID) -> ObjectRef?,
        totals: @escaping @Sendable ([ObjectRow]) -> String = { _ in "" },
        export: (@Sendable ([ObjectRow]) -> TableExport)? = nil,
        words: @escaping @Sendable (any PanelContext) -> RowDescription? = { state in
            state.list.selectedRow.map { RowDescription(text: $0.words, role: $0.role) }
        },
        refresh: @escaping @Sendable (inout ObjectRow, any PanelContext) -> Void = { _, _ in },
        rows: @escaping @Sendable ([Item], any PanelContext) -> [Row<Shown>]
    ) {
        self.firstOrder = firstOrder
        self.drawTable = drawTable
        // A list that has the vhost only as a filter field gets the standard vhost column.
        let needsVhostColumn = columns.contains { $0.field?.name == "vhost" && !$0.isShown }
        let columns = columns.map(\.erased) + (needsVhostColumn ? [.vhost] : [])
        // The filter below also uses the columns that are not shown.
        self.columns = columns.filter(\.isShown)
        self.arranger = arranger
        sortKeys = arranger.sortKeys(self.columns)

        self.creating = creating
        self.unfolding = unfolding
        self.emptyHint = emptyHint
        self.words = words
        self.refresh = refresh
        // The broker can search only names, so a list that sends its filter does not search other columns either.
        let searchesColumns = !arranger.sendsFilter
        self.rows = { state in
            // Add each object's problems to its description. Queue rows have no description yet and are left alone,
            // because only the selected queue is described.
            rows(items(state).value?.items ?? [], state).map { row in
                row.words.isEmpty ? row.erased : row.explained(by: state.problems[row.ref]).erased
            }
        }
        passing = { all, text in
            do {
                let filter = try Filter(text, columns: columns, searchesColumns: searchesColumns)
                return (try filter.passing(all), try filter.undecidedCount(in: all), nil)
            } catch let error as FilterError {
                // The text is still being typed, and cannot be applied.
                return (all, 0, "\(error)")
            } catch {
                return ([], 0, "\(error)")
            }
        }
        filterHelp = Filter.help(columns: columns, searchesColumns: searchesColumns)
        scope = { items($0).value?.scope }
        freshness = { Freshness(items($0)) }
        refusal = { items($0).refusal }
        write = { state, name, document in document.add(name, page: items(state).value) }
        self.objects = objects ?? { state in (items(state).value?.items ?? []).map(ref) }
        self.unlisted = unlisted
        self.totals = totals
        self.export = export
    }
}

extension TableExport {
    /// Creates an export of the rows that a list shows.
    package init(_ list: ObjectList) {
        if let customExport = list.listing?.export {
            self = customExport(list.rows)
        } else {
            self = Self(name: list.panel.name, columns: list.listing?.columns ?? [], items: list.rows)
        }
    }
}

/// The age and state of a sample, without its value.
package struct Freshness: Sendable {
    package var sampledAt: Duration?
    package var isStale: Bool
    package var error: EndpointError?
    package var interval: Duration
    /// Whether the data is deliberately not being refreshed.
    package var isFrozen = false

    package init<Value>(_ sample: Sample<Value>) {
        sampledAt = sample.sampledAt
        isStale = sample.isStale
        error = sample.error
        interval = sample.interval
    }
}

extension Sample {
    /// The error that explains why the sample has no value; nil if it has a value.
    package var refusal: EndpointError? { value == nil ? error : nil }

    /// Presents a list that the broker does not paginate as one page that holds all its items.
    package func page<Item: Sendable>() -> Sample<Page<Item>> where Value == [Item] {
        map { Page(whole: $0) }
    }
}

extension MonitorState {
    /// Whether each name needs its vhost beside it, because the user has not chosen a vhost and the broker has several.
    package var showsVhost: Bool { listedQueues.vhost == nil && (vhosts.value?.count ?? 1) > 1 }
}

extension Sample {
    /// The text to show while the sample has no value, which is its error or "Loading …"; nil once it has a value.
    package var placeholderText: String? {
        guard value == nil else { return nil }
        return error?.message ?? "Loading …"
    }
}
