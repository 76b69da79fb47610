import WarrenBasics
import WarrenManagementModel
package import WarrenMessagesModel
package import WarrenPanelKit

/// A move of messages that runs in the background.
package struct MoveUnderWay: Hashable, Sendable {
    package var order: MoveOrder
    let startedAt: Duration
    package var tally = MoveTally()
    /// Whether the user has asked to stop the move.
    package var isStopping = false

    /// The move's progress, for the line that every panel shows.
    ///
    /// - Parameter stopKey: The key that stops the move; nil after the user has switched to another broker.
    package func words(at now: Duration, stopKey: String?) -> String {
        let description =
            "\(order.verbs.inProgress) \(order.from.name)" + (order.namesTarget ? " → \(order.target.words)" : "")
        if isStopping { return "\(description): stopping after \(tally.moved.grouped)" }
        if let reason = tally.waitsFor { return "\(description): waiting:  \(reason)" }
        let seconds = max(1, (now - startedAt) / .seconds(1))
        let rate = Figures.rate(Double(tally.moved) / seconds)
        let goal = order.count == MoveOrder.all ? "" : " of \(order.count.grouped)"
        return "\(description): \(tally.moved.grouped)\(goal), \(rate)/s" + (stopKey.map { "  \($0) stops it" } ?? "")
    }
}

extension PanelEffect {
    /// Records the progress of the running move in the Queues panel.
    package static func moving(_ order: MoveOrder, _ tally: MoveTally) -> PanelEffect {
        QueuesPanel.change {
            $0.move?.order = order
            $0.move?.tally = tally
        }
    }
}

extension ConsoleOrder.Job { static let move = Self(name: "move") }

extension Precondition {
    static let noRunningMove = Precondition { state in
        state[QueuesPanel.self].move.map {
            "a move from \($0.order.from.name) is still running; \(state.keyName(of: .stopMove)) stops it"
        }
    }
}
