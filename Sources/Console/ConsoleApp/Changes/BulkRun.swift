import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
import WarrenPanelKit

/// The steps of a group, which are sent one after the other.
struct BulkRun: Sendable {
    /// A purge or deletion does not continue after the console has stood still for this long.
    static let maxPause: Duration = .seconds(60)

    let group: ConsoleOrder
    var verb: String { group.words.verb }
    var total: Int { group.steps.count }
    private var undo: Undo? { group.undoing }
    /// How to undo the steps that have succeeded.
    var undos: [Undo] = []
    var waiting: ArraySlice<ConsoleOrder>
    /// The change that was sent last. Results of other changes do not belong to this run.
    var sent: ConsoleOrder?
    /// The number of changes that have ended, including those that failed.
    var done = 0
    /// The number of messages that the changes have deleted.
    var removed = 0
    private var isRemovedEstimate = false
    var failed = 0
    var firstError: String?
    /// The combined tally of the changes that saved or restored messages, with the order of the last such change.
    private var moved: (tally: MoveTally, order: MoveOrder)?
    /// The number of changes that are not sent because the run was stopped.
    private var dropped = 0
    /// Why the run was stopped; nil if the user stopped it or it was not stopped.
    private var stopReason: String?
    /// Whether an undo has restored its object. It becomes false if a step that restores the object fails.
    private var isRestored = true
    /// One warning for each converted queue whose messages may have been affected by the conversion.
    private var caveats: [String] = []

    init(_ group: ConsoleOrder) {
        self.group = group
        waiting = group.steps[...]
    }

    /// Records the result of one change.
    mutating func record(_ result: Result<OrderResult, EndpointError>) {
        done += 1
        switch result {
        case .success(.removed(let count)): removed &+= count
        case .success(.purgedAbout(let count)):
            removed &+= count ?? 0
            isRemovedEstimate = true
        case .success(.moved(let tally, let order)) where tally.isComplete:
            let totalTally = moved?.tally.followed(by: tally) ?? tally
            moved = (totalTally, order)
        case .success(.moved(let tally, let order)):
            // An undo is about one object. Any other run may cover several queues, so say which one has failed.
            let queuePrefix = undo == nil ? "\(order.from.name): " : ""
            recordFailure(queuePrefix + tally.summary(for: order))
            // If this run is an undo and lines of its file remain, it is offered again and resumes there.
            if tally.nextLine != nil { isRestored = false }
        case .success(.converted(let conversion)):
            let summary = "\(conversion.names.queue.name): \(conversion.words)"
            if conversion.problem != nil {
                recordFailure(summary)
            } else if !conversion.caveats.isEmpty {
                caveats.append(summary)
            }
        case .success: break
        case .failure(let error): recordError(error)
        }
    }

    /// Records a change that failed, and stops the run if the remaining changes should not be sent.
    private mutating func recordError(_ error: EndpointError) {
        recordFailure(error.message)
        // The broker did not answer. Further changes would time out too, and might still be applied at any later time.
        if error.leavesResultUnknown { stop(because: "the last result is unknown") }
        // The other steps of an undo depend on the declaration of their queue. The undo is offered again then, and also if
        // its messages could not be restored.
        guard let undo, let sent else { return }
        let isDeclaration = if case .queue? = sent.evidence { true } else { false }
        guard isDeclaration || sent.restore != nil else { return }
        isRestored = false
        let queuesAfter = undo.targets.drop { $0 != sent.target }.dropFirst()
        let ownSteps = waiting.prefix { !queuesAfter.contains($0.target) }
        dropped += ownSteps.count
        waiting = waiting.dropFirst(ownSteps.count)
    }

    private mutating func recordFailure(_ message: String) {
        failed += 1
        firstError = firstError ?? message
    }

    /// The undo that this run has completed; nil until its object is restored and all its steps have ended.
    var completedUndo: Undo? { done == total && isRestored ? undo : nil }

    /// Drops the changes that were not sent. The change in flight still completes.
    mutating func stop(because reason: String? = nil) {
        dropped += waiting.count
        waiting = []
        stopReason = reason ?? stopReason
    }

    /// Ends the run because the executor has held back the step that was sent last.
    mutating func stopBeforeSentStep(because reason: String) {
        dropped += 1
        stop(because: reason)
    }

    /// The status message for the run: its progress while it is running, and its result once it has ended.
    var status: StatusMessage {
        if dropped > 0, waiting.isEmpty { return stoppedStatus }
        if !waiting.isEmpty || done < total {
            let stopHint = waiting.isEmpty ? "" : "; esc stops it"
            return StatusMessage(outcome: .pending, text: "\(verb): \(done) of \(total)\(details)\(stopHint)")
        }
        guard failed > 0 else {
            return StatusMessage(
                outcome: caveats.isEmpty ? .accepted : .warning,
                text: "\(verb): \(total) of \(total) accepted\(details)")
        }
        return StatusMessage(
            outcome: .failed, text: "\(verb): \(failed) of \(total) failed\(details): \(firstError ?? "")")
    }

    /// The status of a run that was stopped, with the reasons.
    private var stoppedStatus: StatusMessage {
        let errors = failed > 0 ? "\(failed) failed: \(firstError ?? "")" : nil
        let reasons = [stopReason, errors].compactMap { $0 }
        let progress = dropped == total ? "nothing was changed" : "stopped after \(total - dropped) of \(total)"
        let summary = "\(verb): \(progress)\(details)"
        return StatusMessage(
            outcome: reasons.isEmpty ? .note : .failed, text: ([summary] + reasons).joined(separator: "; "))
    }

    /// What became of the messages so far, to append to the status; empty if there is nothing to say.
    private var details: String {
        var messageCounts = ""
        if removed > 0 {
            messageCounts = ", \(isRemovedEstimate ? "about " : "")\(removed.counting("message")) deleted"
        } else if let moved {
            messageCounts = ", " + moved.tally.summary(for: moved.order)
        }
        return messageCounts + caveats.map { "; " + $0 }.joined()
    }
}
