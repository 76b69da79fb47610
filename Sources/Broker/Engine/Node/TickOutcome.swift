/// The work that is left after a tick.
package struct TickOutcome: Sendable {
    /// Whether another tick should follow as soon as the loop's other work has had its turn.
    package let hasMore: Bool
    /// When a tick is due even if nothing happens.
    package let nextDeadline: Instant?
}
