import WarrenManagementModel

extension Unroutable {
    /// An exchange that receives messages, and what its own counters say about its vhost's unroutable messages.
    struct Suspect {
        let exchange: Tracked<ExchangeInfo>
        /// Whether the exchange may drop messages on purpose.
        let isOptional: Bool
        /// How many messages per second it routes to no queue.
        private(set) var unroutedRate = 0.0
        /// Whether it keeps routing messages to no queue.
        private(set) var losesSteadily = false

        init(
            _ exchange: Tracked<ExchangeInfo>, isOptional: Bool, in vhost: VhostCounts, over window: Seconds,
            _ facts: Facts
        ) {
            self.exchange = exchange
            self.isOptional = isOptional
            // An exchange also routes fewer messages than it receives while one of its queues is down or full.
            let mayHaveOtherReason = !isOptional && exchange.info.unroutable == nil
            let exceedsVhost = [facts.periods.recent, window].contains { vhost.isExceeded(by: exchange, over: $0) }
            let unrouted = exchange.unrouted
            if mayHaveOtherReason, exceedsVhost {
                // What it has lost before remains its own.
                guard vhost.blames(exchange) else { return }
                unroutedRate = min(unrouted.rate(over: window), vhost.unroutable.rate(over: window))
                return
            }
            unroutedRate = unrouted.rate(over: window)
            losesSteadily = facts.steadyRate(of: unrouted, slack: { _ in Unroutable.toleratedMessages }) != nil
        }
    }

    /// A vhost's exact count of unroutable messages, which limits what its exchanges can have lost.
    struct VhostCounts {
        /// An exchange and its vhost are sampled at different moments, so the exchange may be ahead by this factor.
        private static let samplingMargin = 2

        let unroutable: Timeline<Int>
        /// The exchanges of the open problems.
        let blamed: [Tracked<ExchangeInfo>]
        let lag: Seconds

        /// Whether an exchange whose counters stood still can be ruled out. It can only if they were read during the
        /// loss, and have not left with a node.
        func rulesOutIdle(_ exchanges: [Tracked<ExchangeInfo>], over window: Seconds, _ facts: Facts) -> Bool {
            guard let listedAt = exchanges.map(\.history.end).min() else { return false }
            let age = max(0, unroutable.end - listedAt)
            let wereReadDuringLoss = unroutable.change(over: age + window) > unroutable.change(over: age + lag)
            let areComparable = facts.stableFor >= age + window
            return wereReadDuringLoss && areComparable
        }

        fileprivate func blames(_ exchange: Tracked<ExchangeInfo>) -> Bool {
            blamed.contains { $0.info.id == exchange.info.id }
        }

        /// Whether the exchange has failed to route far more messages than can have been unroutable in the same time.
        fileprivate func isExceeded(by exchange: Tracked<ExchangeInfo>, over period: Seconds) -> Bool {
            let unrouted = exchange.unrouted
            // The count is the difference of two sampled counters, so only a rise above its earlier peak is real.
            let periodStart = max(unrouted.start, unrouted.end - period)
            let earlierRows = unrouted.rows.prefix { $0.time <= periodStart }
            guard let peak = earlierRows.max(by: { ($0.value, $0.time) < ($1.value, $1.time) }) else { return false }
            let rise = (unrouted.last ?? 0) - peak.value
            let counted = unroutable.change(over: unroutable.end - peak.until + lag)
            let explained = blames(exchange) ? 0 : lostByBlamed(since: peak.until, of: counted)
            return rise > Self.samplingMargin * max(0, counted - explained)
        }

        /// An exchange that claims far more than was `counted` has another reason too, so its share is unknown.
        private func lostByBlamed(since time: Seconds, of counted: Int) -> Int {
            let rises = blamed.map(\.unrouted).map { $0.change(over: $0.end - time) }
            return rises.filter { $0 > 0 && $0 <= Self.samplingMargin * counted }.reduce(0, +)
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
