import CWarrenNcurses
import WarrenPOSIX

/// Restores the terminal if the process ends without closing its screen: on a trap, and on `exit`.
///
/// Everything it needs is prepared in memory when the screen opens, because a signal handler may neither allocate nor
/// lock (signal-safety(7)).
enum EmergencyRestore {
    private struct Plan {
        var isArmed = false
        var streams: StreamRedirection
        /// The file descriptor that the screen writes to.
        var output: Int32
        /// The terminal's settings from before the screen opened.
        var settings: termios
        /// The escape sequences that restore the terminal.
        var sequence: UnsafeMutableBufferPointer<UInt8>
        /// The text that is printed after a trap.
        var message: UnsafeMutableBufferPointer<UInt8>
    }

    private static let traps = [SIGILL, SIGTRAP, SIGSEGV, SIGBUS, SIGFPE, SIGABRT]
    /// The size of `formerActions`, which is indexed by signal number. Linux numbers its signals from 1 to 64.
    private static let signalSlots = 65
    private nonisolated(unsafe) static let plan = UnsafeMutablePointer<Plan?>.allocate(capacity: 1)
    private nonisolated(unsafe) static let formerActions = UnsafeMutablePointer<sigaction>.allocate(
        capacity: signalSlots)
    /// Runs once per process, because exit handlers cannot be removed.
    private static let oneTimeSetup: Void = {
        plan.initialize(to: nil)
        formerActions.initialize(repeating: sigaction(), count: signalSlots)
        atexit { EmergencyRestore.restoreNow() }
    }()

    /// Where the action is kept that a signal had before its handler was installed.
    private static func formerAction(of signal: Int32) -> UnsafeMutablePointer<sigaction> {
        formerActions + Int(signal)
    }

    /// Stores what ``restoreNow()`` will need, and installs the handlers for traps. Call it on the thread that owns the
    /// screen, before the terminal is changed.
    static func prepare(
        streams: StreamRedirection, output: Int32, settings: termios, sequence: [UInt8], message: String
    ) {
        // Reading this lazy static runs its initialiser the first time.
        _ = oneTimeSetup
        plan.pointee = Plan(
            streams: streams, output: output, settings: settings, sequence: copy(sequence),
            message: copy(Array(message.utf8)))
        for trap in traps {
            warren_handle_signal(trap, { EmergencyRestore.handleTrap($0) }, formerAction(of: trap))
        }
    }

    /// Turns the emergency restore on when the screen takes the terminal over, and off when it gives it back.
    static func arm(_ isArmed: Bool) { plan.pointee?.isArmed = isArmed }

    /// Removes the handlers and frees the memory after the screen was closed.
    static func dismiss() {
        guard let oldPlan = plan.pointee else { return }
        for trap in traps { warren_restore_signal(trap, formerAction(of: trap)) }
        plan.pointee = nil
        oldPlan.sequence.deallocate()
        oldPlan.message.deallocate()
    }

    /// Restores the terminal's modes and settings and the standard streams, at most once after `arm(true)`. Safe in a
    /// signal handler.
    static func restoreNow() {
        guard plan.pointee?.isArmed == true, let armedPlan = plan.pointee else { return }
        plan.pointee?.isArmed = false
        // Cut curses off from the terminal first, because another thread may still be drawing.
        armedPlan.streams.silence(armedPlan.output)
        _ = write(armedPlan.streams.terminal, armedPlan.sequence.baseAddress, armedPlan.sequence.count)
        var settings = armedPlan.settings
        tcsetattr(armedPlan.streams.terminal, TCSANOW, &settings)
        armedPlan.streams.undo()
    }

    /// The handler of a trap: restores the terminal, prints the message, and raises the signal again with its former
    /// action.
    private static func handleTrap(_ signal: Int32) {
        if plan.pointee?.isArmed == true, let armedPlan = plan.pointee {
            restoreNow()
            _ = write(STDERR_FILENO, armedPlan.message.baseAddress, armedPlan.message.count)
        }
        warren_restore_signal(signal, formerAction(of: signal))
        // The raised signal stays pending until this handler returns.
        raise(signal)
    }

    private static func copy(_ bytes: [UInt8]) -> UnsafeMutableBufferPointer<UInt8> {
        let copy = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: bytes.count)
        _ = copy.initialize(from: bytes)
        return copy
    }
}
