import WarrenBasics
import WarrenManagementModel

/// The messages of a queue wait and are not being finished. At least one of the signs below is set.
struct WorkWaits: ProblemRule {
    static let kind = Problem.Kind.workWaits
    static let layer = Layer.symptom(.waiting)

    let standstill: Standstill?
    /// The consumers that hold messages and finish none. AMQP 0-9-1 consumers come first, starting with the one that
    /// has been stalled longest.
    let holders: [Holder]
    let backlog: BacklogGrowth?
    let unacked: UnackedSurplus?
    let hoard: Hoard?
    let delayed: DelayStandstill?
    /// For how long dead letters have not left the queue.
    let keptBackFor: Seconds?

    let ready: Int
    let total: Int
    let consumers: Int
    let forecast: Forecast?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let symptom = queue.waitingSymptom else { return nil }
            return symptom.detection(
                symptom.isAlarm ? .warning : .info, queue.object, lasted: symptom.lasted, chart: (.ready, queue.ready))
        }
    }

    /// Nil if the queue shows no sign of this symptom.
    init?(_ queue: QueueFacts) {
        guard queue.latest.total > 0, queue.isServing else { return nil }
        let earlier = queue.facts.symptoms[Self.self, of: queue.object]
        standstill = Standstill(queue, earlier: earlier?.standstill)
        holders = Holder.all(of: queue, earlier: earlier?.holders ?? [])
        backlog = BacklogGrowth(queue, wasGrowing: earlier?.backlog != nil)
        unacked = UnackedSurplus(queue, wasGrowing: earlier?.unacked != nil)
        let wasHoarding = earlier?.hoard != nil
        hoard = Hoard(queue, wasHoarding: wasHoarding) ?? Hoard(behindHiddenChannels: queue, wasHoarding: wasHoarding)
        delayed = DelayStandstill(queue, earlier: earlier?.delayed)
        keptBackFor = Self.keptBackTime(of: queue)
        ready = queue.latest.ready
        total = queue.latest.total
        consumers = queue.record.consumerCount ?? 0
        forecast = queue.forecast
        if signs.isEmpty { return nil }
    }

    /// For how long dead letters have been stuck in the queue; nil if they are not stuck. A few dead letters are always
    /// in transit, so they count as stuck only if their number has stopped falling.
    private static func keptBackTime(of queue: QueueFacts) -> Seconds? {
        guard (queue.record.info?.messagesDeadLettered ?? 0) > 0 else { return nil }
        let countHistory = queue.history.map(\.keptBack)
        let aboveZeroFor = countHistory.duration { $0 > 0 }
        let stuckFor = min(countHistory.notFallenFor, aboveZeroFor)
        return stuckFor >= queue.facts.periods.recent ? stuckFor : nil
    }

    /// The signs that are present. Each has its duration, and a function that describes it given the formatted
    /// duration.
    private var signs: [(seconds: Seconds, describe: (_ age: String) -> String)] {
        let all: [(Seconds?, (String) -> String)] = [
            (standstill?.seconds, { "no message has been finished for \($0)" }),
            (holders.first?.seconds, { "a consumer has finished none of its messages for \($0)" }),
            (backlog?.seconds, { "it has had a backlog for \($0), which keeps growing" }),
            (unacked?.seconds, { "consumers have held messages for \($0), and hold more and more" }),
            (hoard?.seconds, { "the backlog has been held unacknowledged for \($0)" }),
            (delayed?.seconds, { "no delayed message has left for \($0)" }),
            (keptBackFor, { "no dead letter has left for \($0)" }),
        ]
        return all.compactMap { seconds, describe in seconds.map { ($0, describe) } }
    }

    private var observations: [String] { signs.map { $0.describe($0.seconds.asAge) } }
    private var lasted: Seconds { signs.map(\.seconds).max() ?? 0 }

    /// True unless the only sign is a standstill that deserves no warning by itself.
    private var isAlarm: Bool { standstill?.isAlarm != false || signs.count > 1 }

    var summary: String { "\(observations.first ?? "work waits"): \(ready.grouped) ready" }

    var evidence: [String] {
        ["It has \(total.counting("message")) and \(consumers.counting("consumer"))."]
            + observations.map { $0.capitalizedFirst + "." }
    }

    var outlook: String? { forecast?.sentence }

    var remedies: [Remedy] {
        [Remedy("Check the logs of its consumers and of the broker, for example for a timeout or a closed channel.")]
    }
}
