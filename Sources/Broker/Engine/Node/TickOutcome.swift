/// The work that is left after a tick.
package struct TickOutcome: Sendable {
    /// Another tick should follow at once, after other work of the loop had its turn.
    package let hasMore: Bool
    /// When a tick is due even if nothing happens.
    package let nextDeadline: Instant?
}
