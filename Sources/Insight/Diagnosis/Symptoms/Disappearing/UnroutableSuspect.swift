import WarrenManagementModel

extension Unroutable {
    /// An exchange that receives messages, and what the counters say about its part in its vhost's unroutable messages.
    struct Suspect {
        let exchange: Tracked<ExchangeInfo>
        /// Whether the exchange may drop messages on purpose.
        let isOptional: Bool
        /// Whether it falls short by far more than its vhost counts, as it does while one of its queues is down or full.
        let isDoubted: Bool
        /// How many messages per second it routes to no queue.
        fileprivate(set) var unroutedRate: Double
        /// Whether it keeps routing messages to no queue.
        fileprivate(set) var losesSteadily: Bool

        fileprivate init(_ exchange: Tracked<ExchangeInfo>, in vhost: VhostCounts, over window: Seconds, _ facts: Facts)
        {
            self.exchange = exchange
            isOptional = Unroutable.isOptional(exchange.info, facts)
            let mayHaveOtherReason = !isOptional && exchange.info.unroutable == nil
            let periods = [facts.periods.recent, window]
            isDoubted = mayHaveOtherReason && periods.contains { vhost.isExceeded(by: exchange, over: $0) }
            let unrouted = exchange.unrouted
            unroutedRate = vhost.rateDuringLoss(of: unrouted, over: window)
            losesSteadily = facts.steadyRate(of: unrouted, slack: { _ in Unroutable.toleratedMessages }) != nil
        }
    }

    /// The exchanges that have received messages during a loss. A doubted one can only have lost the remainder: what
    /// the others leave unexplained of the vhost's count.
    struct Suspects {
        /// Starting with the one that fails to route the most.
        let all: [Suspect]
        /// The remainder in messages per second; nil if sampling can explain it, or if no exchange is doubted.
        let provenRemainder: Double?

        init(among exchanges: [Tracked<ExchangeInfo>], in vhost: VhostCounts, over window: Seconds, _ facts: Facts) {
            let active = exchanges.filter { $0.history.map(\.published).change(over: window) > 0 }
            var suspects = active.map { Suspect($0, in: vhost, over: window, facts) }
            let explainedRate = suspects.filter { !$0.isDoubted }.reduce(0) { $0 + max(0, $1.unroutedRate) }
            let remainder = max(0, vhost.unroutable.rate(over: window) - explainedRate)
            let doubtedIDs = Set(suspects.filter(\.isDoubted).map(\.exchange.info.id))
            let others = exchanges.filter { !doubtedIDs.contains($0.info.id) }
            let isProven = !doubtedIDs.isEmpty && vhost.exceedsLosses(of: others, facts)
            let hasSoleOwner = isProven && doubtedIDs.count == 1
            for (index, suspect) in suspects.enumerated() where suspect.isDoubted {
                // What an exchange has lost before remains its own.
                let ownsRemainder = hasSoleOwner || vhost.blames(suspect.exchange)
                suspects[index].unroutedRate = ownsRemainder ? min(suspect.unroutedRate, remainder) : 0
                suspects[index].losesSteadily = hasSoleOwner && suspect.losesSteadily
            }
            all = suspects.sorted { ($0.unroutedRate, $0.exchange.info.id) > ($1.unroutedRate, $1.exchange.info.id) }
            provenRemainder = isProven ? remainder : nil
        }
    }
}

extension Tracked<ExchangeInfo> {
    /// Rises with each message that the exchange routes to no queue. Unless the broker counts those, it falls when a
    /// message is routed to several queues, which can hide a loss.
    var unrouted: Timeline<Int> {
        info.unroutable == nil ? history.map { $0.published - $0.accepted } : history.map(\.dropped)
    }
}
