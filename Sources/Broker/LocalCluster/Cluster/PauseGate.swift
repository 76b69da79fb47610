internal import Foundation

/// Blocks the thread of a paused node. The thread runs only the steps given to `run`, until one of them resumes it.
final class PauseGate: @unchecked Sendable {
    private let condition = NSCondition()
    /// The steps that wait to run, guarded by `condition`. A step returns whether the thread may resume.
    private var steps: [() -> Bool] = []

    /// Blocks the calling thread until a step resumes it.
    func hold() {
        while true {
            condition.lock()
            while steps.isEmpty { condition.wait() }
            let step = steps.removeFirst()
            condition.unlock()
            let mayResume = step()
            guard mayResume else { continue }
            // Steps that were added meanwhile must still run: their callers wait.
            condition.lock()
            let remainingSteps = steps
            steps = []
            condition.unlock()
            for step in remainingSteps { _ = step() }
            return
        }
    }

    /// Queues a step for the blocked thread and returns at once. The step returns true to let the thread resume.
    func run(_ step: @escaping @Sendable () -> Bool) {
        condition.lock()
        steps.append(step)
        condition.signal()
        condition.unlock()
    }
}
