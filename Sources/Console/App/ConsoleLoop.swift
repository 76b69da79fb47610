import Management
import Monitor
import Terminal

/// One run of the console: waits for input and answers, passes them to the state, and draws it.
final class ConsoleLoop {
    /// How long to wait for running changes when quitting.
    private static let changeWait: Duration = .seconds(2)
    /// How long to wait for a move: if messages it has sent are not confirmed, they remain in both places.
    private static let moveWait: Duration = .seconds(10)

    private let screen: Screen
    private let shown: OpenBroker

    init(_ broker: ConsoleBroker, screen: Screen, waker: Waker, options: ConsoleOptions) {
        self.screen = screen
        shown = OpenBroker(broker, screen: screen, waker: waker, options: options)
    }

    /// Runs until the end. The state gets `first` before any input.
    func run(after first: ConsoleEvent?) -> ConsoleRunner.End {
        if let first { shown.update(first) }
        while true {
            screen.draw(shown.state.render(screen.size))
            for event in screen.events(timeout: max(.zero, shown.state.nextTick - shown.session.client.now)) {
                if let end = shown.session.take(event, &shown.state) {
                    finish()
                    return end
                }
            }
            takeAnswers()
            shown.update(.tick)
        }
    }

    private func takeAnswers() {
        for event in shown.session.mailbox.drain() { shown.update(event) }
    }

    /// Waits a short time for running changes, so that their results are logged.
    private func finish() {
        shown.session.stop(&shown.state)
        let deadline = ContinuousClock.now + (shown.state.moving == nil ? Self.changeWait : Self.moveWait)
        while shown.session.pendingChanges > 0, .now < deadline {
            screen.draw(shown.state.render(screen.size))
            _ = screen.events(timeout: max(.zero, deadline - .now))
            takeAnswers()
        }
    }
}

/// A broker that the console has opened: its state, its polling, and the session for its effects.
private final class OpenBroker {
    var state: ConsoleState
    var session: Session
    private let polling: Task<Void, Never>

    init(_ broker: ConsoleBroker, screen: Screen, waker: Waker, options: ConsoleOptions) {
        let (mailbox, settings) = (Mailbox(waker: waker), broker.settings)
        let client = PollingClient(
            endpoints: broker.endpoints, interval: broker.interval, visible: Panel.overview.resources,
            queues: settings.queues
        ) {
            mailbox.post(.monitor($0))
        }
        let monitor = MonitorState(endpoints: broker.endpoints.map(\.address), queues: settings.queues)
        state = ConsoleState(settings: settings, monitor: monitor, size: screen.size, panel: options.panel)
        state.glyphs = screen.glyphs
        session = Session(
            screen: screen, broker: broker, client: client, mailbox: mailbox, actionLog: options.actionLog)
        polling = Task { await client.run() }
    }

    deinit { polling.cancel() }

    func update(_ event: ConsoleEvent) { session.update(&state, event) }
}
