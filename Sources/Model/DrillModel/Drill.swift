/// An experiment that proves or refutes one claim about a broker's reliability. This type only names a drill, for the
/// audit and the console; the `Drills` module runs it.
///
/// A new drill is a case here, and a file in `Drills/Experiments` that calls `DrillRun.check` for each step. `DrillRun`
/// declares, crashes and cleans up. `Traffic` publishes and consumes through crashes, and counts what is lost.
package enum Drill: String, CaseIterable, Sendable, Codable {
    case transactions
    case confirms
    /// Durable exchanges and queues, and persistent messages.
    case durability
    case acks
    case prefetch
    /// Classic queues in a cluster.
    case cluster
    case mirrored
    case quorum
    /// Tests confirms, quorum queues and consumer acks together, while nodes and clients crash at random.
    case endToEnd = "end-to-end"

    /// What the drill puts to the test, in one sentence.
    package var claim: String {
        switch self {
        case .transactions: "A transaction is applied completely or not at all."
        case .confirms: "A confirm means that the broker has stored the message."
        case .durability: "Persistent messages in durable queues survive a restart."
        case .acks: "Manual acks bring back what a crashed consumer held."
        case .prefetch: "A consumer holds at most its prefetch."
        case .cluster: "Every node knows a classic queue; only one has its messages."
        case .mirrored: "A mirror in sync loses nothing; one out of sync does."
        case .quorum: "A quorum queue loses nothing that it has confirmed."
        case .endToEnd: "Confirms, quorum queues and acks survive random crashes."
        }
    }
}

/// Runs drills for the console, which has no AMQP client of its own.
package protocol DrillRunning: Sendable {
    /// Runs a drill, removes what it has declared, and returns its report. `progress` gets the report so far before
    /// each step. If the task is cancelled, the drill cleans up and its verdict is ``DrillReport/Conclusion/unfinished``.
    func run(_ drill: Drill, progress: @escaping @Sendable (DrillReport) -> Void) async -> DrillReport
}
