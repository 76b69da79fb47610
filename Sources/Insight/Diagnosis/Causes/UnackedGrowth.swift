import WarrenBasics
import WarrenManagementModel

/// Consumers acknowledge messages, and yet hold more and more: they forget some, or take them faster than they work.
struct UnackedGrowth: ProblemRule {
    static let kind = Problem.Kind.unackedGrowth
    static let layer = Layer.cause
    static let explains: Set<Problem.Kind> = [.workWaits]

    /// The forecast assumes at least this growth, so that it never divides by zero.
    private static let minGrowthPerSecond = 1e-3

    let client: Client?
    let unacked: Int
    let deliveriesPerSecond: Double
    let acksPerSecond: Double
    /// How many more messages the consumers may hold before their prefetch is full; nil if one has no prefetch limit.
    let room: Int?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let surplus = queue.waitingSymptom?.unacked else { return nil }
            let window = surplus.period
            let unacked = queue.history.map(\.unacked)
            let prefetchLimits = queue.consumers.map(\.prefetch)
            let isAnyUnlimited = prefetchLimits.contains(nil)
            let totalPrefetch = isAnyUnlimited ? nil : prefetchLimits.reduce(0) { $0 + $1.asCount }
            let acksPerSecond = queue.settled.rate(over: window)
            // Each delivery has either been acknowledged, or has added to the unacknowledged messages.
            let deliveriesPerSecond = acksPerSecond + unacked.rate(over: window)
            return Self(
                client: queue.busiestConsumer?.client, unacked: queue.latest.unacked,
                deliveriesPerSecond: deliveriesPerSecond, acksPerSecond: acksPerSecond,
                room: totalPrefetch.map { $0 - queue.latest.unacked }
            ).detection(.warning, queue.object, lasted: surplus.seconds, chart: (.unacked, unacked))
        }
    }

    var clients: [Client] { client.map { [$0] } ?? [] }
    var size: Double { growthPerSecond }
    private var growthPerSecond: Double { deliveriesPerSecond - acksPerSecond }

    var summary: String {
        "\(client?.name ?? "a consumer") leaks unacked messages, or takes more than it can process: \(unacked.grouped) held, +\(growthPerSecond.perSecond) on average"
    }

    var figure: String { "\(unacked.brief) held, +\(growthPerSecond.briefRate)" }

    var evidence: [String] {
        ["On average, consumers get \(deliveriesPerSecond.perSecond) and acknowledge \(acksPerSecond.perSecond)."]
    }

    var outlook: String? {
        guard let room else { return "Without a prefetch limit they keep piling up in the client." }
        let secondsUntilFull = Double(room) / max(growthPerSecond, Self.minGrowthPerSecond)
        return "In \(secondsUntilFull.asAge) the prefetch is full, and deliveries stop."
    }

    var remedies: [Remedy] {
        [Remedy("Make the consumer ack or reject every message, even after an error, and set a prefetch.")]
    }
}
