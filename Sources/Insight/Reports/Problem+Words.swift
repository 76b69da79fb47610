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

    /// The ``title``, followed by the vhost if `namesVhost` is set and it has one.
    package func title(namingVhost namesVhost: Bool) -> String {
        namesVhost && !subject.vhost.isEmpty ? "\(title) in \(subject.vhost)" : title
    }

    /// The problem's subject and summary with a full stop, such as "orders: no consumer: 12 ready."
    package var sentence: String { sentence(namingVhost: false) }

    package func sentence(namingVhost namesVhost: Bool) -> String {
        (subject == .broker ? "" : "\(title(namingVhost: namesVhost)): ") + summary + "."
    }

    /// A line for each application that is at fault or consumes one of its queues, with the user that it logs in as.
    package var applications: [String] {
        func title(_ client: Client) -> String { client.name + (client.user.map { " (user \($0))" } ?? "") }
        let atFault = cause.clients.filter(\.isTraceable).map(title)
        return (atFault + consumers.map { "\(title($0.client)) consumes \($0.queue)" }).uniqued()
    }

    /// ``age(at:)`` for a sentence: "for 2m", "for at least 2m" or "just now".
    package func duration(at time: Duration) -> String? {
        guard let age = wholeAge(at: time) else { return isBeginKnown ? "just now" : nil }
        return isBeginKnown ? "for \(age)" : "for at least \(age)"
    }

    /// How long the problem has lasted at the monitor's `time`: "2m", or ">2m" if it began before the earliest
    /// evidence. Nil if its start is unknown and it was seen for less than a second.
    package func age(at time: Duration) -> String? {
        guard let age = wholeAge(at: time) else { return isBeginKnown ? "now" : nil }
        return (isBeginKnown ? "" : ">") + age
    }

    /// Nil if it began less than a second before `time`.
    private func wholeAge(at time: Duration) -> String? {
        // Clamp the start, because an absurd value would overflow a `Duration`.
        let clampedBegin = min(max(begin, -1e10), 1e10)
        let age = time - .seconds(clampedBegin)
        return age < .seconds(1) ? nil : Figures.wholeAge(age)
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
