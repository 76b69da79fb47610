import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

/// A panel: what it polls, which actions it offers and how it draws. Only ``title`` and ``draw(_:_:)`` have no default. Most
/// panels are a ``ListPanel``.
///
/// A value of the type is the panel's own state. The console keeps one for each broker, as `state[Self.self]`. The
/// requirements are static, because a panel that changes the console cannot be a part of the console at the same time.
///
/// ```swift
/// struct ClockPanel: Panel {
///     static let title = PanelTitle(name: "clock", tab: "Clock", summary: "how long the broker has been watched")
///     private var isHidden = false
///
///     static func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
///         if !state[Self.self].isHidden { canvas.put(Figures.age(state.now), .text, column: 1, row: 0) }
///     }
/// }
/// ```
protocol Panel: Sendable {
    init()

    static var title: PanelTitle { get }
    /// What the endpoint must support to open the panel.
    static var needs: [Precondition] { get }

    // MARK: Data

    /// What the monitor polls while the panel is open.
    static var polls: Set<Resource> { get }
    /// What the broker leaves out for a user with few permissions.
    static var hides: HiddenObjects { get }
    /// Whether its objects belong to a vhost, so that choosing another vhost closes the open one.
    static var isPerVhost: Bool { get }

    /// When its data arrived, whether they are old, and the last error.
    static func freshness(_ state: ConsoleState) -> Freshness
    /// The error that left the panel without its main data; nil if the data has arrived.
    static func refusal(_ state: ConsoleState) -> EndpointError?
    /// Adds its data to a snapshot in JSON.
    static func write(_ state: ConsoleState, to document: inout SnapshotDocument)
    /// The connection that an object belongs to; nil if it belongs to none.
    static func client(_ ref: ObjectRef, _ monitor: MonitorState) -> Client?

    // MARK: Actions

    /// The actions that it adds to the common ones.
    static var actions: PanelActions { get }
    /// What an action says that needs a target, if there is none.
    static var noTarget: String { get }

    /// The object that actions are about.
    static func target(_ state: ConsoleState) -> ObjectRef?
    /// Why an action does not fit the selection; nil if it does. By default any target is enough.
    static func refusal(of action: Action, _ state: ConsoleState) -> String?
    /// Handles a click at a place of its area. Returns nil to treat the panel as a list.
    static func click(column: Int, row: Int, _ state: inout ConsoleState) -> [Effect]?
    /// Overrides a common action, such as moving. Returns nil to run the action as usual.
    static func perform(_ action: Action, _ state: inout ConsoleState) -> [Effect]?

    // MARK: Drawing

    /// Draws the panel, or the object that is open in it. The whole canvas is the panel's, and may have any size.
    static func draw(_ state: ConsoleState, _ canvas: inout Canvas)
}

extension Panel {
    static var needs: [Precondition] { [] }
    static var polls: Set<Resource> { [] }
    static var hides: HiddenObjects { .nothing }
    static var isPerVhost: Bool { true }
    static var actions: PanelActions { PanelActions() }
    static var noTarget: String { "nothing is selected" }

    static func freshness(_ state: ConsoleState) -> Freshness { Freshness(state.monitor.overview) }
    static func refusal(_ state: ConsoleState) -> EndpointError? { nil }
    static func write(_ state: ConsoleState, to document: inout SnapshotDocument) {}
    static func client(_ ref: ObjectRef, _ monitor: MonitorState) -> Client? { nil }
    static func target(_ state: ConsoleState) -> ObjectRef? { state.list.target }
    static func perform(_ action: Action, _ state: inout ConsoleState) -> [Effect]? { nil }
    static func refusal(of action: Action, _ state: ConsoleState) -> String? {
        action.needsSelection && target(state) == nil ? noTarget : nil
    }
    static func click(column: Int, row: Int, _ state: inout ConsoleState) -> [Effect]? { nil }
}

/// A panel that also works while another one is open.
protocol BackgroundPanel: Panel {
    /// Runs for each new state of the monitor.
    static func afterAnswer(_ state: inout ConsoleState)
    /// Runs after each event.
    static func afterEvent(_ state: inout ConsoleState) -> [Effect]
    /// Its work that goes on while other panels are open; nil if there is none.
    static func activity(_ state: ConsoleState) -> Activity?
}

extension BackgroundPanel {
    static func afterAnswer(_ state: inout ConsoleState) {}
    static func afterEvent(_ state: inout ConsoleState) -> [Effect] { [] }
    static func activity(_ state: ConsoleState) -> Activity? { nil }
}

/// What a panel is called.
struct PanelTitle: Sendable {
    /// The word for it in commands, key files and snapshots.
    let name: String
    let tab: String
    /// The key that opens it. Without one it has no tab of its own, and is opened from the menu of panels.
    var key: Key?
    /// What it shows, for the help.
    let summary: String
}

/// The actions of a panel: in the list and in an open object, only in the list, and only in an open object.
struct PanelActions: Sendable {
    var both: [Action] = []
    var list: [Action] = []
    var detail: [Action] = []
}

/// The objects that a user with few permissions does not see.
enum HiddenObjects { case nothing, otherUsers, otherVhosts }
