package import WarrenManagementModel

extension MessageStats {
    /// Two samples closer than this give no rate worth showing.
    private static let shortestSpan: Duration = .milliseconds(100)

    /// Every counter, in an order that recordings rely on.
    package static var counters: [WritableKeyPath<MessageStats, Measured?>] {
        [
            \.publish, \.confirm, \.deliver, \.deliverNoAck, \.get, \.getNoAck, \.getEmpty, \.deliverGet, \.ack,
            \.redeliver, \.returnUnroutable, \.dropUnroutable,
        ]
    }

    /// Gives every counter without a rate the rate since an earlier sample. A counter that went down was reset (the
    /// broker restarted, the queue was declared again) and gets no rate from this sample.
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
                self[keyPath: path]?.rate = earlierCounter.rate
            } else if counter.value >= earlierCounter.value {
                // Subtract as floating point, because the difference of two arbitrary counters may overflow an integer.
                self[keyPath: path]?.rate =
                    (Double(counter.value) - Double(earlierCounter.value)) / (span / .seconds(1))
            }
        }
    }
}
