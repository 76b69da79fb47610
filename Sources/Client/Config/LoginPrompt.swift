import Foundation
import WarrenFiles

/// Prompts for a login at the terminal, while the full-screen console is not open. Prompts go to standard error.
package enum LoginPrompt {
    /// Whether there is a terminal to ask at. Standard output may still be a pipe.
    package static var isAvailable: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1 }

    /// The settings of the terminal before the echo was switched off, for the signal handler.
    ///
    /// They are on the heap to avoid a bug in Swift 6.3, which reserves only 57 bytes for a global `termios`.
    /// `tcgetattr` writes 60, and would overwrite the next global.
    private nonisolated(unsafe) static let originalSettings = UnsafeMutablePointer<termios>.allocate(capacity: 1)

    /// Asks for the user name, unless `user` is given, and then for the password. Returns nil if ctrl-d is pressed or
    /// the echo cannot be switched off.
    package static func ask(user: String?, at brokerName: String) async -> Login? {
        // Reading blocks, so use a separate thread instead of Swift's cooperative thread pool.
        await withCheckedContinuation { continuation in
            Thread.detachNewThread { continuation.resume(returning: read(user: user, at: brokerName)) }
        }
    }

    private static func read(user: String?, at brokerName: String) -> Login? {
        var user = user ?? ""
        while user.isEmpty {
            guard let typed = readAnswer(to: "User at \(brokerName): ") else { return nil }
            user = typed.trimmingCharacters(in: .whitespaces)
        }
        let password = withoutEcho { readAnswer(to: "Password for \(user) at \(brokerName): ") }
        return password.map { Login(user: user, password: $0) }
    }

    /// Prints the question and reads a line; nil if the input ends or fails. It reads byte by byte, because buffering
    /// would consume later keystrokes that are meant for the console.
    private static func readAnswer(to question: String) -> String? {
        FileHandle.standardError.write(Data(question.withoutControls.utf8))
        var bytes = [UInt8]()
        var byte = UInt8(0)
        while true {
            let count = Foundation.read(STDIN_FILENO, &byte, 1)
            if count < 0, errno == EINTR { continue }
            guard count == 1 else {
                FileHandle.standardError.write(Data("\n".utf8))
                return nil
            }
            if byte == UInt8(ascii: "\n") { return String(decoding: bytes, as: UTF8.self) }
            bytes.append(byte)
        }
    }

    /// Runs `read` while the terminal does not show what is typed, and then restores the terminal. Returns nil without
    /// reading if the echo cannot be switched off.
    private static func withoutEcho(_ read: () -> String?) -> String? {
        guard tcgetattr(STDIN_FILENO, originalSettings) == 0 else { return nil }
        // A signal that ends the program must not leave the shell without echo.
        let previousHandlers = [SIGINT, SIGTERM, SIGHUP, SIGQUIT].map { number in
            let handler = signal(number) { number in
                tcsetattr(STDIN_FILENO, TCSAFLUSH, LoginPrompt.originalSettings)
                signal(number, SIG_DFL)
                raise(number)
            }
            return (number, handler)
        }
        defer {
            tcsetattr(STDIN_FILENO, TCSANOW, originalSettings)
            for (number, handler) in previousHandlers { signal(number, handler) }
        }
        var silentSettings = settingsWithoutEcho
        // `TCSAFLUSH` discards input that was typed ahead, because that input has already been echoed.
        guard tcsetattr(STDIN_FILENO, TCSAFLUSH, &silentSettings) == 0 else { return nil }
        return read()
    }

    private static var settingsWithoutEcho: termios {
        var silentSettings = originalSettings.pointee
        // Echo only the line break that ends the password.
        silentSettings.c_lflag &= ~tcflag_t(ECHO)
        silentSettings.c_lflag |= tcflag_t(ECHONL)
        // Disable ctrl-z, because after `fg` the shell would have switched the echo on again.
        let noKey = UInt8(truncatingIfNeeded: fpathconf(STDIN_FILENO, Int32(_PC_VDISABLE)))
        withUnsafeMutableBytes(of: &silentSettings.c_cc) { controlKeys in controlKeys[Int(VSUSP)] = noKey }
        return silentSettings
    }
}
