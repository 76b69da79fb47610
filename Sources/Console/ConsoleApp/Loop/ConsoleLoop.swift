import Foundation
import WarrenChanges
import WarrenConfig
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenRecording
import WarrenTerminal

/// The console's event loop. It waits for input and for replies from brokers, passes them to each broker's
/// ``ConsoleState``, and draws the state of the current broker.
///
/// Each broker has its own state, session and mailbox, and input goes only to the broker on the screen. A dialog, an
/// undo or a late answer of one broker therefore cannot affect another.
final class ConsoleLoop {
    /// How long to wait for running changes when quitting.
    private static let changeWait: Duration = .seconds(2)
    /// How long quitting waits for a move or a drill to end, or for browsed messages to be requeued. These need extra
    /// time: a message whose move is unconfirmed would remain in both queues, and a drill has to delete its queues.
    private static let jobWait: Duration = .seconds(10)
    /// The maximum time that drawing is postponed while the monitor sorts the queues or loads another page of them.
    private static let pageWait: Duration = .milliseconds(8)

    private let screen: Screen
    private let openBroker: (ConsoleBroker) -> OpenBroker
    /// The broker on the screen.
    private var visibleBroker: OpenBroker
    /// The brokers that were on the screen before.
    private var hiddenBrokers: [OpenBroker] = []
    /// Warnings about messages at risk that arrived after the user had quit, and so were never shown; nil until the
    /// user quits.
    private(set) var unseenWarnings: [String]?

    init(_ broker: ConsoleBroker, directory: BrokerDirectory, screen: Screen, waker: Waker, options: ConsoleOptions) {
        self.screen = screen
        openBroker = { OpenBroker($0, directory: directory, screen: screen, waker: waker, options: options) }
        visibleBroker = openBroker(broker)
        visibleBroker.session.recorder.writer = options.recording
    }

    /// Runs until the user quits or a signal ends the console. The event `first` is handled before any input.
    func run(after first: ConsoleEvent?) -> ConsoleRunner.End {
        if let first { visibleBroker.update(first) }
        while true {
            // If a new page of queues is about to arrive, skip this frame: drawing the old rows would only delay the
            // new ones.
            let awaitsPage = visibleBroker.session.awaitsPage
            visibleBroker.session.awaitsPage = false
            if !awaitsPage { draw() }
            let events = screen.events(timeout: awaitsPage ? Self.pageWait : timeToNextTick)
            for event in events where !visibleBroker.state.isPastedYes(event, among: events) {
                if let end = visibleBroker.session.handle(event, &visibleBroker.state) {
                    if case .signal = end { visibleBroker.session.broker.mover?.hurry() }
                    finish()
                    return end
                }
                switchContextIfRequested()
            }
            receiveAnswers()
            for broker in [visibleBroker] + hiddenBrokers { broker.update(.tick) }
        }
    }

    /// How long the loop may wait before the visible broker, or a hidden one with running work, needs a `.tick` event.
    private var timeToNextTick: Duration {
        let activeBrokers = [visibleBroker] + hiddenBrokers.filter(\.state.hasWork)
        let waits = activeBrokers.map { $0.state.nextTick - $0.session.client.now }
        return max(.zero, waits.min() ?? .zero)
    }

    /// Draws the visible broker, and reports the time that this took to every broker's `onFrame` callback.
    private func draw() {
        visibleBroker.state.others = OtherBrokers(hiddenBrokers.map(\.state))
        let duration = ContinuousClock().measure { screen.draw(visibleBroker.state.render(screen.size)) }
        for broker in [visibleBroker] + hiddenBrokers { broker.session.broker.onFrame?(duration) }
    }

    /// Passes the events in each broker's mailbox to its state. The results of changes on a hidden broker, and its
    /// errors, also appear in the status line of the visible broker.
    private func receiveAnswers() {
        for broker in [visibleBroker] + hiddenBrokers {
            for event in broker.session.mailbox.drain() {
                broker.update(event)
                collectUnseenWarnings(of: event)
                if broker !== visibleBroker { visibleBroker.state.showStatus(of: event, on: broker.state.contextName) }
                switchContextIfRequested()
            }
        }
    }

    /// Once the user has quit, keeps a finished change's warnings about messages at risk, to print them afterwards.
    private func collectUnseenWarnings(of event: ConsoleEvent) {
        guard case .performed(let consoleOrder, .success(let result)) = event else { return }
        let hasUserQuit = unseenWarnings != nil
        guard hasUserQuit else { return }
        unseenWarnings? += result.atRisk.map { risk in
            "\(consoleOrder.words.verb) \(consoleOrder.words.title): \(risk.clause)"
        }
    }

    private func switchContextIfRequested() {
        guard let name = visibleBroker.session.wantedContext.take() else { return }
        // The context is either open already and hidden, or the session has just connected to it.
        let lastOpened = visibleBroker.session.lastOpenedBroker.take()
        let newBroker = lastOpened?.settings.context?.name == name ? lastOpened : nil
        let hiddenBroker = hiddenBrokers.first { $0.state.contextName == name }
        guard let next = hiddenBroker ?? newBroker.map(openBroker) else {
            preconditionFailure("a state asks only for a context that is open or has just answered")
        }
        next.appear(after: visibleBroker)
        visibleBroker.hide()
        hiddenBrokers = hiddenBrokers.filter { $0 !== next } + [visibleBroker]
        visibleBroker = next
        visibleBroker.state.others = OtherBrokers(hiddenBrokers.map(\.state))
    }

