import WarrenManagementModel
import WarrenMessagesModel

/// Sending back from the list of queues. Only the messages themselves say where they go, so they are read and held first,
/// and the confirmation then lists their destinations.
struct SendBack: Sendable {
    /// The user's order, with the whole queue as its source.
    let order: MoveOrder
    var isAsked = false
    /// The status message about the move, which is shown again once the other messages are back in their queue.
    var result: StatusMessage?
}

extension ConsoleState {
    /// Asks once the messages are read, and puts back what is left after the answer.
    mutating func settleSendBack() -> [Effect] {
        guard let feed, let sendBack = feed.sendBack, feed.isActive, feed.hold?.isReading == false, dialog == nil,
            self[QueuesPanel.self].move == nil
        else { return [] }
        let order = sendBack.order.listing(feed.log.rows.map(\.message), waiting: feed.hold?.waiting ?? 0)
        if !sendBack.isAsked, !order.listed.isEmpty || order.remainder > 0 {
            self.feed?.sendBack?.isAsked = true
            return confirm(.move(order, heldBy: feed.ticket))
        }
        let reason = order.selection.isEmpty ? "the queue has no ready message" : "no message passes the filter"
        let result =
            sendBack.isAsked
            ? status : StatusMessage(outcome: .warning, text: "send back \(order.from.name): \(reason)")
        self.feed?.sendBack?.result = result
        return stopReading()
    }
}
