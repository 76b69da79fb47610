import WarrenBasics
import WarrenManagementModel

/// A channel publishes or acknowledges in a transaction, and does not commit it.
struct OpenTransaction: ProblemRule {
    static let kind = Problem.Kind.openTransaction
    static let layer = Layer.symptom(.waiting)
    static let needs = [Source.channels]
    static let explains: Set<Problem.Kind> = [.silentPublisher, .stuckConsumer, .unackedGrowth, .workWaits]

    let client: Client
    let publishes: Int
    let acks: Int

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.clients.uncommitted.sorted { $0.key < $1.key }.compactMap { name, counts in
            // `openTime` needs the broker's counters to notice every commit.
            guard let channel = facts.observed.clients.channels[name], let client = facts.client(of: channel.info),
                facts.hasCounters
            else { return nil }
            let openFor = openTime(counts, of: channel)
            let isOld = estimatedAge(of: counts, openFor: openFor, facts) >= facts.periods.trend
            // A transaction that is already reported stays reported until it is committed or rolled back.
            let isAlreadyReported = facts.isOpen(kind, client.object)
            let staysReported = isAlreadyReported && openFor > 0
            guard isOld || staysReported else { return nil }
            return Self(
                client: client, publishes: channel.info.messagesUncommitted.asCount,
                acks: channel.info.acksUncommitted.asCount
            )
            .detection(.warning, client.object, lasted: openFor, chart: (.uncommitted, counts))
        }
    }

    /// Estimates a transaction's age. It is at least `openFor`, the time for which it has been seen without a commit.
    private static func estimatedAge(of uncommitted: Timeline<Int>, openFor: Seconds, _ facts: Facts) -> Seconds {
        // The broker's figures may be sampled up to `lag` apart, so a shorter time gives no reliable rate.
        let growsSteadily = openFor >= facts.lag && uncommitted.growth(over: openFor) != nil
        guard growsSteadily else { return openFor }
        // The transaction may have begun before it was first seen. Work out how long it took to reach its current size.
        let secondsToReachSize = Double(uncommitted.last ?? 0) / uncommitted.rate(over: openFor)
        return max(openFor, secondsToReachSize)
    }

    /// The clients that need more readings before this rule can decide: their transactions have been open since the
    /// first reading, so their age is unknown.
    static func doubts(in facts: Facts) -> [Doubt] {
        guard facts.hasCounters else { return [] }
        return facts.observed.clients.uncommitted.compactMap { name, counts in
            guard let channel = facts.observed.clients.channels[name], let client = facts.client(of: channel.info)
            else {
                return nil
            }
            let wasOpenAtFirstLook = counts.span >= facts.observed.readingSpan(of: .channels)
            guard wasOpenAtFirstLook else { return nil }
            let hasStayedOpen = openTime(counts, of: channel) >= counts.span
            guard hasStayedOpen else { return nil }
            return Doubt(subject: client.object, lists: needs)
        }
    }

    /// For how long the channel has neither committed nor rolled back.
    private static func openTime(_ uncommitted: Timeline<Int>, of channel: Tracked<ChannelInfo>) -> Seconds {
        // Both a commit and a rollback make the uncommitted count fall.
        let sinceCountFell = uncommitted.notFallenFor
        // A commit also moves the channel's counters, because RabbitMQ counts publishes and acks once they are
        // committed.
        let sinceCountersMoved = channel.history.map { $0.published + $0.settled }.unchangedFor
        return min(sinceCountFell, sinceCountersMoved)
    }

    var clients: [Client] { [client] }

    var summary: String {
        let parts = [(count: publishes, noun: "message"), (count: acks, noun: "ack")].filter { $0.count > 0 }.map {
            $0.count.counting($0.noun)
        }
        return "does not commit its transaction, which holds \(parts.listed)"
    }

    var figure: String { "\((publishes + acks).brief) uncommitted" }

    var evidence: [String] {
        ["One of its channels uses transactions, and has neither committed nor rolled back for minutes."]
    }

    var outlook: String? {
        publishes > 0
            ? "These messages are in no queue yet. They are lost if the connection closes."
            : "The acknowledged messages are delivered again if the connection closes."
    }

    var remedies: [Remedy] { [Remedy("Make the application commit. Do not close its connection before that.")] }
}
