internal import Synchronization

/// The queues whose ``DemoFlow/Trouble`` the user has repaired.
final class DemoRepairs: Sendable {
    private let began = ContinuousClock.now
    private let queues = Mutex<Set<String>>([])

    func repair(_ flow: DemoFlow) { _ = queues.withLock { $0.insert(flow.queue) } }

    /// The trouble that a flow has at a time.
    func trouble(of flow: DemoFlow, at now: ContinuousClock.Instant = .now) -> DemoFlow.Trouble? {
        if let (minute, trouble) = flow.episode, Int((now - began) / .seconds(60)) % 10 == minute { return trouble }
        return queues.withLock { $0.contains(flow.queue) } ? nil : flow.trouble
    }
}
