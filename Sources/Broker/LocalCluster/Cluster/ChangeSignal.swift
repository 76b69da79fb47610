internal import Synchronization

/// Wakes the tasks that wait for a condition, so that they check it again.
final class ChangeSignal: Sendable {
    private struct State {
        /// How often `fire` has been called.
        var version: UInt64 = 0
        var waiting: [CheckedContinuation<Void, Never>] = []
    }

    private let state = Mutex(State())

    /// Makes every waiting task check its condition again.
    func fire() {
        let waiting = state.withLock { state in
            state.version += 1
            defer { state.waiting = [] }
            return state.waiting
        }
        for continuation in waiting { continuation.resume() }
    }

    func wait(until condition: @Sendable () -> Bool) async {
        while true {
            let version = state.withLock { $0.version }
            if condition() { return }
            await withCheckedContinuation { continuation in
                // If `fire` was called since the condition was checked, check again instead of waiting.
                let hasFired = state.withLock { state in
                    guard state.version == version else { return true }
                    state.waiting.append(continuation)
                    return false
                }
                if hasFired { continuation.resume() }
            }
        }
    }
}

/// A lock for async code. Waiting tasks acquire it in order of arrival.
final class AsyncLock: Sendable {
    private struct State {
        var isTaken = false
        var waiting: [CheckedContinuation<Void, Never>] = []
    }

    private let state = Mutex(State())

    func acquire() async {
        await withCheckedContinuation { continuation in
            let isFree = state.withLock { state in
                if state.isTaken {
                    state.waiting.append(continuation)
                    return false
                }
                state.isTaken = true
                return true
            }
            if isFree { continuation.resume() }
        }
    }

    func release() {
        let next = state.withLock { state -> CheckedContinuation<Void, Never>? in
            // The lock passes directly to the next task, so it stays taken.
            if !state.waiting.isEmpty { return state.waiting.removeFirst() }
            state.isTaken = false
            return nil
        }
        next?.resume()
    }
}
