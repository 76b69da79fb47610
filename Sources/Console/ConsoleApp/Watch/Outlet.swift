import Dispatch
import Synchronization

/// Does work that may block, such as writing to a pipe that nobody reads, on a thread of its own and in order.
final class Outlet: Sendable {
    /// If the work falls behind by this many jobs, further ones are skipped.
    static let maxBacklog = 10_000
    /// How long ``finish()`` waits.
    private static let timeout = DispatchTimeInterval.seconds(3)

    private let queue = DispatchQueue(label: "warren.outlet")
    private let counts = Mutex((waiting: 0, skipped: 0))

    var isIdle: Bool { counts.withLock { $0.waiting == 0 } }

    /// Returns at once. `job` gets the number of jobs that were skipped just before it.
    func run(_ job: @escaping @Sendable (_ skipped: Int) -> Void) {
        let skipped = counts.withLock { counts -> Int? in
            guard counts.waiting < Self.maxBacklog else {
                counts.skipped += 1
                return nil
            }
            counts.waiting += 1
            return exchange(&counts.skipped, with: 0)
        }
        guard let skipped else { return }
        queue.async { [self] in
            job(skipped)
            counts.withLock { $0.waiting -= 1 }
        }
    }

    /// Waits for the work that is left, unless it stays blocked.
    func finish() {
        let marker = DispatchWorkItem {}
        queue.async(execute: marker)
        _ = marker.wait(timeout: .now() + Self.timeout)
    }
}
