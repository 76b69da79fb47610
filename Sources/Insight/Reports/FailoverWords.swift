import Foundation
import WarrenBasics
package import WarrenCluster
internal import WarrenDiagnosis
package import WarrenManagementModel
internal import WarrenMonitor

/// Formats the times and durations of a failover, for the failover panel and for the report.
package enum FailoverWords {
    /// The resolution of a time with one decimal. Milliseconds are shown only if the precision is finer than this.
    private static let tenthOfSecond: Milliseconds = 100

    /// Formats a duration in at most seven columns: "84 ms", "1.23 s", "7.0 s", "2 min".
    package static func span(_ time: Milliseconds) -> String {
        let value = max(0, time.count)
        // Each limit is the value that would be rounded up to the next format.
        switch value {
        case ..<999.5: return "\(Int(value.rounded())) ms"
        case ..<9_995: return hundredths(value / 1_000) + " s"
        case ..<99_950: return tenths(value / 1_000) + " s"
        default:
            let maxMinutes = 9_999.0
            return "\(Int(min(value / 60_000, maxMinutes).rounded())) min"
        }
    }

    /// Formats a duration that is still growing, with an ellipsis and at most one decimal: "1.2 s…".
    package static func ongoingSpan(_ time: Milliseconds) -> String {
        let isShownInOtherUnit = time < 1_000 || time >= 99_950
        return isShownInOtherUnit ? span(time) + "…" : tenths(time.inSeconds) + " s…"
    }

    /// Formats a time relative to the incident as signed seconds: "+0.084", "-0.100", "+123.4". It has three decimals
    /// if the time is below 100 s and is known that precisely, and otherwise one.
    ///
    /// - Parameter precision: How precisely the time is known.
    package static func offset(_ time: Milliseconds, precision: Milliseconds) -> String {
        let sign = time < 0 ? "-" : "+"
        let value = time.magnitude
        let isCoarse = precision >= tenthOfSecond
        let isTooLongForMilliseconds = value >= 99_999
        if isCoarse || isTooLongForMilliseconds {
            // The cap keeps an absurd time from overflowing when it is converted to an integer.
            let cap = Milliseconds(9e9)
            return sign + tenths(min(value, cap).inSeconds)
        }
        let totalMilliseconds = Int(value.count.rounded())
        let decimals = String(totalMilliseconds % 1_000)
        return "\(sign)\(totalMilliseconds / 1_000).\(String(repeating: "0", count: 3 - decimals.count))\(decimals)"
    }

    /// The length from which a pause of deliveries is reported: "15s".
    package static var shortestPause: String { Figures.wholeAge(.seconds(DeliveryPause.minLength.inSeconds)) }

    /// The time of an incident: "11:02:14.000", or "between 11:02:12 and 11:02:14" if it is not known better.
    package static func clock(of incident: Incident, _ timeline: FailoverTimeline, on clock: LocalClock) -> String {
        let seenAt = timeline.wallClock
        let uncertaintySeconds = (incident.at - incident.earliest).inSeconds
        guard incident.earliest < incident.at else { return clock.time(seenAt, decimals: 3) }
        // Round the earliest time down and the latest time up to whole seconds, so that the range stays true.
        let first = (seenAt - uncertaintySeconds).rounded(.down)
        let last = seenAt.rounded(.up)
        return "between \(clock.time(first)) and \(clock.time(last))"
    }

    /// How long a queue confirmed nothing, or why there is no such time.
    package static func outage(_ line: FailoverTimeline.QueueLine) -> String {
        switch line.outage {
        case .ended(let from, let to): span(to - from)
        case .lasting(let from, let to): ongoingSpan(to - from)
        case .none: "no gap"
        case .idle: "no confirms"
        case .notMeasured: "–"
        }
    }

    /// For how long a queue had no leader, such as "under 1.4 s". If no such period is known, it is "none", or
    /// "down" if the queue has no leader now. It is "unknown" if the queue seems affected, but no recent response showed
    /// it without a leader. This is shown for queues whose confirms are not measured.
    package static func leadership(_ line: FailoverTimeline.QueueLine) -> String {
        let appearsUnaffected = line.leader != nil && line.leaderlessTime == nil
        if line.isLeaderUnknown, !appearsUnaffected { return "unknown" }
        if let time = line.leaderlessTime { return length(least: time.least, most: time.most) }
        return line.leader == nil ? "down" : "none"
    }

    /// How long messages waited: "60 s", "40–65 s" if a part was not observed, or "over 35 s" if no end was seen.
    package static func length(of pause: DeliveryPause) -> String {
        guard pause.isOver else { return length(least: pause.length, most: nil) }
        guard pause.unobserved > QueueFlow.step else { return seconds(pause.length.inSeconds, .down) + " s" }
        return length(least: pause.length, most: pause.length + pause.unobserved)
    }

    /// Sentences about why deliveries paused, when they will resume, and which setting decides that. Nil if the cause
    /// is not known.
    package static func cause(of pause: DeliveryPause, in log: ClusterLog, on clock: LocalClock) -> String? {
        guard let cause = pause.cause else { return nil }
        let node = cause.failure.begin.node
        guard let timeout = cause.standbyTimeout else { return "its consumers were connected to \(node)." }
        let dueAt = cause.failure.from + timeout
        let condition =
            if cause.failure.state != .down {
                " once it has given up the node"
            } else if !pause.isOver, dueAt > pause.until {
                " (until \(clock.time(log.wallClock(at: dueAt))))"
            } else {
                ""
            }
        return
            "its active consumer was on \(node). RabbitMQ waits \(seconds(timeout.inSeconds, .up)) s for it\(condition), "
            + "then the standby takes over. A lower consumer-disconnected-timeout is faster, "
            + "but risks duplicates in a partition."
    }

    /// Formats a duration of which only the bounds are known: "3.0–5.1 s", "under 1.4 s", "over 12 s", or "unknown".
    /// `most` is nil if there is no upper bound.
    package static func length(least: Milliseconds, most: Milliseconds?) -> String {
        let from = seconds(least.inSeconds, .down)
        let isNearZero = least < tenthOfSecond
        guard let to = most.map({ seconds($0.inSeconds, .up) }) else {
            return isNearZero ? "unknown" : "over \(from) s"
        }
        return isNearZero ? "under \(to) s" : "\(from)–\(to) s"
    }

    /// For how long a queue was down: "6.2 s", "7.0 s…" if no end was seen, or "3.0–5.1 s" if `precision` is too coarse
    /// for an exact time. Nil if no down time is known.
    package static func downTime(_ line: FailoverTimeline.QueueLine, precision: Milliseconds) -> String? {
        guard let time = line.downTime else { return nil }
        guard let most = time.most else { return ongoingSpan(time.least) }
        let isExact = precision < tenthOfSecond
        if isExact { return span(most) }
        return length(least: time.least, most: most)
    }

    /// Formats seconds in about four columns. `rule` rounds a lower bound down and an upper bound up, so that it stays
    /// true.
    private static func seconds(_ value: Double, _ rule: FloatingPointRoundingRule) -> String {
        // A value above 9.9 could be rounded up to 10.0, and from there on no decimal is shown.
        let showsWholeSeconds = value >= 9.9
        let maxSeconds = 99_999.0
        if showsWholeSeconds { return "\(Int(min(value, maxSeconds).rounded(rule)))" }
        let tenths = Int((max(0, value) * 10).rounded(rule))
        return "\(tenths / 10).\(tenths % 10)"
    }

    /// Formats a number that is not negative with one decimal.
    private static func tenths(_ value: Double) -> String {
        let tenths = Int((value * 10).rounded())
        return "\(tenths / 10).\(tenths % 10)"
    }

    /// Formats a number that is not negative with two decimals.
    private static func hundredths(_ value: Double) -> String {
        let hundredths = Int((value * 100).rounded())
        let decimals = hundredths % 100
        return "\(hundredths / 100).\(decimals < 10 ? "0" : "")\(decimals)"
    }
}

extension Cluster {
    /// How many nodes serve; "?" if the state of one is not known.
    package var servingCount: String { hasUnknownNodes ? "?" : "\(nodes.count(where: \.isServing))" }

    /// A short summary of the nodes that are not running: "2 nodes down", "2 nodes cut off", "no majority". Nil if
    /// there are fewer than two such nodes.
    package var absentNodes: String? {
        let affectedNodes = nodes.filter { $0.state != .running && $0.state != .unknown }
        guard affectedNodes.count > 1 else { return nil }
        guard !lacksMajority else { return "no majority" }
        let states = Set(affectedNodes.map { $0.state == .crashed ? .down : $0.state })
        let commonState = states.count == 1 ? states.first : nil
        let word = commonState.map { $0 == .minority ? "in a minority" : $0.rawValue }
        return "\(affectedNodes.count) nodes \(word ?? "out of service")"
    }

    /// The sides of a partition: "mq-1 | mq-2 mq-3". Nil without one.
    package var partition: String? {
        sides.isEmpty ? nil : sides.map { $0.joined(separator: " ") }.joined(separator: " | ")
    }
}
