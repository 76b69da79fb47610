/// The interface through which the control plane runs work on a node's event loop.
///
/// Work is handed to the loop once per request or batch, never per message.
package protocol NodeLoop: Sendable {
    /// Runs `work` once on the node's loop, then a tick. Passes nil if the node has stopped.
    func perform(_ work: @escaping @Sendable (Node?) -> Void)

    /// Runs `work` on the loop and waits for its single reply, which may come in a later tick. Returns nil if the node
    /// has stopped, or stops meanwhile.
    func ask<Value: Sendable>(
        _ work: @escaping @Sendable (Node, _ reply: @escaping @Sendable (Value?) -> Void) -> Void
    ) async -> Value?
}

extension NodeLoop {
    package func ask<Value: Sendable>(
        _ work: @escaping @Sendable (Node, _ reply: @escaping @Sendable (Value?) -> Void) -> Void
    ) async -> Value? {
        await withCheckedContinuation { continuation in
            perform { node in
                guard let node else { return continuation.resume(returning: nil) }
                work(node) { continuation.resume(returning: $0) }
            }
        }
    }
}
