import WarrenBasics
import WarrenManagementModel

/// A consumer with a high prefetch or none has taken the backlog, so the others have nothing to do.
struct HoardingConsumer: ProblemRule {
    static let kind = Problem.Kind.hoardingConsumer
    static let layer = Layer.cause
    static let needs: [Source] = [.queues, .channels]
    static let explains: Set<Problem.Kind> = [.workWaits, .unackedGrowth]

    let client: Client?
    let held: Int
    let prefetch: Int?
    let acksPerSecond: Double
    /// The number of the queue's other consumers.
    let others: Int
    /// Nil if the consumers' channels are hidden. The other figures are then those of all consumers together.
    let heldByOthers: Int?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let hoard = queue.waitingSymptom?.hoard else { return nil }
            return Self(
                client: hoard.client, held: hoard.held, prefetch: hoard.prefetch, acksPerSecond: hoard.acksPerSecond,
                others: queue.consumers.count - 1,
                heldByOthers: hoard.isOfOneConsumer ? queue.latest.unacked - hoard.held : nil
            ).detection(.warning, queue.object, lasted: hoard.seconds, chart: (.unacked, queue.history.map(\.unacked)))
        }
    }

    var clients: [Client] { client.map { [$0] } ?? [] }

    var summary: String {
        guard heldByOthers != nil else {
            return
                "its consumers have no prefetch limit and hold all \(held.counting("message")), so an idle one cannot help"
        }
        let name = client?.name ?? "one consumer"
        let othersAreIdle = "\(others.counting("other")) \(others == 1 ? "is" : "are") idle"
        let reason = prefetch.map { "its prefetch is \($0.grouped)" } ?? "it has no prefetch limit"
        return "\(name) holds \(held.counting("message")) because \(reason), while \(othersAreIdle)"
    }

    var figure: String { heldByOthers == nil ? "consumers hold all \(held.brief)" : "one consumer holds \(held.brief)" }

    var evidence: [String] {
        guard let heldByOthers else {
            return [
                "Together they acknowledge \(acksPerSecond.perSecond). It takes the monitoring tag to see which of them holds the messages."
            ]
        }
        return [
            "It acknowledges \(acksPerSecond.perSecond) on average. The other consumers hold \(heldByOthers.grouped) together, and nothing is ready."
        ]
    }
    var outlook: String? {
        let subject = heldByOthers == nil ? "They need" : "On its own, it needs"
        return "\(subject) at least \((Double(held) / acksPerSecond).asAge) to finish."
    }

    var remedies: [Remedy] {
        let limitPrefetch = Remedy("Give the consumers a small prefetch (basic.qos).")
        guard heldByOthers != nil else { return [limitPrefetch] }
        return [
            limitPrefetch, .restartWorker,
            Remedy(
                .closeConnection,
                "Close its connection to share its messages among the others. Those in progress may be processed twice."
            ),
        ]
    }
}
