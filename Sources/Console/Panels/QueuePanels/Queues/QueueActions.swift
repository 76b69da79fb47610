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
        group: .change, isDangerous: true, needsSelection: true, needs: purgeChecks.map(\.asPrecondition),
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
        return [.confirmAll(bulkQuestion(change, checks))]
    }

    /// The confirmation for purging or deleting the marked queues. It mentions the queues that cannot be changed, which
    /// are left out.
    private func bulkQuestion(_ change: QueueChange, _ checks: [QueueCheck]) -> BulkDialog {
        func refusal(_ queue: QueueInfo) -> String? { checks.compactMap { $0.refusal(queue, self) }.first }
        let markedQueues = markedRows.compactMap(\.queue)
        let eligibleQueues = markedQueues.filter { refusal($0) == nil }
        let firstRefused = markedQueues.first { refusal($0) != nil }
        let totals = MessageTotals(of: eligibleQueues)
        let count = eligibleQueues.count.counting("queue")
        let loss = totals.lossText(of: change)
        let heldBackSentences = BlastRadius.sentences(heldBack: totals.heldBack, isPurge: change == .purge)
        var refusalSentences: [String] = []
        if let firstRefused, let reason = refusal(firstRefused) {
            let otherRefusedCount = markedQueues.count - eligibleQueues.count - 1
            let more = otherRefusedCount > 0 ? ", and \(otherRefusedCount.grouped) more" : ""
            refusalSentences.append("Left out: \(firstRefused.name) (\(reason))\(more).")
        }
        let extraSentences = heldBackSentences + refusalSentences

        let ids = eligibleQueues.map(\.id)
        let typingReason = reasonForTypedConfirmation(of: eligibleQueues, totals)
        let withoutCopies = BulkDialog.Variant(
            consoleOrders: ids.map { change.consoleOrder($0) }, typingReason: typingReason
        ) {
            age in ["\(loss) (as listed \(age) ago)."] + extraSentences
        }
        let verb = change.rawValue.capitalizedFirst
        var question = BulkDialog(
            "\(verb) \(count)?", button: verb, withoutCopies,
            keepingCopies: keepingCopies(change, eligibleQueues, refusalSentences: refusalSentences),
            listedAt: monitor.queuesCountedAt, at: now)
        question.objects = eligibleQueues.map { queue in
            "\(queue.name) in vhost \(queue.vhost): \(queue.messagesReady.map(\.grouped) ?? "an unknown number") ready"
        }
        return question
    }

    /// Why the user must type to confirm a change of these queues; nil if a key press is enough.
    private func reasonForTypedConfirmation(of queues: [QueueInfo], _ totals: MessageTotals) -> String? {
        if totals.uncountedQueues > 0 { return "No message count for \(totals.uncountedQueues.counting("queue"))" }
        // The counts come from the broker, so let an overflow wrap rather than trap.
        let messageCount = totals.ready &+ totals.unacked &+ totals.heldBack
        if messageCount > BlastRadius.typedNameLimit { return "Many messages" }
        // On a broker with many queues, a row may have only its counts. Such a queue might be a stream, or hold delayed
        // messages.
        let uncheckedCount = queues.count { monitor.hasOnlyCounts(of: $0.id) }
        return uncheckedCount > 0 ? "\(uncheckedCount.counting("queue")) not checked yet" : nil
    }

    /// The variant of the bulk purge or deletion that first saves each queue's messages to a file. Nil if such copies
    /// are not allowed, or if one of the queues is a stream.
    private func keepingCopies(_ change: QueueChange, _ queues: [QueueInfo], refusalSentences: [String]) -> BulkDialog
        .Variant?
    {
        let copies = queues.compactMap { $0.isStream ? nil : copy(of: $0.id) }
        guard copies.count == queues.count, let directory = copies.first?.directory else { return nil }
        var sentences = [
            "Each queue's ready messages are saved to a copy in \(directory). "
                + "\(keyName(of: .copies)) lists and restores them.",
            change == .purge
                ? "A message leaves its queue only after it is written to disk. Unacked messages stay."
                : "A queue is deleted only if it then has no ready or unacked messages and no consumers.",
        ]
        // RabbitMQ has no `if-empty` for a quorum queue, so a message can arrive between the check and the deletion.
        if change == .delete, queues.contains(where: { $0.type == .quorum }) {
            sentences.append("A message that is published to a quorum queue at the last moment is lost.")
        }
        return BulkDialog.Variant(consoleOrders: copies.map(change.consoleOrder(keeping:))) { [sentences] _ in
            sentences + refusalSentences
        }
    }
}

/// The messages in the queues of a bulk purge or deletion.
private struct MessageTotals {
    let ready: Int
    let unacked: Int
    /// The delayed messages and dead letters, which are neither ready nor unacked.
    let heldBack: Int
    /// The number of queues for which the broker has reported no counts.
    let uncountedQueues: Int

    init(of queues: [QueueInfo]) {
        ready = queues.reduce(0) { $0 &+ ($1.messagesReady ?? 0) }
        unacked = queues.reduce(0) { $0 &+ ($1.messagesUnacknowledged ?? 0) }
        heldBack = queues.reduce(0) { $0 &+ $1.heldBack }
        uncountedQueues = queues.count { both($0.messagesReady, $0.messagesUnacknowledged) == nil }
    }

    /// Says how many messages the change destroys. The figures are lower bounds if some queues have no counts.
    func lossText(of change: QueueChange) -> String {
        func figure(_ count: Int) -> String { (uncountedQueues > 0 ? "at least " : "") + count.grouped }
        return change == .purge
            ? "Purges \(figure(ready)) ready; \(figure(unacked)) unacked stay"
            : "Deletes the queues with \(figure(ready)) ready and \(figure(unacked)) unacked"
    }
}
