import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

/// One tab in the row below the header. It shows the key that opens a panel, and the panel's title.
struct Tab {
    /// The action that a click on the tab performs.
    let action: Action
    let key: String
    /// The title as it is drawn: "[Queues]" if the tab is open, and " Queues " otherwise.
    let title: String
    let isOpen: Bool
    private(set) var column = 0

    var columns: Range<Int> { column..<column + TextWidth.of(key) + TextWidth.of(title) }

    private init(_ action: Action, _ title: String, isOpen: Bool, _ state: ConsoleState) {
        self.action = action
        key = state.settings.keys.keys(of: action).first?.shortName ?? ""
        self.title = isOpen ? "[\(title)]" : " \(title) "
        self.isOpen = isOpen
    }

    /// The tabs that fit into `width`. The last tab opens the menu of panels. If the open panel has no tab of its own,
    /// the last tab shows its title.
    ///
    /// Titles are never shortened. The least needed tabs are left out, but never the open one or the last one.
    static func all(_ state: ConsoleState, width: Int) -> [Tab] {
        var tabs = available(state)
        let leastNeeded: [PanelID] = [.consumers, .policies, .channels, .connections]
        // Each tab is preceded by one blank column.
        func totalWidth() -> Int { tabs.reduce(0) { $0 + 1 + $1.columns.count } }
        // If leaving out the least needed tabs is not enough, drop the others from the right.
        let removalOrder: [PanelID] = leastNeeded + PanelID.allCases.reversed()
        for panel in removalOrder where panel != state.panel && totalWidth() > width {
            // The action that opens a panel is named after that panel.
            tabs.removeAll { $0.action.name == panel.name }
        }
        var previousEnd = 0
        for index in tabs.indices {
            tabs[index].column = previousEnd + 1
            previousEnd = tabs[index].columns.upperBound
        }
        return tabs
    }

    /// Returns a tab for each available panel that has a key, followed by the tab that opens the menu of panels. The
    /// tabs have not been positioned yet.
    private static func available(_ state: ConsoleState) -> [Tab] {
        let openPanel = state.panel
        let hiddenPanels = state.hiddenPanels
        var tabs = PanelID.allCases.filter { $0.key != nil && !hiddenPanels.contains($0) }.map {
            Tab(.show($0), $0.type.title.tab, isOpen: $0 == openPanel, state)
        }
        let openPanelLacksTab = openPanel.key == nil
        let menuTitle = openPanelLacksTab ? openPanel.type.title.tab : "More"
        tabs.append(Tab(.panels, menuTitle, isOpen: openPanelLacksTab, state))
        return tabs
    }
}
