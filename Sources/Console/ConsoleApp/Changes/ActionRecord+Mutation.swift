import Foundation
package import WarrenChanges
package import WarrenManagementModel
import WarrenMessagesModel
import WarrenTerminal

extension ActionRecord {
    /// The record of a change about to be sent.
    init(_ mutation: Mutation, endpoint: String, time: Date) {
        self.init(
            action: mutation.words.verb, kind: mutation.words.noun, target: mutation.target, settings: mutation.logged,
            endpoint: endpoint, time: time)
    }

    /// The sentence about a move that was killed.
    package var interruption: String {
        // A long path would push the warning off the screen.
        let to = settings["to"].map { " to " + TextWidth.cutMiddle("\($0)", 40) } ?? ""
        return
            "\(action) \(name)\(to) was interrupted: up to \(Figures.exact(MoveOrder.window)) messages may be duplicated, at \(endpoint)"
    }

    /// The record of a change that has ended.
    init(_ mutation: Mutation, endpoint: String, time: Date, result: Result<MutationResult, EndpointError>) {
        self.init(mutation, endpoint: endpoint, time: time)
        switch result {
        case .success(let result):
            outcome = .accepted
            if !result.atRisk.isEmpty { atRisk = result.atRisk.map(\.clause) }
            switch result {
            case .removed(let count), .returned(let count, _): self.count = count
            case .moved(let tally, _):
                count = tally.moved
                error = tally.problem
            case .accepted, .compared, .published: break
            }
        case .failure(let failure):
            outcome = failure.leavesResultUnknown ? .unknown : .failed
            error = failure.message
        }
    }
}

extension DefinitionsComparison {
    /// The same as ``send(to:)``, with the two lines in the action log that the console writes for an import. Nothing is
    /// sent if the first line cannot be written.
    package func send(to endpoint: any Inspecting, log: ActionLog) async throws {
        let mutation = Mutation.importDefinitions(self, isFiltered: false)
        try log.append(ActionRecord(mutation, endpoint: endpoint.address, time: Date()))
        var result = Result<MutationResult, EndpointError>.success(.accepted)
        do throws(EndpointError) { try await send(to: endpoint) } catch { result = .failure(error) }
        try log.append(ActionRecord(mutation, endpoint: endpoint.address, time: Date(), result: result))
        _ = try result.get()
    }
}
