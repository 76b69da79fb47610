import WarrenBasics
import WarrenManagementModel

/// A connection opens more and more channels, and uses few of them.
struct ChannelLeak: ProblemRule {
    static let kind = Problem.Kind.channelLeak
    static let layer = Layer.symptom(.nearingLimit)
    static let needs = [Source.connections]
    static let explains: Set<Problem.Kind> = [.limitReached]

    /// The fewest channels that can count as a leak. Pools of channels are usually smaller.
    private static let minChannels = 50
    /// At most this many connections are polled individually.
    private static let maxConnectionsInDoubt = 5

    let client: Client
    let channels: Int
    let perSecond: Double
    let limit: Int?

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.clients.connections.values.compactMap { connection in
            let counts = connection.channels
            guard let count = counts.last, count >= minChannels else { return nil }
            let client = connection.client
            // A leak that has been reported stays open until the count falls, even if it has stopped rising steadily.
            let isStillLeaking = facts.isOpen(kind, client.object) && counts.change(over: facts.periods.trend) >= 0
            let ongoingRate = isStillLeaking ? counts.rate(over: facts.periods.trend) : nil
            guard let rate = facts.leakRate(of: counts) ?? ongoingRate else { return nil }
            guard !usesItsChannels(connection, facts) else { return nil }
            // A `channel_max` of 0 means that there is no limit.
            let limit = connection.info.channelMax.flatMap { $0 > 0 ? $0 : nil }
            // Include a user who has reached a limit, so that the leak is shown as the cause of that.
            let users = client.user.map { [BrokerObject(.user, $0)] } ?? []
            let usersAtTheirLimit = users.filter { facts.isOpen(.limitReached, $0) }
            return Self(client: client, channels: count, perSecond: rate, limit: limit).detection(
                .warning, client.object, with: usersAtTheirLimit,
                lasted: counts.notFallenFor, chart: (.channels, counts))
        }
    }

    /// The connections that should be polled individually: those with the most channels, for as long as it is unclear
    /// whether their channel count keeps rising. This is done only at the start of the observation.
    static func connectionsInDoubt(_ facts: Facts) -> [ClientTable.Connection] {
        let hasJustStarted = facts.observedFor < facts.patience
        guard hasJustStarted else { return [] }
        let candidates = facts.observed.clients.connections.values.filter {
            ($0.channels.last ?? 0) >= minChannels && !usesItsChannels($0, facts)
        }
        let largestFirst = candidates.sorted {
            ($0.channels.last ?? 0, $0.info.name) > ($1.channels.last ?? 0, $1.info.name)
        }
        return largestFirst.prefix(maxConnectionsInDoubt).filter { connection in
            let counts = connection.channels
            let hasFallen = counts.notFallenFor < counts.span
            // The broker's samples may be `lag` apart, so a shorter time proves neither a stop nor a trend.
            let hasStopped = counts.unchangedFor >= facts.lag || hasFallen
            let hasShownTrend = counts.rows.count > Timeline<Int>.minChangesForTrend && counts.span >= facts.lag
            let canBePolled = !connection.isCountRefused
            return !hasStopped && !hasShownTrend && canBePolled
        }
    }

    /// Whether at least half of the connection's channels have a consumer. Such a client, for example a service with a
    /// consumer for each of many tenants, is not leaking channels.
    private static func usesItsChannels(_ connection: ClientTable.Connection, _ facts: Facts) -> Bool {
        let consumingCount = facts.consumingChannels[connection.info.name] ?? 0
        let channelCount = connection.channels.last ?? 0
        return consumingCount >= channelCount / 2
    }

    var clients: [Client] { [client] }
    var size: Double { perSecond }
    var summary: String {
        "opens channels and never closes them: \(channels.grouped) open"
            + (perSecond > 0 ? ", +\(perSecond.perSecond)" : "")
    }

    var figure: String { "\(channels.brief) open" + perSecond.asRise }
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
    /// The smallest growth that counts as a leak: one rise in each third of a period.
    private static let minLeaked = 3

    /// The rate per second at which a count rises without ever falling; nil if it does not.
    ///
    /// A pool that fills at startup also grows, but stops within a minute. So a short window is enough only if the
    /// count is so large that it must have been growing at this rate for much longer.
    func leakRate(of counts: Timeline<Int>) -> Double? {
        // The usual windows are `patience` and the longer periods. A shorter history is a window of its own, provided
        // that it covers the `lag` of the broker's sampling.
        let usualWindows = periods.all.dropFirst()
        let isShortButUsable = counts.span >= lag && counts.span < patience
        let shortWindows = isShortButUsable ? [counts.span] : []
        let windows = shortWindows + usualWindows
        for window in windows {
            // In a short window, one late reading can leave a third of the window without a change. So also accept a
            // count that has risen with each change.
            let steadyGrowth = counts.growth(over: window) ?? (window < patience ? counts.growthAtEachChange : nil)
            let hasChangedInLastThird = counts.unchangedFor < window / 3
            guard let growth = steadyGrowth, growth >= Self.minLeaked, hasChangedInLastThird else { continue }
            // Growing from zero to the current count at this rate took `count * window / growth` seconds. Check whether
            // that is at least the trend period.
            let hasGrownForLong = Double(counts.last ?? 0) * window >= Double(growth) * periods.trend
            if window >= periods.trend || hasGrownForLong { return counts.rate(over: window) }
        }
        return nil
    }
}
