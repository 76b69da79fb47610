import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

/// Lays out all panes of a queue's detail at once, if the screen has room for them. Each pane gets the full width that
/// it needs, so that a large screen never truncates text that a small one shows.
struct PaneGrid {
    /// The height of a pane's box on an 80×24 screen. In the grid, a pane gets at least this many rows if it needs
    /// them.
    private static let leastRows = 9

    /// The box of each pane. Rows are counted from the top of the grid, not of the screen.
    private(set) var areas: [QueuePane: Rect] = [:]
    /// The total height of the grid.
    private(set) var rows = 0

    /// Packs the panes side by side into horizontal bands, gives each band its height, and then places the panes. Fails
    /// if `size` is too small for all of them.
    init?(_ state: any PanelContext, in size: Size) {
        guard size.rows > Self.leastRows else { return nil }
        let bands = Self.bands(state, width: size.columns)
        var heights = bands.map { min($0.rows, Self.leastRows) }
        var spareRows = size.rows - heights.reduce(0, +)
        guard spareRows >= 0 else { return nil }
        // Hand out the remaining rows one at a time, each to the shortest band that is still truncated.
        while spareRows > 0 {
            let truncatedBands = bands.indices.filter { heights[$0] < bands[$0].rows }
            guard let shortestBand = truncatedBands.min(by: { heights[$0] < heights[$1] }) else { break }
            heights[shortestBand] += 1
            spareRows -= 1
        }
        for (band, height) in zip(bands, heights) {
            // The columns that a band does not need are shared equally among its panes.
            let spareWidth = Rect(column: 0, row: 0, columns: size.columns - band.width, rows: 0)
            var column = 0
            for (index, (pane, neededWidth)) in band.panes.enumerated() {
                let width = neededWidth + spareWidth.share(index, of: band.panes.count).columns
                areas[pane] = Rect(column: column, row: rows, columns: width, rows: height)
                column += width
            }
            rows += height
        }
    }

    /// A row of panes that stand side by side.
    private struct Band {
        var panes: [(pane: QueuePane, width: Int)] = []
        /// The height that the band's tallest pane needs, including its border.
        var rows = 0

        var width: Int { panes.reduce(0) { $0 + $1.width } }
    }

    /// Packs the panes into bands in order, with as many in each band as fit.
    private static func bands(_ state: any PanelContext, width: Int) -> [Band] {
        var bands: [Band] = []
        for pane in QueuePane.allCases {
            let lines = pane.detail(state).lines
            // In the border, the title has a space on each side.
            let titleWidth = TextWidth.of(pane.title(state)) + 2
            let contentWidth = lines.reduce(titleWidth) { max($0, $1.width) }
            // The border and its padding take four columns and two rows.
            let neededWidth = min(width, contentWidth + 4)
            let fitsInLastBand = if let lastBand = bands.last { lastBand.width + neededWidth <= width } else { false }
            var band = fitsInLastBand ? bands.removeLast() : Band()
            band.panes.append((pane, neededWidth))
            band.rows = max(band.rows, lines.count + 2)
            bands.append(band)
        }
        return bands
    }
}
