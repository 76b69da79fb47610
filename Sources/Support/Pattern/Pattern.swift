import CWarrenPCRE2

/// A regular expression that a user wrote, read by PCRE2 as RabbitMQ reads it: it matches anywhere in the bytes of a
/// name.
///
/// ```swift
/// let pattern = try Pattern(#"(?<!\.dlq)$"#)
/// try pattern.matches("orders")       // true
/// ```
///
/// PCRE2 backtracks, so a match can take exponential time. A match therefore ends with ``LimitReached`` after
/// ``maxSteps``. The limit counts steps and not time: the same pattern and name always give the same result.
package struct Pattern: Hashable, Sendable {
    /// The longest pattern, in bytes.
    package static let maxLength = 4096
    /// The maximum number of steps in one match. That many take up to about ten milliseconds.
    package static let maxSteps = 200_000

    package struct Options: OptionSet, Hashable, Sendable {
        /// The options as PCRE2's flag bits.
        package let rawValue: UInt32

        package init(rawValue: UInt32) { self.rawValue = rawValue }

        /// Matches letters regardless of their case, like `(?i)`.
        package static let ignoresCase = Options(rawValue: PCRE2_CASELESS)
        /// As `(*UTF)`: a dot matches a whole character instead of one byte, and case folding also applies to non-ASCII
        /// letters.
        package static let unicode = Options(rawValue: PCRE2_UTF)
    }

    /// Why a text is refused as a pattern.
    package struct Invalid: Error, Hashable, Sendable, CustomStringConvertible {
        /// What is wrong, usually as PCRE2's own error message.
        package let problem: String
        /// The position of the problem, in bytes from the start of the text.
        package let offset: Int
        /// Whether another broker may accept the text, because it has other limits or another release of PCRE2.
        package let isOnlyHere: Bool

        /// The problem and its position, such as "missing closing parenthesis at byte 1".
        package var description: String { "\(problem) at byte \(offset)" }
    }

    /// A match was stopped before it had a result.
    package struct LimitReached: Error, Hashable, Sendable, CustomStringConvertible {
        /// The pattern as it was written.
        package let pattern: String
        package let name: String

        package var description: String { "the pattern '\(pattern)' reached the limit of matching on '\(name)'" }
    }

    /// A limit on the total steps of many matches, such as those that filter one list. Without it, many matches that
    /// each stay just below ``Pattern/maxSteps`` could add up to minutes.
    package struct Budget: Sendable {
        /// Each match adds this many steps to the budget, so that an ordinary pattern can filter a list of any length.
        private static let stepsPerMatch = 2_000

        /// The steps of all matches so far.
        package private(set) var spent = 0
        private var grantedSteps: Int

        /// Creates a budget of `steps`. Using up the default budget takes a few tenths of a second.
        package init(steps: Int = 50 * Pattern.maxSteps) { grantedSteps = steps }

        /// Runs one match and charges its steps to the budget. `match` receives its step limit and returns the steps
        /// that it took.
        fileprivate mutating func spend(_ match: (_ limit: Int) -> Int) {
            grantedSteps += Self.stepsPerMatch
            let limit = min(Pattern.maxSteps, grantedSteps - spent)
            spent += min(limit, match(limit))
        }
    }

    /// The pattern as it was written.
    package let text: String
    private let options: Options
    private let compiled: CompiledPattern

    /// Compiles a pattern.
    /// - Throws: If the text is not a regular expression, or is longer than ``maxLength``.
    package init(_ text: String, _ options: Options = []) throws(Invalid) {
        self.text = text
        self.options = options
        compiled = try CompiledPattern(text, options: options.rawValue)
    }

    /// The pattern in a spelling that old and new releases of RabbitMQ accept.
    package var portableText: String { compiled.text }

    /// Whether the pattern matches anywhere in a name.
    /// - Throws: If the match needs more than ``maxSteps``.
    package func matches(_ name: String) throws(LimitReached) -> Bool {
        var budget = Budget()
        return try matches(name, budget: &budget)
    }

    /// Whether the pattern matches anywhere in a name. Use this with a shared budget when matching many names.
    /// - Throws: If the match needs more than ``maxSteps``, or more than the budget has left.
    package func matches(_ name: String, budget: inout Budget) throws(LimitReached) -> Bool {
        var answer: Bool?
        budget.spend { limit in
            let result = Matcher.match(compiled, in: name, limit: limit)
            answer = result.answer
            return result.steps
        }
        guard let answer else { throw LimitReached(pattern: text, name: name) }
        return answer
    }

    /// Whether both have the same bytes and options.
    package static func == (left: Pattern, right: Pattern) -> Bool {
        left.text.utf8.elementsEqual(right.text.utf8) && left.options == right.options
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(text) }
}
