import CWarrenNcurses
import WarrenPOSIX

extension Screen {
    /// After this many milliseconds without input, a paste ends even if its end marker was not received.
    private static let pasteTimeout_ms: Int32 = 1_000
    /// The maximum pause within an escape sequence. After a longer pause, the incomplete sequence is discarded.
    private static let sequenceTimeout = Duration.milliseconds(500)

    /// Waits for input, a signal or a call of ``Waker/wake()``, and returns all pending events. The result is empty if
    /// the waker or the timeout ended the wait. A `timeout` of `nil` waits without limit.
    package func events(timeout: Duration? = nil) -> [InputEvent] {
        assertOpen()
        var sources = [
            pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0),
            pollfd(fd: waker.pipe.readEnd, events: Int16(POLLIN), revents: 0),
            pollfd(fd: signals.pipe.readEnd, events: Int16(POLLIN), revents: 0),
        ]
        let isPasting = decoder.pasted != nil
        let timeout_ms = Self.pollTimeout(timeout, isPasting: isPasting)
        let sourceCount = sources.count
        let readyCount = signals.whileUnblocked { poll(&sources, numericCast(sourceCount), timeout_ms) }
        // Check for signals whatever `poll` returned, because one may have interrupted it or arrived just after it.
        var events = signals.pipe.drain().compactMap { respond(toSignal: Int32($0)) }
        if readyCount <= 0, events.isEmpty {
            let hasTimedOut = readyCount == 0
            return isPasting && hasTimedOut ? endPasteIfOverdue() : []
        }

        let hasInput = sources[0].revents != 0
        let wasWoken = sources[1].revents != 0
        if wasWoken { waker.pipe.drain() }
        if hasInput { receiveInput(into: &events) }
        return events
    }

    /// The timeout for `poll`. During a paste it is limited, so that a missing end marker is noticed.
    private static func pollTimeout(_ timeout: Duration?, isPasting: Bool) -> Int32 {
        let timeout_ms = milliseconds(timeout)
        guard isPasting else { return timeout_ms }
        let isUnlimited = timeout_ms < 0
        return isUnlimited ? pasteTimeout_ms : min(timeout_ms, pasteTimeout_ms)
    }

    private func endPasteIfOverdue() -> [InputEvent] {
        guard ContinuousClock.now - lastInput >= .milliseconds(Self.pasteTimeout_ms) else { return [] }
        return decoder.endPaste().map { [$0] } ?? []
    }

    /// Reads the input that `poll` has reported, and notices if the terminal is gone.
    private func receiveInput(into events: inout [InputEvent]) {
        let isTooLateForEscapeSequence = ContinuousClock.now - lastInput > Self.sequenceTimeout
        if isTooLateForEscapeSequence { decoder.dropSequence() }
        lastInput = .now
        decodePendingInput(into: &events)
        if isInputGone() { events.append(.terminate(signal: SIGHUP)) }
    }

    /// Converts a timeout to milliseconds for `poll`. Nil becomes -1, which means no limit.
    private static func milliseconds(_ timeout: Duration?) -> Int32 {
        guard let timeout else { return -1 }
        let (seconds, attoseconds) = timeout.components
        guard seconds >= 0 else { return 0 }
        // The wait is limited so that its milliseconds fit an `Int32`.
        let maxSeconds: Int64 = 1_000_000
        guard seconds < maxSeconds else { return Int32(maxSeconds * 1_000) }
        // Round up: if the wait ended too early, the caller would only wait again.
        let attosecondsPerMillisecond: Int64 = 1_000_000_000_000_000
        let fraction_ms = (attoseconds + attosecondsPerMillisecond - 1) / attosecondsPerMillisecond
        return Int32(seconds * 1_000 + fraction_ms)
    }

    /// Adapts the screen to a signal where that is necessary, and returns the event to report; nil for a resize that
    /// has not changed the size.
    private func respond(toSignal signal: Int32) -> InputEvent? {
        switch signal {
        case SIGWINCH: return refreshSize().map { .resize($0) }
        case SIGTSTP: return .suspend
        case SIGCONT:
            retakeTerminal()
            return .resumed
        default: return .terminate(signal: signal)
        }
    }

    /// Reads from curses until no input is left. Each read gives a character (`OK`) or a key code (`KEY_CODE_YES`).
    private func decodePendingInput(into events: inout [InputEvent]) {
        var value: wint_t = 0
        while true {
            let kind = wget_wch(inputPad, &value)
            if kind == OK {
                if let event = decoder.character(UInt32(value)) { events.append(event) }
            } else if kind == KEY_CODE_YES {
                let keyCode = Int32(bitPattern: value)
                let event = keyCode == KEY_MOUSE ? readMouseEvent() : decoder.code(keyCode)
                if let event { events.append(event) }
            } else {
                // No input is left. Curses has already waited for the rest of any sequence, so a pending Escape is a
                // key press.
                let escapePresses = decoder.pause()
                events += escapePresses
                return
            }
        }
    }

    /// Fetches the mouse event after curses has returned `KEY_MOUSE`; nil during a paste, or for an unknown button.
    private func readMouseEvent() -> InputEvent? {
        var report = MEVENT()
        guard getmouse(&report) == OK, decoder.pasted == nil else { return nil }
        let state = UInt32(truncatingIfNeeded: report.bstate)
        let buttons: [(mask: UInt32, button: MouseEvent.Button)] = [
            (warren_wheel_up, .wheelUp), (warren_wheel_down, .wheelDown), (warren_left_pressed, .left),
            (warren_middle_pressed, .middle), (warren_right_pressed, .right), (warren_released, .release),
        ]
        guard let button = buttons.first(where: { state & $0.mask != 0 })?.button else { return nil }
        return .mouse(MouseEvent(column: Int(report.x), row: Int(report.y), button: button))
    }

    /// Whether the terminal is gone: `poll` reports input, but there is none to read.
    private func isInputGone() -> Bool {
        var source = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        guard poll(&source, 1, 0) > 0 else { return false }
        if Int32(source.revents) & (POLLHUP | POLLERR | POLLNVAL) != 0 { return true }
        return warren_bytes_waiting(STDIN_FILENO) <= 0
    }
}
