/// Tracks, for each sending node, which commands a quorum queue's leader has appended to its log in the current term.
///
/// A node sends its commands again if no confirm comes for a while. If the disk is slow, the commands are in the log
/// already, and appending them again would only slow the disk further.
struct LoggedCommands {
    /// Consecutive commands from one incarnation of a node, that is, from one run of its process.
    private struct Run {
        let incarnation: UInt64
        var numbers: Range<UInt64>

        /// Whether a batch from the same node begins inside this run or directly after it.
        func isContinued(by batch: QuorumBatchHeader) -> Bool {
            incarnation == batch.incarnation && numbers.lowerBound <= batch.first && batch.first <= numbers.upperBound
        }
    }

    let term: UInt64
    private var runs: [UInt32: Run] = [:]

    init(term: UInt64) { self.term = term }

    /// Whether the log has all commands of a batch.
    func contains(_ batch: QuorumBatchHeader) -> Bool {
        guard let run = runs[batch.node], run.incarnation == batch.incarnation else { return false }
        return run.numbers.lowerBound <= batch.first && batch.end <= run.numbers.upperBound
    }

    /// Records that a batch was appended to the log. If commands are missing before the batch, the node's earlier run
    /// is replaced. The queue skips a batch after such a gap, and the node then resends from the first missing command.
    mutating func add(_ batch: QuorumBatchHeader) {
        if let run = runs[batch.node], run.isContinued(by: batch) {
            runs[batch.node]?.numbers = run.numbers.lowerBound..<max(run.numbers.upperBound, batch.end)
        } else {
            runs[batch.node] = Run(incarnation: batch.incarnation, numbers: batch.first..<batch.end)
        }
    }
}
