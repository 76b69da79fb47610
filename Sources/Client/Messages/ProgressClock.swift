internal import Synchronization

/// When a mover last received a part of a message, or a confirm.
final class ProgressClock: Sendable {
    private let instant = Mutex<ContinuousClock.Instant?>(nil)

    var latest: ContinuousClock.Instant? { instant.withLock { $0 } }

    func touch() { instant.withLock { $0 = .now } }
}
