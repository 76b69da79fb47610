import Foundation
import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The messages of a queue wait and are not being finished. At least one of the signs below is set.
struct WorkWaits: ProblemRule {
    static let kind = Problem.Kind.workWaits
    static let layer = Layer.symptom(.waiting)

    /// If the traffic has risen by more than this factor, that explains why a queue no longer runs empty.
    private static let maxTrafficRise = 2.0
    /// How unlikely a run of samples with messages must be, and the time after which two of them count as independent.
    private static let maxChance = 1e-6
    private static let sampleSpacing: Seconds = 10
    /// Consumers keep up if the queue is at its lowest level for this share of the time.
    private static let minFloorShare = 0.4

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

    /// The age of the oldest message, if consumers are at work and do not catch up.
    let overdueFor: Seconds?
    /// For how long some messages seem to have stayed with a consumer, while the others pass through.
    let lingeringFor: Seconds?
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
        overdueFor = Self.overdueTime(of: queue, wasOverdue: earlier?.overdueFor != nil)
        backlog = BacklogGrowth(queue, wasGrowing: earlier?.backlog != nil, isOverdue: overdueFor != nil)
        unacked = UnackedSurplus(queue, wasGrowing: earlier?.unacked != nil, isOverdue: overdueFor != nil)
        let wasHoarding = earlier?.hoard != nil
        hoard = Hoard(queue, wasHoarding: wasHoarding) ?? Hoard(behindHiddenChannels: queue, wasHoarding: wasHoarding)
        delayed = DelayStandstill(queue, earlier: earlier?.delayed)
        keptBackFor = Self.keptBackTime(of: queue)
        lingeringFor = Self.lingeringTime(of: queue, wasLingering: earlier?.lingeringFor != nil)
        ready = queue.latest.ready
        total = queue.latest.total
        consumers = queue.record.consumerCount ?? 0
        forecast = queue.forecast
        if signs.isEmpty { return nil }
    }

    /// The age of the oldest message, if that is far above the queue's habit and the backlog is not being worked off.
    /// This does not depend on the shape of the traffic, so it also finds a backlog that arrives in batches.
    private static func overdueTime(of queue: QueueFacts, wasOverdue: Bool) -> Seconds? {
        let facts = queue.facts
        guard queue.role == .work, let age = queue.age.map({ Seconds($0.seconds) }),
            age >= (wasOverdue ? facts.periods.trend : facts.periods.long), !queue.holdsScheduledTasks,
            queue.latest.keptBack == 0
        else { return nil }
        // Consumers that finish nothing at all are covered by `Standstill` and `Holder`.
        let sinceArrival = age - facts.comparableTime
        guard queue.settled.change(over: sinceArrival) > 0 else { return nil }
        if wasOverdue { return age }
        let habit = max(Habit.burstMargin * queue.ready.longestEarlierTimeAboveZero, Habit.jobMargin * queue.usualHold)
        let isRefilled = queue.total.change(over: sinceArrival) > 0 && queue.total.change(over: sinceArrival / 2) > 0
        return age >= habit && isRefilled ? age : nil
    }

    /// For how long a queue has kept returning to a level above 0, although it used to run empty under such traffic.
    /// This is the only sign of a message that others overtake, if the acks of its channel are for other messages.
    private static func lingeringTime(of queue: QueueFacts, wasLingering: Bool) -> Seconds? {
        let periods = queue.facts.periods
        let occupancy = queue.record.occupancy
        let seconds = occupancy.duration { $0 }
        guard seconds >= periods.long, queue.isCounted, queue.hasConsumers, !queue.holdsScheduledTasks,
            queue.latest.keptBack == 0, queue.ready.values(from: periods.long).contains(0)
        else { return nil }
        // The broker's samples may reach back to before the queue was used.
        let activeTime = queue.settled.duration { $0 > 0 }
        let earlierTime = activeTime - seconds
        guard earlierTime >= periods.trend else { return nil }
        if wasLingering { return seconds }

        let recentAcks = queue.settled.change(over: seconds)
        let earlierRate = Double(queue.settled.change(over: activeTime) - recentAcks) / earlierTime
        let hasSimilarTraffic = recentAcks > 0 && Double(recentAcks) / seconds <= maxTrafficRise * earlierRate
        let longestEarlier = occupancy.rows.dropLast().filter(\.value).map { $0.until - $0.time }.max() ?? 0
        guard hasSimilarTraffic, seconds >= Habit.jobMargin * longestEarlier else {
            return nil
        }
        // A busy queue may stay occupied by chance.
        let earlierSamples = stride(from: seconds, to: activeTime, by: sampleSpacing).compactMap(
            occupancy.value)
        let occupiedShare = Double(earlierSamples.count { $0 }) / Double(earlierSamples.count)
        guard pow(occupiedShare, seconds / sampleSpacing) < maxChance else { return nil }
        // A message in a loop takes a consumer's time, so the queue is seldom at its lowest level.
        let redeliveries = queue.history.map(\.redelivered).change(over: seconds)
        if Double(redeliveries) >= Redeliveries.perAck.noted * Double(recentAcks) { return seconds }
        let levels = stride(from: 0, to: periods.long, by: sampleSpacing).compactMap(queue.total.value)
        let floor = levels.min()
        let isOftenAtFloor = Double(levels.count { $0 == floor }) >= minFloorShare * Double(levels.count)
        // Busy consumers reach the floor less often, but a backlog would not return to the very same level.
        let keepsReturning = Set(queue.total.valuesByThird(over: periods.long).map { $0.min() }).count == 1
        return isOftenAtFloor || keepsReturning ? seconds : nil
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
            (overdueFor, { "its consumers have not caught up for \($0)" }),
            (lingeringFor, { "it has not run empty for \($0), so a message may be stuck with a consumer" }),
            (keptBackFor, { "no dead letter has left for \($0)" }),
        ]
        return all.compactMap { seconds, describe in seconds.map { ($0, describe) } }
    }

    private var observations: [String] { signs.map { $0.describe($0.seconds.asAge) } }
    private var lasted: Seconds { signs.map(\.seconds).max() ?? 0 }

    /// True unless the only sign is a standstill that deserves no warning by itself.
    private var isAlarm: Bool { standstill?.isAlarm != false || signs.count > 1 }

    var summary: String { "\(observations.first ?? "work waits"): \(ready.grouped) ready" }

    var figure: String { ready > 0 ? ready.asBacklog() : "\(total.brief) unfinished" }

    var evidence: [String] {
        ["It has \(total.counting("message")) and \(consumers.counting("consumer"))."]
            + observations.map { $0.capitalizedFirst + "." }
    }

    var outlook: String? { forecast?.sentence }

    var remedies: [Remedy] {
        [Remedy("Check the logs of its consumers and of the broker, for example for a timeout or a closed channel.")]
    }
}
