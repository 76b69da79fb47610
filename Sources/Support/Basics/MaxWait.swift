/// How long messages may wait in some queues.
package struct MaxWait: Hashable, Sendable {
    /// What a valid limit looks like, for error messages.
    package static let expected = "use a time above zero with s, m, h or d, such as 30s"

    /// The names of the queues, in which `*` stands for any text.
    package let pattern: String
    package let seconds: Int

    /// Nil unless `limit` is as ``expected``.
    package init?(pattern: String, limit: some StringProtocol) {
        guard let seconds = Int(secondsIn: limit), seconds > 0 else { return nil }
        self.pattern = pattern
        self.seconds = seconds
    }
}
