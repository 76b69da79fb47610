import Foundation
package import WarrenManagementModel
import WarrenMessagesModel
import WarrenTerminal

/// One line of the action log: a change and its result.
package struct ActionRecord: Codable, Hashable, Sendable {
    /// The state of a change.
    package enum Outcome: String, Codable, Sendable {
        /// About to be sent to the broker.
        case requested
        /// The broker accepted it.
        case accepted
        /// It did not happen.
        case failed
        /// No answer came: it may have happened.
        case unknown
    }

    /// When, by the wall clock, ISO 8601 with fractions of a second, UTC.
    package var time: String
    /// The address of the endpoint, without user and password.
    package var endpoint: String
    /// "declare", "purge", "delete", "bind", "publish to" …
    package var action: String
    /// The kind of object: "queue", "exchange", "binding", "policy" …
    package var kind: String
    /// The object's vhost; empty for a connection.
    package var vhost: String
    /// The object's name; of a binding, its destination's.
    package var name: String
    /// Details of the change, such as the settings of a declaration, the conditions of a deletion, or the routing key
    /// of a binding.
    package var settings: [String: JSONValue]
    /// Id of the process that made the change.
    package var process: Int32
    /// The state of the change.
    package var outcome: Outcome
    /// How many messages were removed, read or moved, if the broker reported it.
    package var count: Int?
    /// Why it did not happen.
    package var error: String?
    /// The messages that the broker may have dropped because of it, and where their copy is.
    package var atRisk: [String]?

    /// The record of a change about to be sent.
    init(_ mutation: Mutation, endpoint: String, time: Date) {
        self.time = Self.text(of: time)
        self.endpoint = endpoint
        action = mutation.words.verb
        kind = mutation.words.noun
        vhost = mutation.target.vhost
        name = mutation.target.name
        settings = mutation.logged
        process = ProcessInfo.processInfo.processIdentifier
        outcome = .requested
    }

    private static func text(of time: Date) -> String {
        time.formatted(
            .iso8601.year().month().day().timeZone(separator: .omitted)
                .time(includingFractionalSeconds: true))
    }

    /// Whether messages may be at two places if it is killed: a move, a restore, or a save that takes them.
    var isMove: Bool { settings["keeps"] == .bool(false) }

    /// The sentence about a move that was killed.
    package var interruption: String {
        // A long path would push the warning off the screen.
        let to = settings["to"].map { " to " + TextWidth.cutMiddle("\($0)", 40) } ?? ""
        return
            "\(action) \(name)\(to) was interrupted: up to \(Figures.exact(MoveOrder.window)) messages may be duplicated, at \(endpoint)"
    }

    /// The end record of a change whose process was killed.
    func interrupted(at time: Date) -> ActionRecord {
        var end = self
        end.time = Self.text(of: time)
        end.outcome = .unknown
        end.error = "the console ended before the change finished"
        return end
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
