import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
import WarrenPanelKit

/// Several changes that are sent one after the other.
struct BulkRun: Sendable {
    let verb: String
    let total: Int
    /// The undo that the run carries out; nil if it is not an undo.
    let undo: Undo?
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

    init(_ consoleOrders: [ConsoleOrder], verb: String, undo: Undo?) {
        self.verb = verb
        self.undo = undo
        total = consoleOrders.count
        waiting = consoleOrders[...]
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
            isRestored = tally.nextLine == nil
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
        // An undo recreates its object in the first change, and restores any messages in a long-running one (a job). If
        // either of these fails, stop, because the later changes depend on it.
        let isFirstChange = done == 1
        let isJob = sent?.job != nil
        if undo != nil, isFirstChange || isJob {
            isRestored = false
            stop()
        }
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

    /// The status message for the run: its progress while it is running, and its result once it has ended.
    var status: StatusMessage {
        if dropped > 0 { return stoppedStatus }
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
        let summary = "\(verb): stopped after \(total - dropped) of \(total)\(details)"
        return StatusMessage(
            outcome: reasons.isEmpty ? .note : .failed, text: ([summary] + reasons).joined(separator: "; "))
    }

    /// What became of the messages so far, to append to the status; empty if there is nothing to say.
    private var details: String {
        var messageCounts = ""
        if removed > 0 {
            messageCounts = ", \(isRemovedEstimate ? "about " : "")\(removed.grouped) messages deleted"
        } else if let moved {
            messageCounts = ", " + moved.tally.summary(for: moved.order)
        }
        return messageCounts + caveats.map { "; " + $0 }.joined()
    }
}
