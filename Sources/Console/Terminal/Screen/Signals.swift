import CWarrenNcurses
import WarrenPOSIX

/// The signals that a screen receives as events.
///
/// All threads block them. Only the screen's thread unblocks them, and only while it waits. The handler then writes the
/// signal's number to a pipe. This way a signal never interrupts any other system call.
final class Signals {
    static let handled = [SIGWINCH, SIGTSTP, SIGCONT, SIGTERM, SIGHUP, SIGINT, SIGQUIT]

    /// The descriptor that the signal handler writes to. It is static because a C handler cannot capture anything.
    private nonisolated(unsafe) static var writeEnd: Int32 = -1

    let pipe: SelfPipe
    private var formerActions: [(signal: Int32, action: sigaction)] = []

    /// Installs the handlers. Call it before curses starts, which otherwise installs its own.
    init() throws(ScreenError) {
        pipe = try SelfPipe()
        Self.writeEnd = pipe.writeEnd
        for signal in Self.handled {
            var former = sigaction()
            warren_handle_signal(signal, { SelfPipe.send(UInt8($0), to: Signals.writeEnd) }, &former)
            formerActions.append((signal, former))
        }
    }

    /// Restores the signal handlers that were installed before.
    func restore() {
        while var former = formerActions.popLast() { warren_restore_signal(former.signal, &former.action) }
    }

    /// Unblocks the handled signals while `wait` runs. Any pending signal is then written to `pipe` at once, so `wait`
    /// must poll that pipe.
    func whileUnblocked<Value>(_ wait: () -> Value) -> Value {
        Screen.unblockSignals()
        defer { Screen.blockSignals() }
        return wait()
    }

    static var all: sigset_t { mask(of: handled) }

    static func mask(of signals: [Int32]) -> sigset_t {
        var set = sigset_t()
        sigemptyset(&set)
        for signal in signals { sigaddset(&set, signal) }
        return set
    }

    /// Whether all of the `handled` signals are blocked on this thread.
    static var areBlocked: Bool {
        var blocked = sigset_t()
        pthread_sigmask(SIG_BLOCK, nil, &blocked)
        return handled.allSatisfy { sigismember(&blocked, $0) == 1 }
    }

    /// Runs `work` while discarding keyboard signals (ctrl-c, ctrl-z and quit), because they are meant for another
    /// program that is using this terminal.
    ///
    /// Blocking the signals is not enough, because swift-subprocess 1.0 waits for programs on a thread that unblocks
    /// all signals.
    static func ignoringKeyboardSignals<Value>(during work: () -> Value) -> Value {
        // Install an empty handler, because the other program would inherit SIG_IGN but does not inherit a handler.
        let previousActions = [SIGINT, SIGQUIT, SIGTSTP].map { number in
            var former = sigaction()
            warren_handle_signal(number, { _ in }, &former)
            return (number, former)
        }
        defer {
            for (number, var former) in previousActions {
                // Discard the signal if it is pending: setting it to SIG_IGN does that (POSIX, sigaction).
                signal(number, SIG_IGN)
                warren_restore_signal(number, &former)
            }
        }
        return work()
    }

    /// Stops the process and its job, as the terminal does for ctrl-z. Returns when the process continues.
    static func stop() {
        // The screen's own handler would only report the signal. It is the default action that stops the process.
        var formerAction = sigaction()
        warren_default_signal(SIGTSTP, &formerAction)
        defer { warren_restore_signal(SIGTSTP, &formerAction) }
        var stopMask = mask(of: [SIGTSTP])
        kill(0, SIGTSTP)
        // All threads block the signal, so it is pending. Unblocking it on this thread stops the whole process.
        pthread_sigmask(SIG_UNBLOCK, &stopMask, nil)
        pthread_sigmask(SIG_BLOCK, &stopMask, nil)
    }
}
