package import WarrenConsoleKit
package import WarrenPanelKit
package import WarrenTerminal

/// The boxes of the overview that can have the focus, in the order of the Tab key.
package enum DashboardBox: CaseIterable, Sendable {
    case attention, queues, exchanges, clients, nodes, messages, confirms, unacked

    /// The panel that shows the box's subject in full.
    package var panel: PanelID {
        switch self {
        case .attention: .diagnosis
        case .queues, .messages: .queues
        case .exchanges: .exchanges
        case .clients, .confirms: .channels
        case .nodes: .nodes
        case .unacked: .consumers
        }
    }

    package func view(_ state: any PanelContext) -> any BoxView {
        switch self {
        case .attention: AttentionBox(state)
        case .queues: QueuesBox(state)
        case .exchanges: ExchangesBox(state)
        case .clients: ClientsBox(state)
        case .nodes: NodesBox(state)
        case .messages: MessagesBox(state)
        case .confirms: ConfirmsBox(state)
        case .unacked: UnackedBox(state)
        }
    }
}

/// A selectable row and its position inside its box.
package struct Slot {
    package let ref: ObjectRef
    package let area: Rect
}

/// The contents of one box of the overview. All positions are relative to the inside of the box.
package protocol BoxView {
    /// The number of rows that the box needs to show everything.
    var wantedRows: Int { get }
    /// The objects that can be selected, in their order.
    var targets: [ObjectRef] { get }
    /// Whether the box's own data is out of date.
    var isStale: Bool { get }

    /// Returns the visible rows, which include the selected one. Drawing and mouse clicks both use these positions.
    func slots(_ size: Size, selected: ObjectRef?) -> [Slot]
    func border(_ size: Size, _ slots: [Slot]) -> TitledBox
    func draw(_ slots: [Slot], _ canvas: inout Canvas)
}

extension BoxView {
    package var targets: [ObjectRef] { [] }
    package var isStale: Bool { false }
    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] { [] }

    /// Lays out one slot per target, starting at row `first`, and scrolls so that the selected target is visible.
    package func rows(_ size: Size, from first: Int, height: Int = 1, selected: ObjectRef?) -> [Slot] {
        let targets = targets
        let visibleCount = max(0, size.rows - first) / height
        let selectedIndex = targets.firstIndex { $0 == selected } ?? 0
        let top = max(0, selectedIndex - visibleCount + 1)
        return targets.dropFirst(top).prefix(visibleCount).enumerated().map { line, ref in
            Slot(ref: ref, area: Rect(column: 0, row: first + line * height, columns: size.columns, rows: height))
        }
    }
}
