import Terminal

/// The places of all parts of a queue's detail, on a screen that has room for them together. Each part gets its whole
/// width, so that a large screen cuts nothing that a small one shows.
struct PaneGrid {
    /// The rows of a part on a screen of 80×24, with its title: a part gets no fewer here unless it needs fewer.
    private static let leastRows = 6
    /// Columns between two parts.
    private static let gap = 3

    /// The area of each part, with its title.
    private(set) var areas: [QueuePane: Rect] = [:]

    /// Nil if the area is too small for all parts.
    init?(_ state: ConsoleState, in area: Rect) {
        guard area.rows > Self.leastRows else { return nil }
        let bands = Self.bands(state, width: area.columns)
        var heights = bands.map { min($0.rows, Self.leastRows) }
        var spare = area.rows - heights.reduce(0, +)
        guard spare >= 0 else { return nil }
        // The remaining rows go to the bands that are cut, in turn; one more row separates a band from the next.
        for extra in [0, 1] {
            while spare > 0,
                let place = bands.indices.filter({ heights[$0] < bands[$0].rows + extra })
                    .min(by: { heights[$0] < heights[$1] })
            {
                heights[place] += 1
                spare -= 1
            }
        }
        var row = area.row
        for (band, height) in zip(bands, heights) {
            var column = area.column
            for (pane, width) in band.panes {
                areas[pane] = Rect(column: column, row: row, columns: width, rows: height)
                column += width + Self.gap
            }
            row += height
        }
    }

    /// Parts that stand side by side.
    private struct Band {
        var panes: [(pane: QueuePane, width: Int)] = []
        /// The rows of its tallest part.
        var rows = 0

        var width: Int { panes.reduce(0) { $0 + $1.width + PaneGrid.gap } }
    }

    /// The parts in their order, as many in a band as fit.
    private static func bands(_ state: ConsoleState, width: Int) -> [Band] {
        var bands: [Band] = []
        for pane in QueuePane.allCases {
            let lines = QueuePane.lines(pane, state)
            let own = min(width, lines.reduce(TextWidth.of(pane.title(state))) { max($0, ObjectDetailView.width($1)) })
            var band = bands.last.map { $0.width + own <= width } == true ? bands.removeLast() : Band()
            band.panes.append((pane, own))
            band.rows = max(band.rows, lines.count + 1)
            bands.append(band)
        }
        return bands
    }
}
