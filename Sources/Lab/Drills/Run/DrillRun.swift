internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenBasics
internal import WarrenDrillModel
internal import WarrenManagementModel

/// Why a step of a drill did not finish.
enum DrillError: Error, CustomStringConvertible {
    /// Waiting for the broker timed out, so the claim fails. The values are what was awaited and the time limit.
    case late(String, Duration)
    /// The experiment is not possible on this broker.
    case skipped(String)
    /// The experiment could not be set up, so the claim is neither proved nor refuted.
    case setup(String)

    var description: String {
        switch self {
        case .late(let what, let limit): "timed out after \(limit.words) waiting for \(what)"
        case .skipped(let reason), .setup(let reason): reason
        }
    }
}

/// The result of one experiment: its verdict, a description of what happened, and its measurements.
struct Outcome {
    var verdict: DrillReport.Conclusion
    /// A description of what happened, for the report.
    var saw: String
    var figures: [String: Double]
    var table: DrillReport.Table?

    /// Creates the outcome of an experiment that tested a claim. `saw` describes what happened.
    init(holds: Bool, _ saw: String, figures: [String: Int] = [:], table: DrillReport.Table? = nil) {
        verdict = holds ? .holds : .fails
        self.saw = saw
        self.table = table
        self.figures = figures.mapValues(Double.init)
    }

    /// Creates the outcome of an experiment that only measures, and so neither holds nor fails.
    init(measured saw: String, figures: [String: Int], table: DrillReport.Table) {
        self.init(holds: true, saw, figures: figures, table: table)
        verdict = .measured
    }

    init(skippedBecause reason: String) {
        self.init(holds: true, reason)
        verdict = .skipped
    }
}

/// One run of a drill: its report, and everything that must be undone at the end.
final class DrillRun: Sendable {
    /// What an experiment needs of the target.
    enum Precondition {
        case crashes, management
        case nodes(Int)
    }

    /// What changes during a run.
    struct State {
        var report: DrillReport
        var product = ""
        var nodes: [DrillNode] = []
        var random: SplitMix64
        /// The nodes that were crashed and not started again.
        var down: [DrillNode] = []
        var clients: [DrillClient] = []
        var queues: [String] = []
        var exchanges: [String] = []
        var policies: [String] = []
        /// The operator policies that the broker already had.
        var operatorPolicies: [PolicyInfo] = []
    }

    /// The default time limit for one step of an experiment. It is long enough for a broker to recover from a crash.
    static let stepTimeout = Duration.seconds(60)

    let target: DrillTarget
    let options: DrillOptions
    let state: Mutex<State>
    /// The name prefix of all the run's queues, exchanges and policies.
    let prefix = "warren.drill.\(String(UInt32.random(in: 1 << 28 ... .max), radix: 16))."
    private let progress: @Sendable (DrillReport) -> Void
    private let begin = ContinuousClock.now

    init(
        _ drill: Drill, on target: DrillTarget, options: DrillOptions,
        progress: @escaping @Sendable (DrillReport) -> Void
    ) {
        self.target = target
        self.options = options
        self.progress = progress
        state = Mutex(State(report: DrillReport(drill), random: SplitMix64(seed: options.seed)))
    }

    var nodes: [DrillNode] { state.withLock { $0.nodes } }
    /// The node that experiments crash first. `nodes[0]` stays up as long as possible, because it may serve the only
    /// management API that the user gave.
    var last: DrillNode { nodes[nodes.count - 1] }
    var first: DrillNode { nodes[0] }
    /// The broker's name without its version.
    var product: Substring { state.withLock { $0.product.prefix { $0 != " " } } }
    /// How the broker behaves, by the product and the version that it names over AMQP.
    var broker: BrokerTraits {
        let version = state.withLock { $0.product.split(separator: " ").last ?? "" }
        return BrokerTraits(EndpointCapabilities.Product(name: String(product)), version: String(version))
    }

    var vhost: String { target.nodes[0].virtualHost }

    func random(in range: ClosedRange<Int>) -> Int { state.withLock { Int.random(in: range, using: &$0.random) } }

    /// Runs one experiment and adds its outcome to the report. Nodes that an earlier experiment left down are restarted
    /// first. If waiting for the broker times out, the experiment fails and the drill continues. Other errors end the
    /// drill.
    /// - Parameters:
    ///   - claim: The promise that the experiment tests.
    ///   - did: What the experiment does, in the past tense, for the report.
    ///   - needs: What the target must offer. Otherwise the experiment is skipped.
    ///   - isMain: Whether this is the drill's main experiment.
    ///   - experiment: Performs the experiment.
    func check(
        _ claim: String, did: String, needs: [Precondition] = [], isMain: Bool = false,
        _ experiment: () async throws -> Outcome
    ) async throws {
        updateReport { $0.checks.append(DrillReport.Check(claim: claim, did: did, isMain: isMain)) }
        let outcome: Outcome
        do {
            try needs.forEach(require)
            try Task.checkCancellation()
            try await restartAll()
            outcome = try await experiment()
        } catch DrillError.skipped(let reason) {
            outcome = Outcome(skippedBecause: reason.sentence)
        } catch DrillError.late(let what, let limit) {
            outcome = Outcome(holds: false, "\(DrillError.late(what, limit))".sentence)
        }
        recordInLastCheck(outcome)
        await closeClients()
    }

