/// Where the backlog of a queue is heading.
package struct QueueOutlook: Sendable {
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
        let trend = BacklogTrend(row.points, at: row.seenAt)
        net = trend?.rate
        guard let trend, trend.isSteady else { return }
        // A stream keeps what was read, and delayed messages come back.
        guard !row.queue.isStream, row.queue.heldBack == 0, row.purpose != .delay else { return }
        isSteady = true
        let rules = QueueRules(row.queue)
        let bytesEach = both(row.queue.messageBytesReady, row.queue.messagesReady).flatMap {
            $0 > 0 && $1 > 0 ? Double($0) / Double($1) : nil
        }
        let limit = [rules.maxLength.map(Double.init), both(rules.maxBytes, bytesEach).map { Double($0) / $1 }]
            .compactMap { $0 }.min()
        seconds = (trend.rate < 0 ? 0 : limit).map { ($0 - trend.ready) / trend.rate }.flatMap {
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
