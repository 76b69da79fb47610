import WarrenBasics
import WarrenManagementModel
import WarrenPattern
import WarrenTopology

/// The user's limits on how long messages may wait.
struct WaitLimits: Sendable {
    private let limits: [(pattern: String, names: Glob, seconds: Seconds)]

    init(_ maxWaits: [MaxWait]) { limits = maxWaits.map { ($0.pattern, Glob($0.pattern), Seconds($0.seconds)) } }

    var secondsByPattern: [String: Seconds] {
        Dictionary(limits.map { ($0.pattern, $0.seconds) }) { first, _ in first }
    }

    /// The patterns that match no queue, and so may be misspelt.
    func unusedPatterns(in queues: QueueTable) -> [String] {
        limits.filter { limit in !queues.ids.contains { limit.names.matches($0.name) } }.map(\.pattern)
    }

    /// The limit of the first pattern that matches the queue's name.
    subscript(id: QueueID) -> Seconds? { limits.first { $0.names.matches(id.name) }?.seconds }
}

/// A message has waited for longer than the user allows.
struct WaitLimitExceeded: ProblemRule {
    static let kind = Problem.Kind.waitLimitExceeded
    static let layer = Layer.symptom(.waiting)
    static let explains = NoConsumer.explains

    /// Consumers collect batches if they take this many messages between two samples without an acknowledgement.
    private static let minBatchSize = 10

    let age: MessageAge
    let limit: Seconds
    let total: Int
    let consumers: Int?
    let forecast: Forecast?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let limit = facts.waitLimits[queue.id], let age = queue.age, Seconds(age.seconds) > limit else {
                return nil
            }
            var detection = Self(
                age: age, limit: limit, total: queue.latest.total, consumers: queue.record.consumerCount,
                forecast: queue.forecast
            ).detection(.warning, queue.object, lasted: Seconds(age.seconds) - limit, chart: (.ready, queue.ready))
            detection.isBeginKnown = !age.mayBeHigher && queue.occupiedFor <= Seconds(age.seconds) + facts.lag
            return detection
        }
    }

    /// Whether a detection only says that there is a backlog, in a queue whose limit decides that instead. With
    /// priorities it cannot, because a low age does not show the messages that never get a turn.
    static func replaces(_ detection: Detection, _ facts: Facts) -> Bool {
        let id = detection.key.subject.id
        guard [.noConsumer, .slowConsumers, .workWaits].contains(detection.key.kind), facts.waitLimits[id] != nil,
            let queue = facts.queue(id), queue.age != nil, !queue.hasPriorities
        else { return false }
        let redeliveries = queue.waitingSymptom?.standstill?.redeliveries(in: queue) ?? 0
        // The age does not show a message that the others overtake either.
        let mayHideOldMessage = queue.waitingSymptom?.lingeringFor.map { $0 > facts.waitLimits[id] ?? 0 } ?? false
        return detection.key.kind != .workWaits || (redeliveries == 0 && !mayHideOldMessage)
    }

    /// What the readings say about a limit that is not known to be exceeded.
    private enum Compliance {
        case kept
        /// It may be exceeded, but nothing suggests that.
        case unproven
        /// The history does not reach the arrival of the oldest message.
        case unknown
        /// A message seems to stay while the others pass.
        case suspicious
    }

    /// The gaps for the queues whose messages may be over their limit, although that cannot be shown.
    static func gaps(_ facts: Facts, except unread: Set<QueueID>) -> [Gap] {
        var queues: [Compliance: [QueueID]] = [:]
        for queue in facts.queues where queue.latest.total > 0 && !unread.contains(queue.id) {
            guard let limit = facts.waitLimits[queue.id], Seconds(queue.age?.seconds ?? 0) <= limit else { continue }
            queues[compliance(of: queue, with: limit), default: []].append(queue.id)
        }
        return [
            queues[.suspicious].map(Gap.jobMayHang), queues[.unknown].map(Gap.waitUnknown),
            queues[.unproven].map(Gap.waitUnproven),
        ].compactMap { $0 }
    }

    /// An age is a lower bound, so it proves that a limit is kept only if it cannot be much higher.
    private static func compliance(of queue: QueueFacts, with limit: Seconds) -> Compliance {
        let knownTime = min(limit, queue.history.span)
        let wasEmptyInTime = queue.wasSeenEmpty && queue.occupiedFor < limit
        let expiresInTime =
            queue.role == .delay && !queue.rules.keepsDeadLetters
            && queue.rules.messageTTL.map { Seconds(milliseconds: $0) <= limit } == true
        if wasEmptyInTime || expiresInTime { return .kept }
        guard let age = queue.age else { return .unknown }
        let mayStarve = queue.hasPriorities && queue.ready.duration { $0 > 0 } >= knownTime
        if age.predatesHistory || mayStarve { return .unknown }
        guard age.mayBeHigher else { return .kept }
        return keepsReturningToOneLevel(queue, over: limit) ? .suspicious : .unproven
    }

    /// Whether the queue's lowest level is the same in each third of a time, as when one job hangs while the others
    /// pass. Scheduled tasks and batches have such a level without any old message.
    private static func keepsReturningToOneLevel(_ queue: QueueFacts, over limit: Seconds) -> Bool {
        let thirds = queue.history.valuesByThird(over: limit)
        guard Set(thirds.map { $0.map(\.total).min() }).count == 1, !queue.holdsScheduledTasks else { return false }
        let collectsBatches = thirds.allSatisfy { samples in
            zip(samples, samples.dropFirst()).contains { earlier, later in
                later.settled == earlier.settled && later.delivered - earlier.delivered >= minBatchSize
            }
        }
        return !collectsBatches
    }

    var summary: String {
        "a message has waited \(age.words), over the limit of \(limit.asAge)" + (consumers == 0 ? "; no consumer" : "")
    }

    var figure: String { "waited \(age.time), limit \(limit.asAge)" }

    var evidence: [String] {
        [
            "It has \(total.counting("message"))" + (consumers.map { " and \($0.counting("consumer"))." } ?? "."),
            "The age follows from the broker's counters. No message was read.",
        ]
    }

    var outlook: String? { forecast?.sentence }

    var remedies: [Remedy] {
        [
            Remedy(consumers == 0 ? "Start its consumers." : "Add consumers, or make them faster."),
            Remedy("If this wait is acceptable, raise the queue's max_wait."),
        ]
    }
}
