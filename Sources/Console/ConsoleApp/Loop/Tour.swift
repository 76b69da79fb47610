import WarrenChanges
import WarrenCluster
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit

/// The guided tour of the demo: one line that names a goal and the next key.
///
/// A step counts as done once its effect shows on the broker, whatever order and keys the user chose.
struct Tour: Sendable {
    enum Step: CaseIterable, Sendable { case crash, restart, free, purge, sendBack, bind }

    /// The three queues in the demo that have a problem for the user to fix.
    static let full = QueueID(vhost: "/", name: "invoices")
    static let stuck = QueueID(vhost: "/", name: "payments")
    static let deadLetters = QueueID(vhost: "/", name: "orders.eu.dlq")

    /// The exchange whose messages reach no queue, and the queue that should get them.
    static let unbound = (exchange: ObjectID(vhost: "/", name: "activity"), queue: "audit.tx")

    /// The maximum time for a change to become visible. It allows for a consumer to reconnect and for the next poll.
    private static let effectTime: Duration = .seconds(4)

    private var done: Set<Step> = []
    /// The last step for which the tour selected a row. The tour does that only once for each step.
    private var stepWithSelectedRow: Step?
    /// The action that made the last successful change, and when the change ended.
    private var lastChange: (action: Action?, at: Duration)?

    /// The steps that are possible. A read-only console has none, and a single-node broker skips the crash and the
    /// restart.
    static func steps(_ state: ConsoleState) -> [Step] {
        guard !state.settings.isReadOnly else { return [] }
        if state.liveMonitor.canLoseNode { return Step.allCases }
        return Step.allCases.filter { $0 != .crash && $0 != .restart }
    }

    /// The current step; nil when the tour is done. Restarting a crashed node comes first, because its queues cannot be
    /// repaired while it is down.
    func step(_ state: ConsoleState) -> Step? {
        let remainingSteps = Self.steps(state).filter { !done.contains($0) }
        return remainingSteps.contains(.restart) && done.contains(.crash) ? .restart : remainingSteps.first
    }

    /// Marks a step as done if this successful change completes it. Also remembers the change for
    /// ``awaitsEffect(of:at:)``.
    mutating func observe(_ consoleOrder: ConsoleOrder, _ result: OrderResult, by action: Action?, at now: Duration) {
        lastChange = (action, now)
        if case .binding(let binding)? = consoleOrder.evidence, binding.sourceID == Self.unbound.exchange {
            done.insert(.bind)
        }
        switch result {
        case .removed where consoleOrder.target == Self.full: done.insert(.purge)
        // A purge that keeps a copy reports its messages as moved.
        case .moved where consoleOrder.target == Self.full && consoleOrder.kind == .purge: done.insert(.purge)
        case .moved(let tally, let order)
        where order.from == Self.deadLetters && order.target == .origin && tally.moved > 0:
            done.insert(.sendBack)
        default: break
        }
    }

    /// Whether an action has made a change that may not show on the screen yet.
    func awaitsEffect(of action: Action, at now: Duration) -> Bool {
        guard let lastChange else { return false }
        return lastChange.action == action && now - lastChange.at < Self.effectTime
    }

    /// The row to select for the current step. It is returned only once, when the open list first contains the step's
    /// object and no dialog is open. After that, the tour leaves the selection to the user.
    mutating func rowToSelect(_ state: ConsoleState) -> Int? {
        guard let step = step(state), step != stepWithSelectedRow, state.dialog == nil, let row = step.row(state) else {
            return nil
        }
        stepWithSelectedRow = step
        return row
    }

    /// Marks a step as done if the broker's state shows that its goal has been reached.
    mutating func observe(_ state: ConsoleState) {
        let monitor = state.liveMonitor
        observeNodes(monitor)
        if let page = monitor.queues.value { observeQueues(page, state) }
    }

    /// Marks the crash step as done once a node is down, and the restart step once all nodes are serving again.
    private mutating func observeNodes(_ monitor: MonitorState) {
        if monitor.deadNode != nil {
            done.insert(.crash)
            done.remove(.restart)
        } else if done.contains(.crash), monitor.hasAllNodes {
            done.insert(.restart)
        }
    }

    /// Updates the steps that free the stuck queue and send the dead letters back.
    private mutating func observeQueues(_ page: Page<QueueInfo>, _ state: ConsoleState) {
        func queue(_ id: QueueID) -> QueueInfo? { page.items.first { $0.id == id } }
        // The stuck consumer never acknowledges, so any ack shows that the queue has been freed.
        let ackCount = queue(Self.stuck)?.messageStats?.ack?.value ?? 0
        if ackCount > 0 { done.insert(.free) }
        // Skip the step if the user has purged or deleted the dead letters, because none are left to send back.
        let listsAllQueues = page.items.count == page.totalCount
        let deadLetterQueue = queue(Self.deadLetters)
        let isDeleted = deadLetterQueue == nil && listsAllQueues
        let hasNoDeadLetters = isDeleted || deadLetterQueue?.messages == 0
        if hasNoDeadLetters, step(state) == .sendBack { done.insert(.sendBack) }
    }

    /// The text on the screen. It fits one line of 80 columns.
    func line(_ state: ConsoleState) -> String {
        let steps = Self.steps(state)
        guard let step = step(state), let stepIndex = steps.firstIndex(of: step) else {
            let keys = "\(state.keyName(of: .show(.overview))) shows the overview, \(state.keyName(of: .help)) the keys"
            return (steps.isEmpty ? "No tour in a read-only console. " : "Tour done. ") + keys
        }
        return "Tour \(stepIndex + 1)/\(steps.count): \(step.goal(state)): \(step.nextMove(state))"
    }
}

extension MonitorState {
    fileprivate var canLoseNode: Bool { injectsFaults && cluster.nodes.count > 1 }

    /// Whether every node is serving. This is false while the injected faults are unknown, as they briefly are after
    /// the monitor has switched to another node.
    fileprivate var hasAllNodes: Bool { faults.value != nil && cluster.nodes.allSatisfy(\.isServing) }

    /// The first node that is crashed, down or paused. A node that is merely unreachable does not count.
    var deadNode: String? { cluster.nodes.first { [.crashed, .paused, .down].contains($0.state) }?.name }
}