    private func recordInLastCheck(_ outcome: Outcome) {
        updateReport { report in
            let index = report.checks.count - 1
            report.checks[index].verdict = outcome.verdict
            report.checks[index].saw = outcome.saw
            // The report must not describe the steps of an experiment that was skipped.
            if outcome.verdict == .skipped { report.checks[index].did = "" }
            report.checks[index].figures = outcome.figures
            report.checks[index].table = outcome.table
        }
    }

    /// Reports what a long experiment has seen so far.
    func reportProgress(_ saw: String) { updateReport { $0.checks[$0.checks.count - 1].saw = saw } }

    /// Adds a problem to the report. A missing full stop is appended to its text.
    func note(problem: String) {
        state.withLock { $0.report.problems.append(problem.hasSuffix(".") ? problem : problem + ".") }
    }

    /// Throws `DrillError.skipped` if the target does not meet the precondition.
    private func require(_ need: Precondition) throws {
        switch need {
        case .crashes where target.control == nil:
            throw DrillError.skipped("it requires a crash: \(target.whyNoCrashes)")
        case .management where target.management.isEmpty:
            throw DrillError.skipped("it requires the management API (--management)")
        case .nodes(let count) where nodes.count < count:
            throw DrillError.skipped("it requires the addresses of \(count) nodes, and has \(nodes.count)")
        default: break
        }
    }

    /// Changes the report, updates its running time, and passes it to the progress callback.
    private func updateReport(_ body: @Sendable (inout DrillReport) -> Void) {
        let report = state.withLock { state in
            body(&state.report)
            state.report.seconds = (.now - begin) / .seconds(1)
            return state.report
        }
        progress(report)
    }

    /// Connects to every node, finds its name, and checks that no policy or alarm would distort the results.
    func prepare() async throws {
        try await identifyNodes()
        reportProductAndSize()
        try await shieldFromPolicies()
        try await checkForAlarm()
    }

    /// Connects to every address and records its node. Throws if two addresses lead to the same node.
    private func identifyNodes() async throws {
        for (index, uri) in target.nodes.enumerated() {
            // The address stands in for the node's name until that is known.
            let client = try await connect(to: DrillNode(index: index, name: "\(uri)", uri: uri))
            let node = DrillNode(index: index, name: try await name(of: client) ?? "\(uri)", uri: uri)
            if let duplicate = nodes.first(where: { $0.name == node.name }) {
                throw DrillError.setup(
                    "\(duplicate.uri) and \(uri) lead to the same node; give each node's own address once")
            }
            state.withLock { state in
                state.nodes.append(node)
                state.product = client.product
            }
        }
        await closeClients()
    }

    private func reportProductAndSize() {
        // Without the management API there is no proof that the addresses are different nodes of one broker, so the
        // report says "addresses" instead of "nodes".
        let areNodesUnverified = target.management.isEmpty && nodes.count > 1
        let size = areNodesUnverified ? "\(nodes.count) addresses" : nodes.count.counting("node")
        let broker = "\(state.withLock { $0.product }), \(size)"
        updateReport { $0.broker = broker }
    }

    /// Throws if a resource alarm is in effect. A broker reports an alarm only to publishers, so this publishes an
    /// unroutable message. The wait for its confirm throws if the broker blocks the connection.
    private func checkForAlarm() async throws {
        _ = try await withConnection(to: first) { client in
            try await client.selectConfirms()
            // No queue is named with the prefix alone.
            let missingQueue = prefix
            return try await client.publishAndWait([0], to: .queue(missingQueue))
        }
    }

    /// Returns the name of a client's node, or nil without a management API. It declares an exclusive queue, which is
    /// always placed on that node, and asks the management API where the queue is.
    private func name(of client: DrillClient) async throws -> String? {
        guard !target.management.isEmpty else { return nil }
        let queue = prefix + "node-\(client.node.index)"
        try await client.call(QueueDeclare(queue: queue, exclusive: true, arguments: .classic))
        do {
            let info = try await wait(for: "a queue", within: .seconds(10)) { try await self.describe(queue) }
            return info.node
        } catch DrillError.late {
            throw DrillError.setup(
                "the management API does not list the queues of \(client.node.uri); does it belong to that broker?")
        }
    }

    /// Restarts the nodes that are down, deletes what the drill has declared, and returns the report.
    func finish() async -> DrillReport {
        await closeClients()
        do {
            try await restartAll()
        } catch {
            let names = state.withLock { $0.down.map(\.name).joined(separator: ", ") }
            note(problem: "\(names.isEmpty ? "A node" : names) may still be down, so start it: \(error)")
        }
        do {
            try await deleteDeclarations()
        } catch {
            note(problem: "Queues, exchanges and policies named \(prefix)* may be left behind: \(error)")
        }
        // Close any connections that the clean-up itself has left open.
        await closeClients()
        updateReport { $0.finish() }
        return state.withLock { $0.report }
    }
}
