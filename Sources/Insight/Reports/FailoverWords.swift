import Foundation
package import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor

/// Formats the times and durations of a failover, for the failover panel and for the report.
package enum FailoverWords {
    /// The resolution of a time with one decimal. Milliseconds are shown only if the precision is finer than this.
    private static let tenthOfSecond: Milliseconds = 100

    /// Formats a duration in at most seven columns: "84 ms", "1.23 s", "7.0 s", "2 min".
    package static func span(_ milliseconds: Double) -> String {
        let value = max(0, milliseconds)
        // Each limit is the value that would be rounded up to the next format.
        switch value {
        case ..<999.5: return "\(Int(value.rounded())) ms"
        case ..<9_995: return hundredths(value / 1_000) + " s"
        case ..<99_950: return tenths(value / 1_000) + " s"
        default: return "\(Int(min(value / 60_000, 9_999).rounded())) min"
        }
    }

    /// Formats a duration that is still growing, with an ellipsis and at most one decimal: "1.2 s…".
    package static func ongoingSpan(_ milliseconds: Double) -> String {
        milliseconds < 1_000 || milliseconds >= 99_950
            ? span(milliseconds) + "…" : tenths(milliseconds / 1_000) + " s…"
    }

    /// Formats a time relative to the incident as signed seconds: "+0.084", "-0.100", "+123.4".
    package static func offset(_ milliseconds: Double, precision: Double) -> String {
        let sign = milliseconds < 0 ? "-" : "+"
        let value = abs(milliseconds)
        if precision >= tenthOfSecond || value >= 99_999 { return sign + tenths(min(value, 9e9) / 1_000) }
        let totalMilliseconds = Int(value.rounded())
        let decimals = String(totalMilliseconds % 1_000)
        return "\(sign)\(totalMilliseconds / 1_000).\(String(repeating: "0", count: 3 - decimals.count))\(decimals)"
    }

    /// Formats the time of an event after the incident. If the event was found by polling, it may have happened
    /// earlier, so the time begins with "by".
    package static func offset(_ line: FailoverTimeline.EventLine, precision: Double) -> String {
        (line.event.notBefore == nil ? "" : "by ") + offset(line.offset, precision: precision)
    }

    /// The time of an incident: "11:02:14.000", or "between 11:02:12 and 11:02:14" if it is not known better.
    package static func clock(of incident: Incident, _ timeline: FailoverTimeline, on clock: LocalClock) -> String {
        guard incident.earliest < incident.at else { return clock.time(timeline.wallClock, decimals: 3) }
        // Round the earliest time down and the latest time up to whole seconds, so that the range stays true.
        let first = (timeline.wallClock - (incident.at - incident.earliest) / 1_000).rounded(.down)
        let last = timeline.wallClock.rounded(.up)
        return "between \(clock.time(first)) and \(clock.time(last))"
    }

    package static func outage(_ line: FailoverTimeline.QueueLine) -> String {
        switch line.outage {
        case .ended(let from, let to): span(to - from)
        case .lasting(let from, let to): ongoingSpan(to - from)
        case .none: "no gap"
        case .idle: "no confirms"
        case .notMeasured: "–"
        }
    }

    /// Whether a queue has a leader, or for how long it had none: "under 1.4 s", "over 12 s". For queues whose confirms
    /// are not measured.
    package static func leadership(_ line: FailoverTimeline.QueueLine) -> String {
        if line.isLeaderUnknown, line.leader == nil || line.leaderlessTime != nil { return "unknown" }
        return line.leaderlessTime.map { length(least: $0.least, most: $0.most) }
            ?? (line.leader == nil ? "down" : "up")
    }

    /// A length between two bounds in milliseconds: "3.0–5.1 s", "under 1.4 s", "over 12 s", or "unknown".
    package static func length(least: Double, most: Double?) -> String {
        let from = seconds(least / 1_000, .down)
        let isNearZero = least < tenthOfSecond
        guard let to = most.map({ seconds($0 / 1_000, .up) }) else { return isNearZero ? "unknown" : "over \(from) s" }
        return isNearZero ? "under \(to) s" : "\(from)–\(to) s"
    }

    /// For how long a queue was down, or has been: "6.2 s", "7.0 s…", and from polls "3.0–5.1 s". Nil if that is not
    /// known.
    package static func downTime(_ line: FailoverTimeline.QueueLine, precision: Double) -> String? {
        guard let time = line.downTime else { return nil }
        guard let most = time.most else { return ongoingSpan(time.least) }
        if precision < tenthOfSecond { return span(most) }
        return length(least: time.least, most: most)
    }

    /// Formats seconds in about four columns. `rule` rounds a lower bound down and an upper bound up, so that it stays
    /// true.
    private static func seconds(_ value: Double, _ rule: FloatingPointRoundingRule) -> String {
        if value >= 9.9 { return "\(Int(min(value, 99_999).rounded(rule)))" }
        let tenths = Int((max(0, value) * 10).rounded(rule))
        return "\(tenths / 10).\(tenths % 10)"
    }

    private static func tenths(_ value: Double) -> String {
        let whole = Int((value * 10).rounded())
        return "\(whole / 10).\(whole % 10)"
    }

    private static func hundredths(_ value: Double) -> String {
        let whole = Int((value * 100).rounded())
        let rest = whole % 100
        return "\(whole / 100).\(rest < 10 ? "0" : "")\(rest)"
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
