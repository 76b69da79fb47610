/// A point in time on a node's monotonic clock. The node's caller passes the time in, so that the simulator can control
/// it.
package struct Instant: Hashable, Comparable, Sendable {
    /// Nanoseconds since the clock's beginning.
    package let nanoseconds: UInt64

    package init(nanoseconds: UInt64) { self.nanoseconds = nanoseconds }

    package static func < (left: Instant, right: Instant) -> Bool { left.nanoseconds < right.nanoseconds }

    package func advanced(milliseconds: UInt64) -> Instant {
        Instant(nanoseconds: nanoseconds &+ milliseconds &* 1_000_000)
    }

    /// The whole milliseconds that have passed since `earlier`, or 0 if `earlier` is in the future.
    package func milliseconds(since earlier: Instant) -> UInt64 {
        nanoseconds > earlier.nanoseconds ? (nanoseconds - earlier.nanoseconds) / 1_000_000 : 0
    }
}
