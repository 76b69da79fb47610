import WarrenBasics
import WarrenManagementModel

/// A client opens connections that last only seconds: one for each message, or in a loop after an error.
struct ConnectionChurn: ProblemRule {
    static let kind = Problem.Kind.connectionChurn
    static let layer = Layer.symptom(.repeating)
    static let needs = [Source.connections]

    /// The minimum rate of new connections per second that is reported even if their user is not known.
    private static let minAnonymousRate = 2.0
    /// ``minAnonymousRate`` is divided by this while the problem is open, so that the problem does not flap.
    private static let hysteresis = 2.0
    /// How many of the recent readings, as a number and as a share, must contain a user's short-lived connection.
    /// `toBegin` applies to a new problem, and `toStayOpen` to one that is already open. This rules out a job that
    /// connects only now and then.
    private static let minBusyLooks = (toBegin: (count: 3, share: 0.6), toStayOpen: (count: 2, share: 0.3))
    /// The publish rates of a vhost and of its channels can differ by this many messages per second through sampling
    /// alone.
    private static let publishNoise = 0.2
    /// If a vhost's long-lived channels publish at least this many messages per second, the publishes of short-lived
    /// connections are lost in the noise.
    private static let maskingRate = 5.0

    /// Connections that publish at least this many messages each are batch jobs, which are not reported.
    private static let minBatchSize = 10.0

    let clientName: String?
    /// New connections per second on the whole broker; nil if the broker does not count them.
    let brokerPerSecond: Double?
    /// The publish rate of the short-lived connections; nil if it cannot be determined.
    let publishesPerSecond: Double?

    /// Blames the users whose short-lived connections were seen. If the broker also counts many new connections that
    /// those users do not explain, it blames the vhost that they publish to. The whole broker is blamed only if no
    /// user or vhost can be.
    static func find(in facts: Facts) -> [Detection] {
        let connectionsCreated = facts.observed.connectionsCreated
        let userDetections = detectionsByUser(facts)
        let minRate = facts.isOpen(kind) ? minAnonymousRate / hysteresis : minAnonymousRate
        // A reported user who may be opening a connection for each message could explain the whole broker's rate.
        // That includes a user whose publish rate is nil, which means unknown.
        let mayUserBePublishing = userDetections.contains { ($0.cause as? Self)?.publishesPerSecond != 0 }
        if mayUserBePublishing { return userDetections }
        let rate = connectionsCreated.rate(over: facts.periods.recent)
        guard rate >= minRate, connectionsCreated.rises(over: facts.periods.recent) else { return userDetections }
        let suspects = vhostsWithUnlistedPublishers(connectionRate: rate, facts)
        guard let vhost = suspects.max(by: { $0.rate < $1.rate }) else {
            guard userDetections.isEmpty else { return userDetections }
            // Neither a user nor a vhost can be blamed, so report the broker as a whole.
            let anonymous = Self(clientName: nil, brokerPerSecond: rate, publishesPerSecond: nil)
            // A full queue explains the connections if its publishers reconnect after each nack.
            let fullQueues = facts.queues.filter { queue in
                queue.rules.refusesWhenFull && facts.isOpen(.queueFull, queue.object)
                    && RefusedPublishers(in: queue.id.vhost, facts).reconnecting != nil
            }
            return [
                anonymous.detection(.warning, .broker, with: fullQueues.map(\.object), lasted: facts.periods.recent)
            ]
        }
        let cause = Self(clientName: nil, brokerPerSecond: rate, publishesPerSecond: vhost.rate)
        return userDetections + [
            cause.detection(.warning, BrokerObject(.vhost, vhost.name), lasted: facts.periods.trend)
        ]
    }

    /// Whether the broker steadily counts new connections, although the lists show none of them.
    static func hasUnseenVisitors(_ facts: Facts) -> Bool {
        let observed = facts.observed
        let created = observed.connectionsCreated
        guard observed.seesAllClients, created.span >= facts.lag else { return false }
        let window = min(created.span, facts.periods.recent)
        let isSteady = created.rises(over: window) && created.rate(over: window) >= minAnonymousRate / hysteresis
        return isSteady && observed.clients.turnover.values.allSatisfy { $0.visits.isEmpty && !$0.hasNewcomer }
    }

    /// The vhosts in which a client may be opening a connection for each message: over two thirds of the publishes come
    /// from no listed channel, and there are enough of them to explain half of the new connections. `rate` in the
    /// result is the number of those publishes per second.
    private static func vhostsWithUnlistedPublishers(connectionRate: Double, _ facts: Facts) -> [(
        name: String, rate: Double
    )] {
        // No reading catches a connection that lasts milliseconds, but its messages appear in its vhost's statistics.
        // The lists are read at different moments, so their difference proves something only over a long period.
        facts.observed.vhosts.keys.sorted().compactMap { vhost -> (name: String, rate: Double)? in
            guard let (listedRate, unlistedRate) = publishes(in: vhost.wrappedValue, over: facts.periods.trend, facts),
                facts.observedFor >= facts.periods.trend,
                // A job that has finished leaves unlisted publishes too.
                facts.observed.vhosts[vhost]?.history.map(\.published).rises(over: facts.periods.recent) == true
            else { return nil }
            let matchesConnectionRate =
                unlistedRate >= connectionRate / 2 && unlistedRate < minBatchSize * connectionRate
            let dominatesVhost = unlistedRate > 2 * listedRate
            return matchesConnectionRate && dominatesVhost ? (vhost.wrappedValue, unlistedRate) : nil
        }
    }

