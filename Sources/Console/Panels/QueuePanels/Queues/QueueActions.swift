import WarrenBasics
import WarrenChanges
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// Declaring, purging and deleting queues.
extension Action {
    package static let declareQueue = Action(
        name: "declare", defaultKeys: ["c"], label: "declare",
        description: "declare a queue",
        group: .change, isDangerous: true, footerRank: 2,
        run: { state in
            let vhost = state.pageRequest.vhost ?? state.queues.selection?.id.vhost ?? "/"
            return [
                .form(
                    .declareQueue(
                        vhost: vhost, among: state.monitor.vhosts.value ?? [], endpoint: state.monitor.capabilities,
                        at: state.now))
            ]
        })

    private static let purgeChecks: [QueueCheck] = [.addressable, .purgeable]

    package static let purgeQueue = Action(
        name: "purge", defaultKeys: ["p"], label: "purge",
        description: "purge the queue's ready messages",
        group: .change, isDangerous: true, operation: .purgeQueue, needsSelection: true,
        needs: purgeChecks.map(\.asPrecondition),
        footerRank: 3,
        naming: .target,
        run: { $0.askToChangeQueues(.purge, purgeChecks) })

    private static let deleteChecks: [QueueCheck] = [.addressable, .notExclusive, .notProtected, .hasMajority]

    package static let deleteQueue = Action(
        name: "delete", defaultKeys: [.control("d")], label: "delete",
        description: "delete the queue with its messages",
        group: .change, isDangerous: true, needsSelection: true, needs: deleteChecks.map(\.asPrecondition),
        footerRank: 4,
        naming: .target,
        run: { $0.askToChangeQueues(.delete, deleteChecks) })
}

/// The two actions that destroy a queue's messages.
private enum QueueChange: String {
    case purge, delete

    /// Returns the purge or deletion of a queue. If `copy` is given, its confirmation offers to keep a copy of the
    /// messages.
    func consoleOrder(_ id: QueueID, offering copy: QueueCopy? = nil) -> ConsoleOrder {
        self == .purge ? .purgeQueue(id, copy: copy) : .deleteQueue(id, ifEmpty: false, ifUnused: false, copy: copy)
    }

    /// Returns the purge or deletion that first moves the queue's messages into `copy`.
    func consoleOrder(keeping copy: QueueCopy) -> ConsoleOrder {
        consoleOrder(copy.queue).keeping(copy)
    }
}

extension PanelContext {
    /// Asks the user to confirm purging or deleting the marked queues, or the selected queue if none are marked.
    fileprivate func askToChangeQueues(_ change: QueueChange, _ checks: [QueueCheck]) -> [PanelEffect] {
        guard actsOnMarks else {
            return act(on: targetQueue) { id in
                // Messages cannot be moved out of a stream, so no copy is offered for one.
                let offeredCopy = knownQueue?.isStream == true ? nil : copy(of: id)
                return [.confirm(change.consoleOrder(id, offering: offeredCopy))]
            }
        }
        return [.confirm(orderForMarkedQueues(change, checks))]
    }

    /// Purges or deletes the marked queues, except for those that fail a check. It offers to keep copies unless these are
    /// not allowed, or one of the queues is a stream.
    private func orderForMarkedQueues(_ change: QueueChange, _ checks: [QueueCheck]) -> ConsoleOrder {
        let (queues, omission) = markedQueues(passing: checks)
        var order = ConsoleOrder.all(queues.map { change.consoleOrder($0.id) })
        order.omission = omission

        let copies = queues.compactMap { $0.isStream ? nil : copy(of: $0.id) }
        guard copies.count == queues.count else { return order }
        return order.offeringCopies(by: .all(copies.map(change.consoleOrder(keeping:))))
    }
}
