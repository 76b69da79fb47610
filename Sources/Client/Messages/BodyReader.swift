internal import Foundation

/// Reads the bodies of new messages ahead on a thread of its own, because reading a pipe may block for any time.
final class BodyReader: @unchecked Sendable {
    /// The reader pauses while bodies of this total size wait to be taken.
    private static let maxWaitingBytes = 1 << 20
    /// What a body counts for besides its bytes, so that empty ones cannot pile up.
    private static let overheadBytes = 64

    /// Guards all variables.
    private let condition = NSCondition()
    private var waiting: [Data] = []
    private var waitingBytes = 0
    private var end: Result<Void, any Error>?

    /// Calls `next` until it returns nil or throws, or until ``stop()``. `wake` says that ``take()`` has news.
    func start(_ next: @escaping MessageMover.Bodies, wake: @escaping @Sendable () -> Void) {
        Thread.detachNewThread { [self] in
            let result = Result { while let body = try next(), add(body, wake: wake) {} }
            condition.withLock { end = end ?? result }
            wake()
        }
    }

    /// Returns the bodies that are waiting. `end` is set if no more will follow.
    func take() -> (bodies: [Data], end: Result<Void, any Error>?) {
        condition.withLock {
            let bodies = waiting
            waiting = []
            waitingBytes = 0
            condition.signal()
            return (bodies, end)
        }
    }

    func stop() {
        condition.withLock {
            end = end ?? .success(())
            condition.signal()
        }
    }

    /// Waits until there is room for a further body. Returns false if the reader was stopped.
    private func add(_ body: Data, wake: () -> Void) -> Bool {
        condition.lock()
        defer { condition.unlock() }
        if waiting.isEmpty { wake() }
        waiting.append(body)
        waitingBytes += body.count + Self.overheadBytes
        while waitingBytes >= Self.maxWaitingBytes, end == nil { condition.wait() }
        return end == nil
    }
}