    /// One detection for each user whose short-lived connections appear in enough recent readings of the connection
    /// list. Below, a look is one such reading, and a visit is a connection that opened and soon closed again.
    private static func detectionsByUser(_ facts: Facts) -> [Detection] {
        // Until the publishes can be measured, a batch job looks the same.
        guard facts.observedFor >= facts.lag else { return [] }
        // A counter that stands still while the lists show new connections is out of date, so its rate is unknown.
        let countedRate = facts.observed.connectionsCreated.rate(over: facts.patience)
        let brokerRate = countedRate > 0 ? countedRate : nil
        return facts.observed.clients.turnover.compactMap { user, turnover in
            let subject = BrokerObject(.user, user.wrappedValue)
            let looks = turnover.looks.filter { facts.now - $0 <= facts.patience }
            let visits = turnover.visits.filter { facts.now - $0.seenAt <= facts.patience }
            let threshold = facts.isOpen(kind, subject) ? minBusyLooks.toStayOpen : minBusyLooks.toBegin
            let looksWithVisits = Set(visits.map(\.seenAt)).count
            // A connection that is new at the last look has had no chance to become a visit, so that look counts too.
            let busyLooks = looksWithVisits + (turnover.hasNewcomer ? 1 : 0)
            // A new connection shows only in the comparison of two successive readings.
            let comparisons = looks.count - 1
            guard let vhost = visits.last?.vhost, busyLooks >= threshold.count,
                Double(busyLooks) >= threshold.share * Double(comparisons)
            else { return nil }
            let client = turnover.clientName.map { [BrokerObject(.connection, $0, in: vhost)] } ?? []
            let cause = Self(
                clientName: turnover.clientName, brokerPerSecond: brokerRate,
                publishesPerSecond: unlistedPublishes(in: vhost, facts))
            guard !cause.isBatchJob else { return nil }
            return cause.detection(
                .warning, subject, with: client + [BrokerObject(.vhost, vhost)],
                lasted: facts.now - (visits.first?.seenAt ?? 0))
        }
    }

    /// The publishes per second in a vhost that come from none of the channels that the broker lists. Nil if the rate
    /// is unknown, or if the listed channels publish too much for it to be measured.
    private static func unlistedPublishes(in vhost: String, _ facts: Facts) -> Double? {
        let window = min(facts.patience, facts.observedFor)
        guard let (listedRate, unlistedRate) = publishes(in: vhost, over: window, facts) else { return nil }
        // The error grows with the listed channels' rate, so allow for half of that rate on top of the fixed noise.
        let maxSamplingError = listedRate / 2 + publishNoise
        if unlistedRate > maxSamplingError { return unlistedRate }
        // A small difference counts as 0, unless the listed channels are busy enough to hide real publishes.
        return listedRate < maskingRate ? 0 : nil
    }

    /// Splits a vhost's publishes per second into those of the channels that the broker lists, and the rest. Nil if the
    /// broker is not RabbitMQ, if the rates are not known, or if `window` is shorter than the time by which the
    /// broker's samples may lie apart (``Facts/lag``).
    private static func publishes(in vhost: String, over window: Seconds, _ facts: Facts) -> (
        listed: Double, rest: Double
    )? {
        guard facts.observed.traits.has(.vhostCounters), facts.has(.channels), facts.observed.seesAllClients,
            window >= facts.lag,
            let vhostPublishes = facts.observed.vhosts[vhost.exact]?.history.map(\.published)
        else { return nil }
        // The list may have caught a short-lived connection too.
        let visitors = facts.observed.clients.turnover.values.reduce(into: Set<String?>()) {
            $0.formUnion($1.shortLivedNames)
        }
        let lastingChannels = facts.channels(in: vhost).filter { !visitors.contains($0.info.connectionName) }
        let channelRates = lastingChannels.map { channel in
            // A channel that is too new to have a history is counted with the rate that the broker reports for it.
            channel.history.span >= facts.lag
                ? channel.history.map(\.published).rate(over: window) : channel.info.messageStats?.publish?.rate ?? 0
        }
        let listedRate = channelRates.reduce(0, +)
        return (listed: listedRate, rest: vhostPublishes.rate(over: window) - listedRate)
    }

    /// Whether the connections carry many messages each, even if all new connections of the broker are this client's.
    private var isBatchJob: Bool {
        guard let publishesPerSecond, let brokerPerSecond, publishesPerSecond > 0 else { return false }
        return publishesPerSecond >= Self.minBatchSize * brokerPerSecond
    }

    var size: Double { publishesPerSecond ?? 0 }

    var summary: String {
        let client = clientName ?? "a client"
        return switch publishesPerSecond {
        case nil:
            "\(client) keeps opening and closing connections"
                + (brokerPerSecond.map { ", up to \($0.perSecond)" } ?? "")
        case 0?: "\(client) reconnects in a loop, and publishes nothing"
        case let rate?: "\(client) opens a connection for each message, about \(rate.perSecond)"
        }
    }

    var figure: String { brokerPerSecond.map { "up to \($0.briefRate) opened" } ?? "each lasts only seconds" }

    var evidence: [String] {
        ["Its connections last only seconds, so the list of connections misses most of them."]
            + (brokerPerSecond.map { ["Across all clients, new connections arrive at \($0.perSecond)."] } ?? [])
    }

    var remedies: [Remedy] {
        let reuseConnection = Remedy(
            "Make the application keep one connection open, or put a pooling proxy in front of it.")
        let checkLog = Remedy("Look in the broker's log for the error that ends them, such as PRECONDITION_FAILED.")
        guard let publishesPerSecond else { return [checkLog, reuseConnection] }
        return publishesPerSecond > 0 ? [reuseConnection] : [checkLog]
    }
}
