import WarrenBasics
import WarrenChanges
package import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
package import WarrenTerminal

/// Draws the list of a panel, or the object that is open in it. Touches only the rows on the screen.
package enum ObjectListView {
    /// Draws the open object if there is one, and otherwise the list with a preview of the selected row below it.
    package static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        guard let panel = state.list.type else { return }
        if let ref = state.list.opened { return panel.drawDetail(ref, state, &canvas) }
        let listing = panel.listing
        let layout = state.listLayout
        let list = state.list
        drawBorder(listing, state, in: layout.box, &canvas)
        let drawRows = listing.drawTable ?? drawTable
        let showsSelection = !list.rows.isEmpty && !state.isSnapshot
        let selectedRow = showsSelection ? list.cursor : nil
        drawRows(list, state, layout.table, list.top(height: layout.rowCount), selectedRow, &canvas)
        if list.rows.isEmpty {
            let areaBelowHeadings = TitledBox.inside(layout.box).below(1)
            drawEmpty(listing, state, in: areaBelowHeadings, &canvas)
        }
        guard let area = layout.preview, let row = list.selectedRow else { return }
        let unlimitedWidth = Int.max
        let name = listing.columns.first(where: \.isName)?.text(row, unlimitedWidth) ?? row.ref.name
        let hasRoomForDetail = area.rows > Preview.sentenceRows
        let preview = hasRoomForDetail ? panel.preview(row.ref, state) : Preview()
        preview.draw(row.ref, name, words: explanation(listing, state), state, in: area, &canvas)
    }

    // MARK: Border

    /// Draws the border with how much is listed and the totals, or with the filter that is being typed.
    private static func drawBorder(_ listing: Listing, _ state: any PanelContext, in box: Rect, _ canvas: inout Canvas)
    {
        let list = state.list
        let scope = listing.scope(state)
        // Once the list has loaded, its counts take the place of the plain title. So does a filter that is being typed.
        let showsPlainTitle = scope == nil && state.typedFilter == nil
        let title = showsPlainTitle ? list.panel.plural : ""
        TitledBox(title, isFocused: true).drawBorder(in: box, &canvas)
        if let field = state.typedFilter { return drawFilter(field, listing, state, in: box, &canvas) }
        guard let scope else { return }
        drawTitleParts(titleParts(listing, scope, state), inBorderOf: box, &canvas)
        guard !list.totals.isEmpty else { return }
        let totalsOfLoadedRows = scope.isWhole ? list.totals : "this page: " + list.totals
        let totals = listing.arranger.totals(state) ?? totalsOfLoadedRows
        canvas.putInCorner([totals], .text, of: box)
    }

    /// The parts of the list's title: how many objects are listed and marked, and what hides the others.
    private static func titleParts(_ listing: Listing, _ scope: ListScope, _ state: any PanelContext) -> [(
        String, ThemeRole
    )] {
        let list = state.list
        var parts = listing.arranger.summary(scope, state)
        if let error = filterError(list.filter, state) { parts = [("filter failed: \(error)", .critical)] }
        if list.foldedCount > 0, let action = listing.unfolding {
            parts.append(("\(state.keyName(of: action)) shows the \(action.label)", .dim))
        }
        if list.undecidedCount > 0 { parts.append(("\(list.undecidedCount.grouped) unknown", .warning)) }
        if list.window.keepsRowInPlace { parts.append(("row kept in place", .dim)) }
        if !list.marks.isEmpty { parts.append(("\(list.marks.count) marked", .badge)) }
        if list.problemsOnly { parts.append((scope.isWhole ? "only problems" : "only problems on this page", .badge)) }
        if !list.rows.isEmpty, let hidden = state.monitor.hidden(from: list.panel) { parts.append((hidden, .warning)) }
        return parts
    }

    /// Writes the parts into the upper border. Those that do not fit move to the lower border.
    private static func drawTitleParts(_ parts: [(String, ThemeRole)], inBorderOf box: Rect, _ canvas: inout Canvas) {
        // A corner and a dash take two columns on each side, and each part has a space on each side.
        var widthLeft = box.columns - 4
        var fittingCount = 0
        for (text, _) in parts {
            widthLeft -= TextWidth.of(text) + 2
            guard widthLeft >= 0 else { break }
            fittingCount += 1
        }
        // The first part stays in the upper border even if it is too wide.
        let upperCount = max(1, fittingCount)
        canvas.putInBorder(Array(parts.prefix(upperCount)), column: 2, row: box.row, of: box)
        canvas.putInBorder(Array(parts.dropFirst(upperCount)), column: 2, row: box.endRow - 1, of: box)
    }

    /// The error from applying a filter to the loaded rows. For queues, the monitor also applies the filter to those
    /// that are not loaded, so its error is the fallback.
    private static func filterError(_ text: String, _ state: any PanelContext) -> String? {
        if let error = state.list.filterError { return error }
        // The monitor's result may still be that of an earlier filter.
        guard state.panel == .queues, let allQueues = state.monitor.counted, allQueues.filter == text else {
            return nil
        }
        return allQueues.filterError
    }

    /// Draws the filter that is being typed into the upper border, followed by its error or its number of matches.
    private static func drawFilter(
        _ field: TextField, _ listing: Listing, _ state: any PanelContext, in box: Rect, _ canvas: inout Canvas
    ) {
        let slashColumn = 2
        let fieldColumn = slashColumn + 1
        let maxWidth = 40
        // The field ends one column before the middle at the latest, which leaves room for the text after it.
        let width = min(maxWidth, box.columns / 2 - fieldColumn - 1)
        canvas.put("/", .key, column: slashColumn, row: box.row)
        canvas.put(field: field, column: fieldColumn, row: box.row, width: width)
        let loadedCount = listing.scope(state)?.loaded ?? 0
        let matches =
            listing.arranger.matches(field.text, state.monitor)
            ?? "\(state.list.rows.count.grouped) of \(loadedCount.grouped) loaded rows match"
        let error = filterError(field.text, state)
        canvas.putInBorder(
            [(error ?? matches, error == nil ? .dim : .critical)], column: fieldColumn + width, row: box.row, of: box)
    }

    // MARK: Table

    /// Draws the column headings and as many rows as fit, starting at row `offset`. `selected` is an index into all
    /// rows.
    package static func drawTable(
        _ list: ObjectList, _ state: any PanelContext, in area: Rect, offset: Int, selected: Int?,
        _ canvas: inout Canvas
    ) {
        let rows = list.rows.dropFirst(offset).lazy.map { row in
            var row = row
            list.listing?.refresh(&row, state)
            return row
        }
        state.table(of: list).draw(
            rows, in: area, selected: selected.map { $0 - offset }, isOld: state.showsOldFigures,
            isMarked: { list.marks.contains($0.ref) }, &canvas)
    }

    /// Draws the error that kept the list from loading, or else says why the list is empty.
    private static func drawEmpty(_ listing: Listing, _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas)
    {
        if let error = loadError(listing, state) {
            return RowDescription(text: error.message, role: .critical).draw(in: area, &canvas)
        }
        let reason = RowDescription(text: emptyText(listing, state), role: .dim)
        reason.draw(in: area, &canvas)
        let areaBelow = area.below(reason.lines(width: area.columns, limit: area.rows).count)
        explanation(listing, state)?.draw(in: areaBelow, &canvas)
    }

    /// Why the list has no rows: it is still loading, a filter hides them, or there are no objects.
    private static func emptyText(_ listing: Listing, _ state: any PanelContext) -> String {
        guard listing.scope(state) != nil else {
            // If the endpoint has a problem, `drawEmpty` shows that instead.
            return state.problem == nil ? "Loading from \(state.monitor.endpoint) …" : ""
        }
        if let error = state.list.filterError { return "The filter failed: \(error)." }
        if let note = state.list.undecidedNote { return note.capitalizedFirst + "." }
        let filter = state.typedFilter?.text ?? state.list.filter
        func takes(_ value: String) -> Bool { listing.passing([], "\(filter)=\(value)").error == nil }
        let namesFlag = takes("true") && !takes("text")
        if namesFlag { return "Nothing has '\(filter)' in its name. For the field, type \(filter)=true." }
        let hasAppliedFilter = !state.list.filter.isEmpty || state.list.problemsOnly
        if hasAppliedFilter {
            return "No \(state.panel.noun ?? "") matches the filter. \(state.keyName(of: .back)) clears it."
        }
        if let field = state.typedFilter, !field.text.isEmpty {
            let coversUnloadedObjects = listing.arranger.matches(field.text, state.monitor) != nil
            if coversUnloadedObjects { return "No \(state.panel.noun ?? "") matches." }
            return "No loaded \(state.panel.noun ?? "") matches."
                + (listing.arranger.sendsFilter ? " Press Enter to search the broker." : "")
        }
        let text = state.monitor.emptyText(state.panel)
        if let hint = listing.emptyHint { return "\(text) \(hint)" }
        guard let creating = listing.creating, !state.writeGuard.isReadOnly else { return text }
        return "\(text) \(state.keyName(of: creating)) declares one."
    }

    /// The error to show in place of an empty list: any error if the list has never loaded, and later only a refusal by
    /// the broker.
    private static func loadError(_ listing: Listing, _ state: any PanelContext) -> EndpointError? {
        let freshness = listing.freshness(state)
        guard state.list.rows.isEmpty, let error = freshness.error else { return nil }
        let hasNeverLoaded = freshness.sampledAt == nil
        return hasNeverLoaded || error.isRefusal ? error : nil
    }

    /// The problem of the endpoint if it has one, and otherwise the explanation of the selected row.
    private static func explanation(_ listing: Listing, _ state: any PanelContext) -> RowDescription? {
        if let problem = state.problem ?? listing.freshness(state).error?.message {
            return RowDescription(text: problem, role: .critical)
        }
        return listing.words(state)
    }
}
