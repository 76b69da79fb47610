import WarrenBasics
package import WarrenDiagnosis
import WarrenManagementModel

extension Problem {
    /// The name of its subject. A user or a virtual host is prefixed with its type, because the name alone would be
    /// unclear.
    package var title: String {
        ([.user, .vhost].contains(subject.type) ? subject.type.rawValue + " " : "") + subject.title
    }

    /// "orders: no consumer: 12 ready"
    var clause: String { (subject == .broker ? "" : "\(title): ") + summary }

    /// "orders: no consumer: 12 ready."
    package var sentence: String { clause + "." }

    /// How long it has lasted at a time of the monitor: "2m", or ">2m" if it was there before the evidence begins. Nil if
    /// nothing is known.
    package func age(at time: Duration) -> String? {
        let age = time - .seconds(min(max(begin, -1e10), 1e10))
        guard age >= .seconds(1) else { return isBeginKnown ? "now" : nil }
        return (isBeginKnown ? "" : ">") + Figures.wholeAge(age)
    }
}

extension Problem.Severity {
    /// Its name in all texts. The raw value is its name in JSON and in recordings.
    package var word: String { self == .info ? "note" : rawValue }
}

extension Verdict {
    /// "1 critical" and "2 warnings", without those that are 0.
    package func counts(where isCounted: (Line) -> Bool = { _ in true }) -> [(
        count: Int, text: String, severity: Problem.Severity
    )] {
        let severities = alarms.filter(isCounted).map(\.severity)
        let critical = severities.count { $0 == .critical }
        let warnings = severities.count { $0 == .warning }
        return [
            (critical, "\(critical.grouped) critical", .critical), (warnings, warnings.counting("warning"), .warning),
        ].filter { $0.0 > 0 }
    }
}
