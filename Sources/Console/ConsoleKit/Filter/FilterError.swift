/// Why a filter cannot be used: what is wrong, where, and what would be right.
package struct FilterError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The position in the text, counted in characters from 1.
    package var column: Int
    package var problem: String
    /// What would be valid at that position, such as "a regular expression".
    package var expected: String

    /// The whole message, in the form `column 7: PROBLEM; expected EXPECTED`.
    package var description: String { "column \(column): \(problem); expected \(expected)" }
}
