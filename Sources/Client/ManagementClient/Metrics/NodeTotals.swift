import WarrenManagementModel

/// The counters of a whole node, which only `/metrics` has.
///
/// - Source: measured on RabbitMQ 3.10.8, 3.13.7 and 4.3.6
struct NodeTotals: Sendable {
    /// The raw value is the name of the series without the prefix `rabbitmq_`.
    enum Counter: String, CaseIterable {
        case received = "global_messages_received_total"
        case routed = "global_messages_routed_total"
        case dropped = "global_messages_unroutable_dropped_total"
        case returned = "global_messages_unroutable_returned_total"
        case publishedByChannels = "channel_messages_published_total"
        case channelsClosed = "channels_closed_total"
    }

    var counters: [Counter: Int] = [:]
    /// The sums over all types of queues.
    var drops: [DropCause: Int] = [:]
    /// Milliseconds since the node started.
    var uptime: Int?
}

extension NodeCounters {
    /// Nil if the node has not named itself, or if a counter is missing.
    init?(_ metrics: NodeMetrics, on broker: BrokerTraits) {
        let totals = metrics.totals
        let outcomes: [NodeTotals.Counter] =
            broker.has(.metricsKeepClosedChannels) ? [.publishedByChannels] : [.routed, .dropped, .returned]
        let outcomeCounts = outcomes.compactMap { totals.counters[$0] }
        guard let node = metrics.node, let received = totals.counters[.received],
            let channelsClosed = totals.counters[.channelsClosed], outcomeCounts.count == outcomes.count,
            totals.drops.count == DropCause.allCases.count
        else { return nil }
        self.init(node: node)
        self.received = received
        self.channelsClosed = channelsClosed
        uptime = totals.uptime
        drops = totals.drops
        handled = outcomeCounts.reduce(0, &+)
        replyTime = metrics.replyTime / .seconds(1)
    }
}

extension NodeCounters.Exchanges {
    /// Combines two readings of the family `exchange_metrics`. Nil if they have no exchange, as with
    /// `management.rates_mode = none`.
    init?(before: NodeMetrics, after: NodeMetrics) {
        let earlierCounts = before.publishesByExchange
        let counts = after.publishesByExchange
        guard !counts.isEmpty else { return nil }
        let increase = counts.reduce(0) { $0 &+ max(0, $1.value - (earlierCounts[$1.key] ?? 0)) }
        self.init(published: counts, publishedMeanwhile: increase)
    }
}

extension NodeMetrics {
    fileprivate var publishesByExchange: [ObjectID: Int] {
        var counts: [ObjectID: Int] = [:]
        for (index, series) in Series.all.enumerated() {
            guard case .messages(.published, let counters) = series.figure,
                counters.contains(where: { $0 == \.publish })
            else { continue }
            forEachValue(of: index) { row, count in if let id = rows[row].exchangeID { counts[id] = count } }
        }
        return counts
    }
}
