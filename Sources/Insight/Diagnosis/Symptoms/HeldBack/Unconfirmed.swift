import WarrenBasics
import WarrenManagementModel

/// A publisher waits for confirms, and none arrives.
struct Unconfirmed: ProblemRule {
    static let kind = Problem.Kind.unconfirmed
    static let layer = Layer.symptom(.heldBack)
    static let needs = [Source.channels]

    /// How long confirms must be missing before that is a problem. The election of a new leader delays them by up to
    /// half of this time.
    private static let minWait: Seconds = 20

    let client: Client
    let waiting: Int
    let seconds: Seconds

    static func find(in facts: Facts) -> [Detection] {
        guard facts.hasCounters else { return [] }
        return facts.observed.clients.unconfirmed.sorted { $0.key < $1.key }.compactMap { name, waitHistory in
            guard let channel = facts.observed.clients.channels[name], let client = facts.client(of: channel.info)
            else {
                return nil
            }
            // For how long the channel has had unconfirmed publishes without getting any confirm.
            let sinceLastConfirm = channel.history.map(\.accepted).unchangedFor
            let seconds = min(waitHistory.span, sinceLastConfirm) - facts.observed.possibleAge(ofChannel: name)
            // Ignore a publisher that goes on publishing. It gets no confirms because its messages are refused, and it
            // is not waiting.
            let unconfirmedCount = channel.info.messagesUnconfirmed ?? 0
            let publishedMeanwhile = channel.history.map(\.published).change(over: seconds)
            let keepsPublishing = publishedMeanwhile > unconfirmedCount
            guard seconds >= facts.scaled(minWait), !keepsPublishing else { return nil }
            return Self(client: client, waiting: unconfirmedCount, seconds: seconds)
                .detection(
                    .warning, client.object, lasted: seconds, chart: (.publishes, channel.history.map(\.published)))
        }
    }

    var clients: [Client] { [client] }
    var summary: String { "waits for \(waiting.counting("confirm")), and none has arrived for \(seconds.asAge)" }

    var figure: String { "\(waiting.brief) unconfirmed" }
    var evidence: [String] { ["A queue that it publishes to is not responding."] }
    var remedies: [Remedy] { [Remedy("Check the nodes of the queues that it publishes to, and their disks.")] }
}
