import Foundation
import WarrenChanges
import WarrenClusterPanels
import WarrenConfig
import WarrenConsoleKit
import WarrenDrillModel
import WarrenFiles
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenRecording
package import WarrenTerminal

/// Runs the console on a terminal: the only part with side effects.
///
/// One thread, the one that calls ``run()``, owns the screen: it waits for input, signals and answers, handles all that
/// have arrived, and draws once. Slow work runs in tasks that post their results.
///
/// ```swift
/// Screen.blockSignals()                    // first thing in the program
/// let themes = try ThemeLibrary(wanted: nil, environment: environment)
/// let log = ActionLog.standard(environment: environment)
/// let broker = ConsoleBroker(endpoints: [endpoint], settings: ConsoleSettings(themes: themes))
/// let runner = ConsoleRunner(broker: broker, options: ConsoleOptions(actionLog: log), open: openContext)
/// let end = try runner.run()
/// ```
package struct ConsoleRunner {
    package enum End: Hashable, Sendable {
        /// The user quit.
        case quit
        /// The process received this signal. A closed terminal is reported as SIGHUP.
        case signal(Int32)
    }

    private let broker: ConsoleBroker
    private let directory: BrokerDirectory
    private let options: ConsoleOptions

    /// The console starts on `broker`. It calls `open` when the user switches to another of
    /// ``ConsoleSettings/contexts``.
    package init(broker: ConsoleBroker, options: ConsoleOptions, open: @escaping BrokerDirectory.Open) {
        self.broker = broker
        directory = BrokerDirectory(first: broker, open: open)
        self.options = options
    }

    /// Opens the screen and runs the console until it ends, blocking the calling thread. The terminal is always
    /// restored.
    ///
    /// Call it only once. ``Screen/blockSignals()`` must have been called before any thread started.
    ///
    /// - Throws: ``ScreenError`` if the terminal cannot be opened.
    package func run() throws(ScreenError) -> End {
        let waker = try Waker()
        let screen = try Screen(options: Screen.Options(logPath: options.outputLog, hasMouse: true), waker: waker)
        var unseenWarnings: [String] = []
        // Deferred blocks run in reverse order, so the warnings are printed after the terminal is restored.
        defer { unseenWarnings.forEach(options.onUnseenWarning) }
        defer { screen.close() }
        defer { UserCommand.killDetached() }
        let loop = ConsoleLoop(broker, directory: directory, screen: screen, waker: waker, options: options)
        defer { unseenWarnings = loop.unseenWarnings ?? [] }
        return loop.run(after: interruptedMoves())
    }
}

extension ConsoleRunner {
    /// The event that reports moves which were interrupted because an earlier console was killed; nil if there are
    /// none.
    private func interruptedMoves() -> ConsoleEvent? {
        do {
            let moves = try options.actionLog.claimInterruptedMoves()
            return moves.isEmpty ? nil : .interrupted(moves)
        } catch {
            return .trouble("the action log cannot be read: \(error.systemReason)")
        }
    }
}

/// Carries out the effects of one broker's state, on that broker.
struct Session {
    /// Nil for an ``UnattendedConsole``, which gets no input and so has no effects on a terminal.
    let screen: Screen?
    let broker: ConsoleBroker
    let client: PollingClient
    let mailbox: Mailbox<ConsoleEvent>
    let actionLog: ActionLog
    /// Opens the brokers of the other contexts.
    let directory: BrokerDirectory
    /// Reads the definitions of a broker that is named by a URL; nil if that is not supported.
    let brokersByURL: OtherBroker.Reader?
    /// Runs drills on a throw-away cluster.
    let scratchDrills: (any DrillRunning)?
    var recorder: Recorder
    let workers = Workers()
    /// The broker that ``Effect/openContext(_:_:_:)`` opened most recently, kept until the console switches to it.
    var lastOpenedBroker: ConsoleBroker?
    /// The context to which the state has asked to switch.
    var wantedContext: String?
    /// The tasks of the long-running changes, such as moves. Cancelling a task stops its change gracefully.
    var jobs: [ConsoleOrder.Job: Task<Void, Never>] = [:]
    /// Number of changes that were sent and have not ended.
    var pendingChanges = 0
    var hasQuit = false
    /// Whether another page of queues was requested from the monitor, and the monitor has not sent a new state yet.
    var awaitsPage = false
    /// The preferences as they were last saved. It is set only while there are unsaved changes, and is nil otherwise.
    var preferencesBeforeChanges: Preferences?