    /// Shuts the console down. It waits briefly for running changes, so that their results are logged, and for any tail
    /// of a queue to stop. Then it saves each broker's events and preferences.
    private func finish() {
        let brokers = [visibleBroker] + hiddenBrokers
        // Start collecting warnings, because the user will not see them on the screen any more.
        unseenWarnings = []
        // Stop waiting for a context that is being opened, so that its answer cannot switch brokers now.
        visibleBroker.state.opening = nil
        for broker in brokers { broker.session.stop(&broker.state) }
        waitForRunningWork(on: brokers)
        for broker in brokers { broker.session.save(&broker.state, isLast: true) }
    }

    /// Keeps drawing and receiving answers until no broker is busy or the time is up.
    private func waitForRunningWork(on brokers: [OpenBroker]) {
        // Requeueing browsed messages, or ending a move or a drill, may take longer than an ordinary change.
        let needsLongWait = brokers.contains { broker in
            let browsesQueue = broker.state.feed?.isQueue == true
            // Moves and drills are the activities that do not stop when the user switches to another broker.
            return browsesQueue || broker.state.activities.contains { !$0.stopsOnSwitch }
        }
        let start = ContinuousClock.now
        // The wait starts anew for as long as requested messages keep arriving, because a requeue could drop them.
        var deadline: ContinuousClock.Instant {
            let lastProgress = brokers.compactMap { $0.session.broker.mover?.lastProgress }.max() ?? start
            return max(start, lastProgress) + (needsLongWait ? Self.jobWait : Self.changeWait)
        }
        func isBusy(_ broker: OpenBroker) -> Bool { broker.session.pendingChanges > 0 || broker.session.workers.isBusy }
        while brokers.contains(where: isBusy), .now < deadline {
            draw()
            // After a hangup, every wait returns immediately. Sleep so that the loop does not spin.
            if screen.events(timeout: max(.zero, deadline - .now)).contains(.terminate(signal: SIGHUP)) {
                Thread.sleep(forTimeInterval: 0.05)
            }
            receiveAnswers()
        }
    }
}

/// A broker that the console has opened: its state, its polling, and the session for its effects.
private final class OpenBroker {
    var state: ConsoleState
    var session: Session
    private let polling: Task<Void, Never>

    /// Creates the state and the session, restores the events and preferences of earlier runs, and starts polling.
    init(_ broker: ConsoleBroker, directory: BrokerDirectory, screen: Screen, waker: Waker, options: ConsoleOptions) {
        let mailbox = Mailbox<ConsoleEvent>(waker: waker)
        var settings = broker.settings
        settings.actionLog = options.actionLog
        let client = PollingClient(
            endpoints: broker.endpoints, interval: broker.interval, visible: PanelID.overview.resources,
            queues: settings.queues, diagnosis: settings.diagnosis.recalling(settings.history),
            isReadOnly: settings.isReadOnly
        ) {
            mailbox.post(latest: .monitor($0))
        }
        let monitor = MonitorState(endpoints: broker.endpoints.map(\.address), queues: settings.queues)
        state = ConsoleState(settings: settings, monitor: monitor, size: screen.size, panel: options.panel)
        state.glyphs = screen.glyphs
        let history = settings.history.map { HistoryWriter($0) { mailbox.post(.trouble($0)) } }
        session = Session(
            screen: screen, broker: broker, client: client, mailbox: mailbox, actionLog: options.actionLog,
            directory: directory, brokersByURL: options.otherBrokers, scratchDrills: options.drills,
            recorder: Recorder(history: history))
        if settings.history != nil { Task { [settings] in mailbox.post(.earlierEvents(settings.earlierEvents())) } }
        polling = Task { await client.run() }
        broker.tunnel?.report { mailbox.post(ConsoleEvent($0)) }
        for effect in state.restore(from: PreferencesFile(beside: options.actionLog)) { session.run(effect, &state) }
    }

    deinit { polling.cancel() }

    func update(_ event: ConsoleEvent) { session.update(&state, event) }

    /// Puts the broker on the screen in place of `other`. It resumes polling, and takes over the terminal's size,
    /// because a hidden broker gets no resize events.
    func appear(after other: OpenBroker) {
        session.client.send(.rest(false))
        update(.resize(other.state.size))
        for effect in state.appear(after: other.state) { session.run(effect, &state) }
        update(.tick)
    }

    /// Takes the broker off the screen. A hidden remote broker is not polled. The embedded broker still is, because the
    /// confirmation before quitting counts its clients.
    func hide() {
        for effect in state.hide() { session.run(effect, &state) }
        update(.tick)
        let stopsPolling = !state.isEmbedded
        session.client.send(.rest(stopsPolling))
    }
}
