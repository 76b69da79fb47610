package import WarrenChanges
package import WarrenConsoleKit
import WarrenDiagnosis

extension [Impact] {
    /// Whether the headlines leave out names or explanations.
    package var hasDetails: Bool { contains { $0.headline != $0.sentence } }

    package var hasLaterOnes: Bool { contains { $0.timing == .later } }

    /// One line for each consequence: first what happens at once, then what happens later, and the worst first in each.
    /// Notes come last, because a short screen cuts from the end.
    package func lines(showsDetails: Bool, width: Int) -> [DialogLine] {
        // If everything happens at once, there is no need to say when.
        let showsTiming = hasLaterOnes
        var lines: [DialogLine] = []
        var previousTiming: Impact.Timing?
        let ordered = sorted { ($0.timing, $0.severity) < ($1.timing, $1.severity) }
        for impact in ordered.filter({ $0.severity != .note }) + ordered.filter({ $0.severity == .note }) {
            let label = impact.timing == previousTiming ? Impact.Timing.blankLabel : impact.timing.label
            let margin: [Phrase] = showsTiming ? [(label, .header)] : []
            let text = showsDetails ? impact.sentence : impact.headline
            lines += DialogLine.wrap(text, after: margin + [impact.severity.sign], width)
            previousTiming = impact.timing
        }
        return lines
    }
}

extension Impact.Timing {
    fileprivate static let blankLabel = "       "

    fileprivate var label: String {
        switch self {
        case .now: "NOW    "
        case .later: "LATER  "
        }
    }
}

extension Impact.Severity {
    /// The sign in front of a line, with the space after it. It is that of a problem which is just as severe.
    package var sign: Phrase {
        let severity: Problem.Severity =
            switch self {
            case .loss: .critical
            case .risk: .warning
            case .note: .info
            }
        return (severity.sign + " ", severity.role)
    }
}
