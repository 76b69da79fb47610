import Synchronization
package import WarrenTerminal

/// Passes the results of tasks to the thread that owns the screen. Any thread may post, and posting wakes that thread.
package final class Mailbox<Event: Sendable>: Sendable {
    private let contents = Mutex<(latest: Event?, events: [Event])>((nil, []))
    private let waker: Waker?

    /// Without a waker, the reader has to poll with ``drain()``.
    package init(waker: Waker?) { self.waker = waker }

    package func post(_ event: Event) {
        contents.withLock { $0.events.append(event) }
        waker?.wake()
    }

    /// Posts an event that carries a complete state. It replaces any earlier such event that has not been drained.
    package func post(latest event: Event) {
        contents.withLock { $0.latest = event }
        waker?.wake()
    }

    /// Removes and returns everything that was posted. The latest state comes first, because the other events may refer
    /// to objects in that state.
    package func drain() -> [Event] {
        contents.withLock { contents in
            defer { contents = (nil, []) }
            return (contents.latest.map { [$0] } ?? []) + contents.events
        }
    }
}
