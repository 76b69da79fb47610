package import WarrenChanges
import WarrenConsoleKit
import WarrenDrillModel
package import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
package import WarrenQueuePanels
import WarrenTerminal

/// A console without a terminal, for `warren queues` and for the demo's story. Its changes follow the same path as
/// those made with a key, with the same checks, side effects, safety copies and action log.
///
/// ```swift
/// let console = UnattendedConsole(broker, actionLog: log)
/// defer { console.close() }
/// let purge = try await console.planPurge(of: queue, keepingCopy: false)
/// print(purge.sentences)
/// print(try await console.carryOut(purge))
/// ```
package final class UnattendedConsole {
    /// A change that is ready to be sent, with what its confirmation would say.
    package struct Plan {
        /// What the change will do, side effects included.
        package let sentences: [String]
        /// Whether the change has no warnings or side effects that the user should be asked about.
        package let isHarmless: Bool
        /// Whether the console would ask for the object's name, because many messages or an unknown number would be
        /// lost.
        package let needsTypedName: Bool
        fileprivate let action: Action
        fileprivate let mutation: Mutation
    }

    /// The error for a change that the console refused, or that was only partly completed.
    package struct Refusal: Error, CustomStringConvertible {
        package let description: String
    }

    private static let tick = Duration.milliseconds(50)

    private(set) var state: ConsoleState
    private var session: Session
    private let polling: Task<Void, Never>
    private let patience: Duration
    /// The result of the last change that was sent; nil while it is running.
    private var result: Result<MutationResult, EndpointError>?

    /// Begins to poll a broker.
    ///
    /// - Parameter patience: How long each wait for the broker may take. A change that was sent has no such limit.
    package convenience init(_ broker: ConsoleBroker, actionLog: ActionLog, patience: Duration = .seconds(60)) {
        self.init(
            broker, actionLog: actionLog, patience: patience, panel: .queues, size: Size(columns: 80, rows: 24),
            diagnoses: false)
    }

    init(
        _ broker: ConsoleBroker, actionLog: ActionLog, patience: Duration, panel: PanelID, size: Size, diagnoses: Bool
    ) {
        let mailbox = Mailbox<ConsoleEvent>(waker: nil)
        var settings = broker.settings
        settings.actionLog = actionLog
        let client = PollingClient(
            endpoints: broker.endpoints, interval: broker.interval, visible: panel.resources, queues: settings.queues,
            diagnosis: diagnoses ? settings.diagnosis : nil
        ) { mailbox.post(latest: .monitor($0)) }
        let monitor = MonitorState(endpoints: broker.endpoints.map(\.address), queues: settings.queues)
        let directory = BrokerDirectory(first: broker) { name, _ in throw EndpointError.notFound("context '\(name)'") }
        self.patience = patience
        state = ConsoleState(settings: settings, monitor: monitor, size: size, panel: panel)
        session = Session(
            screen: nil, broker: broker, client: client, mailbox: mailbox, actionLog: actionLog, directory: directory,
            brokersByURL: nil, scratchDrills: nil, recorder: Recorder())
        polling = Task { await client.run() }
    }

    /// Stops polling the broker, and cancels any long-running change.
    package func close() {
        session.stop(&state)
        polling.cancel()
    }

    // MARK: Changes

    /// Prepares the purge of a queue, and reads from the broker what it would delete. Nothing is changed yet.
    ///
    /// - Throws: ``Refusal`` if the queue cannot be purged, and the endpoint's error if it cannot be read.
    package func planPurge(of id: QueueID, keepingCopy: Bool) async throws -> Plan {
        try await waitForBroker()
        let queue = try await session.client.endpoint.queue(vhost: id.vhost, name: id.name)
        if let reason = state.refusalToPurge(queue) { throw Refusal(description: "purge \(id.name): \(reason)") }
        let plainPurge = Mutation.purgeQueue(id)
        guard keepingCopy else { return try await plan(plainPurge, by: .purgeQueue) }
        guard let copy = state.copy(of: id) else {
            throw Refusal(description: "purge \(id.name): the context does not allow copies of messages")
        }
        let purgeKeepingCopy = copy.purge(inPlaceOf: plainPurge)
        return try await plan(purgeKeepingCopy, by: .purgeQueue)
    }

    /// Prepares the declaration of a queue, and reads its side effects from the broker. Nothing is changed yet.
    ///
    /// - Throws: `Form.Problem` for settings that the broker would refuse, ``Refusal``, and the endpoint's error.
    package func planDeclaration(of order: QueueOrder) async throws -> Plan {
        try await waitForBroker()
        let (declaration, summary) = try state.declaration(of: order)
        return try await plan(declaration, by: .declareQueue, adding: summary)
    }

    /// Reads the blast radius of a change, as its confirmation dialog would. `action` is the action that would make the
    /// change in the console, and `summary` is appended to the plan's sentences.
    ///
    /// - Throws: ``Refusal`` if the change needs a majority that the cluster lacks, and the endpoint's error.
    func plan(_ mutation: Mutation, by action: Action, adding summary: [String] = []) async throws -> Plan {
        if let reason = state.majorityRefusal(of: action) {
            throw Refusal(description: "\(mutation.words.verb) \(mutation.words.title): \(reason)")
        }
        var radius = try await mutation.readConsequences(session.client.endpoint).get()
        radius.statisticsInterval = state.monitor.capabilities?.statisticsInterval ?? .zero
        // `losesManyMessages` is nil if the number of lost messages is unknown.
        let mayLoseMany = radius.losesManyMessages ?? true
        return Plan(
            sentences: radius.sentences(at: radius.readAt) + summary, isHarmless: radius.isHarmless,
            needsTypedName: radius.needsTypedName || mayLoseMany, action: action,
            mutation: mutation.confirmed(after: radius))
    }

    /// Sends a change and waits for its result. If the task is cancelled, a long-running change, such as writing a
    /// safety copy, is stopped cleanly.
    ///
    /// - Returns: The status message that the console would show.
    /// - Throws: ``Refusal`` if it was not sent or not finished, and the endpoint's error if it failed.
    package func carryOut(_ plan: Plan) async throws -> String {
        handlePendingEvents()
        try Task.checkCancellation()
        result = nil
        state.lastAction = plan.action
        let effects = state.send(plan.mutation)
        guard !effects.isEmpty else { throw Refusal(description: state.status?.text ?? "nothing was sent") }
        run(effects)
        while true {
            if Task.isCancelled, let job = plan.mutation.job { run([.stop(job)]) }
            try await sleepEvenIfCancelled(for: Self.tick)
            handlePendingEvents()
            guard let result else { continue }
            if case .failure(let error) = result { throw error }
            let status = StatusMessage.finished(plan.mutation, result)
            guard status.outcome == .accepted else { throw Refusal(description: status.text) }
            return status.text
        }
    }

    // MARK: Watching

    func show(_ panel: PanelID) { run(state.show(panel)) }

    /// The open panel as text, without key hints, selection, status message and empty lines.
    var screen: String {
        var snapshotState = state
        snapshotState.isSnapshot = true
        snapshotState.status = nil
        return snapshotState.render().text.split(separator: "\n").joined(separator: "\n")
    }

    /// Keeps handling the broker's answers until the state meets a condition.
    ///
    /// - Throws: The endpoint's error if the first connection to it fails, and `timedOut` after ``patience``.
    func wait(until condition: (ConsoleState) -> Bool) async throws {
        let start = session.client.now
        while true {
            handlePendingEvents()
            if condition(state) { return }
            let hasNeverConnected = state.monitor.capabilities == nil
            if let error = state.monitor.status.error, hasNeverConnected { throw error }
            guard session.client.now - start < patience else {
                throw EndpointError.timedOut(state.monitor.endpoint, after: patience)
            }
            try await Task.sleep(for: Self.tick)
        }
    }

    /// Waits for the first data from the broker, because the checks before a change need the nodes and the vhosts.
    private func waitForBroker() async throws {
        try await wait { $0.monitor.capabilities != nil && $0.monitor.isComplete(for: []) }
    }

    /// Passes the events in the mailbox to the state, followed by a tick, and keeps the result of any finished change.
    private func handlePendingEvents() {
        for event in session.mailbox.drain() + [.tick] {
            if case .performed(_, let end) = event { result = end }
            session.update(&state, event)
        }
    }

    private func run(_ effects: [Effect]) {
        for effect in effects { session.run(effect, &state) }
    }
}

/// Sleeps in an unstructured task, which does not inherit the caller's cancellation.
private func sleepEvenIfCancelled(for duration: Duration) async throws {
    let sleep = Task { try await Task.sleep(for: duration) }
    try await sleep.value
}
