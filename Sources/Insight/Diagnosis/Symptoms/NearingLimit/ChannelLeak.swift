import WarrenBasics
import WarrenManagementModel

/// A connection opens more and more channels, and uses few of them.
struct ChannelLeak: Rule {
    static let kind = Problem.Kind.channelLeak
    static let layer = Layer.symptom(.nearingLimit)
    static let needs = [Source.connections]
    static let explains: Set<Problem.Kind> = [.limitReached]

    /// Pools of channels are usually smaller than this.
    private static let minChannels = 50

    let client: Client
    let channels: Int
    let perSecond: Double
    let limit: Int?

    static func find(in facts: Facts) -> [Finding] {
        facts.observed.connections.values.compactMap { connection in
            let counts = connection.channels
            guard let count = counts.last, count >= minChannels else { return nil }
            let client = Client(connection.info)
            let lasts = facts.isOpen(kind, client.object) && counts.change(over: facts.periods.trend) >= 0
            guard let rate = facts.leakRate(of: counts) ?? (lasts ? counts.rate(over: facts.periods.trend) : nil) else {
                return nil
            }
            // A service that starts a consumer for each of many tenants is no leak.
            let busy = facts.channelsByVhost[client.vhost.exact]?.count {
                $0.info.connectionName == client.connection && $0.info.consumerCount ?? 0 > 0
            }
            guard busy ?? 0 < count / 2 else { return nil }
            return Self(
                client: client, channels: count, perSecond: rate,
                limit: connection.info.channelMax.flatMap { $0 > 0 ? $0 : nil }
            )
            .finding(
                .warning, client.object, with: client.user.map { facts.limitedUser($0) } ?? [],
                lasted: counts.notFallenFor, chart: (.channels, counts))
        }
    }

    var clients: [Client] { [client] }
    var size: Double { perSecond }
    var summary: String {
        "opens channels and never closes them: \(channels.grouped) open"
            + (perSecond > 0 ? ", +\(perSecond.perSecond)" : "")
    }
    var evidence: [String] { ["Its channel count keeps rising, and most channels have no consumer."] }

    var outlook: String? {
        guard let limit, perSecond > 0 else { return nil }
        return
            "In \((Double(limit - channels) / perSecond).asAge) it reaches its limit of \(limit.counting("channel")), and can open no more."
    }

    var remedies: [Remedy] {
        [
            Remedy("Make the application reuse a channel, or close each one."),
            Remedy(.closeConnection, "Until then, close the connection to free the channels."),
        ]
    }
}

extension Facts {
    /// A count that has grown by less has not risen in each third of a period.
    private static let minLeaked = 3

    /// The rate at which a count rises and never falls; nil if it does not. A pool that fills at a start stops within a minute,
    /// so a count that was watched for less must be far older than that.
    func leakRate(of counts: Timeline<Int>) -> Double? {
        let short = counts.span >= lag && counts.span < patience ? [counts.span] : []
        return (short + periods.all.dropFirst()).lazy.compactMap { window in
            // In a short check, one late reading leaves a third of the window without a change.
            let steady = counts.growth(over: window) ?? (window < self.patience ? counts.growthAtEachChange : nil)
            guard let growth = steady, growth >= Self.minLeaked, counts.unchangedFor < window / 3,
                window >= self.periods.trend || Double(counts.last ?? 0) * window >= Double(growth) * self.periods.trend
            else { return nil }
            return counts.rate(over: window)
        }.first
    }

    /// A user as an object of a problem, if its limit is one too.
    func limitedUser(_ name: String) -> [BrokerObject] {
        [BrokerObject(.user, name)].filter { isOpen(.limitReached, $0) }
    }
}
