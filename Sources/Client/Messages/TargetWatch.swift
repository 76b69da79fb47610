internal import NIOCore
internal import WarrenMessagesModel

/// Decides when a move reads the policies of its target again, and how far it may publish meanwhile. It performs no I/O.
///
/// A queue that gets a length limit drops its oldest messages and still confirms the new ones. So no more than
/// ``MoveOrder/window`` messages are published beyond those that were confirmed when the last reading began.
struct TargetWatch {
    /// A reading is due after this many confirms, so that a fast move need not wait for it.
    private static let confirmsPerReading = MoveOrder.window / 2
    /// A slow move reads this often, and so does one whose last reading has failed.
    private static let interval = TimeAmount.seconds(1)
    private static let maxFailures = 3

    private var published = 0
    /// How many messages are known to have reached the target under the policies of the plan.
    private var covered = 0
    /// The answered messages at the start of the running reading; nil if none is running.
    private var answeredAtReading: Int?
    private var lastReadingAt = NIODeadline.now()
    private var failures = 0

    /// The messages that may have reached the target after a change of its policies.
    var uncovered: Int { published - covered }
    var mustWait: Bool { uncovered >= MoveOrder.window }

    mutating func recordPublish() { published += 1 }

    /// Returns whether a reading is due. If so, the caller must make it and report its result.
    mutating func beginReadingIfDue(unanswered: Int, at now: NIODeadline) -> Bool {
        let answered = published - unanswered
        guard answeredAtReading == nil, answered > covered else { return false }
        let hasEnoughConfirms = failures == 0 && answered - covered >= Self.confirmsPerReading
        guard hasEnoughConfirms || now - lastReadingAt >= Self.interval else { return false }
        answeredAtReading = answered
        lastReadingAt = now
        return true
    }

    /// The reading has found the policies no stricter than planned.
    mutating func recordSuccess() {
        covered = answeredAtReading.take() ?? covered
        failures = 0
    }

    /// Returns whether the move should give up.
    mutating func recordFailure() -> Bool {
        answeredAtReading = nil
        failures += 1
        return failures >= Self.maxFailures
    }
}
