import WarrenPanelKit

/// The navigation history: the panels that the user passed through to reach the open panel.
struct Trail: Sendable {
    /// The panel that was open before this one.
    private(set) var last: PanelID?
    /// The panels that the user passed through to reach the open object, oldest first.
    private var path: [PanelID] = []

    /// The panel to return to when the user closes the open object; nil to stay in the current panel.
    var origin: PanelID? { path.last }

    /// How the user leaves a panel: by choosing another panel, by opening an object that belongs to another panel, or
    /// by going back from such an object.
    enum Step { case direct, intoObject, back }

    /// Records a move between panels. Choosing a panel directly clears the path that going back would follow.
    mutating func record(_ step: Step, from old: PanelID, to new: PanelID) {
        if new != old { last = old }
        switch step {
        case .direct: path = []
        case .intoObject: path.append(old)
        case .back: path.removeLast()
        }
    }
}
