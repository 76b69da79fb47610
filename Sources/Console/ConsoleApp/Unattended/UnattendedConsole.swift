import WarrenChanges
import WarrenConsoleKit
import WarrenDrillModel
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

/// A console without a terminal, whose screens the demo's story prints.
final class UnattendedConsole {
    /// The error for a change that the console refused, or that was only partly completed.
    struct Refusal: Error, CustomStringConvertible {
        let description: String
    }

    private static let tick = Duration.milliseconds(50)

    private(set) var state: ConsoleState
    private var session: Session
    private let polling: Task<Void, Never>
    private let patience: Duration
    /// The result of the last change that was sent; nil while it is running.
    private var result: Result<OrderResult, EndpointError>?

    /// Begins to poll a broker.
    ///
    /// - Parameter patience: How long each wait for the broker may take.
    init(
        _ broker: ConsoleBroker, actionLog: ActionLog, patience: Duration, panel: PanelID, size: Size
    ) {
        let mailbox = Mailbox<ConsoleEvent>(waker: nil)
        var settings = broker.settings
        settings.actionLog = actionLog
        let client = PollingClient(
            endpoints: broker.endpoints, interval: broker.interval, visible: panel.resources, queues: settings.queues,
            diagnosis: settings.diagnosis, isReadOnly: settings.isReadOnly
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
    func close() {
        session.stop(&state)
        polling.cancel()
    }

    // MARK: Changes

    /// Sends a change as a key would, waits for its result, and returns the status message.
    ///
    /// - Throws: ``Refusal`` if it was not sent or did not succeed.
    func carryOut(_ consoleOrder: ConsoleOrder) async throws -> String {
        result = nil
        let effects = state.send(consoleOrder)
        guard !effects.isEmpty else { throw Refusal(description: state.status?.text ?? "nothing was sent") }
        run(effects)
        try await wait { _ in result != nil }
        let report = ChangeReport(consoleOrder.order, result ?? .failure(.cancelled))
        guard report.rating == .success else { throw Refusal(description: report.text) }
        return report.text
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
