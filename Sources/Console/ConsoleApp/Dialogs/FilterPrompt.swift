import WarrenConsoleKit
import WarrenPanelKit
package import WarrenTerminal

/// The prompt in which the user types a filter for the open list. It appears in the list's border.
struct FilterPrompt: ConsoleDialog {
    var field: TextField

    let hints: [KeyHint] = [
        ("enter", "apply"), ("esc", "cancel"), ("!text", "not"), ("~regex", "match"), ("ready>1k", "field"),
    ]
    /// The rows keep updating, so that the user sees the filter's effect while typing.
    let freezesRows = false

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        switch key {
        case .escape, .control("c"): state.closeDialog()
        case .enter, .tab:
            // Keep the prompt open while the filter is invalid. The error is shown beside the field.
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

    /// Draws nothing, because the list itself draws the field in its border.
    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {}
}

extension ConsoleState {
    /// The filter that is being typed; nil if none is.
    package var typedFilter: TextField? { (dialog as? FilterPrompt)?.field }
}
