package import WarrenBasics
import WarrenCluster
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor

/// The answer to a script's question about one node: what `warren check --safe-to-stop` and `--caught-up` print.
package struct NodeGate {
    package enum Question: String, Sendable {
        case safeToStop = "safe to stop"
        case caughtUp = "caught up"
    }

    /// The time limits for observing the node.
    package struct Times {
        /// The minimum time for which the node is observed before the answer can be yes, so that a node that keeps
        /// failing is noticed.
        let observation: Duration
        /// How long to keep waiting for the answer to become yes after `observation` has passed.
        let wait: Duration
        /// How long to keep waiting after `wait` has passed, if a slow broker has not sent its data yet.
        let timeout: Duration

        package init(observation: Duration, wait: Duration, timeout: Duration) {
            self.observation = observation
            self.wait = wait
            self.timeout = timeout
        }
    }

    private static let tick = Duration.milliseconds(500)

    private let question: Question
    private let node: String
    private let check: StopCheck

    private var objections: [StopCheck.Objection] { check.objections }

    package var isYes: Bool { objections.isEmpty }
    /// "yes", "no", "wait" or "unknown". Queues that would be unavailable make it "no", unless that risk is accepted.
    private var answer: String {
        guard let strongest = objections.first else { return "yes" }
        return strongest.answer == .unavailable ? "no" : strongest.answer.rawValue
    }

    /// Answers the question from a monitor's state and its census of the queues. Muted problems and the chosen virtual
    /// host do not affect the answer.
    package init(
        _ question: Question, node: String, accepting risks: [AcceptedRisk], _ state: MonitorState,
        census: Sample<ReplicaCensus>, clients: Sample<ClosedClients> = Sample()
    ) {
        self.question = question
        self.node = node
        check =
            switch question {
            case .safeToStop: StopCheck(of: node, state, census: census, clients: clients, accepting: risks)
            case .caughtUp: StopCheck(afterRestartOf: node, state, census: census, accepting: risks)
            }
    }

    /// Observes a broker until the answer is yes or the time is up.
    ///
    /// - Parameter progress: Gets a line about what is happening, twice a second.
    /// - Throws: The endpoint's error if it refuses the user or never answers, and `notFound` if the cluster has no
    ///   such node.
    package static func observe(
        _ question: Question, node: String, accepting risks: [AcceptedRisk], clients: PolledList<ClosedClients>,
        at endpoints: [PollingClient.Endpoint],
        times: Times,
        progress: (String) -> Void
    ) async throws -> NodeGate {
        let census = ReplicaCensus.list(around: node)
        // The stream carries each new state of the monitor, and nil for each tick of the timer.
        let (states, publish) = AsyncStream.makeStream(of: MonitorState?.self)
        var resources: Set<Resource> = [.overview, .nodes, .queues, .leadership, .list(census)]
        if question == .safeToStop { resources.insert(.list(clients)) }
        let client = PollingClient(endpoints: endpoints, visible: resources) { publish.yield($0) }
        let polling = Task { await client.run() }
        let timer = Task {
            defer { publish.finish() }
            while true {
                try await Task.sleep(for: tick)
                publish.yield(nil)
            }
        }
        defer {
            polling.cancel()
            timer.cancel()
        }
        var state = MonitorState(endpoints: endpoints.map(\.address))
        for await newState in states {
            // The question is only evaluated on ticks.
            if let newState {
                state = newState
                continue
            }
            state.time = client.now
            try state.requireNode(node, isWaiting: state.time < times.wait)
            let gate = NodeGate(
                question, node: node, accepting: risks, state, census: state[census], clients: state[clients])
            if gate.isYes, state.time >= times.observation { return gate }
            if gate.isOutOfTime(state, times: times) {
                // Without capabilities, the broker has never answered.
                guard state.capabilities != nil else {
                    throw state.status.error ?? .timedOut(state.endpoint, after: state.time)
                }
                return gate
            }
            let reason = gate.objections.first.map { ": " + $0.reason } ?? ""
            progress("Observing (\(Figures.wholeAge(state.time)))" + reason)
        }
        // The timer never stops by itself, so the loop only gets here if the task is cancelled.
        throw CancellationError()
    }

    /// Whether to stop waiting for a yes. That is once the observation and the wait have passed, or `times.timeout`
    /// later if missing data may still change the answer.
    private func isOutOfTime(_ state: MonitorState, times: Times) -> Bool {
        let usualDeadline = times.observation + times.wait
        let hasPollingFailed = state.status.error != nil
        let isDataOnItsWay = objections.contains(where: \.awaitsData) && !hasPollingFailed
        let deadline = isDataOnItsWay ? usualDeadline + times.timeout : usualDeadline
        return state.time >= deadline
    }

    /// The answer, and then one line for each reason. Names may contain control characters.
    package var lines: [String] {
        let reasons = objections.map { objection in
            "  \(objection.answer.rawValue): \(objection.reason)"
                + (objection.risk.map { " (--accept \($0.rawValue))" } ?? "")
        }
        return ["\(node) \(question.rawValue): \(answer)"] + reasons
            + check.accepted.map { "  accepted: \($0.reason)" } + check.notes.map { "  note: \($0)" }
    }

    package var document: JSONValue {
        func json(_ objection: StopCheck.Objection) -> JSONValue {
            .object([
                "answer": .string(objection.answer.rawValue), "reason": .string(objection.reason),
                "risk": objection.risk.map { .string($0.rawValue) } ?? .null,
            ])
        }
        return .object([
            "node": .string(node), "answer": .string(answer), "reasons": .array(objections.map(json)),
            "accepted": .array(check.accepted.map(json)), "notes": .array(check.notes.map(JSONValue.string)),
            "error": .null,
        ])
    }

    /// The JSON document for a question that could not be answered. It has the same fields as ``document``.
    package static func document(node: String, error: String) -> JSONValue {
        .object([
            "node": .string(node), "answer": "unknown", "reasons": .array([]), "accepted": .array([]),
            "notes": .array([]), "error": .string(error),
        ])
    }
}

extension MonitorState {
    /// Throws if the broker refuses the user or has never answered, or if the cluster is known to have no such node.
    ///
    /// - Parameter isWaiting: Whether the broker may still be starting, so that it is no error if it cannot be reached.
    fileprivate func requireNode(_ name: String, isWaiting: Bool) throws(EndpointError) {
        if case .refused(let error) = status { throw error }
        if let error = status.error, capabilities == nil, !isWaiting { throw error }
        let knowsAllNodes = cluster.hasAllNodes && !cluster.nodes.isEmpty
        guard knowsAllNodes, cluster[name] == nil else { return }
        throw .notFound("node '\(name)'; the cluster has \(cluster.nodes.map(\.name).joined(separator: ", "))")
    }
}
