import WarrenBasics
import WarrenManagementModel

/// Clients keep publishing messages that reach no exchange, usually because it was deleted or never declared.
///
/// No exchange, queue or vhost counts these messages, and the publisher's channel is closed before it is listed. Only
/// the nodes' own counters show them, so the problem belongs to the whole broker.
struct MissingExchange: ProblemRule, LossOutsideBalances {
    static let kind = Problem.Kind.missingExchange
    static let layer = Layer.symptom(.disappearing)
    static let needs = [Source.overview]

    /// This many messages may be published before their exchange exists, for example when an application starts.
    private static let toleratedMessages = 4
    /// Closed channels are suspicious if there are this many times as many as connections, publishes and gets together.
    private static let closuresPerUse = 2

    let perSecond: Double
    /// The time over which `perSecond` is averaged.
    let period: Seconds
    let lostCount: Int
    /// The seconds since the last such publish, if the loss is not going on.
    let pause: Seconds?
    let hasLog: Bool

    static func find(in facts: Facts) -> [Detection] {
        guard let (counter, rise) = rise(facts), !hasTransactions(facts) else { return [] }
        let rate = counter.rate(over: rise.window)
        let lasted = rise.isSteady ? counter.risingFor(atRate: rate, minGap: facts.periods.recent) : rise.window
        let cause = Self(
            perSecond: rate, period: rise.window, lostCount: counter.change(over: Seconds(KeptCounters.span)),
            pause: rise.continues ? nil : rise.sinceLastGrowth, hasLog: facts.observed.refusals != nil)
        return [
            cause.detection(.warning, .broker, lasted: lasted, chart: (.refusals, counter)).stopped(ago: cause.pause)
        ]
    }

    /// The gap for a broker that shows signs of this problem, but whose counters cannot prove it.
    static func gap(_ facts: Facts) -> Gap? {
        if rise(facts)?.rise.continues == true {
            guard hasTransactions(facts) else { return nil }
            return .publishesUnaccounted(
                reason: "some do not, but they may belong to transactions that are rolled back")
        }
        guard closesUnusedChannels(facts), facts.observed.nodeCountsRecord.askedAt != nil else { return nil }
        guard let counts = facts.observed.nodeCounts else {
            return .publishesUnaccounted(
                reason: "channels keep closing, and only the Prometheus metrics of all nodes can show why")
        }
        let isTooShortForTrend = counts.withoutExchange.span < facts.lag
        return isTooShortForTrend
            ? .publishesUnaccounted(reason: "channels keep closing, and were observed too briefly to tell why") : nil
    }

    private static func rise(_ facts: Facts) -> (counter: Timeline<Int>, rise: CounterRise)? {
        guard let counter = facts.observed.nodeCounts?.withoutExchange else { return nil }
        return CounterRise(counter, tolerating: toleratedMessages, facts).map { (counter, $0) }
    }

    /// Whether a client uses transactions. RabbitMQ counts a publish that is rolled back as received too.
    private static func hasTransactions(_ facts: Facts) -> Bool {
        !facts.observed.traits.has(.metricsKeepClosedChannels)
            && facts.observed.clients.channels.values.contains { $0.info.transactional == true }
    }

    /// Whether clients keep opening channels on which the broker counts no work. A client that only declares objects
    /// does that too, so it proves nothing.
    static func closesUnusedChannels(_ facts: Facts) -> Bool {
        let record = facts.observed.nodeCountsRecord
        let closed = record.channelsClosed.change(over: facts.periods.recent)
        let uses = max(0, record.channelUses.change(over: facts.periods.recent))
        return facts.hasCounters && closed > closuresPerUse * uses + toleratedMessages
    }

    var how: String { "refused by the broker" }
    var size: Double { perSecond }

    var summary: String {
        if let pause { return lostCount.asPastLoss(how, ago: pause) }
        return "publishes are refused, \(perSecond.perSecond) (\(period.asAverage)); the broker's log says why"
    }

    var figure: String {
        pause == nil ? "\(perSecond.briefRate) are refused" : "\(lostCount.brief) refused earlier"
    }

    var evidence: [String] {
        [
            "The nodes receive more messages than their exchanges do, and close a channel for each of them.",
            "Usually the exchange does not exist. The user may also lack the permission to publish to it, "
                + "or the message may be invalid or too large.",
            "The broker does not count them by vhost or by client.",
        ]
    }

    var outlook: String? {
        "These messages are lost unless the publisher sends them again, and so are those that follow on the same channel."
    }

    var remedies: [Remedy] {
        [
            Remedy("Search the broker's log for \"basic.publish\". The error names the client and the reason."),
            Remedy("Declare the exchange and its bindings again, or correct its name in the publisher."),
        ] + (hasLog ? [] : [ClientRefused.logAdvice])
    }
}
