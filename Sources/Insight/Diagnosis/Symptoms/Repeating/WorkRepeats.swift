import WarrenBasics
import WarrenManagementModel

/// The consumers of a queue get the same messages again and again. At least one of `redeliveries` and `retries` is set.
struct WorkRepeats: ProblemRule {
    static let kind = Problem.Kind.workRepeats
    static let layer = Layer.symptom(.repeating)
    static let explains: Set<Problem.Kind> = [.workWaits]

    let redeliveries: Redeliveries?
    let retries: Retries?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let symptom = queue.repeatingSymptom else { return nil }
            let isAlarm = symptom.retries != nil || symptom.redeliveries?.isLoop == true
            return symptom.detection(
                isAlarm ? .warning : .info, queue.object,
                lasted: max(symptom.redeliveries?.seconds ?? 0, symptom.retries?.seconds ?? 0))
        }
    }

    /// Nil if the queue shows no sign of this symptom.
    init?(_ queue: QueueFacts) {
        let earlier = queue.facts.symptoms[Self.self, of: queue.object]
        redeliveries = Redeliveries(queue, wasLoop: earlier?.redeliveries?.isLoop == true)
        retries = Retries(queue, wasRetrying: earlier?.retries != nil)
        if redeliveries == nil, retries == nil { return nil }
    }

    var size: Double { (redeliveries?.perSecond ?? 0) + (retries?.failuresPerSecond ?? 0) }
    var summary: String { "the same messages are processed again and again, \(size.perSecond) on average" }

    var figure: String { "\(size.briefRate) repeated" }
    var evidence: [String] { ["Failed messages keep coming back to its consumers."] }
    var remedies: [Remedy] { [Remedy("Check the logs of its consumers for the error.")] }
}

/// The broker delivers messages again at a steady rate.
struct Redeliveries: Sendable {
    /// The number of consumer restarts per period that is tolerated. Each restart redelivers the messages that the
    /// consumer held, which is not a loop.
    private static let toleratedRestarts = 3
    /// Thresholds for the number of redeliveries per ack. A loop is reported at `certain` or above, and then stays open
    /// at `lasting` or above. A possible loop is shown as `info` at `noted` or above.
    static let perAck = (certain: 1.5, lasting: 1.0, noted: 0.25)
    /// A slow loop is suspected if the queue's length is at its minimum, which is above 0, in at least this share of
    /// the samples. The messages that never leave are then probably the ones that loop.
    private static let floorShare = 0.5
    /// The minimum number of redeliveries per ack for a slow loop.
    private static let slowLoopPerAck = 0.15

    /// Whether the same messages are certainly looping. False if the redeliveries could also come from many messages
    /// that each fail once.
    let isLoop: Bool
    let perSecond: Double
    let acksPerSecond: Double
    /// The time over which both rates are averaged.
    let period: Seconds
    /// For how long the redeliveries have continued.
    let seconds: Seconds

    /// Nil unless redeliveries are steady, more than a few consumer restarts would cause, and frequent compared with
    /// the acks. `wasLoop` says whether the previous evaluation found a loop, which lowers the thresholds.
    init?(_ queue: QueueFacts, wasLoop: Bool) {
        guard queue.latest.redelivered > 0, !queue.record.delaysRetries else { return nil }
        let redelivered = queue.history.map(\.redelivered)
        let steadyRise = queue.facts.steadyRate(of: redelivered) { window in
            // Ignore as many redeliveries as a few consumer restarts would cause.
            let mostHeld = queue.history.values(from: window).map(\.unacked).max() ?? 0
            // Workers that are merely restarted finish something in between.
            let finishesNothing = queue.settled.change(over: window) == 0
            return (Self.toleratedRestarts - (finishesNothing ? 1 : 0)) * (mostHeld + 1)
        }
        guard let steadyRise, steadyRise.window >= queue.facts.periods.recent else { return nil }
        perSecond = steadyRise.rate
        period = steadyRise.window
        acksPerSecond = queue.settled.rate(over: period)
        seconds = redelivered.risingFor(gap: period / 3)
        let minRedeliveriesPerAck = wasLoop ? Self.perAck.lasting : Self.perAck.certain
        let isQuickLoop = perSecond >= minRedeliveriesPerAck * acksPerSecond
        let isFrequent = perSecond >= Self.perAck.noted * acksPerSecond
        let keepsOldMessage = isFrequent && queue.waitingSymptom?.lingeringFor != nil
        isLoop = isQuickLoop || keepsOldMessage || Self.isSlowLoop(in: queue, redelivered, wasLoop: wasLoop)
        guard isLoop || isFrequent else { return nil }
    }

    /// Whether a few messages keep being redelivered while the consumers finish all the others.
    private static func isSlowLoop(in queue: QueueFacts, _ redelivered: Timeline<Int>, wasLoop: Bool) -> Bool {
        let period = queue.facts.periods.trend
        let lengths = queue.history.values(from: period).map(\.total)
        // The consumers keep up, because at times nothing is ready. If the queue is still never empty while
        // redeliveries continue, the same few messages are probably staying in it.
        guard redelivered.rises(over: period), let floor = lengths.min(), floor > 0,
            queue.ready.values(from: period).contains(0)
        else { return false }
        // A loop that is already known need not pass the remaining checks again.
        guard !wasLoop else { return true }
        let isOftenAtFloor = Double(lengths.count { $0 == floor }) >= floorShare * Double(lengths.count)
        guard isOftenAtFloor else { return false }
        let minRedeliveryRate = slowLoopPerAck * queue.settled.rate(over: period)
        return redelivered.rate(over: period) >= minRedeliveryRate
    }
}
