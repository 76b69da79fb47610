import WarrenBasics
package import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor

/// The state of a panel's list: its rows, the selection, the marks, the filter, the sort order and the open object.
///
/// The selection is stored as an object reference rather than a row number, because rows appear, disappear and move.
package struct ObjectList: Sendable {
    package let panel: PanelID
    /// Nil for a panel that is not a list.
    package let type: (any ListPanel.Type)?
    /// All loaded objects, before the filter.
    package private(set) var loaded: [ObjectRow] = []
    /// The objects that are shown, in their order.
    package private(set) var rows: [ObjectRow] = []
    /// The totals of the rows, as text. Like ``longestCells``, they are computed only while the panel is open.
    package private(set) var totals = ""
    /// The width of the longest text in each column.
    package private(set) var longestCells: [Int] = []
    /// The error in the filter, or in the one that is being typed.
    package private(set) var filterError: String?
    /// How many objects the filter leaves out only because they lack a figure that it compares.
    package private(set) var undecidedCount = 0
    /// The selected object; nil only while there are no rows.
    package private(set) var selection: ObjectRef?
    /// The row number of the selection.
    package private(set) var cursor = 0
    /// Which rows are on the screen.
    package var window = RowWindow()
    /// How many columns are scrolled out at the left.
    package var firstColumn = 0
    package var filter = ""
    /// Whether only rows that need attention are shown.
    package var problemsOnly = false
    /// Whether the rows that are ``Row/isFoldable`` are listed.
    package var isUnfolded = false
    /// How many rows are left out because they are ``Row/isFoldable``.
    package private(set) var foldedCount = 0
    /// Whether the arranger has merged some rows into others.
    package private(set) var hasMergedRows = false
    /// The order of the rows; nil if they are in the order of the broker.
    package var order: ListOrder?
    /// The object that is open in detail, which need not be listed.
    package var opened: ObjectRef?
    /// The index of the pane that receives key presses, in the detail of the open object.
    package private(set) var pane = 0
    /// The selected line in that pane.
    package var detail = DetailCursor()
    /// The objects that are marked, among those listed.
    package private(set) var marks: Set<ObjectRef> = []
    /// The object that was marked or unmarked last, from which ``markRange()`` starts.
    private var markedFrom: ObjectRef?
    /// Whether the user has chosen a row. Until then, the first row is always selected.
    private var hasUserChosenRow = false
    /// An object that the user has just created. It is selected once it is listed, unless the user selects another
    /// first.
    package var pendingSelection: ObjectRef?
    /// Which row to select when another page arrives.
    private var landingOnNextPage = Landing.stay

    private enum Landing { case stay, first, last }

    package init(_ panel: PanelID, type: (any ListPanel.Type)?) {
        self.panel = panel
        self.type = type
        order = type?.listing.firstOrder ?? ListOrder(key: 0)
    }

    /// Says that the filter could not judge some objects; nil if it could judge all.
    package var undecidedNote: String? {
        undecidedCount == 0
            ? nil
            : "the filter cannot judge \(undecidedCount.counting(panel.noun ?? "row")), for which that figure is not known"
    }

    package var listing: Listing? { type?.listing }

    /// For each pane of a detail, the line that is selected at first.
    package var paneStarts: [Int] { type?.paneStarts ?? [0] }

    /// The object that actions apply to: the open one, or else the selected one.
    package var target: ObjectRef? { opened ?? selection }

    package var selectedRow: ObjectRow? { rows.indices.contains(cursor) ? rows[cursor] : nil }

    /// The objects that the user is working with. They keep their rows, so that a key cannot hit another object.
    private var refsInUse: Set<ObjectRef> {
        marks.union([hasUserChosenRow ? selection : nil, pendingSelection, opened].compactMap { $0 })
    }

    // MARK: Updates

    /// Rebuilds the rows from the monitor, filters and sorts them, and restores the selection.
    ///
    /// - Parameter preview: The filter that is being typed, if any. It applies in place of ``filter``.
    /// - Parameter frozen: Whether to keep the rows and their order and update only their values, as while a dialog is
    ///   open.
    /// - Parameter hasSameObjects: Whether only the filter has changed, so that the loaded rows can be reused.
    package mutating func update(_ state: any PanelContext, preview: String?, frozen: Bool, hasSameObjects: Bool) {
        guard let listing else { return }
        if !hasSameObjects { loaded = listing.rows(state) }
        let mayHideRows = (preview ?? filter).isEmpty && !state.isSnapshot
        let mayMergeRows = mayHideRows && !problemsOnly
        let allRows = mayMergeRows ? listing.arranger.merging(loaded, except: refsInUse, state) : loaded
        // If the monitor has dropped the list, as it does when the vhost changes, even frozen rows are cleared.
        if frozen, listing.scope(state) != nil {
            refreshRowsInPlace(from: allRows)
        } else {
            hasMergedRows = allRows.count < loaded.count
            (rows, undecidedCount, filterError) = listing.passing(allRows, preview ?? filter)
            sortRows(listing, state.monitor)
            foldRows(if: mayHideRows && !isUnfolded)
            if problemsOnly { keepOnlyProblems() }
            // Unmark the objects that are no longer listed. Otherwise an action would affect objects that the user
            // cannot see.
            if !marks.isEmpty { marks.formIntersection(rows.map(\.ref)) }
        }

        let isPanelOpen = panel == state.panel
        if isPanelOpen {
            totals = listing.totals(rows)
            longestCells = Table.longestCells(of: rows, in: listing.columns)
        }
        restoreSelection()
        if !frozen, let pendingSelection, let row = rows.firstIndex(where: { $0.ref == pendingSelection }) {
            select(row: row)
        }
    }

    /// Updates the values of the rows, without adding, removing or moving any.
    private mutating func refreshRowsInPlace(from allRows: [ObjectRow]) {
        let freshRows = Dictionary(allRows.map { ($0.ref, $0) }, uniquingKeysWith: { first, _ in first })
        rows = rows.map { freshRows[$0.ref] ?? $0 }
    }

    /// Sorts the rows. In the default order, those that are ``Row/isFoldable`` are then moved to the end.
    private mutating func sortRows(_ listing: Listing, _ monitor: MonitorState) {
        listing.arranger.arrange(&rows, &order, listing, monitor)
        let hasDefaultOrder = order == nil || order == listing.firstOrder
        if hasDefaultOrder, rows.contains(where: \.isFoldable) {
            rows = rows.filter { !$0.isFoldable } + rows.filter(\.isFoldable)
        }
    }

    /// Leaves out the foldable rows, unless there are no others. A row stays if it has a problem, or if the user is
    /// working with it.
    private mutating func foldRows(if isWanted: Bool) {
        foldedCount = 0
        guard isWanted, rows.contains(where: \.isFoldable), !rows.allSatisfy(\.isFoldable) else { return }
        let refsInUse = refsInUse
        let remainingRows = rows.filter { !$0.isFoldable || $0.isProblem || refsInUse.contains($0.ref) }
        foldedCount = rows.count - remainingRows.count
        rows = remainingRows
    }

    /// Removes the rows that need no attention. In every sort order, urgent rows come first, led by the critical ones.
    private mutating func keepOnlyProblems() {
        let urgentCriticalRows = rows.filter { $0.isUrgent && $0.role == .critical }
        let otherUrgentRows = rows.filter { $0.isUrgent && $0.role != .critical }
        let otherProblemRows = rows.filter { $0.isProblem && !$0.isUrgent }
        rows = urgentCriticalRows + otherUrgentRows + otherProblemRows
    }

    /// Finds the selected object among the new rows. If it is gone, or another page has arrived, selects another row.
    /// Until the user has chosen a row, the first one is selected.
    private mutating func restoreSelection() {
        switch landingOnNextPage {
        case .first: cursor = 0
        case .last: cursor = rows.count - 1
        case .stay:
            if !hasUserChosenRow {
                cursor = 0
            } else if let row = rows.firstIndex(where: { $0.ref == selection }) {
                cursor = row
                return
            }
        }
        landingOnNextPage = .stay
        cursor = min(max(0, cursor), max(0, rows.count - 1))
        selection = selectedRow?.ref
    }

    // MARK: Moving

    /// Moves the selection by rows, within those that are loaded.
    package mutating func move(by step: Int) { select(row: cursor + step) }

    /// Selects the row at an index, or the nearest row.
    package mutating func select(row: Int) {
        guard !rows.isEmpty else { return }
        hasUserChosenRow = true
        pendingSelection = nil
        cursor = min(max(0, row), rows.count - 1)
        selection = rows[cursor].ref
        window.forgetSelectedLine()
    }

    /// Selects the row of an object, and returns whether it is listed.
    @discardableResult
    package mutating func select(_ ref: ObjectRef) -> Bool {
        guard let row = rows.firstIndex(where: { $0.ref == ref }) else { return false }
        select(row: row)
        return true
    }

    /// Keeps the selected object selected when rows move, because the user is working with it.
    package mutating func keepSelection() {
        hasUserChosenRow = true
        pendingSelection = nil
    }

    /// Called when another page is requested. Once it arrives, its first row is selected if `step` is positive, and its
    /// last row otherwise.
    package mutating func selectEdgeOfNextPage(step: Int) { landingOnNextPage = step > 0 ? .first : .last }

    /// The first row to show in a window of `height` rows, so that the selection is visible.
    package func top(height: Int) -> Int { window.top(cursor: cursor, count: rows.count, height: height) }

    package mutating func scrollToSelection(height: Int) {
        window.scroll(toCursor: cursor, count: rows.count, height: height)
    }

    // MARK: Detail

    /// Opens the detail of an object, which need not be in the list. If it is in the list, its row is selected too.
    package mutating func open(_ ref: ObjectRef) {
        // Even if no other row is selected below, opening counts as the user's choice of a row.
        keepSelection()
        if ref != selection, let row = rows.firstIndex(where: { $0.ref == ref }) { select(row: row) }
        opened = ref
        pane = 0
        detail = DetailCursor(line: paneStarts[0])
    }

    /// Moves the focus to the next pane of the detail (`step` is 1) or the previous one (-1), wrapping around at the
    /// ends.
    package mutating func turnPane(_ step: Int) {
        pane = (pane + step + paneStarts.count) % paneStarts.count
        detail = DetailCursor(line: paneStarts[pane])
    }

    // MARK: Marks

    package mutating func toggleMark() {
        guard let selection else { return }
        keepSelection()
        if marks.contains(selection) { marks.remove(selection) } else { marks.insert(selection) }
        markedFrom = selection
    }

    /// Marks everything from the last mark to the selection.
    package mutating func markRange() {
        let anchor = markedFrom ?? selection
        guard let anchorRow = rows.firstIndex(where: { $0.ref == anchor }) else { return }
        keepSelection()
        marks.formUnion(rows[min(anchorRow, cursor)...max(anchorRow, cursor)].map(\.ref))
        markedFrom = selection
    }

    package mutating func markAll() { marks = Set(rows.map(\.ref)) }

    package mutating func invertMarks() { marks = Set(rows.map(\.ref)).subtracting(marks) }

    package mutating func clearMarks() {
        marks = []
        markedFrom = nil
    }
}
