import WarrenBasics
import WarrenManagementModel

/// Consumers acknowledge messages, and yet hold more and more: they forget some, or take them faster than they work.
struct UnackedGrowth: Rule {
    static let kind = Problem.Kind.unackedGrowth

    /// A smaller growth is the ordinary variation of the messages in flight.
    private static let minGrowth = 10
    /// Messages in flight grow with the traffic (Little's law). Consumers may hold what they acknowledge in this time.
    private static let minHoldTime: Seconds = 1

    let client: Client?
    let unacked: Int
    let deliveriesPerSecond: Double
    let acksPerSecond: Double
    /// How many more they may hold; nil without a limit.
    let room: Int?

    static func find(in facts: Facts) -> [Finding] {
        facts.queues.compactMap { queue in
            guard queue.latest.unacked >= minGrowth, !queue.consumers.isEmpty, !queue.holdsByDesign, queue.isCounted
            else { return nil }
            let unacked = queue.history.map(\.unacked)
            let window = facts.periods.forTrends.first {
                unacked.growth(over: $0) ?? 0 >= minGrowth && queue.settled.rises(over: $0)
            }
            let lasts =
                facts.isOpen(kind, queue.object) && unacked.change(over: facts.periods.trend) > 0
                && queue.settled.change(over: facts.periods.trend) > 0
            guard let window = window ?? (lasts ? facts.periods.trend : nil) else { return nil }
            guard Double(queue.latest.unacked) > minHoldTime * queue.settled.rate(over: window) else { return nil }
            let top = queue.consumers.max { $0.channel?.last?.unacked ?? 0 < $1.channel?.last?.unacked ?? 0 }
            let limits = queue.consumers.map(\.prefetch)
            return Self(
                client: top?.client, unacked: queue.latest.unacked,
                deliveriesPerSecond: queue.settled.rate(over: window) + unacked.rate(over: window),
                acksPerSecond: queue.settled.rate(over: window),
                room: limits.contains(nil) ? nil : limits.reduce(0) { $0 + $1.asCount } - queue.latest.unacked
            ).finding(.warning, queue.object, lasted: unacked.duration { $0 > 0 }, chart: (.unacked, unacked))
        }
    }

    var clients: [Client] { client.map { [$0] } ?? [] }
    var size: Double { deliveriesPerSecond - acksPerSecond }

    var summary: String {
        "\(client?.name ?? "a consumer") leaks unacked messages, or takes more than it can process: \(unacked.grouped) held, +\(size.perSecond) on average"
    }

    var evidence: [String] {
        ["On average, consumers get \(deliveriesPerSecond.perSecond) and acknowledge \(acksPerSecond.perSecond)."]
    }

    var outlook: String? {
        room.map { "In \((Double($0) / max(size, 1e-3)).asAge) the prefetch is full, and deliveries stop." }
            ?? "Without a prefetch limit they pile up in the client, until the consumer timeout closes its channel."
    }

    var remedies: [Remedy] {
        [Remedy("Make the consumer ack or reject every message, even after an error, and set a prefetch.")]
    }
}
