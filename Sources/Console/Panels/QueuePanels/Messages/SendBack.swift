package import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMessagesModel
import WarrenPanelKit

/// The state of sending a queue's failed messages back to their origin, when started from the list of queues. Each
/// message names its own origin, so the messages are read and held first, and the confirmation then lists their
/// destinations.
package struct SendBack: Sendable {
    /// The move that the user asked for. Its source is still the whole queue, not a list of messages.
    package let order: MoveOrder
    /// Whether the move has been presented for confirmation, or started without one.
    package var hasOfferedMove = false
    /// The move's outcome for the status line. It is shown again once the messages that were not moved are requeued.
    package var result: StatusMessage?
}

extension MessageFeed {
    /// Takes the next step of sending messages back. Once the messages are read, it offers the move. Once the move has
    /// ended or was declined, or if there is nothing to move, it stops reading, which requeues the remaining messages.
    mutating func advanceSendBack(_ state: any PanelContext) -> [PanelEffect] {
        guard let sendBack, isActive, hold?.isReading == false else { return [] }
        let isWaitingForUserOrMove = state.dialog != nil || state[QueuesPanel.self].move != nil
        guard !isWaitingForUserOrMove else { return [] }
        var order = sendBack.order.listing(log.rows.map(\.message), waiting: hold?.waiting ?? 0)
        let hasMessagesToMove = !order.listed.isEmpty || order.remainder > 0
        if !sendBack.hasOfferedMove, hasMessagesToMove {
            self.sendBack?.hasOfferedMove = true
            // If requeueing could lose messages, the user confirmed before they were read, so do not ask again.
            let needsConfirmation = hold?.isHarmedByReturn != true
            // Only the confirmation shows the user where each message goes.
            order.isReviewed = needsConfirmation
            let move = ConsoleOrder.move(order, heldBy: ticket)
            return [needsConfirmation ? .confirm(move) : .send(move)]
        }
        if sendBack.hasOfferedMove {
            // Remember what the status line says about the move, so that it can be shown again after the requeue.
            self.sendBack?.result = state.status
        } else {
            let missingFields = MissingFields(of: order.selection, in: log.all.lazy.map(\.message))
            let noMatch = missingFields.clause ?? "no message matches the filter"
            var reason = order.selection.isEmpty ? "the queue has no ready messages" : noMatch
            if let delayed = hold?.delayed, delayed > 0 {
                reason += "; it delays \(delayed.grouped), which cannot be read yet"
            }
            if let stopReason = hold?.stopReason { reason += "; the rest was not read: \(stopReason)" }
            self.sendBack?.result = StatusMessage(outcome: .warning, text: "send back \(order.from.name): \(reason)")
        }
        return state.stopReading()
    }
}
