package import Foundation
import WarrenBasics
package import WarrenManagementModel
import WarrenMessagesModel

extension ActionRecord {
    /// The warning about a move whose process was killed. `shorten` can abbreviate the destination, because a long path
    /// would push the rest of the warning off the screen.
    package func interruption(shortening shorten: (String) -> String = { $0 }) -> String {
        let destination = settings["to"].map { " to " + shorten("\($0)") } ?? ""
        return "\(action) \(name)\(destination) was interrupted: "
            + "up to \(MoveOrder.window.grouped) messages may be duplicated, at \(endpoint)"
    }

    /// Turns the record of a requested change into the record of its result.
    package mutating func end(with result: Result<OrderResult, EndpointError>, at time: Date) {
        self.time = Self.text(of: time)
        switch result {
        case .success(let result):
            outcome = .accepted
            if !result.atRisk.isEmpty { atRisk = result.atRisk.map(\.clause) }
            switch result {
            case .removed(let count), .returned(let count, _, _): self.count = count
            case .moved(let tally, let order):
                count = tally.moved
                if !order.keeps, !order.isRestore { acknowledged = tally.moved }
                error = tally.problem
            case .confirmed(let tally):
                count = tally.published
                error = tally.isComplete ? nil : tally.summary
            case .converted(let conversion):
                count = conversion.moved
                acknowledged = conversion.moved
                error = conversion.problem
            case .purgedAbout(let count): estimatedCount = count
            case .accepted, .unchanged, .declared, .compared, .published: break
            }
        case .failure(let failure):
            outcome = failure.leavesResultUnknown ? .unknown : .failed
            error = failure.message
        }
    }
}

extension ActionLog {
    /// The directory for copies of a broker's messages. Each broker has its own, so that no copy is restored to another
    /// one by mistake. `broker` is the name of its context, or its first address.
    package func copies(of broker: String) -> String {
        // Different names may map to the same file name, so add a hash if the name had to be changed.
        let isValidFileName = broker.asFileName.exact == broker.exact
        let name = isValidFileName ? broker : "\(broker.asFileName)-\(broker.stableHash)"
        return file.deletingLastPathComponent().appending(path: "copies/\(name)").path(percentEncoded: false)
    }

    /// The directory in which restores record their progress; see ``RestoreFile/notes``.
    package var restoreNotes: String {
        file.deletingLastPathComponent().appending(path: "restores").path(percentEncoded: false)
    }
}
