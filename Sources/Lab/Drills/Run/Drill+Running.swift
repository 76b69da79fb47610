package import WarrenDrillModel
import WarrenManagementModel

extension Drill {
    /// Runs the drill and returns its report. Before it returns, it restarts the nodes that it crashed and deletes its
    /// queues, even if the task is cancelled. Errors are listed among the report's problems.
    ///
    /// - Parameters:
    ///   - target: The broker, and what the drill may do to it.
    ///   - options: How long the drill runs, and its random seed.
    ///   - progress: Receives the report so far before each step.
    package func run(
        on target: DrillTarget, options: DrillOptions = DrillOptions(),
        progress: @escaping @Sendable (DrillReport) -> Void = { _ in }
    ) async -> DrillReport {
        let bench = DrillRun(self, on: target, options: options, progress: progress)
        do {
            try await bench.prepare()
            switch self {
            case .transactions: try await TransactionsDrill(bench: bench).run()
            case .confirms: try await ConfirmsDrill(bench: bench).run()
            case .durability: try await DurabilityDrill(bench: bench).run()
            case .acks: try await AcksDrill(bench: bench).run()
            case .prefetch: try await PrefetchDrill(bench: bench).run()
            case .cluster: try await ClusterDrill(bench: bench).run()
            case .mirrored: try await MirroredDrill(bench: bench).run()
            case .quorum: try await QuorumDrill(bench: bench).run()
            case .endToEnd: try await EndToEndDrill(bench: bench).run()
            }
        } catch {
            bench.note(problem: Task.isCancelled ? "The drill was stopped." : "The drill was aborted: \(error)")
        }
        // The cleanup needs a new task, because this one may be cancelled.
        return await Task { await bench.finish() }.value
    }
}
