import WarrenManagementModel

/// What the nodes themselves have counted, added up over the cluster. The timelines start at 0 with the first reading,
/// and never fall, even if a node restarts.
struct NodeCounts: Sendable {
    /// The messages that queues have dropped without dead-lettering them. Every cause has an entry.
    var drops: [DropCause: Timeline<Int>] = [:]
    /// The publishes that are proven to have reached no exchange; see ``UnhandledPublishes``. It is a lower bound.
    var withoutExchange = Timeline<Int>()
    /// The drops since the running nodes started. Every cause has an entry, and 0 rules it out.
    var totalDrops: [DropCause: Int] = [:]
}

/// Turns successive ``NodeCounters`` into ``NodeCounts``. Each node is compared with its own last answer, and only the
/// increases are added.
struct NodeCountsRecord: Sendable {
    /// When the counters were last requested, with or without success.
    private(set) var askedAt: Seconds?
    /// The time that the slowest node took for the last complete answer; nil if there has been none.
    private(set) var replyTime: Seconds?
    /// From the overview: the channels that were closed, and the events that a channel may have been opened for.
    private(set) var channelsClosed = Timeline<Int>()
    private(set) var channelUses = Timeline<Int>()

    private var sums = NodeCounts()
    private var isComplete = false
    private var nodes: [String: (counters: NodeCounters, unhandled: UnhandledPublishes)] = [:]

    /// Nil unless the last reading had the counters of all running nodes.
    var counts: NodeCounts? { isComplete ? sums : nil }

    mutating func record(_ overview: Overview, at now: Seconds) {
        guard let closed = overview.channelsClosed else { return }
        let messages = overview.messageStats
        let uses = [overview.connectionsCreated, messages.publish, messages.get, messages.getNoAck, messages.getEmpty]
        channelsClosed.append(Optional(closed.value).asCount, at: now)
        channelUses.append(uses.reduce(0) { $0 + ($1?.value).asCount }, at: now)
    }

    /// Adds a reading. One that lacks a running node is left out, so the next complete one covers its time too.
    mutating func record(_ list: [NodeCounters], of cluster: [NodeReport], at now: Seconds) {
        askedAt = now
        let answeringNodes = Set(list.map(\.node))
        let runningNodes = cluster.filter { !$0.state.isAway }.map(\.name)
        isComplete = !runningNodes.isEmpty && answeringNodes.isSuperset(of: runningNodes)
        guard isComplete else { return }
        replyTime = list.map(\.replyTime).max()
        for cause in DropCause.allCases {
            let increase = list.reduce(0) { $0 + newDrops(cause, in: $1) }
            sums.drops[cause, default: Timeline()].add(increase, at: now)
            sums.totalDrops[cause] = list.reduce(0) { $0 + $1.drops[cause].asCount }
        }
        var newlyUnhandled = 0
        for counters in list {
            var unhandled = UnhandledPublishes(counters)
            if let earlier = nodes[counters.node], !counters.hasRestarted(since: earlier.counters) {
                unhandled = earlier.unhandled
                newlyUnhandled += unhandled.advance(from: earlier.counters, to: counters)
            }
            nodes[counters.node] = (counters, unhandled)
        }
        sums.withoutExchange.add(newlyUnhandled, at: now)
        let knownNodes = answeringNodes.union(cluster.map(\.name))
        nodes = nodes.filter { knownNodes.contains($0.key) }
    }

    /// The drops of a node since its last answer. Its first answer only sets the starting point.
    private func newDrops(_ cause: DropCause, in counters: NodeCounters) -> Int {
        guard let earlier = nodes[counters.node]?.counters else { return 0 }
        let countedBefore = counters.hasRestarted(since: earlier) ? 0 : earlier.drops[cause].asCount
        return counters.drops[cause].asCount - countedBefore
    }
}

/// Finds the publishes that one node has received, and that none of its exchanges has counted.
///
/// The two counts are not taken at the same moment, so their difference is known only within a range. A publish is
/// proven once the lower end of that range exceeds the upper end of an earlier one. The broker closes the channel of
/// each such publish, and ignores what else the client has sent on it. A difference that exceeds the closed channels
/// therefore comes from transactions, whose messages reach their exchanges only at the commit.
struct UnhandledPublishes: Sendable {
    /// The counters of one answer may disagree by one in this many of the publishes since the previous answer, because
    /// some messages are still being routed.
    private static let publishesPerError = 50
    /// A channel counts as closed only after its client has replied, so this many may be missing yet.
    private static let closingChannels = 2

    /// How far the difference is at least above its lowest earlier value. It is never positive between two readings.
    private var surplus: Int
    /// The channels that were closed since the difference was last known not to have risen.
    private var closedChannels = 0

    init(_ counters: NodeCounters) { surplus = -(counters.exchanges?.publishedMeanwhile).asCount }

    /// Returns the number of publishes that the newer counters prove.
    mutating func advance(from earlier: NodeCounters, to counters: NodeCounters) -> Int {
        guard let handled = counters.handled(since: earlier) else {
            self = Self(counters)
            return 0
        }
        let received = counters.received - earlier.received
        let uncertainty = counters.exchanges?.publishedMeanwhile ?? received / Self.publishesPerError
        surplus += received - handled
        closedChannels += counters.channelsClosed - earlier.channelsClosed
        guard surplus > 0 else {
            surplus = max(surplus, -uncertainty)
            // The uncertainty cannot hide more publishes than its own size.
            closedChannels = min(closedChannels, uncertainty)
            return 0
        }
        // Without the exchanges' counts, either end of the comparison may be off.
        guard counters.exchanges != nil || surplus > uncertainty else { return 0 }
        let isFromTransactions = surplus > closedChannels + Self.closingChannels
        let proven = isFromTransactions ? 0 : min(surplus, closedChannels)
        surplus = 0
        closedChannels = min(closedChannels - proven, uncertainty)
        return proven
    }
}

extension NodeCounters {
    fileprivate func hasRestarted(since earlier: NodeCounters) -> Bool {
        if let uptime, let earlierUptime = earlier.uptime, uptime < earlierUptime { return true }
        let haveDropsFallen = DropCause.allCases.contains { drops[$0].asCount < earlier.drops[$0].asCount }
        return haveDropsFallen || received < earlier.received || channelsClosed < earlier.channelsClosed
    }

    /// At most this many publishes have reached an exchange since an earlier answer. Nil if that is unknown, because the
    /// counter of a deleted exchange has gone, and its last publishes with it.
    fileprivate func handled(since earlier: NodeCounters) -> Int? {
        if exchanges == nil, earlier.exchanges == nil { return handled - earlier.handled }
        guard let counts = exchanges?.published, let earlierCounts = earlier.exchanges?.published else { return nil }
        let areAllKept = earlierCounts.allSatisfy { id, earlierCount in (counts[id] ?? 0) >= earlierCount }
        guard areAllKept else { return nil }
        return counts.reduce(0) { $0 + $1.value - (earlierCounts[$1.key] ?? 0) }
    }
}

extension Timeline<Int> {
    fileprivate mutating func add(_ increase: Int, at now: Seconds) { append((last ?? 0) + increase, at: now) }
}
