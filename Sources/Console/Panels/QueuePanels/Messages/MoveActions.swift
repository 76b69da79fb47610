import Foundation
import WarrenBasics
import WarrenChanges
import WarrenDiagnosis
import WarrenManagementModel
package import WarrenMessagesModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal
import WarrenTopology

extension Action {
    package static let move = Action(
        name: "move", defaultKeys: ["M"], label: "move",
        description: "move or copy messages: to a queue, an exchange, their origin",
        group: .change, isDangerous: true, operation: .move, needsSelection: true,
        needs: [QueueCheck.notExclusive, .reachable, .noStream("messages cannot be removed from a stream")].map(
            \.asPrecondition)
            + [.noRunningMove],
        footerRank: 8, naming: .target,
        run: { state in
            state.act(on: state.targetQueue) { id in
                let sendsBack = state.monitor.problems.roles[id] == .deadLetters
                return [
                    .form(
                        .move(
                            from: id, sendsBack: sendsBack, copies: state.newCopiesDirectory, state.newTicket,
                            at: state.now
                        ))
                ]
            }
        })
}

extension ConsoleOrder {
    /// Moves, copies, saves, restores or drops messages in the background. If the message browser already holds these
    /// messages unacked, `holder` is the ticket of its ``MessageFeed``. `summary` is the first sentence of the
    /// confirmation.
    package static func move(_ order: MoveOrder, heldBy holder: Ticket? = nil, summary: String? = nil) -> ConsoleOrder {
        var move = ConsoleOrder(.move(order, summary: summary))
        if let holder {
            move.order.perform = { context throws(EndpointError) in
                let holdingMover = try context.console.worker(MessageFeedWorker.self).mover(of: holder)
                return .moved(try await context.move(order, by: holdingMover), by: order)
            }
        }
        move.job = .move
        move.refusal = { state in Precondition.noRunningMove.refusal(state).map { "move: \($0)" } }
        move.willStart = { state in
            let underWay = MoveUnderWay(order: order, startedAt: state.now)
            // Clear the status line, because the progress is shown on a line of its own.
            return [QueuesPanel.change { $0.move = underWay }, .status(nil)]
        }
        move.didEnd = { state, result in
            var effects = effectsAfterMove(order, state)
            if case .success(.moved(let tally, _)) = result, let holder, state.feed?.ticket == holder {
                effects += removeFromBrowser(tally, of: order, state)
            }
            return effects
        }
        return move
    }

    /// Removes a finished move's progress line, and adds "stopped" to the status if the user stopped it. After a
    /// restore from a file, it also recounts the messages that exist only in files.
    private static func effectsAfterMove(_ order: MoveOrder, _ state: any PanelContext) -> [PanelEffect] {
        var effects = [QueuesPanel.change { $0.move = nil }]
        if let move = state[QueuesPanel.self].move, move.isStopping { effects.append(.appendToStatus("; stopped")) }
        if order.isRestore { effects += state.recountTaken }
        return effects
    }

    /// Removes the messages that have left their queue from the browser's list. The marks are cleared only if the whole
    /// order was carried out.
    private static func removeFromBrowser(_ tally: MoveTally, of order: MoveOrder, _ state: any PanelContext)
        -> [PanelEffect]
    {
        let removeMovedMessages = MessageFeed.changing { feed in
            feed.log.remove(tags: tally.gone)
            if tally.moved == order.count { feed.log.clearMarks() }
        }
        return removeMovedMessages(state)
    }
}
