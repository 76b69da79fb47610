/// The scroll position of a list. The visible rows start at `top` and always include the selected row.
package struct RowWindow: Hashable, Sendable {
    /// The first row on the screen.
    package private(set) var top = 0
    /// Whether the selected row keeps its line on the screen while others move around it.
    package var keepsRowInPlace = false
    /// The line of the window that shows the selected row, counted from ``top``; nil until the next scroll.
    private var selectedLine: Int?

    package init() {}

    /// Forgets the line of the selected row, because the user has moved the selection.
    package mutating func forgetSelectedLine() { selectedLine = nil }

    /// Scrolls a list of `count` rows so that the row at `cursor` is among the `height` visible ones. With
    /// ``keepsRowInPlace``, that row also stays on the same line, as far as the ends of the list allow.
    package mutating func scroll(toCursor cursor: Int, count: Int, height: Int) {
        if keepsRowInPlace, let selectedLine {
            top = max(0, min(cursor - selectedLine, count - height))
        }
        top = Self.top(previous: top, selected: cursor, visible: height, count: count)
        let isLinePinned = keepsRowInPlace && selectedLine != nil
        if !isLinePinned { selectedLine = cursor - top }
    }

    /// The first row that would be visible at the given height. This does not change the window.
    package func top(cursor: Int, count: Int, height: Int) -> Int {
        Self.top(previous: top, selected: cursor, visible: height, count: count)
    }

    /// The first visible row of a list of `count` rows, of which `visible` fit. The list scrolls as little as possible
    /// to keep the selected row in view.
    package static func top(previous: Int, selected: Int?, visible: Int, count: Int) -> Int {
        let visible = max(visible, 1)
        let top = max(0, min(previous, count - visible))
        guard let selected, selected >= 0, selected < count else { return top }
        let topWithSelectionAtBottom = selected - visible + 1
        return max(min(top, selected), topWithSelectionAtBottom)
    }
}
