import Synchronization

/// Collects how long the requests of a task have waited for a management API. One call of an endpoint may send several.
///
/// ```swift
/// let times = ReplyTimes()
/// let vhosts = try await ReplyTimes.current.withValue(times) { try await endpoint.vhosts() }
/// print(times.all)
/// ```
package final class ReplyTimes: Sendable {
    /// Where a remote endpoint reports its replies. The embedded one reports none.
    package static let current = TaskLocal<ReplyTimes?>(wrappedValue: nil)

    private let times = Mutex<[Duration]>([])

    package init() {}

    /// From sending each request to the end of its reply, without the time for connecting and for decoding.
    package var all: [Duration] { times.withLock { $0 } }

    package func add(_ time: Duration) { times.withLock { $0.append(time) } }
}
