internal import Synchronization

/// Tracks the user's repairs: which queues no longer have their ``DemoFlow/Trouble``, and which queue is being
/// converted to a quorum queue.
final class DemoRepairs: Sendable {
    /// The time after which a flow's recurring fault, ``DemoFlow/episode``, appears again.
    private static let episodeCycleMinutes = 10

    private let startTime = ContinuousClock.now
    private let repairedQueues = Mutex<Set<String>>([])

    private let conversion = Mutex<(queue: String, began: ContinuousClock.Instant)?>(nil)

    /// Records that the conversion of `queue` begins now. Nil means that the conversion has ended.
    func setConvertingQueue(_ queue: String?) {
        conversion.withLock { current in
            current = queue.map { name in (queue: name, began: ContinuousClock.now) }
        }
    }

    /// Whether a flow's queue is being converted, and has been for at least `time`.
    func isConverting(_ flow: DemoFlow, for time: Duration) -> Bool {
        guard let conversion = conversion.withLock({ $0 }) else { return false }
        return conversion.queue == flow.queue && .now - conversion.began >= time
    }

    /// Ends the fault in the flow's ``DemoFlow/trouble``. The recurring fault in ``DemoFlow/episode`` is not affected.
    func repair(_ flow: DemoFlow) { _ = repairedQueues.withLock { $0.insert(flow.queue) } }

    /// Returns the fault that a flow's consumer has at `now`, or nil if it works normally.
    func trouble(of flow: DemoFlow, at now: ContinuousClock.Instant = .now) -> DemoFlow.Trouble? {
        let minuteInCycle = Int((now - startTime) / .seconds(60)) % Self.episodeCycleMinutes
        if let (minute, trouble) = flow.episode, minuteInCycle == minute { return trouble }
        let isRepaired = repairedQueues.withLock { $0.contains(flow.queue) }
        return isRepaired ? nil : flow.trouble
    }
}
