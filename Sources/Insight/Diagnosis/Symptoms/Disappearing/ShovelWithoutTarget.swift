import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// A running shovel publishes messages that reach no queue. The broker reports no error for it.
struct ShovelWithoutTarget: ProblemRule {
    static let kind = Problem.Kind.shovelWithoutTarget
    static let layer = Layer.symptom(.disappearing)
    static let needs = [Source.shovels, .queues, .exchanges, .bindings]
    static let explains = ShovelStopped.explains.union([.unroutable, .unackedGrowth, .hoardingConsumer])

    let destination: Forwarder.End
    /// Whether it holds the messages instead of dropping them, as a local shovel does for a missing queue.
    let isStuck: Bool

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.forwarding.shovels.values.compactMap { record in
            let shovel = record.forwarder
            let runningFor = record.ran.duration { isRunning in isRunning }
            // Give a new shovel more time, because it may have declared its queue after the queues were last read. A
            // shovel that was already running at startup needs less time, because the queues are then read on every
            // refresh.
            let observedBeforeItRan = facts.observedFor - runningFor
            let ranFromStart = observedBeforeItRan < facts.lag
            let minRunningTime = ranFromStart ? facts.lag : facts.periods.recent
            // The targets are nil if they are unknown. Only an empty list proves that the messages reach no queue.
            guard runningFor >= minRunningTime, let destination = shovel.destination,
                facts.targets(of: shovel) == []
            else { return nil }
            let source = facts.source(of: shovel)
            let isStuck = destination.isQueue && (record.info.pending ?? 0) > 0
            let movedCount = max(
                record.forwarded.change(over: facts.patience), source?.settled.change(over: facts.patience) ?? 0)
            // An idle shovel loses nothing, so report only one that holds or moves messages.
            guard isStuck || movedCount > 0 else { return nil }
            // A shovel publishes to a queue through the default exchange.
            let exchange = BrokerObject(
                .exchange, destination.isQueue ? "" : destination.id.name, in: destination.id.vhost)
            return Self(destination: destination, isStuck: isStuck).detection(
                isStuck ? .warning : .critical, shovel.object, with: [source?.object, exchange].compactMap { $0 },
                lasted: 0)
        }
    }

    var summary: String {
        let effect = isStuck ? "is stuck" : "drops every message"
        let cause = destination.isQueue ? "does not exist" : "routes them to no queue"
        return "the shovel \(effect): \(destination.title) \(cause)"
    }

    var figure: String { destination.isQueue ? "its queue does not exist" : "all match no binding" }

    var evidence: [String] {
        ["It is running, and publishes to \(destination.title) in vhost \(destination.id.vhost)."]
    }

    var outlook: String? { isStuck ? "Messages wait at its source." : "Everything that reaches its source is lost." }

    var remedies: [Remedy] {
        [
            Remedy(
                destination.isQueue
                    ? "Declare the queue again, and then restart the shovel."
                    : "Bind a queue to the exchange, or delete the shovel.")
        ]
    }
}