    private var terminalSession: TerminalSession? { screen.map { TerminalSession(screen: $0, mailbox: mailbox) } }

    /// Passes terminal input to the state. If that ends the console, returns the reason; otherwise returns nil.
    mutating func handle(_ event: InputEvent, _ state: inout ConsoleState) -> ConsoleRunner.End? {
        if case .terminate(let signal) = event { return .signal(signal) }
        if let terminalSession { update(&state, terminalSession.event(for: event)) }
        return hasQuit ? .quit : nil
    }

    /// Applies an event to the state, carries out the effects that result, and saves what has changed.
    mutating func update(_ state: inout ConsoleState, _ event: ConsoleEvent) {
        updateBookkeeping(for: event)
        let oldPreferences = state.preferences
        let effects = state.update(event, at: client.now)
        // At the first unsaved change, remember the old preferences, so that `save` can write only the differences.
        if state.preferences != oldPreferences, preferencesBeforeChanges == nil {
            preferencesBeforeChanges = oldPreferences
        }
        for effect in effects { run(effect, &state) }
        save(&state)
    }

    /// Updates what the session itself keeps track of, before the state gets the event.
    private mutating func updateBookkeeping(for event: ConsoleEvent) {
        if case .monitor = event { awaitsPage = false }
        if case .performed = event { pendingChanges -= 1 }
        if case .surprised = event { pendingChanges -= 1 }
        // Report a completed purge that kept a copy. It moved the messages to a file, so its result is `.moved`.
        if case .performed(let consoleOrder, .success(.moved(let tally, _))) = event, tally.isComplete,
            consoleOrder.kind == .purge
        {
            broker.onPurgeWithCopy?(consoleOrder.target.vhost, consoleOrder.target.name)
        }
        if case .contextOpened(_, .success(let other)) = event { lastOpenedBroker = other }
    }

    /// Writes the new events, the recording and the preferences. Pass `isLast` when the console is ending, so that
    /// nothing is postponed and the recording is closed.
    mutating func save(_ state: inout ConsoleState, isLast: Bool = false) {
        // Saving the preferences blocks on the disk, so it waits until the user stops typing.
        let isUserIdle = state.now - state.inputAt >= ConsoleState.restTime
        if isLast || isUserIdle, let oldPreferences = preferencesBeforeChanges.take() {
            state.savePreferences(since: oldPreferences, to: PreferencesFile(beside: actionLog))
        }
        do {
            try recorder.save(&state, isLast: isLast)
        } catch {
            mailbox.post(.trouble((error as? RecordingError)?.description ?? error.systemReason))
        }
    }

    /// Carries out an effect. Slow work runs in a task, which posts its result to the mailbox.
    mutating func run(_ effect: Effect, _ state: inout ConsoleState) {
        // Three monitor commands have a second effect. A refresh also refreshes the workers. A request for a page of
        // queues postpones drawing until the page arrives.
        if effect == .monitor(.refresh) { workers.refresh() }
        if case .monitor(.list) = effect { awaitsPage = true }
        switch effect {
        case .monitor(let command): client.send(command)
        case .reread(let ticket, let consoleOrder):
            plan(consoleOrder.order, ticket, by: executor(for: consoleOrder, state))
        case .perform(let consoleOrder):
            pendingChanges += 1
            let task = perform(consoleOrder, state)
            if let job = consoleOrder.job { jobs[job] = task }
        case .verify(let consoleOrder): verify(consoleOrder)
        case .stop(let job): jobs[job]?.cancel()
        case .request(let request): request.base.send(services)
        case .edit(let text, let isJSON): runEditor(on: text, isJSON: isJSON, &state)
        case .copy, .export, .save, .redraw, .suspend: terminalSession?.run(effect)
        case .search(let search):
            Task { [mailbox, history = broker.settings.history] in
                mailbox.post(.found(search, history?.find(search.moment)))
            }
        case .openContext(let ticket, let name, let login): openContext(name, login: login, ticket)
        case .showContext(let name): wantedContext = name
        case .notify(let notice): notify(notice)
        case .quit: hasQuit = true
        }
    }

