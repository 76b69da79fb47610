package import WarrenManagementModel

/// How a conversion has ended. No message is lost in any case, unless ``caveats`` says so.
package struct ConversionResult: Hashable, Sendable {
    /// The state in which the conversion has left the queue. An associated string says why it was not converted.
    package enum Outcome: Hashable, Sendable {
        case converted
        /// The queue was already a quorum queue, so nothing was done.
        case unchanged
        /// The conversion was undone, so the queue has its old settings again, and all its bindings and messages.
        case rolledBack(String)
        /// The temporary queue still exists, and may hold messages and bindings.
        case unfinished(String)
    }

    /// The warning about duplicates after an interrupted conversion.
    package static let duplicates = "up to \(MoveOrder.window.grouped) messages may be duplicated for each interruption"

    package let names: ConversionNames
    /// Whether the conversion is a ``Rebuild``.
    package let isRebuild: Bool
    package var outcome = Outcome.converted
    /// The messages that this run has moved from the temporary queue to the queue.
    package var moved = 0
    /// The messages that were published during this run.
    package var late = 0
    /// The messages that a failed move of this run may have left in both queues.
    package var unsure = 0
    /// Whether the ``Interception`` broke off, so that it is not known what reached the old queue at the last moment.
    package var mayHaveMissedMessages = false
    /// Whether an earlier run was interrupted.
    package var wasResumed = false
    package var moveCaveats = MoveCaveats()
    /// Messages that the broker could drop, such as those with a TTL.
    package var atRisk: [MessagesAtRisk] = []

    package init(names: ConversionNames, isRebuild: Bool = false) {
        self.names = names
        self.isRebuild = isRebuild
    }

    /// The error text for a conversion that was rolled back or is unfinished; nil if it succeeded or was not needed.
    package var problem: String? {
        switch outcome {
        case .converted, .unchanged: nil
        case .rolledBack(let reason):
            "rolled back: \(reason); \(isRebuild ? "it has its old settings and" : "it is a classic queue with") all its messages"
                + (moved > 0 ? ", whose order may have changed" : "")
        case .unfinished(let reason):
            "not finished: \(reason); messages may be waiting in \(names.temporary.name); deal with the cause, then \(isRebuild ? "edit" : "convert") it again"
        }
    }

    /// Whether this run has not converted the queue, or may have duplicated or lost messages.
    package var hasFailed: Bool { problem != nil || late > 0 || unsure > 0 || mayHaveMissedMessages }

    /// Warnings for the user about messages that may have been duplicated, reordered, changed or dropped.
    package var caveats: [String] {
        [
            late > 0 ? "\(late.counting("message")) arrived meanwhile and may be duplicated or out of order" : nil,
            unsure > 0 ? "up to \(unsure.grouped) may be duplicated" : nil,
            mayHaveMissedMessages ? "messages that arrived just before the old queue was deleted may be lost" : nil,
            wasResumed ? "\(Self.duplicates), and those published since the first one may be out of order" : nil,
        ].compactMap { $0 } + moveCaveats.clauses + atRisk.map(\.clause)
    }

    /// The result as text, which is displayed after the queue's name.
    package var words: String {
        let change = isRebuild ? "rebuilt with its new arguments" : "converted to a quorum queue"
        let success = outcome == .unchanged ? "already a quorum queue" : "\(change), \(moved.counting("message")) moved"
        return ([problem ?? success] + caveats).joined(separator: "; ")
    }
}
