import WarrenBasics
import WarrenManagementModel

/// A client asks empty queues for messages without a pause, which keeps the node's processor busy.
struct BusyPolling: ProblemRule {
    static let kind = Problem.Kind.busyPolling
    static let layer = Layer.symptom(.repeating)
    static let needs = [Source.channels]

    /// The minimum rate of empty `basic.get` responses per second that is reported. A client that pauses for even 10 ms
    /// between polls stays below it.
    private static let minPollsPerSecond = 100.0

    let client: Client
    let perSecond: Double

    static func find(in facts: Facts) -> [Detection] {
        let pollingChannels = facts.observed.clients.channels.values.filter { ($0.history.last?.emptyPolls ?? 0) > 0 }
        return pollingChannels.sorted { $0.info.name < $1.info.name }.compactMap { channel in
            let polls = channel.history.map(\.emptyPolls)
            let steadyPolling = facts.steadyRate(of: polls, slack: toleratedPolls(in:))
            guard let rate = steadyPolling?.rate, let client = facts.client(of: channel.info) else { return nil }
            let pollingTime = polls.risingFor(gap: facts.periods.recent)
            return Self(client: client, perSecond: rate).detection(.warning, client.object, lasted: pollingTime)
        }
    }

    private static func toleratedPolls(in window: Seconds) -> Int { Int(minPollsPerSecond * window) }

    var clients: [Client] { [client] }
    var size: Double { perSecond }
    var summary: String {
        "wastes the node's processor: it polls an empty queue without a pause, \(perSecond.perSecond) on average"
    }

    var figure: String { "\(perSecond.briefRate) find no message" }
    var evidence: [String] {
        ["Each basic.get is work for its connection, its channel and the queue, even if it finds nothing."]
    }
    var remedies: [Remedy] { [Remedy("Make the application use a consumer, or pause after an empty answer.")] }
}
