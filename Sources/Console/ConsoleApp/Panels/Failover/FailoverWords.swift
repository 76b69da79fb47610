import Foundation
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

/// Numbers and texts of the Failover panel.
enum FailoverWords {
    /// A span in up to seven cells: "84 ms", "1.23 s", "7.0 s", "2 min".
    static func span(_ milliseconds: Double) -> String {
        let value = max(0, milliseconds)
        switch value {
        case ..<999.5: return "\(Int(value.rounded())) ms"
        case ..<9_995: return hundredths(value / 1_000) + " s"
        case ..<99_950: return tenths(value / 1_000) + " s"
        default: return "\(Int(min(value / 60_000, 9_999).rounded())) min"
        }
    }

    /// A span that still grows, so that its last digit is left out.
    static func lasting(_ milliseconds: Double) -> String {
        milliseconds < 1_000 || milliseconds >= 99_950
            ? span(milliseconds) + "…" : tenths(milliseconds / 1_000) + " s…"
    }

    /// The time after the incident, seconds: "+0.084", "-0.100", "+123.4".
    static func offset(_ milliseconds: Double, precision: Double) -> String {
        let sign = milliseconds < 0 ? "-" : "+"
        let value = abs(milliseconds)
        if precision >= 100 || value >= 99_999 { return sign + tenths(min(value, 9e9) / 1_000) }
        let whole = Int(value.rounded())
        let rest = String(whole % 1_000)
        return "\(sign)\(whole / 1_000).\(String(repeating: "0", count: 3 - rest.count))\(rest)"
    }

    /// The same for an event. An event seen by a poll happened earlier, so its time begins with "by".
    static func offset(_ line: FailoverTimeline.EventLine, precision: Double) -> String {
        (line.event.notBefore == nil ? "" : "by ") + offset(line.offset, precision: precision)
    }

    /// The time of an incident: "11:02:14.000", or "between 11:02:12 and 11:02:14" if it is not known better.
    static func clock(of incident: Incident, _ timeline: FailoverTimeline, offset: Duration) -> String {
        guard incident.earliest < incident.at else { return clock(timeline.wallClock, offset: offset) }
        // Whole seconds: the first rounded down, the last up.
        let first = (timeline.wallClock - (incident.at - incident.earliest) / 1_000).rounded(.down)
        let last = timeline.wallClock.rounded(.up)
        return "between \(clock(first, offset: offset).prefix(8)) and \(clock(last, offset: offset).prefix(8))"
    }

    /// The time of day: "11:02:14.000".
    static func clock(_ seconds: Double, offset: Duration) -> String {
        let shifted = seconds + offset / .seconds(1)
        guard shifted.isFinite, abs(shifted) < 1e13 else { return "" }
        let milliseconds = Int((shifted * 1_000).rounded())
        let day = 86_400_000
        let time = ((milliseconds % day) + day) % day
        func two(_ value: Int) -> String { value < 10 ? "0\(value)" : "\(value)" }
        let rest = String(time % 1_000)
        return "\(two(time / 3_600_000)):\(two(time / 60_000 % 60)):\(two(time / 1_000 % 60))."
            + String(repeating: "0", count: 3 - rest.count) + rest
    }

    /// The month and the day: "12-28".
    static func day(_ seconds: Double, offset: Duration) -> String {
        Date(timeIntervalSince1970: min(max(seconds, 0), 1e11) + offset / .seconds(1)).formatted(.iso8601.month().day())
    }

    /// The outage of a queue, for the column at the right, and its colour.
    static func outage(_ line: FailoverTimeline.QueueLine, _ timeline: FailoverTimeline) -> (String, ThemeRole) {
        switch line.outage {
        case .ended(let from, let to): (span(to - from), .warning)
        case .lasting(let from, let to): (lasting(to - from), .critical)
        case .none: ("no gap", .good)
        case .idle: ("no confirms", .dim)
        case .notMeasured: ("–", .dim)
        }
    }

    /// Whether a queue has a leader, or for how long it had none: "under 1.4 s", "over 12 s". For queues whose confirms
    /// are not measured.
    static func leadership(_ line: FailoverTimeline.QueueLine) -> (String, ThemeRole) {
        guard let time = line.leaderlessTime else {
            return line.leader != nil
                ? ("up", .good) : line.isLeaderUnknown ? ("unknown", .warning) : ("down", .critical)
        }
        if line.isLeaderUnknown { return ("unknown", .warning) }
        return (
            length(least: time.least, most: time.most), line.leader == nil && time.least >= 100 ? .critical : .warning
        )
    }

    /// A length between two bounds in milliseconds: "3.0–5.1 s", "under 1.4 s", "over 12 s", or "unknown".
    static func length(least: Double, most: Double?) -> String {
        let from = seconds(least / 1_000, .down)
        guard let to = most.map({ seconds($0 / 1_000, .up) }) else { return least < 100 ? "unknown" : "over \(from) s" }
        return least < 100 ? "under \(to) s" : "\(from)–\(to) s"
    }

    /// For how long a queue was down, or has been: "6.2 s", "7.0 s…", and from polls "3.0–5.1 s". Nil if that is not known.
    static func downTime(_ line: FailoverTimeline.QueueLine, precision: Double) -> String? {
        guard let time = line.downTime else { return nil }
        guard let most = time.most else { return lasting(time.least) }
        if precision < 100 { return span(most) }
        return length(least: time.least, most: most)
    }

    /// Seconds in up to four cells, rounded up or down so that a bound stays correct.
    private static func seconds(_ value: Double, _ rule: FloatingPointRoundingRule) -> String {
        if value >= 9.9 { return "\(Int(min(value, 99_999).rounded(rule)))" }
        let tenths = Int((max(0, value) * 10).rounded(rule))
        return "\(tenths / 10).\(tenths % 10)"
    }

    /// The state of a node, for the column at the right.
    static func lane(_ lane: NodeLane, hasFocus: Bool) -> (String, ThemeRole) {
        switch lane.state {
        case .crashed, .down: return ("down", .critical)
        case .stopped: return ("stopped", .warning)
        case .draining: return ("draining", .warning)
        case .paused: return ("paused", .critical)
        case .starting, .degraded, .unknown: return (lane.state.rawValue, .warning)
        case .minority, .silent, .cutOff, .stray: return (lane.state.rawValue, .critical)
        case .running: break
        }
        switch lane.phase {
        case .leader: return ("LEADER", .good)
        case .follower: return ("follower", .text)
        case .cutOff: return ("cut off", .critical)
        case .down: return ("down", .critical)
        case .starting: return ("starting", .warning)
        case .minority: return ("minority", .critical)
        case .other: return (hasFocus ? "up" : "running", .dim)
        }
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

extension NodeLane.Phase {
    /// How a cell of a lane looks.
    var look: (sign: Character, role: ThemeRole) {
        switch self {
        case .leader: ("█", .good)
        case .follower: ("▒", .dim)
        case .other: ("─", .dim)
        case .down: ("×", .critical)
        case .starting: ("+", .warning)
        case .minority: ("!", .critical)
        case .cutOff: ("/", .critical)
        }
    }
}
