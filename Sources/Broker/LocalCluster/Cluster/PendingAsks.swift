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

    /// Adds a caller that waits. The returned closure answers the caller when first called; later calls do nothing.
    func begin<Value: Sendable>(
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

    /// Answers all pending requests with nil, oldest first.
    func giveUp() {
        let pending = state.withLock { state in
            defer { state.pending = [:] }
            return state.pending.sorted { $0.key < $1.key }
        }
        for (_, answer) in pending { answer() }
    }
}
