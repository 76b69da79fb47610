import WarrenBasics
import WarrenManagementModel
import WarrenPattern

/// The user's limits on how long messages may wait.
struct WaitLimits: Sendable {
    private let limits: [(pattern: String, names: Glob, seconds: Seconds)]

    init(_ maxWaits: [MaxWait]) { limits = maxWaits.map { ($0.pattern, Glob($0.pattern), Seconds($0.seconds)) } }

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
        return detection.key.kind != .workWaits || redeliveries == 0
    }

    /// The queues whose messages may be over their limit, although that cannot be shown.
    static func undecidedQueues(_ facts: Facts) -> [QueueID] {
        facts.queues.filter { queue in
            guard let limit = facts.waitLimits[queue.id], queue.latest.total > 0 else { return false }
            let knownTime = min(limit, queue.history.span)
            guard let age = queue.age else { return queue.occupiedFor >= knownTime }
            guard Seconds(age.seconds) <= limit else { return false }
            let mayStarve = queue.hasPriorities && queue.ready.duration { $0 > 0 } >= knownTime
            return age.predatesHistory || mayStarve
        }.map(\.id)
    }

    var summary: String {
        "a message has waited \(age.text), over the limit of \(limit.asAge)" + (consumers == 0 ? "; no consumer" : "")
    }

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
