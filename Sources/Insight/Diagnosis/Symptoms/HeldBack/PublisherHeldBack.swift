import WarrenBasics
import WarrenManagementModel

/// Flow control keeps slowing a publisher down, because a queue or the disk cannot keep up (RabbitMQ, "Flow Control").
struct PublisherHeldBack: ProblemRule {
    static let kind = Problem.Kind.publisherHeldBack
    static let layer = Layer.symptom(.heldBack)
    static let needs = [Source.channels]

    let client: Client
    let seconds: Seconds
    let perSecond: Double

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.clients.inFlow.sorted { $0.key < $1.key }.compactMap { name, states in
            // `states` begins when flow control does, and is removed after two readings in a row without it. So its
            // span is how long flow control has lasted.
            let duration = states.span
            let outlastsSamplingLag = duration >= facts.lag
            guard outlastsSamplingLag, let channel = facts.observed.clients.channels[name],
                let client = facts.client(of: channel.info)
            else { return nil }
            let published = channel.history.map(\.published)
            let symptom = Self(client: client, seconds: duration, perSecond: published.rate(over: duration))
            // Every burst triggers flow control briefly, so it becomes a warning only if it lasts.
            return symptom.detection(
                duration >= facts.patience ? .warning : .info, client.object, lasted: duration,
                chart: (.publishes, published))
        }
    }

    var clients: [Client] { [client] }
    var summary: String {
        "has been slowed down by flow control for \(seconds.asAge), to \(perSecond.perSecond) on average"
    }

    var figure: String { "slowed to \(perSecond.briefRate)" }
    var evidence: [String] {
        ["Its channel stays in the state \"flow\": it publishes faster than its queues can take messages."]
    }
    var outlook: String? { "Nothing is lost, but the publisher waits, and its own backlog may grow." }

    var remedies: [Remedy] {
        [
            Remedy(
                "Spread the messages over more queues, or check the node's disk. If this is a bulk import, mute the problem."
            )
        ]
    }
}
