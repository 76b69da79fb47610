import Synchronization

/// Collects how long the requests of a task have waited for a management API. One call to an endpoint may send several
/// requests.
///
/// ```swift
/// let times = ReplyTimes()
/// let vhosts = try await ReplyTimes.current.withValue(times) { try await endpoint.overview() }
/// print(times.all)
/// ```
package final class ReplyTimes: Sendable {
    /// The collector to which a remote endpoint adds the current task's reply times. The embedded endpoint adds none.
    package static let current = TaskLocal<ReplyTimes?>(wrappedValue: nil)

    private let times = Mutex<[Duration]>([])

    package init() {}

    /// The time from sending each request to the end of its reply, excluding connecting and decoding.
    package var all: [Duration] { times.withLock { $0 } }

    package func add(_ time: Duration) { times.withLock { $0.append(time) } }
}
