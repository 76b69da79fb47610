import WarrenConsoleKit
import WarrenPanelKit

/// Navigation: moving the selection, opening an object, and going back.
extension ConsoleState {
    /// The lines of the open detail view, through which the navigation keys move.
    var detailLines: [ObjectDetail.Line] { openDetail?.lines ?? [] }

    /// Moves the selection in the open detail view or, if there is none, in the list.
    mutating func move(_ step: Action.Step) -> [Effect] {
        guard keyScope.isDetail else {
            return moveInList(by: step.lines(height: listLayout.rowCount))
        }
        let height = panel.list?.detailHeight(self) ?? 0
        list.detail.move(by: step.lines(height: height), in: detailLines, height: height)
        return []
    }

    /// Moves the selection by `step` rows; a negative number moves it up.
    private mutating func moveInList(by step: Int) -> [Effect] {
        let previousSelection = list.selection
        let isAtEnd = step > 0 ? list.cursor >= list.rows.count - 1 : list.cursor == 0
        // Moving past the first or last row requests the previous or next page, if there is one.
        if abs(step) == 1, isAtEnd, let request = panel.listing?.arranger.request(turning: step, self) {
            list.selectEdgeOfNextPage(step: step)
            return requestPage(request)
        }
        list.move(by: step)
        if list.selection != previousSelection { selectedAt = now }
        return []
    }

    /// Goes to the next (`step` is 1) or previous (`step` is -1) pane of a detail view. In a view with only one pane,
    /// it goes to the next or previous section instead.
    mutating func turnPane(_ step: Int) {
        if list.paneStarts.count > 1 {
            list.turnPane(step)
        } else {
            list.detail.moveToSection(by: step, in: detailLines, height: panel.list?.detailHeight(self) ?? 0)
        }
    }

    /// Scrolls the table sideways by one visible column, to the right (`step` is 1) or to the left (`step` is -1).
    mutating func scrollColumns(_ step: Int) {
        let previousColumns = tableLayout.places.map(\.index)
        let maxSteps = list.listing?.columns.count ?? 0
        // Keep scrolling until the visible columns change, because scrolling past a hidden column has no visible
        // effect.
        for _ in 0..<maxSteps where tableLayout.places.map(\.index) == previousColumns {
            // `dropped` counts the columns that had no room, and `firstColumn` those scrolled out at the left.
            let columnsBeyondEdge = step > 0 ? tableLayout.dropped : list.firstColumn
            if columnsBeyondEdge == 0 { return }
            list.firstColumn += step
        }
    }

    // MARK: Opening and going back

    /// Opens the selected object or, in a detail view, the object that the selected line links to.
    mutating func openSelected() -> [Effect] {
        guard keyScope.isDetail else { return targetObject.map { open($0) } ?? [] }
        guard let linkedObject = list.detail.target(in: detailLines)?.opens else {
            status = .note("Nothing to open on this line. Use ↑↓ to select another.")
            return []
        }
        return open(linkedObject)
    }

    /// Opens an object in the panel for its type. Going back returns to the current panel.
    mutating func open(_ ref: ObjectRef) -> [Effect] {
        self[ref.panel].open(ref)
        return ref.panel == panel ? [] : show(ref.panel, by: .intoObject)
    }

    /// Handles the "back" key by doing the first of these that applies: stop a bulk change, return to live data, close
    /// the open object, clear the marks or filters, return to the overview if the user came from there, or clear the
    /// status message. It never quits.
    mutating func back() -> [Effect] {
        if hasWaitingBulk {
            stopBulk()
        } else if leavePast() {
            // `leavePast()` has switched back to live data, so there is nothing more to do.
        } else if keyScope.isDetail {
            list.opened = nil
            if let origin = trail.origin { return show(origin, by: .back) }
        } else if !list.marks.isEmpty {
            list.clearMarks()
        } else if !list.filter.isEmpty {
            return setFilter("")
        } else if list.problemsOnly {
            list.problemsOnly = false
            updateRows()
        } else if trail.origin == .overview {
            return show(.overview, by: .back)
        } else {
            status = nil
        }
        return []
    }
}
