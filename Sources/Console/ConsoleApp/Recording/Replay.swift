import WarrenConsoleKit
import WarrenMonitor
import WarrenPanelKit
import WarrenRecording
import WarrenReports
package import WarrenTerminal

/// The position and speed of a replay.
struct Playback: Sendable {
    static let speeds = [1, 4, 16, 64]
    /// How often a replay is redrawn while there is no input.
    static let frameInterval = Duration.milliseconds(200)

    var position: Duration
    var speed = 1
    var isPlaying = true

    /// Plays at the next speed; after the fastest comes the slowest.
    mutating func speedUp() {
        speed = Self.speeds.first { $0 > speed } ?? 1
        isPlaying = true
    }
}

extension ConsoleState {
    /// A read-only console at the beginning of a recording.
    init(replaying recording: Recording, settings: ConsoleSettings, size: Size) {
        var settings = settings
        settings.isReadOnly = true
        settings.label = "replay"
        settings.notify = nil
        var past = recording.past
        // Show the first moment. A replay has no live state to return to.
        let firstState = past.show(0, from: nil)
        settings.queues = firstState.wantedQueues
        self.init(settings: settings, monitor: firstState, size: size)
        self.past = past
        now = .zero
        playback = Playback(position: firstState.time)
        eventHistory.restore(recording.events)
        updateRows()
        status = replayIntroduction(isCutOff: recording.isCutOff)
    }

    /// The first status message of a replay, which lists its keys.
    private func replayIntroduction(isCutOff: Bool) -> StatusMessage {
        .note(
            (isCutOff ? "The file is truncated; showing what could be read. " : "")
                + "\(keyName(of: .pause)) pause, \(keyName(of: .faster)) faster, \(keyName(of: .past)) "
                + "\(keyName(of: .future)) step, :goto TIME, :events")
    }

    /// Advances a replay by the time that has passed, multiplied by its speed, and shows the state that was recorded at
    /// the new position. The replay pauses at its end.
    mutating func play(for span: Duration) {
        guard var playback, playback.isPlaying, span > .zero, let end = past.moments.last?.state.time else { return }
        playback.position = min(playback.position + span * playback.speed, end)
        playback.isPlaying = playback.position < end
        let momentIndex = past.place(at: playback.position)
        let isAlreadyShown = past.moments[momentIndex].state.time == past.shownTime
        if !isAlreadyShown {
            // A replay has no live state to return to.
            let recordedState = past.show(momentIndex, from: nil)
            show(recordedState)
        }
        self.playback = playback
    }
}

extension Recording {
    /// Runs the console on this recording, as ``ConsoleRunner/run()`` does on a broker.
    package func replay(settings: ConsoleSettings) throws(ScreenError) -> ConsoleRunner.End {
        let waker = try Waker()
        let screen = try Screen(options: Screen.Options(logPath: nil, hasMouse: true), waker: waker)
        defer { screen.close() }
        let terminalSession = TerminalSession(screen: screen, mailbox: Mailbox<ConsoleEvent>(waker: waker))
        var state = ConsoleState(replaying: self, settings: settings, size: screen.size)
        state.glyphs = screen.glyphs
        let start = ContinuousClock.now
        while true {
            screen.draw(state.render(screen.size))
            var events: [ConsoleEvent] = []
            for input in screen.events(timeout: Playback.frameInterval) {
                if case .terminate(let signal) = input { return .signal(signal) }
                events.append(terminalSession.event(for: input))
            }
            for event in events + terminalSession.mailbox.drain() + [.tick] {
                for effect in state.update(event, at: .now - start) {
                    if effect == .quit { return .quit }
                    // The session ignores effects that need a broker, because a replay has none.
                    terminalSession.run(effect)
                }
            }
        }
    }
}
