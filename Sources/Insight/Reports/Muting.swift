package import WarrenDiagnosis
import WarrenManagementModel
package import WarrenMonitor
import WarrenPattern

/// Decides which problems of a broker are muted: those that the user has muted, and lost messages in the queues that
/// the `lossy_queues` setting names.
package struct Muting {
    /// The kinds of problem that are muted for a queue in `lossy_queues`, because it is expected to lose messages.
    private static let kindsMutedForLossyQueues: Set<Problem.Kind> = [
        .queueFull, .messagesExpire, .messagesDisappear, .deadLettersLost, .backlogLost, .unaccounted, .noConsumer,
    ]

    private let mutes: Mutes
    private let lossyQueues: [Glob]
    /// Seconds since 1970.
    private let now: Double

    package init(_ mutes: Mutes?, lossyQueues: [String], _ monitor: MonitorState) {
        self.mutes = mutes ?? Mutes()
        self.lossyQueues = lossyQueues.map { Glob($0) }
        now = monitor.wallTime
    }

    /// Until when a problem is muted, in seconds since 1970. Infinity if the mute never expires, and nil if it is not
    /// muted.
    package func mutedUntil(_ problem: Problem) -> Double? {
        if isConfigured(problem) { return .infinity }
        return mutes.mute(of: problem, at: now).map { $0.until ?? .infinity }
    }

    /// Whether the configuration mutes a problem, so that it cannot be unmuted from the console.
    package func isConfigured(_ problem: Problem) -> Bool {
        guard Self.kindsMutedForLossyQueues.contains(problem.kind) else { return false }
        // A loss in an unknown queue belongs to the broker, and lists the queues that it may be in.
        let queues = problem.subject == .broker ? problem.objects.filter { $0.type == .queue } : [problem.subject]
        return queues.contains { queue in lossyQueues.contains { $0.matches(queue.name) } }
    }

    /// The verdict on the problems of a vhost, or of all vhosts, with the muted problems listed separately.
    package func verdict(_ log: ProblemLog, vhost: String?) -> Verdict {
        Verdict(log, vhost: vhost) { mutedUntil($0) != nil }
    }
}
