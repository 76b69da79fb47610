import WarrenBasics
import WarrenManagementModel

/// The conversion of a queue to a quorum queue was interrupted: its temporary queue exists, but no process holds the
/// conversion's lock.
struct UnfinishedConversion: ProblemRule {
    static let kind = Problem.Kind.unfinishedConversion
    static let layer = Layer.state
    static let explains: Set<Problem.Kind> = [.noConsumer, .workWaits]

    let names: ConversionNames
    /// The number of messages in the temporary queue; nil if the broker does not report it yet.
    let messages: Int?

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.queues.records.compactMap { id, record in
            guard ConversionNames.isTemporary(id) else { return nil }
            let names = ConversionNames(id)
            let isConversionRunning = facts.observed.queues[names.lock] != nil
            guard !isConversionRunning else { return nil }
            let messages = record.history.last?.total
            let mayHoldMessages = messages != 0
            return Self(names: names, messages: messages)
                .detection(mayHoldMessages ? .critical : .warning, .queue(id), with: [.queue(names.queue)], lasted: 0)
        }
    }

    var summary: String { "the conversion or rebuild of \(names.queue.name) is not finished" }

    var figure: String { messages.map { "holds \($0.brief("message"))" } ?? "may hold messages" }
    var evidence: [String] {
        [
            "Its temporary queue holds \(messages?.counting("message") ?? "an unknown number of messages"), and no process is converting it."
        ]
    }
    var outlook: String? { "Consumers do not get the messages in the temporary queue, and new ones may go there too." }
    var remedies: [Remedy] {
        [Remedy(.convert, "Convert the queue again. That finishes the conversion or rolls it back.")]
    }
}
