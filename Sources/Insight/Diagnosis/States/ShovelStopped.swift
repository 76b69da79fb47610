import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// A shovel moves nothing.
struct ShovelStopped: ProblemRule {
    static let kind = Problem.Kind.shovelStopped
    static let layer = Layer.state
    static let needs = [Source.shovels]
    static let explains: Set<Problem.Kind> = [
        .noConsumer, .stuckConsumer, .slowConsumers, .notRecovered, .silentPublisher, .queueFull, .messagesExpire,
        .workWaits,
    ]

    /// The state that the broker reports for the shovel; nil if no node reports the shovel.
    let state: String?
    let reason: String?
    let pending: Int?

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.forwarding.shovels.values.compactMap { record in
            let shovel = record.info
            // A shovel that cannot connect keeps alternating between starting and terminating. So measure the time for
            // which it has not been running, whatever its state.
            let stoppedFor = record.ran.duration { isRunning in !isRunning }
            guard stoppedFor >= facts.lag, shovel.state != "paused" else { return nil }
            let subject = record.forwarder.object
            let ends = [record.forwarder.source, record.forwarder.destination].compactMap { $0 }
            let localQueues = ends.filter { $0.isLocal && $0.isQueue }.map(\.id)
            let existingQueues = localQueues.filter { facts.observed.queues[$0] != nil }.map(BrokerObject.queue)
            // Keep showing the last known reason while the broker reports none.
            let earlierCause = facts.problem(kind, of: subject)?.cause as? Self
            return Self(state: shovel.state, reason: shovel.reason ?? earlierCause?.reason, pending: shovel.pending)
                .detection(.warning, subject, with: existingQueues, lasted: stoppedFor)
        }
    }

    private var isBlocked: Bool { state == "blocked" }

    var summary: String {
        if isBlocked { return "the shovel is blocked by its destination" }
        // RabbitMQ prints the reason as an Erlang term, so a string includes its quotes.
        let detail = reason.map { ": " + $0.replacing("\"", with: "") } ?? ""
        return "the shovel is not running" + detail
    }

    var figure: String { isBlocked ? "its target blocks it" : "not running" }

    var evidence: [String] {
        let stateSentence = state.map { "Its state is \"\($0)\"." } ?? "It is defined, but no node reports it."
        guard let pending, pending > 0 else { return [stateSentence] }
        return [stateSentence, "It holds \(pending.counting("message")) that it cannot pass on."]
    }

    var outlook: String? { "Messages wait at its source." }

    var remedies: [Remedy] {
        [
            Remedy(
                isBlocked
                    ? "Clear the alarm of the destination broker."
                    : "Check that its source and destination are reachable and the credentials are correct.")
        ]
    }
}