    /// Asks the broker whether a change with an unknown result was applied, and posts the answer.
    private func verify(_ consoleOrder: ConsoleOrder) {
        let endpoint = client.endpoint
        let mailbox = mailbox
        Task { mailbox.post(.verified(consoleOrder, isDone: await consoleOrder.order.isDone(at: endpoint))) }
    }

    /// Hands the terminal to the user's editor, and blocks until the editor exits. The terminal may have been resized
    /// meanwhile, so its size is posted afterwards.
    private mutating func runEditor(on text: [UInt8], isJSON: Bool, _ state: inout ConsoleState) {
        guard let screen else { return }
        let result = screen.lend { Editor.edit(text, isJSON: isJSON) }
        // Apply the result at once, because it records that the user is back. If an event in the mailbox came first,
        // the message browser would count the time in the editor as idle.
        update(&state, .edited(result))
        mailbox.post(.resize(screen.size))
    }

    /// This broker's clients, bundled for a `ConsoleOrder` or a `PanelRequest` to use.
    private var services: BrokerServices {
        var services = BrokerServices(
            endpoint: client.endpoint, monitor: client, probe: broker.probe, mover: broker.mover,
            otherBrokers: otherBrokers, watchContext: directory.watch, drills: (broker.drills, scratchDrills),
            workers: workers,
            post: { [mailbox] in mailbox.post(.news($0)) })
        services.reportProgress = { [mailbox] in mailbox.post(.news([.moving($0, $1)])) }
        return services
    }

    /// An executor that knows what the console knows about the lock and the cluster.
    private func executor(for consoleOrder: ConsoleOrder, _ state: ConsoleState) -> Executor {
        // A run of several changes was allowed as a whole, so it continues if the lock closes meanwhile.
        let isPartOfRun = state.bulkRun?.sent == consoleOrder
        let majorityRefusal = state.majorityRefusal(of: consoleOrder.order)
        return Executor(
            services, log: actionLog, lockRefusal: isPartOfRun ? nil : state.writeGuard.refusal(at: state.now),
            majorityRefusal: { _ in majorityRefusal })
    }

    /// Plans a change, and posts its blast radius with the ticket of the dialog that asked.
    private func plan(_ order: ChangeOrder, _ ticket: Ticket, by executor: Executor) {
        let mailbox = mailbox
        Task {
            do throws(EndpointError) {
                mailbox.post(.reread(ticket, .success(try await executor.plan(order))))
            } catch {
                mailbox.post(.reread(ticket, .failure(error)))
            }
        }
    }

    /// Carries out a change, and posts its result.
    ///
    /// - Returns: The task that makes the change; nil if the endpoint is no longer the one that the screen showed.
    private func perform(_ consoleOrder: ConsoleOrder, _ state: ConsoleState) -> Task<Void, Never>? {
        let executor = executor(for: consoleOrder, state)
        let mailbox = mailbox
        guard executor.clients.endpoint.address == state.monitor.endpoint else {
            let reason = "the console has switched to another endpoint"
            mailbox.post(.performed(consoleOrder, .failure(.notBegun("the change", reason: reason))))
            return nil
        }
        let onConversion = consoleOrder.kind == .conversion ? broker.onConversion : nil
        return Task {
            // The second argument says whether the conversion of the queue is running.
            onConversion?(consoleOrder.target, true)
            let outcome = await executor.carryOut(consoleOrder.order)
            onConversion?(consoleOrder.target, false)
            mailbox.post(ConsoleEvent(outcome, of: consoleOrder))
            if let failure = outcome.logFailure {
                mailbox.post(.trouble("the result of this change was not logged: \(failure)"))
            }
        }
    }

    /// Stops the work on the broker before the console ends. Running changes still report their results.
    mutating func stop(_ state: inout ConsoleState) {
        if let probe = state.prepareToExit() {
            // Stopping the confirm probe deletes its queues. Count that as a pending change, so that quitting waits.
            pendingChanges += 1
            let client = client
            let mailbox = mailbox
            Task {
                // Passing nil stops the running probe.
                await client.probe(nil, named: nil)
                mailbox.post(.performed(.stopProbe(probe), .success(.accepted)))
            }
        }
        for job in jobs.values { job.cancel() }
        workers.close()
        // Do not notify the user of new problems while the console is ending.
        state.bell = nil
    }
}
