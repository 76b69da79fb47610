import WarrenConsoleKit

/// The selected line of a detail. When lines move, the selection stays on the line that has the same link.
package struct DetailCursor: Sendable {
    /// The index of the first visible line.
    package private(set) var top = 0
    /// The index of the selected line.
    package private(set) var line: Int
    /// The link of the selected line, once the user has chosen the line.
    package private(set) var link: ObjectDetail.Link?

    /// Creates a cursor on `line`, which should be the first line that can have a link.
    package init(line: Int = 0) { self.line = line }

    /// The link that actions apply to: the one that the user has chosen, or else that of the line under the cursor.
    package func target(in lines: [ObjectDetail.Line]) -> ObjectDetail.Link? {
        link ?? (lines.indices.contains(line) ? lines[line].link : nil)
    }

    /// Moves the selection by `step` lines, stopping at the first or the last line. Only a line with a link is
    /// highlighted, so a single step goes to the next such line on the screen, or scrolls if there is none.
    package mutating func move(by step: Int, in lines: [ObjectDetail.Line], height: Int) {
        var targetLine = line &+ step
        if abs(step) == 1 {
            let firstVisible = top(height: height, count: lines.count)
            let visibleLines = firstVisible..<min(firstVisible + height, lines.count)
            while visibleLines.contains(targetLine), lines[targetLine].link == nil {
                targetLine += step
            }
            // Stay on a selected link if there are no more links in this direction and nothing to scroll to.
            let isOnLink = lines.indices.contains(line) && lines[line].link != nil
            if isOnLink, !lines.indices.contains(targetLine) { return }
        }
        select(line: targetLine, in: lines, height: height)
    }

    /// Selects the first line of the next section (`step` is 1) or the previous one (-1), wrapping around at the ends.
    package mutating func moveToSection(by step: Int, in lines: [ObjectDetail.Line], height: Int) {
        let headingLines = lines.indices.filter { if case .head = lines[$0] { true } else { false } }
        guard !headingLines.isEmpty else { return }
        // The current section is the one with the last heading at or above the selected line.
        let nextSection: Int
        if let currentSection = headingLines.lastIndex(where: { $0 <= line }) {
            nextSection = (currentSection + step + headingLines.count) % headingLines.count
        } else {
            nextSection = step > 0 ? 0 : headingLines.count - 1
        }
        let headingLine = headingLines[nextSection]
        select(line: min(headingLine + 1, lines.count - 1), in: lines, height: height)
        // Scroll the section to the top of the screen, if enough lines follow it.
        top = min(headingLine, max(0, lines.count - height))
    }

    /// Selects the existing line that is nearest to `wanted`, remembers its link, and scrolls it into view.
    private mutating func select(line wanted: Int, in lines: [ObjectDetail.Line], height: Int) {
        line = max(0, min(wanted, lines.count - 1))
        link = lines.indices.contains(line) ? lines[line].link : nil
        top = RowWindow.top(previous: top, selected: line, visible: height, count: lines.count)
    }

    /// Moves the selection to the line that now has the selected link. Several lines may have the same link, such as
    /// the settings of one policy, so the nearest is chosen. If no line has the link, ``link`` is cleared.
    package mutating func followLink(in lines: [ObjectDetail.Line]) {
        guard let link else { return }
        let linesWithLink = lines.indices.filter { lines[$0].link == link }
        let nearestLine = linesWithLink.min { abs($0 - line) < abs($1 - line) }
        if let nearestLine { line = nearestLine } else { self.link = nil }
    }

    /// The first line to show in a window of `height` lines, so that the selected one is visible.
    package func top(height: Int, count: Int) -> Int {
        RowWindow.top(previous: top, selected: line, visible: height, count: count)
    }
}
