import WarrenManagementModel

extension MessageStats {
    /// The minimum time between two samples from which a rate is computed. Closer samples reuse the previous rate.
    private static let shortestSpan: Duration = .milliseconds(100)

    /// Computes each missing rate from the change of its counter since the `earlier` sample. A counter that decreased
    /// was reset, for example by a restart of the broker or a redeclared queue, so its rate stays nil.
    mutating func fillRates(since earlier: (time: Duration, stats: MessageStats)?, at time: Duration) {
        guard let earlier else { return }
        let span = time - earlier.time
        for path in Self.counters {
            guard let counter = self[keyPath: path], counter.rate == nil,
                let earlierCounter = earlier.stats[keyPath: path]
            else {
                continue
            }
            if span < Self.shortestSpan {
                // The samples are too close together for a reliable rate, so keep the previous one.
                self[keyPath: path]?.rate = earlierCounter.rate
            } else if counter.value >= earlierCounter.value {
                // Subtract as floating point, because the difference of two arbitrary counters may overflow an integer.
                self[keyPath: path]?.rate =
                    (Double(counter.value) - Double(earlierCounter.value)) / (span / .seconds(1))
            }
        }
    }
}

extension MessageStats {
    /// Takes the traffic of some queues out of a broker's rates. Each of their publishes must have been confirmed.
    mutating func removeRates(of queues: [QueueInfo]) {
        guard !queues.isEmpty else { return }
        typealias Counter = WritableKeyPath<MessageStats, Measured?>
        let counters: [Counter] = [\.publish, \.confirm, \.deliver, \.deliverGet, \.ack]
        for counter in counters {
            guard let rate = self[keyPath: counter]?.rate else { continue }
            let queueCounter = counter == \.confirm ? \.publish : counter
            let ofQueues = queues.reduce(0) { $0 + ($1.messageStats?[keyPath: queueCounter]?.rate ?? 0) }
            self[keyPath: counter]?.rate = max(0, rate - ofQueues)
        }
    }
}
