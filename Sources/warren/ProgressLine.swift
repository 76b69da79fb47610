import Foundation
import Synchronization

/// Shows progress on standard error: on a terminal in one line that is redrawn, elsewhere in a new line each time.
final class ProgressLine: Sendable {
    /// Whether standard error is a terminal that can draw in place.
    let redraws: Bool
    /// Whether there is text on the terminal's line.
    private let isDrawn = Mutex(false)

    init() {
        redraws = isatty(STDERR_FILENO) == 1 && ProcessInfo.processInfo.environment["TERM"] != "dumb"
    }

    /// How often progress is shown.
    var interval: Duration { redraws ? .milliseconds(250) : .seconds(1) }

    /// Shows a text in place of the one before.
    func show(_ text: String) {
        guard redraws else { return Main.standardError(text) }
        isDrawn.withLock { isDrawn in
            isDrawn = true
            // Turn off wrapping while drawing (xterm, "DECAWM"): a text that wraps could not be redrawn in place. The
            // rest of the line is erased.
            Main.standardError("\r\u{1B}[?7l\(text)\u{1B}[K\u{1B}[?7h", terminator: "")
        }
    }

    /// Clears the terminal's line for what follows.
    func end() {
        isDrawn.withLock { isDrawn in
            if isDrawn { Main.standardError("\r\u{1B}[K", terminator: "") }
            isDrawn = false
        }
    }
}
