internal import DequeModule
internal import NIOCore
internal import WarrenMessagesModel

/// Decides when a move reads the policies of its target again, and how far it may publish meanwhile. It performs no I/O.
///
/// A queue that gets a length limit drops its oldest messages and still confirms the new ones. So no more than
/// ``MoveOrder/window`` messages are published beyond those that were confirmed when the last reading began, and no more
/// bytes than ``RecentMessages`` keeps.
struct TargetWatch {
    /// A reading is due after this many confirms, so that a fast move need not wait for it.
    private static let confirmsPerReading = MoveOrder.window / 2
    /// A slow move reads this often, and so does one whose last reading has failed.
    private static let interval = TimeAmount.seconds(1)
    private static let maxFailures = 3
    private static let maxUncoveredBytes = RecentMessages.maxBytes * 3 / 4

    /// The size of each message that is not known to have reached the target under the policies of the plan, oldest first.
    private var uncoveredSizes = Deque<Int>()
    private var uncoveredBytes = 0
    /// How many of those were answered at the start of the running reading; nil if none is running.
    private var answeredAtReading: Int?
    private var lastReadingAt = NIODeadline.now()
    private var failures = 0

    /// The messages that may have reached the target after a change of its policies.
    var uncovered: Int { uncoveredSizes.count }
    var mustWait: Bool { uncovered >= MoveOrder.window || uncoveredBytes >= Self.maxUncoveredBytes }

    mutating func recordPublish(bytes: Int) {
        uncoveredSizes.append(bytes)
        uncoveredBytes += bytes
    }

    /// Returns whether a reading is due. If so, the caller must make it and report its result.
    mutating func beginReadingIfDue(unanswered: Int, at now: NIODeadline) -> Bool {
        let answered = uncovered - unanswered
        guard answeredAtReading == nil, answered > 0 else { return false }
        let isHalfFull = answered >= Self.confirmsPerReading || uncoveredBytes >= Self.maxUncoveredBytes / 2
        guard (isHalfFull && failures == 0) || now - lastReadingAt >= Self.interval else { return false }
        answeredAtReading = answered
        lastReadingAt = now
        return true
    }

    /// The reading has found the policies no stricter than planned.
    mutating func recordSuccess() {
        let covered = answeredAtReading.take() ?? 0
        uncoveredBytes -= uncoveredSizes.prefix(covered).reduce(0, +)
        uncoveredSizes.removeFirst(covered)
        failures = 0
    }

    /// Returns whether the move should give up.
    mutating func recordFailure() -> Bool {
        answeredAtReading = nil
        failures += 1
        return failures >= Self.maxFailures
    }
}
