import WarrenBasics
import WarrenManagementModel

/// A consumer without a prefetch limit has taken the backlog, so the others have nothing to do.
struct HoardingConsumer: ProblemRule {
    static let kind = Problem.Kind.hoardingConsumer
    static let layer = Layer.cause
    static let needs: [Source] = [.queues, .channels]
    static let explains: Set<Problem.Kind> = [.workWaits, .unackedGrowth]

    let client: Client?
    let held: Int
    let acksPerSecond: Double
    /// The number of the queue's other consumers.
    let others: Int
    let heldByOthers: Int

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let hoard = queue.waitingSymptom?.hoard else { return nil }
            return Self(
                client: hoard.client, held: hoard.held, acksPerSecond: hoard.acksPerSecond,
                others: queue.consumers.count - 1, heldByOthers: queue.latest.unacked - hoard.held
            ).detection(.warning, queue.object, lasted: hoard.seconds, chart: (.unacked, queue.history.map(\.unacked)))
        }
    }

    var clients: [Client] { client.map { [$0] } ?? [] }

    var summary: String {
        let name = client?.name ?? "one consumer"
        let othersAreIdle = "\(others.counting("other")) \(others == 1 ? "is" : "are") idle"
        return "\(name) holds \(held.counting("message")) because it has no prefetch limit, while \(othersAreIdle)"
    }

    var evidence: [String] {
        [
            "It acknowledges \(acksPerSecond.perSecond) on average. The other consumers hold \(heldByOthers.grouped) together, and nothing is ready."
        ]
    }
    var outlook: String? { "On its own, it needs at least \((Double(held) / acksPerSecond).asAge) to finish." }

    var remedies: [Remedy] {
        [
            Remedy("Give the consumers a small prefetch (basic.qos)."),
            Remedy(
                .closeConnection,
                "Close its connection to share its messages among the others. Those in progress may be processed twice."
            ),
        ]
    }
}
