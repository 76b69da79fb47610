import Foundation
import WarrenBasics
import WarrenChanges
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMessagesModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    package static let move = Action(
        name: "move", defaultKeys: ["M"], label: "move",
        description: "move or copy messages: to a queue, an exchange, their origin",
        group: .change, isDangerous: true, needsSelection: true,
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

extension Mutation {
    /// Moves, copies, saves, restores or drops messages in the background. If the message browser already holds these
    /// messages unacked, `holder` is the ticket of its ``MessageFeed``. `summary` is the first sentence of the
    /// confirmation.
    package static func move(_ order: MoveOrder, heldBy holder: Ticket? = nil, summary: String? = nil) -> Mutation {
        let (verb, inProgress) = order.verbs
        let takesFromQueue = order.source == .queue
        let isCopy = order.keeps
        // Reading a queue delivers its messages, so even a copy from a queue counts as a change.
        let onlyReads = isCopy && !takesFromQueue && !order.publishes
        return Mutation(
            words: Words(
                verb: verb, inProgress: inProgress.capitalizedFirst,
                queue: order.from.name + (order.namesTarget ? " to \(order.target.words)" : ""),
                button: order.target == .nowhere ? "Drop" : "Start"),
            target: order.from, changes: [.move(order)], logged: order.logged, request: order,
            readBlastRadius: { _, sideEffects in
                BlastRadius { _ in [summary ?? order.summary] + sideEffects.planDetails }
            },
            refusal: { state in Precondition.noRunningMove.refusal(state).map { "move: \($0)" } },
            willStart: { state in
                let move = MoveUnderWay(order: order, startedAt: state.now)
                // Clear the status line, because the progress is shown on a line of its own.
                return [QueuesPanel.change { $0.move = move }, .status(nil)]
            },
            perform: { context throws(EndpointError) in .moved(try await context.move(order, heldBy: holder), by: order)
            },
            onlyReads: onlyReads,
            usesAMQP: takesFromQueue || order.publishes,
            job: .move,
            didEnd: { state, result in
                var effects = effectsAfterMove(order, state)
                if case .success(.moved(let tally, _)) = result, let holder, state.feed?.ticket == holder {
                    effects += removeFromBrowser(tally, of: order, state)
                }
                return effects
            })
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

extension BrokerServices {
    /// Carries out an order, and posts its progress. If `holder` is the ticket of a ``MessageFeed`` that holds the
    /// messages unacked, that feed's mover is used.
    ///
    /// - Throws: If no AMQP address is known, or the mover's error.
    package func move(_ order: MoveOrder, heldBy holder: Ticket? = nil) async throws(EndpointError) -> MoveTally {
        let holdingMover = holder.flatMap { worker(MessageFeedWorker.self).mover(of: $0) }
        guard let mover = holdingMover ?? mover else { throw .notBegun("the move", reason: "no AMQP address is known") }
        return try await mover.move(order, at: endpoint) { post([.moving($0)]) }
    }
}
