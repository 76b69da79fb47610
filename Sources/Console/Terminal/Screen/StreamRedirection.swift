import CWarrenNcurses
import WarrenPOSIX

/// Redirects standard output and error to a log file, so that no library writes over the screen.
struct StreamRedirection {
    /// A duplicate of the original standard output, through which the screen still reaches the terminal.
    let terminal: Int32
    /// A duplicate of the original standard error.
    private let errors: Int32
    private let log: Int32

    /// Opens the log, and keeps duplicates of standard output and error. Nothing is redirected until ``apply()``.
    init(logPath: String?) throws(ScreenError) {
        log = open(logPath ?? "/dev/null", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        if log < 0 { throw .system(call: "open(\(logPath ?? "/dev/null"))", code: errno) }
        // The duplicates get numbers from 3 on, so that they cannot take the place of a standard stream.
        terminal = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3)
        errors = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3)
        if terminal < 0 || errors < 0 {
            let code = errno
            closeAll()
            throw .system(call: "dup", code: code)
        }
    }

    /// Redirects standard output and error to the log.
    func apply() {
        fflush(nil)
        dup2(log, STDOUT_FILENO)
        dup2(log, STDERR_FILENO)
    }

    /// Points standard output and error at their original targets again. Safe in a signal handler.
    func undo() {
        dup2(terminal, STDOUT_FILENO)
        dup2(errors, STDERR_FILENO)
    }

    /// Redirects the screen's file descriptor to the log, because other threads could still draw for a moment after a
    /// crash. Safe in a signal handler.
    func silence(_ screen: Int32) { dup2(log, screen) }

    /// Closes the duplicated streams and the log.
    func closeAll() {
        for descriptor in [terminal, errors, log] where descriptor >= 0 { close(descriptor) }
    }
}
