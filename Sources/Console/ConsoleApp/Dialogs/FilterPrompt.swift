import WarrenConsoleKit
import WarrenPanelKit
package import WarrenTerminal

/// The filter of the open list while it is typed, in the list's border.
struct FilterPrompt: ConsoleDialog {
    var field: TextField

    let hints: [KeyHint] = [
        ("enter", "apply"), ("esc", "cancel"), ("!text", "not"), ("~regex", "match"), ("ready>1k", "field"),
    ]
    /// The user wants to see what the filter does to the rows.
    let freezesRows = false

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        switch key {
        case .escape, .control("c"): state.closeDialog()
        case .enter, .tab:
            // The error is shown beside the field.
            guard state.list.filterError == nil else { return [] }
            state.dialog = nil
            return state.setFilter(field.text)
        case .up, .down:
            state.list.move(by: key == .up ? -1 : 1)
            state.selectedAt = state.now
        default:
            var next = self
            next.field.handle(key)
            state.dialog = next
            state.updateList(of: state.panel, hasSameObjects: true)
        }
        return []
    }

    mutating func paste(_ line: String) { field.insert(line) }

    /// The list draws the field in its border.
    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {}
}

extension ConsoleState {
    /// The filter that is being typed; nil if none is.
    package var typedFilter: TextField? { (dialog as? FilterPrompt)?.field }
}
