import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal

extension StatusMessage {
    /// Reports as failed the message moves that an earlier run of the console left unfinished, because it was killed.
    static func interrupted(_ moves: [ActionRecord]) -> StatusMessage {
        let maxDestinationWidth = 40
        let descriptions = moves.map { move in
            move.interruption(shortening: { destination in TextWidth.cutMiddle(destination, maxDestinationWidth) })
        }
        return StatusMessage(outcome: .failed, text: descriptions.joined(separator: "; "))
    }

    static func pending(_ mutation: Mutation) -> StatusMessage {
        StatusMessage(outcome: .pending, text: "\(mutation.words.inProgress) \(mutation.words.title) …")
    }

    /// The message after a change has ended. It says "accepted" unless the broker reported more.
    static func finished(_ mutation: Mutation, _ result: Result<MutationResult, EndpointError>) -> StatusMessage {
        let what = "\(mutation.words.verb) \(mutation.words.title)"
        switch result {
        case .success(.removed(let removed)):
            return StatusMessage(outcome: .accepted, text: "\(what): \(Figures.messages(removed)) deleted")
        case .success(.returned(let count, let atRisk)):
            let text = "\(what): \(Figures.messages(count)) put back" + (atRisk.map { "; " + $0.clause } ?? "")
            return StatusMessage(outcome: atRisk == nil ? .accepted : .warning, text: text)
        case .success(.compared(let comparison)):
            return StatusMessage(outcome: .accepted, text: "\(what): \(comparison.summary)")
        case .success(.published(routed: true)):
            return StatusMessage(outcome: .accepted, text: "\(what): routed to at least one queue")
        case .success(.published(routed: false)):
            return StatusMessage(outcome: .failed, text: "\(what): unroutable, the message was dropped")
        case .success(.moved(let tally, let order)):
            // A change may first move the messages out of a queue, and delete the queue only if that succeeds.
            let isQueueDeleted = mutation.removes != nil && tally.problem == nil
            return StatusMessage(
                outcome: isQueueDeleted ? .accepted : tally.outcome,
                text: "\(what): \(tally.summary(for: order))\(isQueueDeleted ? "; the queue was deleted" : "")")
        case .success(.converted(let conversion)):
            let success: Outcome = conversion.caveats.isEmpty ? .accepted : .warning
            return StatusMessage(
                outcome: conversion.problem == nil ? success : .failed,
                text: "\(conversion.names.queue.name): \(conversion.words)")
        case .success(.accepted):
            return StatusMessage(outcome: .accepted, text: "\(what): accepted")
        case .failure(let error) where error.leavesResultUnknown && !mutation.onlyReads:
            return StatusMessage(outcome: .failed, text: "\(what): result unknown: \(error.message)")
        case .failure(let error):
            return StatusMessage(outcome: .failed, text: "\(what): \(error.message)")
        }
    }
}

extension MoveTally {
    /// How the status line rates the move. Moving no messages, or fewer than were requested, is a warning.
    var outcome: StatusMessage.Outcome {
        if problem != nil || unsure > 0 { return .failed }
        let mayHaveMovedAny = moved > 0 || isEstimate
        let isFullSuccess = isComplete && atRisk.isEmpty && mayHaveMovedAny
        return isFullSuccess ? .accepted : .warning
    }
}
