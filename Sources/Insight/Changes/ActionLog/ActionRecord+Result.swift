package import Foundation
import WarrenBasics
package import WarrenManagementModel
package import WarrenMessagesModel

extension ActionRecord {
    /// The warning about a move whose process was killed. `shorten` can abbreviate the destination, because a long path
    /// would push the rest of the warning off the screen.
    package func interruption(shortening shorten: (String) -> String = { $0 }) -> String {
        let destination = settings["to"].map { " to " + shorten("\($0)") } ?? ""
        return "\(action) \(name)\(destination) was interrupted: "
            + "up to \(MoveOrder.window.grouped) messages may be duplicated, at \(endpoint)"
    }

    /// Turns the record of a requested change into the record of its result.
    package mutating func end(with result: Result<MutationResult, EndpointError>, at time: Date) {
        self.time = Self.text(of: time)
        switch result {
        case .success(let result):
            outcome = .accepted
            if !result.atRisk.isEmpty { atRisk = result.atRisk.map(\.clause) }
            switch result {
            case .removed(let count), .returned(let count, _): self.count = count
            case .moved(let tally, _):
                count = tally.moved
                error = tally.problem
            case .converted(let conversion):
                count = conversion.moved
                error = conversion.problem
            case .accepted, .compared, .published: break
            }
        case .failure(let failure):
            outcome = failure.leavesResultUnknown ? .unknown : .failed
            error = failure.message
        }
    }
}

extension ActionLog {
    /// Logs a change that is made from the command line, before and after `run`, as the console does. Nothing runs if
    /// the first line cannot be written. `result` converts the value that `run` returns into the result to log.
    /// - Throws: The error of `run`, or that of the log.
    package func record<Value>(
        _ record: ActionRecord, result: (Value) -> MutationResult, _ run: () async throws -> Value
    ) async throws -> Value {
        try append(record)
        let outcome: Result<Value, EndpointError>
        do { outcome = .success(try await run()) } catch let error as EndpointError { outcome = .failure(error) }
        var endRecord = record
        endRecord.end(with: outcome.map(result), at: Date())
        try append(endRecord)
        return try outcome.get()
    }

    /// Logs a move of messages before and after `run`, which performs it. `endpoint` is the broker's address.
    package func record(_ order: MoveOrder, at endpoint: String, _ run: () async throws -> MoveTally) async throws
        -> MoveTally
    {
        let startRecord = ActionRecord(
            action: order.verbs.plain, kind: "queue", target: order.from, settings: order.logged, endpoint: endpoint,
            time: Date())
        return try await record(startRecord, result: { .moved($0, by: order) }, run)
    }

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
