package import WarrenConsoleKit
package import WarrenMonitor
package import WarrenTerminal

/// Something that is drawn on top of the panel and receives the keys.
package protocol Dialog: Sendable {
    /// The keys that it understands, for the footer.
    var hints: [KeyHint] { get }
    /// What the monitor must poll while it is open.
    var resources: Set<Resource> { get }
    /// Whether the rows keep their order while it is open.
    var freezesRows: Bool { get }
    /// Whether the dialog prepares a change to the broker. Such a dialog closes if the console switches to another
    /// endpoint.
    var preparesChange: Bool { get }
    /// Whether it is a question that `y` confirms.
    var isConfirmedByY: Bool { get }

    /// Called with one line of a text that the user has pasted.
    mutating func paste(_ line: String)
}

extension Dialog {
    package var resources: Set<Resource> { [] }
    package var freezesRows: Bool { true }
    package var preparesChange: Bool { false }
    package var isConfirmedByY: Bool { false }

    package mutating func paste(_ line: String) {}
}

/// A dialog of a panel. ``PanelEffect/dialog(_:)`` opens it.
package protocol PanelDialog: Dialog {
    /// Handles a key. The returned effects replace the dialog with its next value, or close it.
    func handle(_ key: Key, _ state: any PanelContext) -> [PanelEffect]
    /// Draws the dialog on top of everything else. `canvas` covers the whole screen.
    func draw(_ state: any PanelContext, _ canvas: inout Canvas)
}
