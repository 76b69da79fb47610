import WarrenBasics
package import WarrenManagementModel
import WarrenMessagesModel

/// The result of an order in one line, for the status line and the shell.
package struct ChangeReport: Sendable {
    package enum Rating: Sendable { case success, warning, failure }

    package let rating: Rating
    package let text: String

    package init(_ order: ChangeOrder, _ result: Result<OrderResult, EndpointError>) {
        switch result {
        case .success(let result):
            rating = order.rating(of: result)
            let subject =
                if case .converted(let conversion) = result { conversion.names.queue.name } else { order.title }
            text = "\(subject): \(order.words(for: result))"
        case .failure(let error):
            rating = .failure
            let isUnknown = error.leavesResultUnknown && !order.onlyReads
            text = "\(order.title): \(isUnknown ? "result unknown: " : "")\(error.message)"
        }
    }
}

extension ChangeOrder {
    fileprivate func words(for result: OrderResult) -> String {
        switch result {
        case .accepted: "accepted"
        case .unchanged where request is QueueEdit: "nothing was changed, because it already has these settings"
        case .unchanged: "it already exists with these settings"
        case .declared(let arguments): "accepted; applications must declare it with \(arguments)"
        case .removed(let count): "\(count.counting("message")) deleted"
        case .purgedAbout(0?): "accepted; the statistics showed no messages, but that is only an estimate"
        case .purgedAbout(let count?): "about \(count.counting("message")) deleted (an estimate from the statistics)"
        case .purgedAbout(nil): "accepted; the number of deleted messages is unknown"
        case .returned(let count, let atRisk, let outcome):
            (["\(count.counting("message")) put back"] + [atRisk?.clause].compactMap { $0 } + outcome.clauses).joined(
                separator: "; ")
        case .compared(let comparison): comparison.summary
        case .published(let isRouted): isRouted ? "routed to at least one queue" : "unroutable, the message was dropped"
        case .confirmed(let tally): tally.summary
        case .moved(let tally, let move):
            tally.summary(for: move) + (hasDeletedQueue(after: tally) ? "; the queue was deleted" : "")
        case .converted(let conversion): conversion.words
        }
    }

    fileprivate func rating(of result: OrderResult) -> ChangeReport.Rating {
        switch result {
        case .accepted, .unchanged, .declared, .removed, .purgedAbout, .compared: .success
        case .returned(_, let atRisk, let outcome): atRisk == nil && outcome.clauses.isEmpty ? .success : .warning
        case .published(let isRouted): isRouted ? .success : .failure
        case .confirmed(let tally): tally.isComplete ? .success : .failure
        case .moved(let tally, _): rating(of: tally)
        case .converted(let conversion) where conversion.hasFailed: .failure
        case .converted(let conversion): conversion.caveats.isEmpty ? .success : .warning
        }
    }

    /// Moving no messages is a warning, unless the aim was an empty queue. So is moving fewer than were requested.
    private func rating(of tally: MoveTally) -> ChangeReport.Rating {
        if hasDeletedQueue(after: tally) { return .success }
        if tally.problem != nil || tally.unsure > 0 { return .failure }
        let hasMetAim = tally.moved > 0 || tally.isEstimate || kind == .purge
        return tally.isComplete && tally.atRisk.isEmpty && hasMetAim ? .success : .warning
    }

    /// A deletion that keeps a copy first moves the messages, and deletes the queue only if that succeeds.
    private func hasDeletedQueue(after tally: MoveTally) -> Bool {
        tally.problem == nil && kind == .deletion
    }
}
