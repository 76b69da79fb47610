import WarrenBasics
package import WarrenDiagnosis
import WarrenManagementModel

extension Problem {
    /// The name of its subject. A user or a virtual host is prefixed with its type, because the name alone would be
    /// unclear.
    package var title: String {
        let needsType = subject.type == .user || subject.type == .vhost
        return needsType ? subject.type.rawValue + " " + subject.title : subject.title
    }

    /// The problem's subject and summary without a full stop, such as "orders: no consumer: 12 ready".
    var clause: String { (subject == .broker ? "" : "\(title): ") + summary }

    /// The problem's subject and summary with a full stop, such as "orders: no consumer: 12 ready."
    package var sentence: String { clause + "." }

    /// How long the problem has lasted at the monitor's `time`: "2m", or ">2m" if it began before the earliest
    /// evidence. Nil if its start is unknown and it was seen for less than a second.
    package func age(at time: Duration) -> String? {
        // Clamp the start, because an absurd value would overflow a `Duration`.
        let clampedBegin = min(max(begin, -1e10), 1e10)
        let age = time - .seconds(clampedBegin)
        guard age >= .seconds(1) else { return isBeginKnown ? "now" : nil }
        return (isBeginKnown ? "" : ">") + Figures.wholeAge(age)
    }
}

extension Problem.Severity {
    /// The severity's name in text for people. JSON and recordings use the raw value instead.
    package var word: String { self == .info ? "note" : rawValue }
}

extension Verdict {
    /// What is said of a healthy broker, depending on whether every part was checked.
    var allClearText: String { notChecked.isEmpty ? "no problems" : "no problem seen" }

    /// The number of critical problems and of warnings, each with a text such as "1 critical" or "2 warnings". A count
    /// of zero is left out.
    package func counts(where isCounted: (Line) -> Bool = { _ in true }) -> [(
        count: Int, text: String, severity: Problem.Severity
    )] {
        let severities = alarms.filter(isCounted).map(\.severity)
        let critical = severities.count { $0 == .critical }
        let warnings = severities.count { $0 == .warning }
        let counts: [(count: Int, text: String, severity: Problem.Severity)] = [
            (critical, "\(critical.grouped) critical", .critical), (warnings, warnings.counting("warning"), .warning),
        ]
        return counts.filter { $0.count > 0 }
    }
}
