/// Decides when a state is published. For each one the diagnosis runs and the console draws, so the answers of one refresh
/// are published together.
struct Publisher: Sendable {
    /// The user waits for the answers that come this soon after a command.
    private static let commandTime: Duration = .seconds(1)
    /// How long an answer waits at most for the others of its refresh.
    private static let gatheringTime: (shown: Duration, hidden: Duration) = (.milliseconds(250), .seconds(1))
    /// Answers of single nodes are published at most this often, unless they are urgent.
    private static let nodesInterval: Duration = .milliseconds(900)

    /// When the news must be published at the latest; nil if there is none.
    private(set) var deadline: Duration?
    private var publishedAt = Duration.zero
    private var commandAt = Duration.zero

    mutating func noteUrgent(at now: Duration) { deadline = now }

    mutating func noteCommand(at now: Duration) {
        commandAt = now
        noteUrgent(at: now)
    }

    mutating func noteAnswer(_ priority: Need.Priority, at now: Duration) {
        guard priority > .screen || now - commandAt > Self.commandTime else { return noteUrgent(at: now) }
        let latest = now + (priority == .background ? Self.gatheringTime.hidden : Self.gatheringTime.shown)
        deadline = min(deadline ?? latest, latest)
    }

    mutating func noteAnswerOfNode(at now: Duration) {
        if now - publishedAt >= Self.nodesInterval { noteUrgent(at: now) }
    }

    /// Returns whether to publish now.
    mutating func decide(awaitsAnswers: Bool, at now: Duration) -> Bool {
        guard let latest = deadline, latest <= now || !awaitsAnswers else { return false }
        deadline = nil
        publishedAt = now
        return true
    }
}
