import WarrenConsoleKit
import WarrenPanelKit
package import WarrenTerminal

extension ConsoleState {
    /// Draws this state at a size. Pure: the same state gives the same frame.
    package func render(_ size: Size) -> Frame {
        var canvas = Canvas(size, theme: theme)
        let smallest = ChromeLayout.smallest
        if smallest.isLarger(than: size) {
            canvas.put("terminal too small", .warning, column: 0, row: 0)
            canvas.put("needs \(smallest.columns)×\(smallest.rows)", .text, column: 0, row: 1)
            return canvas.frame
        }
        draw(panel, in: panelArea(on: size), &canvas)
        // Draw the header and footer after the panel, because on a short screen a long status message must cover the
        // bottom of the panel.
        Chrome.draw(self, &canvas)
        // A dialog belongs either to the console or to a panel.
        (dialog as? any ConsoleDialog)?.draw(self, &canvas)
        (dialog as? any PanelDialog)?.draw(self, &canvas)
        return canvas.frame
    }

    /// The area of the open panel. It normally ends above the footnotes, which are the status lines over the footer. On
    /// a short screen, the footnotes are drawn over the panel instead, unless they show the welcome message.
    func panelArea(on size: Size) -> Rect {
        let layout = ChromeLayout(size)
        // Only a short screen has no activity row.
        let isShortScreen = layout.activity == nil
        if isShortScreen, !showsWelcome { return layout.panel }
        let footnoteRows = footnotes(on: size).reduce(0) { $0 + $1.rowCount(on: size) }
        // The layout already reserves one row for the status message.
        let extraRows = max(0, footnoteRows - 1)
        return layout.panel.top(layout.panel.rows - extraRows)
    }

    /// The number of rows by which the panel is currently shortened to make room for status lines.
    package var coveredRows: Int { ChromeLayout(size).panel.rows - panelArea(on: size).rows }

    /// Draws any panel into any area. The panel gets a copy of the state in which it is the open panel and has the size
    /// of `area`.
    func draw(_ panel: PanelID, in area: Rect, _ canvas: inout Canvas) {
        guard area.rows > 0 else { return }
        var panelState = self
        panelState.panelSize = area.size
        if panel != self.panel {
            panelState.panel = panel
            panelState.dialog = nil
            panelState.updateList(of: panel)
        }
        canvas.draw(in: area) { panel.type.draw(panelState, &$0) }
    }

    /// Whether the screen is so small that only "terminal too small" is drawn.
    var isTooSmall: Bool { ChromeLayout.smallest.isLarger(than: size) }

    /// Draws this state at the terminal's current size.
    package func render() -> Frame { render(size) }
}

extension Size {
    /// True even if only one of the two dimensions is larger.
    fileprivate func isLarger(than other: Size) -> Bool { columns > other.columns || rows > other.rows }
}
