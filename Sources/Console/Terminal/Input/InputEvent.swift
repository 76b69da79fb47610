/// What a terminal reports.
package enum InputEvent: Hashable, Sendable {
    case key(Key)
    /// Text was pasted. It arrives as one event of at most ``maxPasteLength`` bytes, so that it is never mistaken for
    /// key presses.
    case paste(String)
    case mouse(MouseEvent)
    /// The terminal was resized. The next frame should have the new size.
    case resize(Size)
    /// The process was asked from outside to stop for a while (SIGTSTP): call ``Screen/suspend()``.
    case suspend
    /// The process continues after it was stopped (SIGCONT); the screen has been drawn again.
    case resumed
    /// The process was asked to end (SIGTERM, SIGHUP, SIGINT, SIGQUIT). A lost terminal is reported as SIGHUP.
    case terminate(signal: Int32)

    /// The maximum length of a paste in bytes. The rest is dropped.
    package static let maxPasteLength = 1 << 20
}
