/// Where the backlog of a queue is heading.
package struct QueueOutlook: Sendable {
    /// The net rate is the change over this time, and needs at least the other.
    private static let (window, leastTime) = (Duration.seconds(60), Duration.seconds(9))
    /// Nothing is forecast beyond a day.
    private static let horizon = 86_400.0

    /// The change of the ready messages per second; nil until enough samples are there.
    let net: Double?
    /// Seconds until the queue is empty, or with a positive ``net`` reaches its length limit. Nil without a steady trend.
    private(set) var seconds: Double?
    /// Whether the backlog has changed in one direction all the time.
    private(set) var isSteady = false
    private let isFull: Bool

    init(_ row: QueueRow) {
        isFull = row.overflows && row.problems.contains { $0.kind == .queueFull }
        let samples = row.points.reversed().prefix { row.seenAt - $0.time <= Self.window }.compactMap {
            both($0.time, $0.ready)
        }
        func slope(_ newer: (Duration, Double), _ older: (Duration, Double)) -> Double {
            newer.0 > older.0 ? (newer.1 - older.1) / ((newer.0 - older.0) / .seconds(1)) : 0
        }
        guard let (newest, oldest) = both(samples.first, samples.last), newest.0 - oldest.0 >= Self.leastTime else {
            net = nil
            return
        }
        let net = slope(newest, oldest)
        self.net = net
        // A burst is no trend: each third of the time must go the same way. A stream keeps what was read, and delayed messages come back.
        let thirds = (0...3).map { samples[$0 * (samples.count - 1) / 3] }
        guard zip(thirds, thirds.dropFirst()).allSatisfy({ slope($0, $1) * net > 0 }), !row.queue.isStream,
            row.queue.heldBack == 0, row.purpose != .delay
        else { return }
        isSteady = true
        let rules = QueueRules(row.queue)
        let bytesEach = both(row.queue.messageBytesReady, row.queue.messagesReady).flatMap {
            $0 > 0 && $1 > 0 ? Double($0) / Double($1) : nil
        }
        let limit = [rules.maxLength.map(Double.init), both(rules.maxBytes, bytesEach).map { Double($0) / $1 }]
            .compactMap { $0 }.min()
        seconds = (net < 0 ? 0 : limit).map { ($0 - newest.1) / net }.flatMap {
            (1...Self.horizon).contains($0) ? $0 : nil
        }
    }

    /// "+131", "-2.0", "0".
    package var netText: String { net.map { abs($0) < 0.1 ? "0" : Figures.signedRate($0) } ?? Figures.notProvided }

    /// "full in 2m", "empty in 16m", "full", or nothing.
    package var text: String {
        isFull
            ? "full" : seconds.map { "\(net ?? 0 > 0 ? "full" : "empty") in \(Figures.wholeAge(.seconds($0)))" } ?? ""
    }

    /// Sorts the queues that are full first, then those that fill soonest, then those that take longest to drain.
    var urgency: Double? { isFull ? 3 * Self.horizon : seconds.map { net ?? 0 > 0 ? 2 * Self.horizon - $0 : $0 } }
}

extension QueueRow {
    package var outlook: QueueOutlook { QueueOutlook(self) }

    package var outlookRole: ThemeRole { isProblem ? severity.role : .dim }

    /// The ready messages over the last minute, as a number of values.
    package func trend(endingAt end: Duration) -> (Int) -> [Double?] {
        { [points] in TimeSeries.buckets(points, time: \.time, value: \.ready, end: end, count: $0) }
    }
}
