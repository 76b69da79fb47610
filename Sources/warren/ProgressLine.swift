import Foundation
import Synchronization

/// Shows progress on standard error: on a terminal in one line that is redrawn, elsewhere in a new line each time.
final class ProgressLine: Sendable {
    /// Whether standard error is a terminal that can draw in place.
    let redraws: Bool
    /// Whether there is text on the terminal's line.
    private let isDrawn = Mutex(false)

    // Terminal control sequences (xterm, "DECAWM" and "EL").
    private static let wrapOff = "\u{1B}[?7l"
    private static let wrapOn = "\u{1B}[?7h"
    private static let eraseRestOfLine = "\u{1B}[K"

    init() {
        redraws = isatty(STDERR_FILENO) == 1 && ProcessInfo.processInfo.environment["TERM"] != "dumb"
    }

    var interval: Duration { redraws ? .milliseconds(250) : .seconds(1) }

    /// Shows a line of progress. On a terminal, it replaces the previous one.
    func show(_ text: String) {
        guard redraws else { return Main.standardError(text) }
        isDrawn.withLock { isDrawn in
            isDrawn = true
            // Turn off wrapping while drawing, because a text that wraps could not be redrawn in place.
            Main.standardError("\r\(Self.wrapOff)\(text)\(Self.eraseRestOfLine)\(Self.wrapOn)", terminator: "")
        }
    }

    /// Clears the terminal's line for what follows.
    func end() {
        isDrawn.withLock { isDrawn in
            if isDrawn { Main.standardError("\r\(Self.eraseRestOfLine)", terminator: "") }
            isDrawn = false
        }
    }
}
