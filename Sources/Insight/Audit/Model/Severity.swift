/// How likely a loss is.
package enum Severity: String, CaseIterable, Comparable, Sendable, Codable {
    /// The loss is probably intended, or it costs only time.
    case note
    /// Messages are lost after a rare event, such as a failed disk or a full queue.
    case warning
    /// Messages are lost now, or after an everyday event such as a restart.
    case critical

    private var rank: Int {
        switch self {
        case .note: 0
        case .warning: 1
        case .critical: 2
        }
    }

    package static func < (left: Severity, right: Severity) -> Bool { left.rank < right.rank }
}

/// The grade of a queue or a broker, which is determined by its most severe findings.
package enum Grade: String, CaseIterable, Sendable, Codable {
    /// No finding.
    case a = "A"
    /// Only notes, or messages that may have been meant for the queue were unroutable.
    case b = "B"
    /// The worst findings are warnings, all from the same rule.
    case c = "C"
    /// The worst findings are warnings, from several rules.
    case d = "D"
    /// A critical finding.
    case f = "F"

    init(_ findings: [Finding]) {
        switch findings.lazy.map(\.severity).max() {
        case nil: self = .a
        case .note: self = .b
        case .warning:
            let rulesWithWarnings = Set(findings.lazy.filter { $0.severity == .warning }.map(\.rule))
            self = rulesWithWarnings.count == 1 ? .c : .d
        case .critical: self = .f
        }
    }

    /// What the grade means, in a few words.
    package var meaning: String {
        switch self {
        case .a: "no findings"
        case .b: "only notes"
        case .c: "warnings from one rule"
        case .d: "warnings from several rules"
        case .f: "a critical finding"
        }
    }
}
