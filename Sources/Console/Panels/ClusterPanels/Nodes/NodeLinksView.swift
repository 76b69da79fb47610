import WarrenBasics
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// The links between the nodes as a matrix under the list of nodes. Each link is ok, down, cut or slow. The matrix is
/// shown if the endpoint reports its links.
enum NodeLinksView {
    /// The matrix is not shown for more nodes than this, because their columns would not fit. The LINKS column of the
    /// node list still shows faulty links.
    private static let maxNodes = 9
    private static let minCellWidth = 8
    private static let maxCellWidth = 14
    /// The box has a border and a blank column on each side.
    private static let borderColumns = 4
    private static let borderRows = 2

    /// The box of the matrix; nil if there is nothing to show, or the panel is too narrow.
    static func aside(_ state: any PanelContext) -> Preview.Aside? {
        guard state.monitor.injectsFaults, let faults = state.monitor.faults.value else { return nil }
        let count = faults.nodes.count
        // Across and down, there is one cell for each node and one for the labels.
        let cellsPerSide = count + 1
        let cellWidth = min(maxCellWidth, (state.panelSize.columns - borderColumns) / cellsPerSide)
        guard count > 1, count <= maxNodes, cellWidth >= minCellWidth else { return nil }
        let size = Size(columns: borderColumns + cellsPerSide * cellWidth, rows: borderRows + cellsPerSide)
        return Preview.Aside(size: size) { area, canvas in
            canvas.draw(TitledBox("Links"), in: area) { draw(faults, width: cellWidth, state, &$0) }
        }
    }

    /// Draws the matrix with a row and a column for each node. Each column is `width` wide.
    private static func draw(_ faults: FaultState, width: Int, _ state: any PanelContext, _ canvas: inout Canvas) {
        let names = faults.nodes.map(\.name)
        let shortNames = state.nodeNames
        let downNodes = faults.nodes.filter { [.crashed, .stopped, .paused].contains($0.state) }.map(\.name)
        // Leave a blank between neighbouring cells.
        let textWidth = width - 1
        for (number, name) in zip(1..., names) {
            // The title labels both the node's column and its row.
            let title = TextWidth.cutMiddle(shortNames.fit(name, textWidth), textWidth)
            canvas.put(title, .dim, column: number * width, row: 0)
            canvas.put(title, .text, column: 0, row: number)
            for (otherNumber, other) in zip(1..., names) {
                let link = faults.links.first { Set($0.between) == [name, other] }
                let (text, role) = cell(
                    link, isSelf: name == other, isEitherNodeDown: downNodes.contains(name) || downNodes.contains(other)
                )
                canvas.put(
                    TextWidth.cutEnd(text, textWidth), state.showsOldFigures ? .stale : role,
                    column: otherNumber * width, row: number)
            }
        }
    }

    private static func cell(_ link: FaultState.Link?, isSelf: Bool, isEitherNodeDown: Bool) -> (String, ThemeRole) {
        if isSelf { return ("·", .dim) }
        guard let link else { return (Figures.notProvided, .dim) }
        if link.isCut { return ("CUT", .critical) }
        if link.slowMilliseconds > 0 { return ("slow +\(link.slowMilliseconds) ms", .warning) }
        return isEitherNodeDown ? ("down", .dim) : ("ok", .good)
    }
}
