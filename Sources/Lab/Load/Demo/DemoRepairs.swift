internal import Synchronization

/// The queues whose ``DemoFlow/Trouble`` the user has repaired.
final class DemoRepairs: Sendable {
    private let queues = Mutex<Set<String>>([])

    func repair(_ flow: DemoFlow) { _ = queues.withLock { $0.insert(flow.queue) } }

    /// The trouble that a flow still has.
    func trouble(of flow: DemoFlow) -> DemoFlow.Trouble? {
        queues.withLock { $0.contains(flow.queue) } ? nil : flow.trouble
    }
}
