import WarrenBasics
import WarrenManagementModel

/// A job takes longer than the heartbeat allows. A client that does not send heartbeats while it works loses its
/// connection (RabbitMQ, "Detecting Dead TCP Connections with Heartbeats"), so its ack never arrives and the job starts
/// again.
struct MissedHeartbeats: ProblemRule {
    static let kind = Problem.Kind.missedHeartbeats
    static let layer = Layer.cause
    static let explains = RedeliveryLoop.explains.union([.redeliveryLoop])

    /// The broker closes a connection once it has missed this many heartbeats.
    private static let toleratedHeartbeats = 2.0
    /// The broker checks once per heartbeat interval, so a silent connection lasts at most this many intervals.
    private static let maxSilentHeartbeats = 3.0

    let heartbeat: Seconds
    let attempts: Int
    let seconds: Seconds
    let ready: Int

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            // The initialiser returns nil unless the queue shows the signs of missed heartbeats.
            guard let cause = Self(queue) else { return nil }
            // Include the consumer's user, because that user's short-lived connections are a symptom of this problem.
            let users = queue.record.lastConnection?.user.map { [BrokerObject(.user, $0)] } ?? []
            return cause.detection(
                .warning, queue.object, with: users, lasted: cause.seconds, chart: (.ready, queue.ready))
        }
    }

    /// A worker that misses its heartbeats is disconnected for much of the time. Without its connection, a short check
    /// would call the same trouble a redelivery loop. So it waits for two attempts.
    static func doubts(in facts: Facts) -> [Doubt] {
        facts.queues.compactMap { queue in
            guard let standstill = queue.waitingSymptom?.standstill, queue.record.lastConnection?.heartbeat == nil,
                standstill.redeliveries(in: queue) > 0, facts.observed.seesAllClients
            else { return nil }
            let attemptTime = queue.history.map(\.redelivered).usualPause { $0 > 0 }
            return Doubt(
                subject: queue.object, lists: [.connections, .consumers],
                minSpan: min(2 * (attemptTime + facts.lag), facts.patience - facts.lag))
        }
    }

    /// Nil unless the queue finishes nothing, and its messages are redelivered at a pace that fits the heartbeat
    /// timeout of its consumer's connection.
    init?(_ queue: QueueFacts) {
        guard let standstill = queue.waitingSymptom?.standstill, let heartbeat = queue.record.lastConnection?.heartbeat,
            heartbeat > 0
        else { return nil }
        // The consumer timeout also causes redeliveries, and has its own rule.
        let isConsumerTimeout = ConsumerTimeout(queue) != nil
        guard !isConsumerTimeout else { return nil }
        let history = queue.history
        let mostHeld = history.values(from: standstill.seconds).map(\.unacked).max() ?? 0
        let redeliveries = standstill.redeliveries(in: queue)
        guard mostHeld > 0, redeliveries > 0 else { return nil }
        // Missed heartbeats are plausible only if each attempt at the job lasted as long as the heartbeat timeout. Each
        // reconnection redelivers all held messages, which gives the number of attempts.
        let heartbeatTimeout = Self.toleratedHeartbeats * Seconds(heartbeat)
        let reconnections = max(1, redeliveries / mostHeld)
        let longestHold = Self.longestHold(in: queue, within: standstill.seconds)
        let meanAttemptTime = standstill.seconds / Double(reconnections)
        let mayHaveHeldUntilTimeout = longestHold + queue.facts.comparableTime >= heartbeatTimeout
        let isLongEnough = meanAttemptTime >= heartbeatTimeout && mayHaveHeldUntilTimeout
        // If a client has held a message for longer than a silent connection can last, it must have sent heartbeats, so
        // it disconnects for another reason.
        let longestAttempt = Self.longestAttempt(in: queue, within: standstill.seconds)
        let maxSilence = Self.maxSilentHeartbeats * Seconds(heartbeat) + queue.facts.comparableTime
        guard longestAttempt <= maxSilence else { return nil }
        // Missed heartbeats close the connection, so any current consumer must have connected since the queue stopped
        // finishing messages.
        let hasReconnected = !queue.hasConsumers || queue.consumedFor < standstill.seconds
        let showsProblem = isLongEnough && hasReconnected
        // A problem that is already reported stays open without these signs, because polling often misses connections
        // that last only seconds.
        guard showsProblem || queue.facts.isOpen(Self.kind, queue.object) else { return nil }
        self.heartbeat = Seconds(heartbeat)
        attempts = reconnections + 1
        seconds = standstill.seconds
        ready = queue.latest.ready
    }

    /// The longest time for which the queue has had unacked messages without a break. Times that ended more than
    /// `seconds` ago are ignored.
    private static func longestHold(in queue: QueueFacts, within seconds: Seconds) -> Seconds {
        let history = queue.history
        let hasUnacked = history.map { $0.unacked > 0 }
        let heldRows = hasUnacked.rows.filter { $0.value && $0.until > history.end - seconds }
        return heldRows.map { $0.until - $0.time }.max() ?? 0
    }

    /// The longest time for which a consumer has held one delivery. Deliveries that ended more than `seconds` ago are
    /// ignored.
    private static func longestAttempt(in queue: QueueFacts, within seconds: Seconds) -> Seconds {
        let history = queue.history
        // A timeline starts a new row whenever its value changes. So each row is either one attempt, with unacked
        // messages and an unchanged redelivery count, or an idle time.
        let idle = -1
        let attemptNumbers = history.map { $0.unacked > 0 ? $0.redelivered : idle }
        let attemptRows = attemptNumbers.rows.filter { row in
            let isAttempt = row.value > idle
            return isAttempt && row.until > history.end - seconds
        }
        return attemptRows.map { $0.until - $0.time }.max() ?? 0
    }

    var summary: String {
        "a job starts again with each new connection, probably because it outlasts the heartbeat of \(heartbeat.asAge): "
            + "nothing has been finished for \(seconds.asAge)"
    }

    var figure: String { "none finished for \(seconds.asAge)" }

    var evidence: [String] {
        [
            "The same message has been delivered \(attempts.counting("time")) without an ack, and \(ready.grouped) are ready.",
            "The broker closes a connection that sends nothing for two heartbeats. Its log then says \"missed heartbeats\".",
        ]
    }

    var outlook: String? { "The job is repeated until it can be acknowledged. The message itself is probably fine." }

    var remedies: [Remedy] {
        [
            Remedy(
                "Run the job in another thread than the connection, or raise the client's heartbeat above the job's time."
            )
        ]
    }
}
