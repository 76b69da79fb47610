import Foundation
import Management
public import Monitor
public import Terminal

/// Runs the console on a terminal: the only part with side effects.
///
/// One thread, the one that calls ``run()``, owns the screen: it waits for input, signals and answers, handles all that
/// have arrived, and draws once. Slow work runs in tasks that post their results.
///
/// ```swift
/// Screen.blockSignals()                    // first thing in the program
/// let themes = try ThemeLibrary(wanted: nil, environment: environment)
/// let log = ActionLog.standard(environment: environment)
/// let runner = ConsoleRunner(
///     endpoints: [endpoint], settings: ConsoleSettings(themes: themes), options: ConsoleOptions(actionLog: log))
/// let end = try runner.run()
/// ```
public struct ConsoleRunner {
    /// How a console ended.
    public enum End: Hashable, Sendable {
        /// The user quit.
        case quit
        /// This signal asked the process to end, or the terminal went away (as SIGHUP).
        case signal(Int32)
    }

    /// How long to wait for running changes when quitting.
    private static let changeWait: Duration = .seconds(2)

    private let endpoints: [PollingClient.Endpoint]
    private let settings: ConsoleSettings
    private let options: ConsoleOptions

    /// A console on endpoints, of which the first that answers is used. There must be at least one.
    public init(endpoints: [PollingClient.Endpoint], settings: ConsoleSettings, options: ConsoleOptions) {
        precondition(!endpoints.isEmpty, "a console needs an endpoint")
        self.endpoints = endpoints
        self.settings = settings
        self.options = options
    }

    /// Opens the screen, runs until the end, and restores the terminal in every case. Call it only once;
    /// ``Screen/blockSignals()`` must have been called before any thread started. Blocks the calling thread.
    public func run() throws(ScreenError) -> End {
        let waker = try Waker()
        let mailbox = Mailbox(waker: waker)
        let client = PollingClient(
            endpoints: endpoints, interval: options.interval, visible: Panel.overview.resources,
            queues: settings.queues
        ) {
            mailbox.post(.monitor($0))
        }
        let screen = try Screen(options: Screen.Options(logPath: options.outputLog, hasMouse: true), waker: waker)
        defer { screen.close() }
        let monitor = MonitorState(endpoints: endpoints.map(\.address), queues: settings.queues)
        var state = ConsoleState(settings: settings, monitor: monitor, size: screen.size, panel: options.panel)
        state.glyphs = screen.glyphs
        if let event = interruptedMoves() { _ = state.update(event, at: client.now) }
        let polling = Task { await client.run() }
        defer { polling.cancel() }
        var session = Session(
            screen: screen, client: client, mailbox: mailbox, actionLog: options.actionLog, probe: options.probe,
            mover: options.mover)
        return session.run(&state, changeWait: Self.changeWait)
    }
}

extension ConsoleRunner {
    /// The event that reports moves of earlier consoles that were killed; nil if there are none.
    private func interruptedMoves() -> ConsoleEvent? {
        do {
            let moves = try options.actionLog.takeInterruptedMoves()
            return moves.isEmpty ? nil : .interrupted(moves)
        } catch {
            return .trouble("the action log cannot be read: \(error.localizedDescription)")
        }
    }
}

/// One run: the loop and the effects.
private struct Session {
    let screen: Screen
    let client: PollingClient
    let mailbox: Mailbox
    let actionLog: ActionLog
    let probe: (any ConfirmProbing)?
    let mover: (any MessageMoving)?
    /// The running move. If cancelled, it ends cleanly.
    var move: Task<Void, Never>?
    /// Number of changes that were sent and have not ended.
    var pendingChanges = 0

    mutating func run(_ state: inout ConsoleState, changeWait: Duration) -> ConsoleRunner.End {
        screen.draw(state.render(screen.size))
        while true {
            let timeout = max(.zero, state.nextTick - client.now)
            for event in screen.events(timeout: timeout) {
                if let end = take(event, &state) {
                    finish(&state, changeWait: changeWait)
                    return end
                }
            }
            for event in mailbox.drain() { update(&state, event) }
            update(&state, .tick)
            screen.draw(state.render(screen.size))
        }
    }

    private var hasQuit = false

    init(
        screen: Screen, client: PollingClient, mailbox: Mailbox, actionLog: ActionLog, probe: (any ConfirmProbing)?,
        mover: (any MessageMoving)?
    ) {
        self.probe = probe
        self.mover = mover
        self.screen = screen
        self.client = client
        self.mailbox = mailbox
        self.actionLog = actionLog
    }

