/// Why a filter cannot be used: what is wrong, where, and what would be right.
package struct FilterError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The position in the text, counted in characters from 1.
    package var column: Int
    /// What is wrong there.
    package var problem: String
    /// What is expected there.
    package var expected: String

    /// `column 7: 'abc' is no number; expected a number such as 1000, 10k or 2M`
    package var description: String { "column \(column): \(problem); expected \(expected)" }
}
