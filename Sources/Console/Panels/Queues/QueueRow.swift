import ManagementModel
import Monitor
import Pattern

/// A queue with its findings. They are computed once for each answer, not for each frame.
///
/// A class, because a queue has many figures, which a structure would copy whenever rows are sorted or filtered.
final class QueueRow: Sendable {
    let id: QueueID
    /// The queue as the broker reports it.
    let queue: QueueInfo
    /// How many deliveries its consumers may hold together; `nil` if that is unknown.
    let unackedLimit: UnackedLimit?
    /// What deserves attention, the worst first.
    let findings: [QueueFinding]
    /// Its past figures, and when the newest were read.
    let points: Ring<QueuePoint>
    let seenAt: Duration

    init(
        _ queue: QueueInfo, seen points: Ring<QueuePoint>, at time: Duration = .zero, replicas: [ReplicaStatus] = [],
        hasOnlyCounts: Bool = false, in context: QueueContext? = nil
    ) {
        (id, self.queue, self.points, seenAt) = (queue.id, queue, points, time)
        unackedLimit = UnackedLimit(queue.consumerDetails)
        findings =
            hasOnlyCounts
            ? []
            : QueueFinding.all(
                of: queue, limit: unackedLimit, seen: points, replicas: replicas, in: context)
    }

    /// Whether the queue needs attention.
    var isProblem: Bool { findings.contains { $0.severity > .notice } }

    /// Whether deliveries are held and nothing is acknowledged.
    var isStalled: Bool { findings.contains { if case .stalled = $0 { true } else { false } } }

    /// Whether messages are ready and the queue has no consumer.
    var lacksConsumer: Bool { findings.contains { if case .noConsumer = $0 { true } else { false } } }

    /// Whether messages are being lost.
    var isLosing: Bool { discard?.isLoss == true }

    /// Whether publishes are being refused.
    var isRefusing: Bool { discard?.isRefusal == true }

    var discard: Discard? {
        for case .discards(let discard) in findings { return discard }
        return nil
    }

    /// Its type in one word; a mirrored queue is a classic one with mirrors.
    var typeWord: String? {
        if queue.type == QueueInfo.mqttQoS0Type { return "MQTT" }
        return queue.type == "classic" && queue.mirrors?.isEmpty == false ? "mirrored" : queue.type
    }

    /// Whether a queue in this state serves clients.
    static func worksInState(_ state: String) -> Bool {
        ["running", "idle", "flow", "syncing", "live"].contains(state)
    }

    /// Unacknowledged deliveries and how many the consumers may hold: "50/50", "12/∞", or "3" if the limit is unknown.
    var unackedText: String {
        let count = Figures.count(queue.messagesUnacknowledged)
        switch unackedLimit {
        case nil: return count
        case .unlimited: return queue.messagesUnacknowledged == 0 ? count : count + "/∞"
        case .messages(let limit): return limit == 0 ? count : count + "/" + Figures.count(limit)
        }
    }
}

/// What the findings need beyond a queue's own figures. It is gathered once for a whole list.
final class QueueContext {
    let history: History
    let listedAt: Duration
    /// When each row was read by itself; nil unless the list was made from counts.
    let readAt: [QueueID: Duration]?
    let logQueues: Set<QueueID>
    let isMarkedLossy: (_ name: String) -> Bool
    let missingDeadLetterTarget: (QueueInfo) -> String?

    init(_ state: ConsoleState) {
        let (monitor, lossy) = (state.monitor, state.settings.context?.lossyQueues ?? [])
        (history, listedAt, readAt) = (
            monitor.history, monitor.queues.sampledAt ?? monitor.time, monitor.counted?.readAt
        )
        logQueues = monitor[.logQueues].value ?? []
        isMarkedLossy = { name in lossy.contains { $0.matches(name) } }
        missingDeadLetterTarget = monitor.missingDeadLetterTarget
    }
}

/// How many deliveries the consumers of a queue may hold unacknowledged: the sum of their prefetches.
enum UnackedLimit: Hashable, Sendable {
    /// At least one consumer that acknowledges has no limit (prefetch 0).
    case unlimited
    /// Together this many.
    case messages(Int)

    /// The limit of these consumers; `nil` if they are unknown or there are none.
    init?(_ consumers: [ConsumerInfo]?) {
        guard let consumers, !consumers.isEmpty else { return nil }
        var sum = 0
        // A consumer that waits for the single active one gets no deliveries.
        for consumer in consumers where consumer.ackRequired != false && consumer.active != false {
            guard let prefetch = consumer.prefetchCount, !consumer.isLink else { return nil }
            if prefetch == 0 {
                self = .unlimited
                return
            }
            sum = sum.addingReportingOverflow(prefetch).partialValue
        }
        self = .messages(sum)
    }
}

extension QueueInfo {
    /// The rate of a counter. RabbitMQ leaves out the counters of events that never happened, so a missing counter is
    /// 0. Nil if there are no statistics at all, or no rates.
    func rate(_ counter: KeyPath<MessageStats, Measured?>) -> Double? {
        guard let stats = self.messageStats else { return nil }
        guard let measured = stats[keyPath: counter] else { return stats.hasRates ? 0 : nil }
        return measured.rate
    }
}

extension MessageStats {
    /// Whether any counter comes with a rate.
    fileprivate var hasRates: Bool {
        [publish, deliver, deliverNoAck, get, getNoAck, deliverGet, ack, redeliver]
            .contains { $0?.rate != nil }
    }
}

extension ObjectRow {
    /// The queue with its findings; nil in another list.
    var queueRow: QueueRow? { item as? QueueRow }

    /// The queue as the broker reports it; nil in another list.
    var queue: QueueInfo? { queueRow?.queue }
}
