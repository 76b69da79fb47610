import WarrenManagementModel

extension Unroutable {
    /// A vhost's exact count of unroutable messages, which limits what its exchanges can have lost.
    struct VhostCounts {
        /// An exchange and its vhost are sampled at different moments, so the exchange may be ahead by this factor.
        private static let samplingMargin = 2
        /// An exchange routes to several queues if it routes this many times as many messages as it receives.
        private static let minFanOut = 1.1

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

        func blames(_ exchange: Tracked<ExchangeInfo>) -> Bool { blamed.contains { $0.info.id == exchange.info.id } }

        /// The rate of an exchange's unrouted messages, without those that came after the last unroutable one.
        func rateDuringLoss(of unrouted: Timeline<Int>, over window: Seconds) -> Double {
            let rate = unrouted.rate(over: window)
            let rise = unrouted.change(over: window)
            let rowAfterLoss = unrouted.rows.first { $0.until >= unroutable.changedAt + lag }
            guard rise > 0, let rowAfterLoss, unroutable.end >= unroutable.changedAt + lag else { return rate }
            // The vhost may not have counted the latest ones yet.
            let comparable = unrouted.value(ago: max(0, unrouted.end - unroutable.end) + lag) ?? 0
            let riseAfterLoss = min(max(0, comparable - rowAfterLoss.value), rise)
            return rate * Double(rise - riseAfterLoss) / Double(rise)
        }

        /// Whether more messages have lately been unroutable than these exchanges can have lost.
        func exceedsLosses(of exchanges: [Tracked<ExchangeInfo>], _ facts: Facts) -> Bool {
            // The exchanges' counters must cover the vhost's period, with the lag to spare at both ends.
            let listedAt = exchanges.map(\.history.end).min() ?? unroutable.end
            let age = max(0, unroutable.end - listedAt) + lag
            return facts.periods.all.prefix { $0 <= facts.periods.trend }.contains { period in
                let periodStart = unroutable.end - age - period
                guard let first = unroutable.rows.last(where: { $0.time <= periodStart }) else { return false }
                let start = min(first.until, periodStart) - lag
                let areComparable = facts.stableFor >= unroutable.end - start
                guard areComparable, exchanges.allSatisfy({ $0.history.start <= start }) else { return false }
                let counted = (unroutable.value(ago: age) ?? 0) - first.value
                let explained = exchanges.reduce(0) { $0 + mostLost(by: $1, since: start, facts) }
                return counted > explained + Unroutable.toleratedMessages
            }
        }

        /// Routing to several queues hides losses, so such an exchange may have lost any of its messages.
        private func mostLost(by exchange: Tracked<ExchangeInfo>, since time: Seconds, _ facts: Facts) -> Int {
            let period = exchange.history.end - time
            let received = exchange.history.map(\.published).change(over: period)
            let unrouted = exchange.unrouted.change(over: period)
            let fansOut = Double(received - unrouted) > Self.minFanOut * Double(received)
            // Optional events often have several subscribers, and none for some of their keys.
            return fansOut || isOptional(exchange.info, facts) ? received : max(0, unrouted)
        }

        /// Whether the exchange has failed to route far more messages than can have been unroutable in the same time.
        func isExceeded(by exchange: Tracked<ExchangeInfo>, over period: Seconds) -> Bool {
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
