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

/// The place of a row that can be selected, inside its box.
package struct Slot {
    package let ref: ObjectRef
    package let area: Rect
}

/// What one box of the overview shows. All places are relative to the inside of the box.
package protocol BoxView {
    /// The number of rows that the box needs to show everything.
    var wantedRows: Int { get }
    /// The objects that can be selected, in their order.
    var targets: [ObjectRef] { get }
    /// Whether its own figures are older than they should be.
    var isStale: Bool { get }

    /// The rows that are on the screen, among them the selected one. Drawing and the mouse both use these places.
    func slots(_ size: Size, selected: ObjectRef?) -> [Slot]
    func border(_ size: Size, _ slots: [Slot]) -> TitledBox
    func draw(_ slots: [Slot], _ canvas: inout Canvas)
}

extension BoxView {
    package var targets: [ObjectRef] { [] }
    package var isStale: Bool { false }
    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] { [] }

    /// One slot for each target from a row on, scrolled so that the selected one is among them.
    package func rows(_ size: Size, from first: Int, height: Int = 1, selected: ObjectRef?) -> [Slot] {
        let targets = targets
        let room = max(0, size.rows - first) / height
        let top = max(0, (targets.firstIndex { $0 == selected } ?? 0) - room + 1)
        return targets.dropFirst(top).prefix(room).enumerated().map { line, ref in
            Slot(ref: ref, area: Rect(column: 0, row: first + line * height, columns: size.columns, rows: height))
        }
    }
}
