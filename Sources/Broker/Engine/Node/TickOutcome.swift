/// The work that is left after a tick.
package struct TickOutcome: Sendable {
    /// Whether work is left, so that the event loop should run another tick as soon as it can.
    package let hasMore: Bool
    /// When a tick is due even if nothing happens.
    package let nextDeadline: Instant?
}
