import WarrenMonitor
import WarrenTerminal

/// Something that lies over the panel and receives the keys. Setting ``ConsoleState/dialog`` opens it.
protocol Dialog: Sendable {
    /// The keys that it understands, for the footer.
    var hints: [KeyHint] { get }
    /// What the monitor must poll while it is open.
    var resources: Set<Resource> { get }
    /// Whether the rows stand still while it is open.
    var freezesRows: Bool { get }
    /// Whether it prepares a change. Then it closes if the console switches to another endpoint.
    var preparesChange: Bool { get }
    /// Whether it is a question that `y` confirms.
    var takesYes: Bool { get }

    /// Handles a key. The dialog stores its next value in the state, or closes itself.
    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect]
    /// Takes one line of a pasted text.
    mutating func paste(_ line: String)
    /// Draws it on the whole screen, after everything else.
    func draw(_ state: ConsoleState, _ canvas: inout Canvas)
}

extension Dialog {
    var resources: Set<Resource> { [] }
    var freezesRows: Bool { true }
    var preparesChange: Bool { false }
    var takesYes: Bool { false }

    mutating func paste(_ line: String) {}
}

extension ConsoleState {
    /// Closes the dialog and lets the rows move again.
    mutating func closeDialog() {
        dialog = nil
        updateRows()
    }

    /// Closes the dialog and runs what the user has chosen in it. The choice is about the row that the user sees
    /// selected, so the rows move only afterwards.
    mutating func closeDialog(running choice: (inout ConsoleState) -> [Effect]) -> [Effect] {
        dialog = nil
        defer { updateRows() }
        return choice(&self)
    }
}
