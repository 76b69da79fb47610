/// Decides when the monitor publishes its state. Publishing runs the diagnosis and redraws the console, so the answers
/// of one refresh are published together.
struct Publisher: Sendable {
    /// Answers for the screen that arrive within this time after a command are published at once, because the user is
    /// waiting for them.
    private static let urgentTimeAfterCommand: Duration = .seconds(1)
    /// The shortest and the longest time for which an answer is held back, so that other answers can be published with
    /// it. A query's first answer gets the shortest delay, and any answer to a background query gets the longest.
    private static let gatheringTimes = Duration.milliseconds(250)...Duration.seconds(1)
    /// An answer that updates data already on the screen may wait for this fraction of its polling interval, clamped to
    /// ``gatheringTimes``.
    private static let gatheringShare = 0.2
    /// An answer from an individual node triggers a publication only if the last one was at least this long ago.
    private static let nodesInterval: Duration = .milliseconds(900)

    /// The latest time at which the pending changes must be published; nil if there are none.
    private(set) var deadline: Duration?
    private var publishedAt = Duration.zero
    private var lastCommandAt = Duration.zero

    /// Records a change that must be published at once.
    mutating func noteUrgent(at now: Duration) { deadline = now }

    /// Records a command from the user, whose effect is published at once.
    mutating func noteCommand(at now: Duration) {
        lastCommandAt = now
        noteUrgent(at: now)
    }

    /// Records an answer, and sets the deadline for publishing it. An earlier deadline is kept. An answer that the user
    /// is waiting for is published at once.
    ///
    /// - Parameter isFirst: Whether the query has had no answer before.
    mutating func noteAnswer(to need: Need, isFirst: Bool, at now: Duration) {
        let isForScreen = need.priority == .nodes || need.priority == .screen
        let isUserWaiting = isForScreen && now - lastCommandAt <= Self.urgentTimeAfterCommand
        if isUserWaiting { return noteUrgent(at: now) }
        let answerDeadline = now + Self.gatheringTime(for: need, isFirst: isFirst)
        deadline = min(deadline ?? answerDeadline, answerDeadline)
    }

    /// How long an answer may wait for other answers before it is published.
    private static func gatheringTime(for need: Need, isFirst: Bool) -> Duration {
        guard need.priority != .background else { return gatheringTimes.upperBound }
        guard !isFirst, let interval = need.pace?.interval else { return gatheringTimes.lowerBound }
        return min(max(interval * gatheringShare, gatheringTimes.lowerBound), gatheringTimes.upperBound)
    }

    /// Records an answer from an individual node. It is published at once, unless the state was published very
    /// recently.
    mutating func noteAnswerOfNode(at now: Duration) {
        if now - publishedAt >= Self.nodesInterval { noteUrgent(at: now) }
    }

    /// Returns whether to publish now, and if so counts the pending changes as published. They are due at their
    /// deadline, or earlier if there is no other answer to wait for.
    ///
    /// - Parameter awaitsAnswers: Whether any request is still in flight.
    mutating func decide(awaitsAnswers: Bool, at now: Duration) -> Bool {
        guard let dueAt = deadline, dueAt <= now || !awaitsAnswers else { return false }
        deadline = nil
        publishedAt = now
        return true
    }
}
