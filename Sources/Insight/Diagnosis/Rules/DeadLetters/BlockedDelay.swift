import WarrenBasics
import WarrenManagementModel

/// Nothing leaves a delay queue whose messages have their own expirations. Only the message at the head of a queue expires, so
/// one with a long expiration holds back all behind it (RabbitMQ, "Time-to-Live and Expiration": caveats).
struct BlockedDelay: Rule {
    static let kind = Problem.Kind.blockedDelay

    /// Shorter pauses come from delays that differ a little.
    private static let minBlockedTime: Seconds = 90

    let ready: Int
    let blockedSeconds: Seconds
    /// How long messages used to wait; nil if none was seen to leave.
    let usualSeconds: Seconds?
    let targets: [String]

    static func find(in facts: Facts) -> [Finding] {
        facts.queues.compactMap { queue in
            guard queue.latest.ready > 1, queue.role == .delay, queue.rules.messageTTL == nil, facts.hasCounters else {
                return nil
            }
            // The publishes and the length are of different moments, so their difference trembles.
            let (left, slack) = (queue.history.map(\.unread), queue.unreadSlack(over: facts.lag))
            let blocked = min(
                queue.ready.notFallenFor, queue.ready.duration { $0 > 0 },
                left.duration { $0 >= queue.latest.unread - slack })
            let earlier = facts.problem(kind, of: queue.object)?.cause as? Self
            // By Little's law, the wait was the length divided by the rate.
            let (length, rate) = (queue.ready.value(ago: blocked + facts.lag) ?? 0, queue.published.rate(over: blocked))
            let hasFlowed = queue.latest.unread - (left.value(ago: left.span) ?? 0) > 2 * slack && rate > 0
            let usual = earlier?.usualSeconds ?? (hasFlowed ? Double(length) / rate : nil)
            // A queue that fills for the first time may have long delays throughout.
            let isFilling = usual == nil && queue.published.unchangedFor < blocked - facts.periods.recent
            guard !isFilling || earlier != nil,
                blocked >= max(facts.scaled(minBlockedTime), earlier == nil ? Habit.jobMargin * (usual ?? 0) : 0)
            else { return nil }
            return Self(
                ready: queue.latest.ready, blockedSeconds: blocked, usualSeconds: usual,
                targets: queue.deadLetterTargets.map(\.id.name)
            )
            .finding(.warning, queue.object, lasted: blocked, chart: (.ready, queue.ready))
        }
    }

    var summary: String {
        "a first message with a long TTL \(usualSeconds == nil ? "may hold" : "holds") back \((ready - 1).counting("message")): none has left for \(blockedSeconds.asAge)"
    }

    var evidence: [String] {
        ["This delay queue has no TTL of its own, and only the message at its head can expire."]
            + (usualSeconds.map { ["Previously, messages left it after about \($0.asAge)."] } ?? [])
    }

    var outlook: String? {
        "\(targets.isEmpty ? "Its target" : targets.listed) gets nothing until the first message expires, "
            + "and then everything at once."
    }

    var remedies: [Remedy] {
        [
            Remedy(.browse, "Look at the first message, and move it to a queue of its own."),
            Remedy("Use a separate queue with its own TTL for each delay."),
        ]
    }
}
