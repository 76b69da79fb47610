import WarrenBasics
import WarrenManagementModel

/// A queue with consumers has lost its last binding and gets nothing, while the exchange still gets messages. That
/// happens when a queue is deleted, and its client declares it again without binding it.
struct LostBinding: ProblemRule {
    static let kind = Problem.Kind.lostBinding
    static let layer = Layer.symptom(.stopped)
    static let needs: [Source] = [.queues, .exchanges, .bindings]
    static let explains: Set<Problem.Kind> = [.silentPublisher]

    let binding: BindingInfo
    let exchangePerSecond: Double
    let seconds: Seconds

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.bindings.lost.sorted { $0.key < $1.key }.compactMap { id, loss in
            guard let queue = facts.queue(id), queue.hasConsumers, facts.hasCounters,
                let exchangePublishes = facts.observed.exchanges[loss.binding.sourceID]?.history.map(\.published)
            else { return nil }
            guard !facts.reportsUnbinding(of: id) else { return nil }
            let unboundFor = facts.now - loss.at
            let unboundAndIdleFor = min(unboundFor, queue.published.unchangedFor)
            guard unboundAndIdleFor >= facts.patience, exchangePublishes.rises(over: facts.patience) else { return nil }
            // A queue that was not declared again may have been unbound on purpose. The counters of a new queue need
            // not be zero: RabbitMQ 4.3.6 can credit it with the last publishes of the deleted one.
            let stoppedAtDeletion = facts.absences[id]?.contains { $0.disruption.event == .deletion } == true
            let isDeclaredAgain = stoppedAtDeletion || queue.latest.published == 0
            return Self(
                binding: loss.binding, exchangePerSecond: exchangePublishes.rate(over: facts.patience),
                seconds: unboundAndIdleFor
            )
            .detection(
                isDeclaredAgain ? .warning : .info, queue.object, with: [.exchange(loss.binding.sourceID)],
                lasted: unboundFor)
        }
    }

    var summary: String {
        "it has lost its binding to \(binding.source), and has received nothing for \(seconds.asAge)"
    }

    var figure: String { "nothing received for \(seconds.asAge)" }

    var evidence: [String] {
        [
            "It has consumers, but no binding any more.",
            "The exchange \(binding.source) still gets \(exchangePerSecond.messagesPerSecond) on average.",
        ]
    }

    var outlook: String? { "It misses every message that is published until it is bound again." }

    var remedies: [Remedy] {
        let key = binding.routingKey.isEmpty ? "" : " with the key \(binding.routingKey)"
        return [
            Remedy(.bind, "Bind it to \(binding.source) again\(key)."),
            Remedy("Make the application bind the queue whenever it declares it."),
        ]
    }
}
