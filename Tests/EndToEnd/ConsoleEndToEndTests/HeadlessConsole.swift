import Foundation
import Synchronization
import WarrenConsoleKit
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenMonitor

/// The console without a terminal: its actions run on a real broker, at once and in order.
final class HeadlessConsole {
    private(set) var state: ConsoleState
    /// Why a confirmation last could not read its object. Enter cancels such a dialog, and the status message has no
    /// reason.
    private(set) var failedReading: EndpointError?
    /// The status message right after the last key and the change that it made. Later news, such as a node that goes silent
    /// on a busy machine, replaces that message on the screen.
    private(set) var statusAfterKey: StatusMessage?
    let client: PollingClient
    let endpoint: RemoteEndpoint
    private let services: BrokerServices
    private let news: News
    private let log: ActionLog
    /// For the copies of queues.
    private let folder: TemporaryFolder
    private let polling: Task<Void, Never>

    /// The monitor's latest state.
    private final class News: Sendable {
        let latest = Mutex<MonitorState?>(nil)
        let events = Mutex<[ConsoleEvent]>([])
    }

    /// A console on a management API; it must be closed.
    init(_ address: String, mover: any MessageMoving) throws {
        let url = try EndpointURL(address)
        endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: [:]), limits: .patient)

        var settings = ConsoleSettings(themes: try ThemeLibrary(wanted: nil, environment: [:]))
        folder = try TemporaryFolder()
        log = ActionLog(file: URL(filePath: folder.path + "/actions.jsonl"))
        settings.actionLog = log
        let news = News()
        self.news = news
        client = PollingClient(
            endpoints: [endpoint], interval: .seconds(1), queues: settings.queues,
            diagnosis: DiagnosisOptions(patience: 10)
        ) { state in
            news.latest.withLock { $0 = state }
        }
        services = BrokerServices(
            endpoint: endpoint, monitor: client, mover: mover,
            post: { effects in news.events.withLock { $0.append(.news(effects)) } })
        state = ConsoleState(
            settings: settings, monitor: MonitorState(endpoints: [endpoint.address], queues: settings.queues),
            size: Size(columns: 120, rows: 30), panel: .overview)
        polling = Task { [client] in await client.run() }
    }

    /// Ends the polling.
    func close() async {
        services.workers.close()
        polling.cancel()
        await polling.value
        await endpoint.shutdown()
    }

    /// Waits until the console satisfies a condition.
    func wait(for what: String, until condition: (ConsoleState) -> Bool) async throws {
        try await press(nil, until: what, condition)
    }

    /// Presses a key until the console satisfies a condition.
    func press(_ key: Key, until what: String, _ condition: (ConsoleState) -> Bool) async throws {
        try await press({ _ in key }, until: what, condition)
    }

    /// Answers the dialog and all that follow it, each with the key that `key` returns for it.
    func answer(_ key: @escaping (any Dialog) -> Key) async throws {
        try await press({ $0.dialog.map(key) }, until: "the end of the dialog") { $0.dialog == nil }
    }

    private func press(
        _ key: ((ConsoleState) -> Key?)?, until what: String, _ condition: (ConsoleState) -> Bool
    ) async throws {
        do {
            try await eventually(what, every: .milliseconds(5)) {
                await read()
                if condition(state) { return true }
                if let key = key?(state) { await press([key]) }
                return nil
            }
        } catch let passed as DeadlinePassed {
            throw DeadlinePassed(what: what, deadline: passed.deadline, seen: state.render().text)
        }
    }

    /// Presses keys, one after the other.
    func press(_ keys: [Key]) async {
        for key in keys {
            await handle(.key(key))
            statusAfterKey = state.status
        }
    }

    /// Removes the status message, so that it is not taken for the answer to the next key.
    func clearStatus() { state.status = nil }

    /// Types a command and runs it.
    func run(_ command: String) async { await press([":"] + command.map { Key.character($0) } + [.enter]) }

    /// Passes the monitor's latest state to the console.
    private func read() async {
        if let monitor = news.latest.withLock({ $0.take() }) { await handle(.monitor(monitor)) }
        for event in news.events.withLock({ events in
            defer { events = [] }; return events
        }) { await handle(event) }
        await handle(.tick)
    }

    private func handle(_ event: ConsoleEvent) async {
        for effect in state.update(event, at: client.now) {
            switch effect {
            case .reread(let ticket, let consoleOrder):
                let reading = await consoleOrder.order.readConsequences(PlanSource(endpoint))
                if case .failure(let error) = reading { failedReading = error }
                await handle(.reread(ticket, reading))
            case .perform(let consoleOrder) where consoleOrder.words.verb == "read":
                // It lasts until a later key puts the messages back.
                Task { [services, news] in
                    let result = await consoleOrder.order.run(services)
                    news.events.withLock { $0.append(.performed(consoleOrder, result)) }
                }
            case .perform(let consoleOrder):
                let executor = Executor(services, log: log, lockRefusal: nil) { _ in nil }
                let outcome = await executor.carryOut(consoleOrder.order)
                await handle(ConsoleEvent(outcome, of: consoleOrder))
                // A second question takes no key until there was time to read it.
                if outcome.surprise != nil { try? await Task.sleep(for: ConfirmDialog.readingTime) }
            case .verify(let consoleOrder):
                await handle(.verified(consoleOrder, isDone: await consoleOrder.order.isDone(at: endpoint)))
            case .request(let request): request.base.send(services)
            case .monitor(let command): client.send(command)
            default: break
            }
        }
    }
}

extension RemoteLimits {
    /// A RabbitMQ on a busy machine has taken longer than a user would wait.
    static let patient = RemoteLimits(connectTimeout: patience, requestTimeout: patience)
}
