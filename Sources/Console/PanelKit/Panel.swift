package import WarrenConsoleKit
package import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenTerminal

/// A panel: what it polls, which actions it offers and how it draws. Only ``title`` and ``draw(_:_:)`` have no default.
/// Most panels are a ``ListPanel``.
///
/// A value of the type holds the panel's own state, which is all that the panel can change directly. The console keeps
/// one value per broker, as `state[Self.self]`. The panel reads everything else from a ``PanelContext``, and requests
/// other changes by returning a ``PanelEffect``.
///
/// ```swift
/// struct ClockPanel: Panel {
///     static let title = PanelTitle(tab: "Clock", summary: "how long the broker has been watched")
///     private var isHidden = false
///
///     static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
///         if !state[Self.self].isHidden { canvas.put(Figures.age(state.now), .text, column: 1, row: 0) }
///     }
/// }
/// ```
///
/// A panel conforms to ``ListPanel`` with a `title`, `polls`, a `listing` and a `detail`, or to this protocol if it is
/// no table. Its stored properties are its own state, and all that it can change. For data that `MonitorState` lacks,
/// it declares a `PolledList`. Other work is a ``PanelRequest``, which posts effects as its answer. Work that goes on
/// under other panels is an ``Activity`` of a ``BackgroundPanel``. A dialog is a ``PanelDialog``. A replay opens a
/// panel only if `isRecorded` names it and `RecordingLine` has its data.
package protocol Panel: Sendable {
    init()

    static var title: PanelTitle { get }
    /// What the endpoint must support to open the panel.
    static var needs: [Precondition] { get }

    // MARK: Data

    /// What the monitor polls while the panel is open.
    static var polls: Set<Resource> { get }
    /// Whether the panel's objects belong to a vhost. If so, choosing another vhost closes the open object.
    static var isPerVhost: Bool { get }

    /// When the panel's data arrived, whether it is out of date, and the last error.
    static func freshness(_ state: any PanelContext) -> Freshness
    /// The error that left the panel without its main data; nil if the data has arrived.
    static func refusal(_ state: any PanelContext) -> EndpointError?
    /// Adds its data to a snapshot in JSON.
    static func write(_ state: any PanelContext, to document: inout SnapshotDocument)
    /// The clients whose connections an action on the selected row would close.
    static func clients(_ state: any PanelContext) -> [Client]

    // MARK: Actions

    /// The actions that it adds to the common ones.
    static var actions: PanelActions { get }
    /// The message for an action that needs a target when there is none.
    static var noTarget: String { get }

    /// The object that actions apply to.
    static func target(_ state: any PanelContext) -> ObjectRef?
    /// Whether the ``target(_:)`` is only the row that happens to be first, and so may change with each refresh.
    static func hasDefaultTarget(_ state: any PanelContext) -> Bool
    /// Says what the ``target(_:)`` is if the selected row shows more than that; nil if the row is the target.
    static func targetNote(_ state: any PanelContext) -> String?
    /// Why an action cannot be applied to the selection; nil if it can. By default, an action that needs a selection is
    /// refused only if nothing is selected.
    static func refusal(of action: Action, _ state: any PanelContext) -> String?
    /// Handles a mouse click inside the panel. Returns nil to have the click handled as in any list.
    mutating func click(column: Int, row: Int, _ state: any PanelContext) -> [PanelEffect]?
    /// Overrides a common action, such as moving. Returns nil to run the action as usual.
    mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]?

    // MARK: Drawing

    /// The help's explanations of the parts of this panel. The columns of a list are explained without being included
    /// here.
    static var legend: [(part: String, meaning: String)] { get }

    /// Draws the panel, or the object that is open in it. The whole canvas is the panel's, and may have any size.
    static func draw(_ state: any PanelContext, _ canvas: inout Canvas)
}

extension Panel {
    package static var needs: [Precondition] { [] }
    package static var polls: Set<Resource> { [] }
    package static var isPerVhost: Bool { true }
    package static var actions: PanelActions { PanelActions() }
    package static var legend: [(part: String, meaning: String)] { [] }
    package static var noTarget: String { "nothing is selected" }

    package static func freshness(_ state: any PanelContext) -> Freshness { Freshness(state.monitor.overview) }
    package static func refusal(_ state: any PanelContext) -> EndpointError? { nil }
    package static func write(_ state: any PanelContext, to document: inout SnapshotDocument) {}
    package static func clients(_ state: any PanelContext) -> [Client] { [] }
    package static func target(_ state: any PanelContext) -> ObjectRef? { state.list.target }
    package static func hasDefaultTarget(_ state: any PanelContext) -> Bool { false }
    package static func targetNote(_ state: any PanelContext) -> String? { nil }
    package mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]? { nil }
    package static func refusal(of action: Action, _ state: any PanelContext) -> String? {
        action.needsSelection && target(state) == nil ? noTarget : nil
    }
    package mutating func click(column: Int, row: Int, _ state: any PanelContext) -> [PanelEffect]? { nil }
}

/// A panel that keeps updating its state while another panel is open.
package protocol BackgroundPanel: Panel {
    /// Called for each new state of the monitor. If `hasSameLists` is true, only the totals and the nodes have changed.
    mutating func monitorDidUpdate(_ state: any PanelContext, hasSameLists: Bool)
    /// Called after the console has handled an event, such as a key press or new data.
    mutating func afterEvent(_ state: any PanelContext) -> [PanelEffect]
    /// Its work that continues while other panels are open; nil if there is none.
    static func activity(_ state: any PanelContext) -> Activity?
}

extension BackgroundPanel {
    package mutating func monitorDidUpdate(_ state: any PanelContext, hasSameLists: Bool) {}
    package mutating func afterEvent(_ state: any PanelContext) -> [PanelEffect] { [] }
    package static func activity(_ state: any PanelContext) -> Activity? { nil }
}

package struct PanelTitle: Sendable {
    package let tab: String
    /// The key that opens the panel. A panel without a key has no tab, and is opened from the menu of panels.
    package var key: Key?
    /// What it shows, for the help.
    package let summary: String

    package init(tab: String, key: Key? = nil, summary: String) {
        self.tab = tab
        self.key = key
        self.summary = summary
    }
}

/// The actions that a panel offers, by where they are available: in its list, in the detail of an object, or in both.
package struct PanelActions: Sendable {
    package var both: [Action]
    package var list: [Action]
    package var detail: [Action]

    package init(both: [Action] = [], list: [Action] = [], detail: [Action] = []) {
        self.both = both
        self.list = list
        self.detail = detail
    }
}
