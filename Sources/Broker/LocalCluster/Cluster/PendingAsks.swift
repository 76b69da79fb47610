internal import Synchronization

/// Requests to a node's event loop that have no reply yet. When the node dies or pauses, the callers get nil instead of
/// waiting forever.
final class PendingAsks: Sendable {
    private struct State {
        var lastNumber: UInt64 = 0
        /// For each request, by its number, a closure that answers it with nil.
        var pending: [UInt64: @Sendable () -> Void] = [:]
    }

    private let state = Mutex(State())

    /// Returns the closure that resumes `continuation` with the reply. That closure does nothing if the request has
    /// already been answered.
    func register<Value: Sendable>(
        _ continuation: CheckedContinuation<Value?, Never>
    ) -> @Sendable (Value?) -> Void {
        let number = state.withLock { state in
            state.lastNumber += 1
            state.pending[state.lastNumber] = { continuation.resume(returning: nil) }
            return state.lastNumber
        }
        return { [self] value in
            let wasPending = state.withLock { $0.pending.removeValue(forKey: number) != nil }
            if wasPending { continuation.resume(returning: value) }
        }
    }

    /// The oldest request is answered first.
    func answerAllWithNil() {
        let pending = state.withLock { state in
            defer { state.pending = [:] }
            return state.pending.sorted { $0.key < $1.key }
        }
        for (_, answer) in pending { answer() }
    }
}