    private mutating func take(_ event: InputEvent, _ state: inout ConsoleState) -> ConsoleRunner.End? {
        switch event {
        case .key(let key): update(&state, .key(key))
        case .paste(let text): update(&state, .paste(text))
        case .mouse(let mouse): update(&state, .mouse(mouse))
        case .resize(let size): update(&state, .resize(size))
        case .suspend: update(&state, .suspendAsked)
        case .resumed: update(&state, .resize(screen.size))
        case .terminate(let signal): return .signal(signal)
        }
        return hasQuit ? .quit : nil
    }

    private mutating func update(_ state: inout ConsoleState, _ event: ConsoleEvent) {
        if case .performed = event { pendingChanges -= 1 }
        for effect in state.update(event, at: client.now) { run(effect, &state) }
    }

    private mutating func run(_ effect: Effect, _ state: inout ConsoleState) {
        switch effect {
        case .show, .list, .select, .open, .watch, .refresh, .pause, .setInterval: client.follow(effect)
        case .reread(let ticket, let mutation): reread(mutation, ticket)
        case .perform(let mutation):
            pendingChanges += 1
            let task = perform(mutation, shownAs: state.monitor.endpoint)
            if mutation.isStoppable { move = task }
        case .stopMove: move?.cancel()
        case .copy(let text):
            update(
                &state,
                screen.copy(text)
                    ? .done("copied \(text)")
                    : .trouble("this terminal does not let programs write to the clipboard"))
        case .export(let table): export(table)
        case .redraw: screen.redraw()
        case .suspend:
            screen.suspend()
            update(&state, .resize(screen.size))
        case .quit: hasQuit = true
        }
    }

    private func reread(_ mutation: Mutation, _ ticket: Ticket) {
        let (endpoint, mailbox) = (client.endpoint, mailbox)
        Task { mailbox.post(.reread(ticket, await mutation.readAnew(endpoint))) }
    }

    /// Writes a table to a new file; an old one is never overwritten.
    private func export(_ table: TableExport) {
        let mailbox = mailbox
        Task {
            let stamp = Date().formatted(.iso8601.dateSeparator(.omitted).timeSeparator(.omitted))
            let name = "warren-\(table.name)-\(stamp).csv"
            let path = URL(filePath: name).path(percentEncoded: false)
            do {
                try Data(table.text.utf8).write(to: URL(filePath: name), options: .withoutOverwriting)
                try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
                let rows = table.rows.count == 1 ? "1 row" : "\(Figures.exact(table.rows.count)) rows"
                mailbox.post(.done("\(rows) written to \(path)"))
            } catch {
                mailbox.post(.trouble("\(path) could not be written: \(error.localizedDescription)"))
            }
        }
    }

    /// Logs the change, makes it, and logs its result. A change that cannot be logged is not made. Nor is one if the
    /// endpoint in use is no longer the one shown.
    private func perform(_ mutation: Mutation, shownAs address: String) -> Task<Void, Never>? {
        let (endpoint, mailbox, log) = (client.endpoint, mailbox, actionLog)
        let context = Mutation.Context(
            endpoint: endpoint, monitor: client, probe: probe, mover: mover, report: { mailbox.post(.moving($0)) })
        guard endpoint.address == address else {
            let reason = "the console has switched to another endpoint"
            mailbox.post(.performed(mutation, .failure(.notBegun("the change", reason: reason))))
            return nil
        }
        return Task {
            do {
                try log.append(ActionRecord(mutation, endpoint: endpoint.address, time: Date()))
            } catch {
                let reason = "it could not be logged: \(error.localizedDescription)"
                mailbox.post(.performed(mutation, .failure(.notBegun("the change", reason: reason))))
                return
            }
            let result = await mutation.run(context)
            let record = ActionRecord(mutation, endpoint: endpoint.address, time: Date(), result: result)
            do {
                try log.append(record)
                mailbox.post(.performed(mutation, result))
            } catch {
                mailbox.post(.performed(mutation, result))
                mailbox.post(.trouble("the result of this change could not be logged: \(error.localizedDescription)"))
            }
        }
    }

    /// How long to wait for a move: if messages it has sent are not confirmed, they remain in both places.
    private static let moveWait: Duration = .seconds(10)

    /// Waits a short time for running changes, so that their results are logged.
    private mutating func finish(_ state: inout ConsoleState, changeWait: Duration) {
        if let canary = state.end() {
            // Stopping the probe deletes its queue.
            pendingChanges += 1
            let (client, mailbox) = (client, mailbox)
            Task {
                await client.probe(nil, on: nil)
                mailbox.post(.performed(.stopProbe(canary), .success(.accepted)))
            }
        }
        move?.cancel()
        let deadline = client.now + (state.moving == nil ? changeWait : Self.moveWait)
        while pendingChanges > 0, client.now < deadline {
            screen.draw(state.render(screen.size))
            _ = screen.events(timeout: deadline - client.now)
            for event in mailbox.drain() { update(&state, event) }
        }
    }
}
