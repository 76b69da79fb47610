import Dispatch
import Testing

/// Runs each test of a suite on a thread of its own.
///
/// These tests block their thread while tmux or a client runs, for up to minutes. On Swift's few shared threads another
/// test would stand still meanwhile, and miss what its screen shows for only some seconds.
struct OwnThread: SuiteTrait, TestTrait, TestScoping {
    var isRecursive: Bool { true }

    func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
    ) async throws {
        try await withTaskExecutorPreference(Executor(), operation: function)
    }

    private final class Executor: TaskExecutor {
        // A serial queue gets a thread even if all shared ones are blocked.
        private let queue = DispatchQueue(label: "test")

        func enqueue(_ job: consuming ExecutorJob) {
            let job = UnownedJob(job)
            queue.async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
        }
    }
}

extension Trait where Self == OwnThread {
    static var ownThread: Self { OwnThread() }
}
