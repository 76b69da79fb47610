import Terminal

/// The rows of a list that are on the screen: from `top` on, with the selected one among them.
struct RowWindow: Hashable, Sendable {
    /// The first row on the screen.
    private(set) var top = 0
    /// Whether the selected row keeps its line on the screen while others move around it.
    var keepsRowInPlace = false
    /// The line of the screen that shows the selected row.
    private var line: Int?

    /// Forgets the line of the selected row, because the user has moved the selection.
    mutating func release() { line = nil }

    /// Brings the selected row into the window.
    mutating func settle(cursor: Int, count: Int, height: Int) {
        if keepsRowInPlace, let line {
            top = max(0, min(cursor - line, count - height))
        }
        top = Table.offset(previous: top, selected: cursor, visible: height, count: count)
        if !keepsRowInPlace || line == nil { line = cursor - top }
    }

    /// The first row to show in a window of another height.
    func top(cursor: Int, count: Int, height: Int) -> Int {
        Table.offset(previous: top, selected: cursor, visible: height, count: count)
    }
}
