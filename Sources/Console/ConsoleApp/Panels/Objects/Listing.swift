import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

/// The objects that a panel lists: where they are, and how they become rows. It hides their type from the list view.
final class Listing: Sendable {
    /// What one of them is called: "queue".
    let noun: String
    /// What several of them are called, if that is not the name of the panel.
    let plural: String?
    /// The columns that are shown, from the left.
    let columns: [Column<ObjectRow>]
    /// Sorts and filters the objects.
    let arranger: any ListArranger
    /// What the list can be sorted by.
    let sortKeys: [SortKey]
    /// The order that the list begins with.
    let firstOrder: ListOrder
    /// The action that creates an object, which an empty list suggests; nil for none.
    let creating: Action?
    /// How to create an object if no action does, for an empty list; nil for no hint.
    let emptyHint: String?
    /// The explanation of the selected row.
    let words: @Sendable (ConsoleState) -> RowDescription?
    /// The rows of the loaded objects.
    let rows: @Sendable (ConsoleState) -> [ObjectRow]
    /// The rows that pass a filter, and the error in the filter. A filter with an error hides no row.
    let passing: @Sendable ([ObjectRow], _ filter: String) -> (rows: [ObjectRow], error: String?)
    /// The forms of the filter, for the help.
    let filterHelp: [(form: String, meaning: String)]
    /// How much of the list is loaded; nil if nothing is.
    let scope: @Sendable (ConsoleState) -> ListScope?
    let freshness: @Sendable (ConsoleState) -> Freshness
    /// Why the list is missing; nil if it is loaded.
    let refusal: @Sendable (ConsoleState) -> EndpointError?
    /// Adds the objects to a snapshot in JSON, under a name.
    let write: @Sendable (ConsoleState, _ name: String, inout SnapshotDocument) -> Void

    /// The loaded objects, which commands can name: `:purge orders.eu`.
    let objects: @Sendable (ConsoleState) -> [ObjectRef]
    /// An object that a command names and that is not loaded; nil if all objects are always loaded. Its vhost is
    /// ignored if such objects belong to none.
    let unlisted: @Sendable (ObjectID) -> ObjectRef?

    /// The totals of the rows, for the line above them; empty if there are none.
    let totals: @Sendable ([ObjectRow]) -> String
    /// Makes the table to export from the rows; nil to export the values of the columns.
    let export: (@Sendable ([ObjectRow]) -> TableExport)?

    /// Draws the rows in place of ``ObjectListView/drawTable(_:_:in:offset:selected:_:)``; nil for a plain table.
    let drawTable: DrawTable?
    typealias DrawTable =
        @Sendable (ObjectList, ConsoleState, Rect, _ offset: Int, _ selected: Int?, inout Canvas) -> Void

    /// Brings a row up to date just before it is drawn, if its cells depend on the time or on other rows.
    let refresh: @Sendable (inout ObjectRow, ConsoleState) -> Void

    init<Item: Sendable & Encodable, Shown: Sendable>(
        _ noun: String, _ columns: [Column<Shown>], plural: String? = nil, firstOrder: ListOrder = ListOrder(key: 0),
        drawTable: DrawTable? = nil, arranger: any ListArranger = LocalArranger(),
        creating: Action? = nil, emptyHint: String? = nil,
        items: @escaping @Sendable (ConsoleState) -> Sample<Page<Item>>,
        ref: @escaping @Sendable (Item) -> ObjectRef,
        objects: (@Sendable (ConsoleState) -> [ObjectRef])? = nil,
        unlisted: @escaping @Sendable (ObjectID) -> ObjectRef?,
        totals: @escaping @Sendable ([ObjectRow]) -> String = { _ in "" },
        export: (@Sendable ([ObjectRow]) -> TableExport)? = nil,
        words: @escaping @Sendable (ConsoleState) -> RowDescription? = { state in
            state.list.selectedRow.map { RowDescription(text: $0.words, role: $0.role) }
        },
        refresh: @escaping @Sendable (inout ObjectRow, ConsoleState) -> Void = { _, _ in },
        rows: @escaping @Sendable ([Item], ConsoleState) -> [Row<Shown>]
    ) {
        (self.noun, self.plural, self.firstOrder, self.drawTable) = (noun, plural, firstOrder, drawTable)
        let columns = columns.map(\.erased)
        self.columns = columns.filter(\.isShown)
        self.arranger = arranger
        sortKeys = arranger.sortKeys(self.columns)

        self.creating = creating
        self.emptyHint = emptyHint
        self.words = words
        self.refresh = refresh
        // Where the broker filters too, it knows only the names.
        let searchesColumns = !arranger.sendsFilter
        self.rows = { state in
            // The queues have their words already, and only the selected one needs them.
            rows(items(state).value?.items ?? [], state).map {
                ($0.words.isEmpty ? $0 : $0.explained(by: state.problems[$0.ref])).erased
            }
        }
        passing = { all, text in
            do {
                return (try Filter(text, columns: columns, searchesColumns: searchesColumns).passing(all), nil)
            } catch {
                return (all, "\(error)")
            }
        }
        filterHelp = Filter.help(columns: columns, searchesColumns: searchesColumns)
        scope = { items($0).value?.scope }
        freshness = { Freshness(items($0)) }
        refusal = { items($0).refusal }
        write = { state, name, document in document.add(name, page: items(state).value) }
        self.objects = objects ?? { (items($0).value?.items ?? []).map(ref) }
        self.unlisted = unlisted
        self.totals = totals
        self.export = export
    }
}

extension TableExport {
    /// The rows of a list.
    init(_ list: ObjectList) {
        let listing = list.panel.listing
        self =
            listing?.export?(list.rows)
            ?? Self(name: list.panel.name, columns: listing?.columns ?? [], items: list.rows)
    }
}

/// The age and state of a sample, without its value.
struct Freshness: Sendable {
    var sampledAt: Duration?
    var isStale: Bool
    var error: EndpointError?
    var interval: Duration
    /// Whether the user has stopped the panel.
    var isFrozen = false

    init<Value>(_ sample: Sample<Value>) {
        sampledAt = sample.sampledAt
        isStale = sample.isStale
        error = sample.error
        interval = sample.interval
    }
}

extension Sample {
    /// Why there is no answer; nil if there is one.
    var refusal: EndpointError? { value == nil ? error : nil }

    /// A list that the broker sends whole, as its only page.
    func page<Item: Sendable>() -> Sample<Page<Item>> where Value == [Item] {
        map { Page(whole: $0) }
    }
}

extension MonitorState {
    /// Whether names are shown with their vhost: all vhosts are listed, and there are several.
    var showsVhost: Bool { listedQueues.vhost == nil && (vhosts.value?.count ?? 1) > 1 }
}
