import WarrenManagementModel

/// The message statistics of a queue, channel, exchange or virtual host at one moment. Missing figures are 0.
///
/// The counters include only clients of AMQP 0-9-1, and no dead letters.
struct StatsSample: Hashable, Sendable {
    var ready = 0
    var unacked = 0
    /// Messages that a quorum queue keeps back: delayed retries, and dead letters on their way.
    var keptBack = 0
    /// Messages that their publishers have scheduled for later. They were never delivered, and are not waiting yet.
    var scheduled = 0

    var published = 0
    /// The publishes that were confirmed. For an exchange, the messages that it routed; one that reaches three queues
    /// counts three times.
    var accepted = 0
    var delivered = 0
    var redelivered = 0
    /// Deliveries that were acknowledged or needed no acknowledgement.
    var settled = 0
    /// The number of `basic.get` calls that found the queue empty.
    var emptyPolls = 0
    var dropped = 0
    var returned = 0

    /// The messages that are waiting to be finished.
    var total: Int { ready + unacked + keptBack }
    /// All messages in the queue.
    var stored: Int { total + scheduled }
    /// The messages that count towards a length limit.
    var length: Int { stored - unacked }
    var firstDeliveries: Int { delivered - redelivered }
    var unroutable: Int { dropped + returned }
    /// What was published, what was finished and what is still there.
    var balanceFigures: (entered: Int, left: Int, held: Int) { (published, settled, stored) }
    /// The same for the messages that were delivered.
    var deliveryFigures: (entered: Int, left: Int, held: Int) { (firstDeliveries, settled, unacked + keptBack) }
    /// Rises by one for each message that leaves a queue without an ack.
    var missing: Int { published - settled - stored }
    /// Rises by one for each message that leaves a queue without ever being delivered.
    var unread: Int { published - firstDeliveries - ready - scheduled }
    /// Rises by one for each delivered message that is neither acknowledged nor delivered again.
    var discarded: Int { firstDeliveries - settled - unacked - keptBack }

    private static var counters: [WritableKeyPath<StatsSample, Int>] {
        [\.published, \.accepted, \.delivered, \.redelivered, \.settled, \.emptyPolls, \.dropped, \.returned]
    }

    /// Looks up each figure by its name in the HTTP API.
    fileprivate init(_ figure: (String) -> Int?) {
        func count(_ name: String) -> Int { figure(name).asCount }
        ready = count("messages_ready")
        unacked = count("messages_unacknowledged")
        keptBack = max(0, count("messages") - ready - unacked)
        published = count("publish")
        accepted = count("confirm")
        delivered = count("deliver_get")
        redelivered = count("redeliver")
        emptyPolls = count("get_empty")
        settled = count("ack") + count("deliver_no_ack") + count("get_no_ack")
        dropped = count("drop_unroutable")
        returned = count("return_unroutable")
    }

    init(_ stats: MessageStats?) {
        func count(_ counter: (MessageStats) -> Measured?) -> Int { (stats.flatMap(counter)?.value).asCount }
        published = count { $0.publish }
        accepted = count { $0.confirm }
        delivered = count { $0.deliverGet }
        redelivered = count { $0.redeliver }
        emptyPolls = count { $0.getEmpty }
        settled = count { $0.ack } + count { $0.deliverNoAck } + count { $0.getNoAck }
        dropped = count { $0.dropUnroutable }
        returned = count { $0.returnUnroutable }
    }

    /// Nil if the queue has no counts yet.
    init?(_ queue: QueueInfo) {
        guard queue.messagesReady != nil else { return nil }
        self.init(queue.messageStats)
        setLevels(ready: queue.messagesReady, unacked: queue.messagesUnacknowledged, total: queue.messages)
    }

    /// Sets the message counts. Whatever `total` has beyond the ready and unacknowledged messages is ``keptBack``.
    mutating func setLevels(ready: Int?, unacked: Int?, total: Int?) {
        self.ready = ready.asCount
        self.unacked = unacked.asCount
        keptBack = max(0, total.asCount - self.ready - self.unacked)
        scheduled = 0
    }

    /// Whether one of the main counters, which should only rise, is lower than in an earlier sample.
    fileprivate func hasFallen(from earlier: StatsSample) -> Bool {
        published < earlier.published || delivered < earlier.delivered || settled < earlier.settled
            || unroutable < earlier.unroutable
    }

