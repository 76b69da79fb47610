import WarrenBasics
import WarrenManagementModel
package import WarrenMessagesModel

/// One consequence of a change, in words. A dialog shows its ``headline``, and a command prints its ``sentence``.
package struct Impact: Hashable, Sendable {
    /// The worst comes first.
    package enum Severity: Comparable, Sendable {
        /// Messages are destroyed.
        case loss
        /// Messages or clients may come to harm.
        case risk
        case note
    }

    package enum Timing: Comparable, Sendable { case now, later }

    package let severity: Severity
    package let timing: Timing
    /// The whole consequence, with the names of the objects and the explanation.
    package let sentence: String
    /// The ``sentence`` in short. It may leave out names and explanations, but never a consequence.
    package let headline: String

    /// Set if the user must accept it by its name.
    package private(set) var harm: Harm?

    package init(_ severity: Severity, _ timing: Timing, _ sentence: String, headline: String? = nil) {
        self.severity = severity
        self.timing = timing
        self.sentence = sentence
        self.headline = headline ?? sentence
    }

    /// A warning of a plan. Its first sentence is its headline, without a list that makes it long.
    init(warning: String) {
        var headline = warning.firstRange(of: ". ").map { warning[..<$0.lowerBound] + "." } ?? warning[...]
        if headline.count > Self.maxWarningLength, let colon = headline.firstRange(of: ": ") {
            headline = headline[..<colon.lowerBound] + "."
        }
        self.init(.risk, .now, warning, headline: String(headline))
    }
    private static let maxWarningLength = 80

    package init(_ harm: Harm) {
        self.init(harm.risk == .lostMessages ? .loss : .risk, .now, harm.sentence, headline: harm.headline)
        self.harm = harm
    }

    /// The same consequence as a harm to these objects. It is none if there are none.
    func harming(_ risk: AcceptedRisk.Kind, _ names: some Collection<String>) -> Impact {
        var impact = self
        if !names.isEmpty { impact.harm = Harm(risk, to: Array(names), sentence, headline: headline) }
        return impact
    }
}

extension [String] {
    /// A headline has room for several names if they take at most this many characters together.
    private static let maxHeadlineLength = 20

    /// Whether a headline shows these names, rather than their number.
    var fitHeadline: Bool { count == 1 || joined(separator: ", ").count <= Self.maxHeadlineLength }

    /// The names for a headline, or their number, such as "9 queues".
    func namedOrCounted(as noun: String) -> String { fitHeadline ? Figures.some(self) : count.counting(noun) }
}
