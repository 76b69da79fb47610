internal import Synchronization

/// The queues whose ``DemoFlow/Trouble`` the user has repaired, and the queue that is being converted.
final class DemoRepairs: Sendable {
    /// A flow's episode repeats after this time.
    private static let episodeCycleMinutes = 10

    private let began = ContinuousClock.now
    private let queues = Mutex<Set<String>>([])

    private let conversion = Mutex<(queue: String, began: ContinuousClock.Instant)?>(nil)

    func converting(_ queue: String?) { conversion.withLock { $0 = queue.map { ($0, .now) } } }

    /// Whether the conversion of a flow's queue began at least `time` ago.
    func isConverting(_ flow: DemoFlow, for time: Duration) -> Bool {
        conversion.withLock { $0.map { $0.queue == flow.queue && .now - $0.began >= time } ?? false }
    }

    func repair(_ flow: DemoFlow) { _ = queues.withLock { $0.insert(flow.queue) } }

    /// The trouble that a flow has at a time.
    func trouble(of flow: DemoFlow, at now: ContinuousClock.Instant = .now) -> DemoFlow.Trouble? {
        let minuteInCycle = Int((now - began) / .seconds(60)) % Self.episodeCycleMinutes
        if let (minute, trouble) = flow.episode, minuteInCycle == minute { return trouble }
        return queues.withLock { $0.contains(flow.queue) } ? nil : flow.trouble
    }
}
