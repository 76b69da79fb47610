import WarrenBasics
import WarrenManagementModel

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

    package init(_ severity: Severity, _ timing: Timing, _ sentence: String, headline: String? = nil) {
        self.severity = severity
        self.timing = timing
        self.sentence = sentence
        self.headline = headline ?? sentence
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
