import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// How long the oldest unacknowledged or ready message of a queue has been there, at least.
///
/// No message is read. If a queue held more messages at some time than have left it since, one of them is still there.
package struct MessageAge: Hashable, Sendable, Codable {
    package let seconds: Int
    /// Whether the true age may be much higher, because the history ends or newer messages may have overtaken it.
    package let mayBeHigher: Bool
    /// Whether the message was already there when the history began.
    let predatesHistory: Bool

    /// The seconds since the queue was last seen empty, if ``mayBeHigher`` is true and that is known.
    private var emptySeconds: Int?

    /// The most that the true age can be, in seconds; infinite if nothing limits it.
    package var upperBound: Seconds {
        guard mayBeHigher else { return Seconds(seconds) }
        return emptySeconds.map { Seconds($0) } ?? .infinity
    }

    /// In this range, whole minutes would understate the age by more than a sixth.
    private static let minutesWithSeconds = 100..<300

    /// "45s" or "2m30s", even if the true age may be higher.
    var time: String {
        let tens = seconds % 60 / 10
        let rest = Self.minutesWithSeconds.contains(seconds) && tens > 0 ? "\(tens)0s" : ""
        return Figures.wholeAge(.seconds(seconds)) + rest
    }

    /// The age for a cell of a table: "45s" or "≥9m".
    package var text: String { (mayBeHigher ? "≥" : "") + time }

    /// The age for a sentence: "45s" or "at least 9m".
    package var words: String { (mayBeHigher ? "at least " : "") + time }
}

extension MessageAge {
    /// Nil if the queue is empty, or if its figures prove no age.
    init?(_ queue: QueueFacts) {
        let history = queue.history
        let facts = queue.facts
        guard queue.latest.total > 0, queue.isServing, facts.hasCounters, history.span > 0,
            facts.now - history.end < Timeline<Int>.maxGap
        else { return nil }
        let balanceAge = queue.ageFromBalance
        let holdTime = queue.stalls.first?.seconds
        guard let age = [balanceAge, holdTime, queue.ageFromChannels].compactMap({ $0 }).max() else { return nil }

        seconds = Int(age)
        predatesHistory = age >= queue.measuredFor
        let isBoundedByEmptyQueue = queue.occupiedFor <= age + facts.lag
        let isFirstInFirstOut = balanceAge != nil && queue.hasCountedArrivals && !queue.mayOvertake(within: age)
        mayBeHigher = predatesHistory || !(isBoundedByEmptyQueue || isFirstInFirstOut)
        if mayBeHigher, !predatesHistory, queue.wasSeenEmpty {
            emptySeconds = Int(max(age, queue.occupiedFor + facts.lag))
        }
    }
}

extension QueueFacts {
    /// The time since the queue was last seen empty. No message is older, unless the history begins then.
    var occupiedFor: Seconds { total.duration { $0 > 0 } }

    /// Whether ``occupiedFor`` begins at a real sample of an empty queue.
    var wasSeenEmpty: Bool { occupiedFor < measuredFor }

    /// How far back the history can be trusted. RabbitMQ reports zeros for the time before a node started, and they get
    /// into the history if it is read before the node reports its uptime.
    fileprivate var measuredFor: Seconds {
        min(history.span, facts.stableFor, (nodeUptime ?? .infinity) - facts.periods.recent)
    }

    /// Whether the count of publishes includes every arrival: no other source is known, and no more messages have left
    /// or stayed than were published.
    var hasCountedArrivals: Bool {
        guard facts.has(.exchanges), facts.has(.bindings), facts.uncounted[id]?.incoming == nil,
            facts.deadLetterSources[id] == nil,
            latest.published > 0
        else { return false }
        let surplus = history.map { $0.settled + $0.stored - $0.published }
        // The figures are sampled at different moments, so only a surplus that lasts counts.
        let atStart = surplus.values(from: surplus.span, to: max(0, surplus.span - facts.comparableTime)).max() ?? 0
        let atEnd = surplus.values(from: facts.comparableTime).min() ?? 0
        return atEnd - atStart <= timingError(over: surplus.span)
    }

    /// Whether a message can leave only by a counted delivery, or in a way that makes the queue shorter.
    private var hasVisibleDepartures: Bool {
        let mayExpireUnseen = rules.messageTTL.map { Seconds(milliseconds: $0) <= history.span } ?? (role == .delay)
        let pushesOut = rules.dropsHead && reachedLimit != nil
        return countedFor >= history.span && !mayExpireUnseen && !pushesOut
    }

    /// How far back the queue held more messages than can have left it since; nil if they can both come and go unseen.
    fileprivate var ageFromBalance: Seconds? {
        let hasCountedArrivals = hasCountedArrivals
        // If departures are invisible, a queue without publishes looks the same as one with invisible arrivals.
        let isFedVisibly = hasCountedArrivals && published.rows.count > 1
        guard isFedVisibly || hasVisibleDepartures, let last = history.last else { return nil }
        // A screened queue has newer counts than its history.
        let settledSince = (record.screening?.entry.settled).asCount - last.settled
        let departedSince = max(0, last.total - latest.total, settledSince)
        var laterTotal = last.total
        var falls = 0
        var provenFrom = history.end
        for row in history.rows.reversed() {
            let sample = row.value
            let fall = max(0, sample.total - laterTotal)
            // After a purge, the rest may all be new arrivals that no counter shows.
            let mayBePurge = fall > last.delivered - sample.delivered + sample.unacked && fall >= laterTotal
            if mayBePurge, !hasCountedArrivals { break }
            falls += fall
            laterTotal = sample.total
            let settled = last.settled - sample.settled
            let byBalance = last.published - sample.published + sample.stored - last.stored
            // A requeued message looks rejected until its next delivery, so this serves only if the balance cannot.
            let byDeliveries = hasCountedArrivals ? settled : settled + max(0, last.discarded - sample.discarded)
            guard sample.total > max(byBalance, byDeliveries, falls) + departedSince else { break }
            provenFrom = row.time
        }
        return history.end - provenFrom
    }

    /// The same balance for each channel that consumes only this queue, because one worker may be far behind the others.
    fileprivate var ageFromChannels: Seconds? {
        consumers.compactMap { consumer -> Seconds? in
            guard let name = consumer.info.channelDetails?.name,
                facts.observed.clients.channels[name]?.info.consumerCount == 1,
                let channel = consumer.channel, let last = channel.last,
                history.end - channel.end < facts.comparableTime
            else { return nil }
            let held = min(last.unacked, last.delivered - last.settled, latest.unacked)
            let seconds = channel.duration {
                $0.unacked > last.settled - $0.settled && $0.delivered > last.delivered - held
            }
            return seconds > 0 ? min(seconds, occupiedFor) : nil
        }.max()
    }

    /// Whether a message may have been finished before an older one.
    fileprivate func mayOvertake(within seconds: Seconds) -> Bool {
        hasPriorities || latest.unacked > 1 || latest.length > latest.ready || (record.consumerCount ?? 0) > 1
            || history.values(from: seconds + facts.lag).contains {
                $0.unacked > 1 || $0.redelivered < latest.redelivered
            }
            || consumers.contains { $0.prefetch != 1 }
    }
}
