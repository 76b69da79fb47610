import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

/// The most rows that each list of the overview has needed since a problem came or went. A box keeps them when its
/// list gets shorter, so that the layout does not move with every temporary queue and idle exchange.
struct HeldRows: Sendable {
    private static let boxes: [DashboardBox] = [.queues, .exchanges, .clients, .unacked]

    private var rows: [DashboardBox: Int] = [:]
    private var problems: Set<ObjectRef> = []
    private var vhost: String?

    subscript(box: DashboardBox) -> Int { rows[box] ?? 0 }

    /// Call this before the boxes get new rows.
    mutating func update(_ state: any PanelContext) {
        let currentProblems = Set(state.problems.causeRefs)
        let currentVhost = state.monitor.listedQueues.vhost
        guard currentProblems == problems, currentVhost == vhost else {
            rows = [:]
            problems = currentProblems
            vhost = currentVhost
            return
        }
        for box in Self.boxes { rows[box] = max(self[box], box.view(state).wantedRows) }
    }
}
