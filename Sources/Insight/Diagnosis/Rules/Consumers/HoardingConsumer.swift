import WarrenBasics
import WarrenManagementModel

/// A consumer without a prefetch limit has taken the backlog, so the others have nothing to do.
struct HoardingConsumer: Rule {
    static let kind = Problem.Kind.hoardingConsumer
    static let needs: [Source] = [.queues, .channels]
    static let explains: Set<Problem.Kind> = [.unackedGrowth]

    /// Fewer messages than this are an ordinary prefetch.
    private static let minHeld = 50
    /// It must hold this many times as many messages as the others do on average.
    private static let imbalance = 10

    let client: Client?
    let held: Int
    let acksPerSecond: Double
    let others: Int
    let heldByOthers: Int

    static func find(in facts: Facts) -> [Finding] {
        facts.queues.compactMap { queue in
            guard queue.latest.unacked >= minHeld, queue.latest.ready == 0, queue.consumers.count > 1,
                !queue.holdsByDesign,
                let top = queue.consumers.max(by: { $0.channel?.last?.unacked ?? 0 < $1.channel?.last?.unacked ?? 0 }),
                let channel = top.channel, channel.span >= facts.lag
            else { return nil }
            let held = min(channel.last?.unacked ?? 0, queue.latest.unacked)
            let (others, rate) = (queue.consumers.count - 1, channel.map(\.settled).rate(over: facts.patience))
            let (unacked, isOpen) = (queue.history.map(\.unacked), facts.isOpen(kind, queue.object))
            let lasted = unacked.duration { $0 >= minHeld }
            // A large prefetch has the same effect as none. What it finishes in two minutes is not worth an alarm.
            guard held >= minHeld, held >= imbalance * (queue.latest.unacked - held) / others, lasted >= facts.patience,
                rate > 0,
                isOpen
                    || Double(held) / rate >= facts.periods.trend
                        && channel.duration(while: { $0.unacked * 2 >= held }) >= min(channel.span, facts.patience)
            else { return nil }
            return Self(
                client: top.client, held: held, acksPerSecond: rate, others: others,
                heldByOthers: queue.latest.unacked - held
            )
            .finding(.warning, queue.object, lasted: lasted, chart: (.unacked, unacked))
        }
    }

    var clients: [Client] { client.map { [$0] } ?? [] }

    var summary: String {
        "\(client?.name ?? "one consumer") holds \(held.counting("message")) because it has no prefetch limit, while \(others.counting("other")) \(others == 1 ? "is" : "are") idle"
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