    fileprivate mutating func raiseCounters(to earlier: StatsSample) {
        for counter in Self.counters { self[keyPath: counter] = max(self[keyPath: counter], earlier[keyPath: counter]) }
    }
}

extension Timeline<StatsSample> {
    /// A response from the broker's cache can have figures that are up to this much older than those already received.
    static let cacheAge: Seconds = 30

    /// A figure in a list can be this many sampling intervals older than the broker's newest sample.
    private static let maxListedAgeInSteps = 1.5

    /// Adds a sample. If the counters have been reset, as after a restart, the timeline starts over.
    mutating func record(_ sample: StatsSample, at now: Seconds) {
        var sample = sample
        if startsOver(with: sample) { self = Timeline() }
        if let last, sample.hasFallen(from: last) { sample.raiseCounters(to: last) }
        append(sample, at: now)
    }

    /// Whether a sample shows that the counters were reset. A small fall may only mean that the response came from the
    /// broker's cache. But no cached response has counters below those of ``cacheAge`` ago.
    func startsOver(with sample: StatsSample) -> Bool {
        guard let last, sample.hasFallen(from: last) else { return false }
        return sample.hasFallen(from: value(ago: Self.cacheAge) ?? last)
    }

    /// Inserts the broker's stored samples before the locally observed ones. `adjust` can correct each stored sample
    /// before it is added.
    mutating func prepend(_ past: KeptCounters, at now: Seconds, adjust: (inout StatsSample) -> Void = { _ in }) {
        let localRows = rows
        let step = Seconds(KeptCounters.step)
        let longestSeriesCount = past.figures.values.map(\.count).max() ?? 0
        // The span has a sample at each end.
        let samplesInSpan = KeptCounters.span / KeptCounters.step + 1
        let count = Swift.min(longestSeriesCount, samplesInSpan)
        // The figures of the first local sample may be older than its timestamp. So stop well before it. Otherwise a
        // broker sample with newer figures could come first, and the counters would seem to fall.
        let firstLocalTime = localRows.first?.time ?? now
        let hasLocalHistory = firstLocalTime < now
        let cutoff = hasLocalHistory ? firstLocalTime - Self.maxListedAgeInSteps * step : now
        self = Timeline()
        for index in (0..<count).reversed() {
            // The newest sample is between 0 and one step old.
            let time = now - step * (Seconds(index) + 0.5)
            guard time < cutoff else { break }
            var sample = StatsSample { past[$0, at: index] }
            adjust(&sample)
            record(sample, at: time)
        }
        // A local sample with lower counters than the broker's has come from its cache.
        let newestStored = last ?? StatsSample(nil)
        let currentRows = localRows.drop { $0.value.hasFallen(from: newestStored) }
        for row in currentRows.isEmpty ? localRows[...] : currentRows {
            record(row.value, at: row.time)
            extend(to: row.until)
        }
    }
}

extension KeptCounters {
    /// The most seconds that a node is assumed to take from its start to the first statistics of its queues.
    private static let bootTime = 60

    /// A queue's samples without the zeros that RabbitMQ reports for the time before its node started, which would make
    /// the recovered messages look new. `uptime` is in milliseconds.
    func withoutPadding(uptime: Int?) -> KeptCounters {
        guard let uptime, let depths = figures["messages"], let oldest = depths.lastIndex(where: { $0 > 0 }),
            oldest * Self.step > uptime / 1_000 - Self.bootTime,
            depths[oldest] > figures["publish"]?.prefix(oldest + 1).last ?? 0
        else { return self }
        return KeptCounters(figures: figures.mapValues { Array($0.prefix(oldest + 1)) })
    }
}

extension Int? {
    /// A count from a broker, clamped so that sums cannot overflow; 0 if it is missing.
    var asCount: Int { Swift.min(Swift.max(self ?? 0, 0), QueueCounts.maxCount) }
}

extension StatsSample {
    /// Whether a queue's counters have begun anew since its publishes and deliveries added up to `count`. A smaller fall
    /// only shows that two readings were out of order.
    func isRenewed(afterCount count: Int) -> Bool { published + delivered < count / 2 }
}
