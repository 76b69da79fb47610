/// The consumers of one queue, or its steady traffic: whether they are there, and what may have stopped them.
package struct Activity: Sendable, Codable {
    package enum Kind: String, CaseIterable, Sendable, Codable {
        case consumers, traffic

        /// For how long after a disruption the broker may still report the activity. It lists the consumers of a frozen
        /// node until its peers give up on that node, which takes up to 75 s (RabbitMQ, "Net Tick Time").
        fileprivate var reportingDelay: Seconds { self == .consumers ? 90 : Timeline<StatsSample>.cacheAge }
    }

    /// A pause is no longer a habit once the activity has gone on for this many times its length.
    private static let habitLifetime = 10.0
    /// A node's failure hits many queues at once. Clients that had been there for less than this time may have been
    /// about to leave anyway.
    private static let minTimeBeforeFailure: Seconds = 30

    let kind: Kind
    /// When it began, or resumed after its last pause.
    private(set) var since: Seconds
    /// When it was last seen.
    private(set) var seenAt: Seconds
    /// When it was last seen before it stopped; nil while it goes on.
    private(set) var stoppedAt: Seconds?
    /// The longest recent pause that no disruption has caused.
    private var usualPause: ClosedRange<Seconds>?
    private(set) var disruption: Disruption?
    /// The nodes that the queue and these clients have used.
    var nodes: Set<String> = []
    /// Some of the clients, as far as the broker names them.
    var clients: [Client] = []
    /// The count of arrivals at which the traffic has stopped. It shows a later run whether any have come since.
    var finalCount: Int?

    init(_ kind: Kind, since: Seconds, usualPause: ClosedRange<Seconds>? = nil) {
        self.kind = kind
        self.since = since
        seenAt = since
        self.usualPause = usualPause
    }

    /// Notes that it was going on at `time`.
    mutating func observe(at time: Seconds) {
        if let stoppedAt, stoppedAt < time, disruption == nil {
            let isLongestPause = time - stoppedAt >= habitualPause(before: stoppedAt)
            if isLongestPause { usualPause = stoppedAt...time }
            since = time
        }
        stoppedAt = nil
        finalCount = nil
        seenAt = time
        if let disruption, time > disruption.ended + kind.reportingDelay { self.disruption = nil }
    }

    mutating func stop() { stoppedAt = stoppedAt ?? seenAt }

    /// Notes an event that concerns this activity. Events in quick succession count as one.
    mutating func disrupt(by new: Disruption) {
        if var current = disruption, new.began <= current.ended + kind.reportingDelay {
            let hasSurvivedSimilarEvent = new.event.rank == current.event.rank && stoppedAt == nil
            if new.event.rank > current.event.rank || hasSurvivedSimilarEvent { current.event = new.event }
            current.ended = max(current.ended, new.ended)
            disruption = current
            return
        }
        if let stoppedAt, stoppedAt < new.earliestEffect { return }
        if new.event.isNodeFailure, new.began - since < Self.minTimeBeforeFailure { return }
        disruption = new
    }

    /// Notes that the queue was unusable between two readings. That prolongs a disruption that had only just ended.
    mutating func prolongDisruption(from start: Seconds, to end: Seconds) {
        guard let current = disruption, start <= current.ended + kind.reportingDelay else { return }
        disruption?.ended = end
        disruption?.isTimeKnown = true
    }

    /// The disruption at which it has stopped; nil if it goes on, or has stopped at another time.
    var likelyCause: Disruption? {
        guard let stoppedAt, let disruption else { return nil }
        let isSimultaneous =
            stoppedAt >= disruption.earliestEffect && stoppedAt <= disruption.ended + kind.reportingDelay
        return isSimultaneous ? disruption : nil
    }

    /// For how long it pauses by habit, judging by the time before `time`; 0 if it has no such habit.
    func habitualPause(before time: Seconds) -> Seconds {
        guard let usualPause else { return 0 }
        let length = usualPause.upperBound - usualPause.lowerBound
        return time - usualPause.upperBound < Self.habitLifetime * length ? length : 0
    }

    mutating func shift(by offset: Seconds) {
        since += offset
        seenAt += offset
        stoppedAt? += offset
        usualPause = usualPause.map { ($0.lowerBound + offset)...($0.upperBound + offset) }
        disruption?.began += offset
        disruption?.ended += offset
    }
}
