import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

/// The boxes of all parts of a queue's detail, on a screen that has room for them together. Each part gets its whole
/// width, so that a large screen cuts nothing that a small one shows.
struct PaneGrid {
    /// The rows of a part's box on a screen of 80×24. In the grid, a part gets at least this many if it needs them.
    private static let leastRows = 9

    /// The box of each part. The first band begins at row 0.
    private(set) var areas: [QueuePane: Rect] = [:]
    /// The rows of all bands.
    private(set) var rows = 0

    /// Nil if the size is too small for all parts.
    init?(_ state: any PanelContext, in size: Size) {
        guard size.rows > Self.leastRows else { return nil }
        let bands = Self.bands(state, width: size.columns)
        var heights = bands.map { min($0.rows, Self.leastRows) }
        var spare = size.rows - heights.reduce(0, +)
        guard spare >= 0 else { return nil }
        // The remaining rows go to the bands that are cut, in turn.
        while spare > 0,
            let place = bands.indices.filter({ heights[$0] < bands[$0].rows }).min(by: { heights[$0] < heights[$1] })
        {
            heights[place] += 1
            spare -= 1
        }
        for (band, height) in zip(bands, heights) {
            let spare = Rect(column: 0, row: 0, columns: size.columns - band.width, rows: 0)
            var column = 0
            for (place, (pane, own)) in band.panes.enumerated() {
                let width = own + spare.share(place, of: band.panes.count).columns
                areas[pane] = Rect(column: column, row: rows, columns: width, rows: height)
                column += width
            }
            rows += height
        }
    }

    /// Parts that stand side by side.
    private struct Band {
        var panes: [(pane: QueuePane, width: Int)] = []
        /// The rows of its tallest box.
        var rows = 0

        var width: Int { panes.reduce(0) { $0 + $1.width } }
    }

    /// The parts in their order, as many in a band as fit.
    private static func bands(_ state: any PanelContext, width: Int) -> [Band] {
        var bands: [Band] = []
        for pane in QueuePane.allCases {
            let lines = pane.detail(state).lines
            let own = min(width, 4 + lines.reduce(TextWidth.of(pane.title(state)) + 2) { max($0, $1.width) })
            var band = bands.last.map { $0.width + own <= width } == true ? bands.removeLast() : Band()
            band.panes.append((pane, own))
            band.rows = max(band.rows, lines.count + 2)
            bands.append(band)
        }
        return bands
    }
}
