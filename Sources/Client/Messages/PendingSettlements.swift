internal import Synchronization

/// Estimates whether RabbitMQ still holds back acknowledgements or requeues of a channel that reads a quorum queue.
///
/// A channel has about 32 commands on their way to a quorum queue (`quorum_commands_soft_limit`). It keeps any others
/// until the queue has committed some, and discards them if it is closed before. Their messages then return as failed
/// deliveries, which can drop them, and acknowledged ones come back. A passive `queue.declare` overtakes those commands
/// (RabbitMQ 4.3.6; `findings/close-discards-nacks.sh`).
final class PendingSettlements: Sendable {
    private struct Counts {
        /// A requeue takes one command for each consumer that holds messages.
        var consumers = 0
        /// Each takes one command. These are the ones that no consumer's end has followed.
        var acknowledgements = 0
        var acknowledgedAt = ContinuousClock.now
    }

    private static let softLimit = 32
    /// Nothing shows that acknowledgements have reached the queue, so it gets this time for one commit.
    private static let commitTime: Duration = .seconds(2)

    private let isOfQuorumQueue: Bool
    private let counts = Mutex(Counts())

    init(isOfQuorumQueue: Bool) { self.isOfQuorumQueue = isOfQuorumQueue }

    /// Records that consumers were cancelled; each `basic.get` counts as one. The channel waits for a commit then, so it
    /// has passed on the earlier acknowledgements.
    func recordEndedConsumers(_ count: Int) {
        counts.withLock {
            $0.consumers += count
            $0.acknowledgements = 0
        }
    }

    func recordAcknowledgement() {
        counts.withLock {
            $0.acknowledgements += 1
            $0.acknowledgedAt = .now
        }
    }

    /// Whether the channel may hold back some commands if `messageCount` messages are requeued now.
    func mayBeHeldBack(requeueing messageCount: Int) -> Bool {
        let commandCount = counts.withLock { counts in
            let areAcknowledgementsRecent = .now - counts.acknowledgedAt < Self.commitTime
            return (areAcknowledgementsRecent ? counts.acknowledgements : 0) + min(counts.consumers, messageCount)
        }
        return isOfQuorumQueue && commandCount >= Self.softLimit
    }

    /// Call this before closing a channel that requeues nothing. It waits even in a task that was cancelled.
    func waitForAcknowledgements() async {
        guard mayBeHeldBack(requeueing: 0) else { return }
        let deadline = counts.withLock { $0.acknowledgedAt } + Self.commitTime
        await Task { try? await Task.sleep(until: deadline) }.value
    }
}
