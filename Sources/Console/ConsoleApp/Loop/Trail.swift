import WarrenPanelKit

/// The navigation history: the panels that the user passed through to reach the open panel.
struct Trail: Sendable {
    /// The panel that was open before this one.
    private(set) var last: PanelID?
    /// The panels that led to the open object, the last one at the end.
    private var way: [PanelID] = []

    /// The panel to return to when the user closes the open object; nil to stay in the current panel.
    var origin: PanelID? { way.last }

    /// How the user leaves a panel.
    enum Step { case direct, intoObject, back }

    mutating func record(_ step: Step, from old: PanelID, to new: PanelID) {
        if new != old { last = old }
        switch step {
        case .direct: way = []
        case .intoObject: way.append(old)
        case .back: way.removeLast()
        }
    }
}
