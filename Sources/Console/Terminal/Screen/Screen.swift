import CWarrenNcurses
import WarrenPOSIX

/// The terminal: shows frames and reads input.
///
/// ```swift
/// Screen.blockSignals()                       // first thing in main
/// let waker = try Waker()                     // jobs call waker.wake() from any thread
/// let screen = try Screen(options: .init(logPath: "/tmp/console.log"), waker: waker)
/// defer { screen.close() }
/// while running {
///     screen.draw(render(state, screen.size))
///     for event in screen.events(timeout: .seconds(1)) { update(&state, event) }
/// }
/// ```
///
/// A screen belongs to the thread that opened it; a call from another thread traps. While it is open, standard output
/// and error go to the log file. ``close()`` restores the terminal, and so do `exit` and a trap.
package final class Screen {
    package struct Options: Sendable {
        /// Where standard output and error go while the screen is open, as a file of mode 0600; `nil` discards them.
        package var logPath: String?
        /// Whether clicks and the wheel are reported. If so, the user must hold Shift to select text in the terminal.
        package var hasMouse: Bool
        /// The maximum colour depth to use; `nil` lets the terminal and `NO_COLOR` decide.
        package var colorDepth: ColorDepth?
        /// The message that is printed if the process ends on a trap, after the terminal was restored.
        package var trapMessage: String

        package init(
            logPath: String? = nil, hasMouse: Bool = true, colorDepth: ColorDepth? = nil,
            trapMessage: String = "The console crashed; the terminal has been restored.\n"
        ) {
            self.logPath = logPath
            self.hasMouse = hasMouse
            self.colorDepth = colorDepth
            self.trapMessage = trapMessage
        }
    }

    /// How long to wait after Escape for the rest of a key's sequence, in milliseconds.
    static let escapeDelay_ms: Int32 = 25

    package internal(set) var size: Size
    package let colorDepth: ColorDepth
    /// The graphical characters that the terminal can draw, which determine how charts are drawn. Any other glyph in a
    /// frame is replaced.
    package let glyphs: GlyphSet

    let waker: Waker
    let signals: Signals
    /// The invisible curses window through which input is read.
    let inputPad: warren_window
    var lastInput = ContinuousClock.now
    var decoder = KeyDecoder()
    /// The frame that is on the terminal; nil if the next frame must be drawn in full.
    var shown: Frame?
    var pairs: ColorPairs
    private let owner = pthread_self()
    private let handle: OpaquePointer
    private let output: UnsafeMutablePointer<FILE>
    private let streams: StreamRedirection
    private let hasMouse: Bool
    private var isOpen = true

    /// Blocks the signals that a screen turns into events. Call it before any thread starts, because threads inherit
    /// the signal mask: if another thread took such a signal, the process would end without restoring the terminal.
    ///
    /// Child processes inherit it too: reset their signal mask when starting them.
    package static func blockSignals() {
        var set = Signals.all
        pthread_sigmask(SIG_BLOCK, &set, nil)
    }

    /// Unblocks the signals on this thread. Call it if the process keeps running after it has closed its screen,
    /// because the signals would otherwise stay pending.
    package static func unblockSignals() {
        var set = Signals.all
        pthread_sigmask(SIG_UNBLOCK, &set, nil)
    }

    /// Whether standard input and output are a terminal, so that a screen can be opened at all.
    package static var isAvailable: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1 }

    /// Opens the screen on standard input and output. ``blockSignals()`` must have been called.
    ///
    /// - Throws: ``ScreenError`` if they are not a usable terminal, or if a system call fails.
    package init(options: Options = Options(), waker: Waker) throws(ScreenError) {
        precondition(Signals.areBlocked, "Screen.blockSignals() comes first")
        let term = try Self.loadTerminfoEntry()
        setlocale(LC_ALL, "")
        glyphs = GlyphSet.best(term: term, isUTF8: Self.isUTF8)

        self.waker = waker
        signals = try Signals()
        do {
            streams = try StreamRedirection(logPath: options.logPath)
        } catch {
            signals.restore()
            throw error
        }
        // Save the terminal's settings before curses changes them, so that they can be restored after a crash.
        var settings = termios()
        tcgetattr(STDIN_FILENO, &settings)
        // Curses writes to its own copy of the terminal's descriptor, because standard output will go to the log.
        guard let file = fdopen(dup(streams.terminal), "w"), let screen = Self.startCurses(term, file),
            let pad = newpad(1, 1)
        else {
            streams.closeAll()
            signals.restore()
            throw .unknownTerm(term)
        }
        output = file
        handle = screen
        inputPad = pad
        // While mouse reporting is on, GNU screen 4.9 delays an Escape until the next key press, and the two are then
        // read as Alt with that key (docs/findings/screen-holds-escape.sh). Every dialog needs Escape to close, so
        // mouse reporting stays off inside GNU screen.
        let isInGNUScreen = Self.variable("STY")?.isEmpty == false || term.hasPrefix("screen.")
        let supportsMouse = warren_capability("kmous") != nil
        hasMouse = options.hasMouse && !isInGNUScreen && supportsMouse
        colorDepth = Self.startColors(limit: options.colorDepth)
        pairs = ColorPairs(depth: colorDepth)
        size = Size(columns: Int(warren_columns()), rows: Int(warren_lines()))
        // The emergency restore must be ready before the streams and the input modes are changed.
        EmergencyRestore.prepare(
            streams: streams, output: fileno(file), settings: settings, sequence: TerminalSequences.leave(),
            message: options.trapMessage)
        streams.apply()
        Self.startInput(pad, hasMouse: hasMouse)
        takeTerminal()
    }

    deinit {
        // The owner should have closed the screen. Here the thread is unknown, so do only what is safe in a signal
        // handler.
        if isOpen { EmergencyRestore.restoreNow() }
        signals.restore()
    }

    /// Restores the terminal. The screen cannot be used afterwards; closing it again does nothing.
    package func close() {
        assertOwner()
        guard isOpen else { return }
        isOpen = false
        leaveTerminal()
        EmergencyRestore.dismiss()
        delwin(inputPad)
        delscreen(handle)
        fclose(output)
        streams.closeAll()
        signals.restore()
    }

    /// Restores the terminal and stops the process as ctrl-z does. When the process continues, the last frame is drawn
    /// again. Ask the user first if clients depend on this process.
    package func suspend() { withoutScreen(Signals.stop) }

    /// Hands the terminal to another program, such as an editor, while `work` runs, and then draws the last frame
    /// again. The console ignores ctrl-c during that time, because it is meant for the other program.
    package func lend<Value>(to work: () -> Value) -> Value {
        Signals.ignoringKeyboardSignals { withoutScreen(work) }
    }

    /// Gives the terminal back to the shell while `work` runs, and then takes it over and draws the last frame again.
    private func withoutScreen<Value>(_ work: () -> Value) -> Value {
        assertOpen()
        leaveTerminal()
        defer {
            takeTerminal()
            refreshSize()
            redraw()
        }
        return work()
    }

    /// The result of copying a text. Terminals do not report whether they accepted it.
    package enum CopyResult: Hashable, Sendable {
        /// The text was sent to the terminal.
        case sent
        /// The text was sent to a multiplexer on another machine, which forwards it only if it is configured to.
        case sentToMultiplexer
        /// This kind of terminal has no clipboard, or the text is too long.
        case impossible
    }

    /// Sends a text to the terminal's clipboard.
    package func copy(_ text: String) -> CopyResult {
        assertOpen()
        let term = Self.variable("TERM") ?? ""
        // GNU screen sets `STY` for the programs that it runs on this machine.
        let isInGNUScreen = Self.variable("STY")?.isEmpty == false
        let lacksClipboard = ["linux", "dumb", "vt"].contains(where: term.hasPrefix)
        guard !lacksClipboard,
            let bytes = TerminalSequences.copy(text, throughScreen: isInGNUScreen)
        else { return .impossible }
        TerminalSequences.write(bytes, to: streams.terminal)
        let isBehindRemoteMultiplexer = !isInGNUScreen && ["tmux", "screen"].contains(where: term.hasPrefix)
        return isBehindRemoteMultiplexer ? .sentToMultiplexer : .sent
    }

    /// Rings the terminal's bell. A terminal may flash or mark its tab instead.
    package func ringBell() {
        assertOpen()
        TerminalSequences.write([0x07], to: streams.terminal)
    }

    /// Draws the whole frame again, as ctrl-l does, after another program has written on the terminal.
    package func redraw() {
        assertOpen()
        warren_clear_on_next_draw()
        let frame = shown
        shown = nil
        draw(frame ?? Frame(size))
    }

    /// Takes over the terminal again after the process was stopped from outside and continued: the shell has changed
    /// the terminal in between.
    func retakeTerminal() {
        // Curses does not know of the stop, and sets the terminal up again only after `endwin()`.
        endwin()
        takeTerminal()
        refreshSize()
        redraw()
    }

    /// Reads the terminal's size, and resizes the screen if that has changed. Returns the new size; nil if it is
    /// unchanged or cannot be read.
    @discardableResult
    func refreshSize() -> Size? {
        var columns = Int32()
        var rows = Int32()
        guard warren_window_size(streams.terminal, &columns, &rows) == 1 else { return nil }
        let newSize = Size(columns: Int(columns), rows: Int(rows))
        guard newSize != size else { return nil }
        resizeterm(Int32(newSize.rows), Int32(newSize.columns))
        // Terminals differ in how they move their content when they are resized, so draw everything again.
        warren_clear_on_next_draw()
        shown = nil
        size = newSize
        return newSize
    }

    func assertOwner() {
        precondition(pthread_equal(owner, pthread_self()) != 0, "a screen belongs to the thread that opened it")
    }

    func assertOpen() {
        assertOwner()
        precondition(isOpen, "the screen is closed")
    }

    /// Puts the terminal into full-screen mode with paste and mouse reports, and redirects the standard streams to the
    /// log. The emergency restore is armed first, so that a crash halfway leaves a usable terminal.
    private func takeTerminal() {
        EmergencyRestore.arm(true)
        streams.apply()
        // The first refresh after endwin() brings back curses' settings and the alternate screen.
        doupdate()
        TerminalSequences.write(TerminalSequences.pasteOn, to: streams.terminal)
        if hasMouse { TerminalSequences.write(TerminalSequences.wideMouseOn, to: streams.terminal) }
    }

    /// Undoes ``takeTerminal()`` and shows the cursor, so that the shell or another program can use the terminal.
    private func leaveTerminal() {
        TerminalSequences.write(TerminalSequences.pasteOff, to: streams.terminal)
        if hasMouse { TerminalSequences.write(TerminalSequences.wideMouseOff, to: streams.terminal) }
        curs_set(1)
        endwin()
        streams.undo()
        EmergencyRestore.arm(false)
    }

    /// The terminfo entries to try for a `TERM`, in order. Most machines lack the entries for new terminals such as
    /// Ghostty and kitty, but those terminals understand xterm's sequences.
    static func descriptions(for term: String) -> [String] {
        let family = ["tmux", "screen"].contains(where: term.hasPrefix) ? "screen" : "xterm"
        return [term, family + "-256color", family, "vt100"]
    }

    /// Loads the best terminfo entry for the terminal, and returns its name.
    ///
    /// - Throws: If the terminal cannot show a screen.
    private static func loadTerminfoEntry() throws(ScreenError) -> String {
        if isatty(STDIN_FILENO) != 1 { throw .notATerminal(stream: "standard input") }
        if isatty(STDOUT_FILENO) != 1 { throw .notATerminal(stream: "standard output") }
        guard let value = getenv("TERM"), value.pointee != 0 else { throw .missingTerm }
        let requestedTerm = String(cString: value)
        // Without a place for its status, `setupterm` would end the process when it fails.
        var unusedStatus: Int32 = 0
        let candidates = descriptions(for: requestedTerm)
        guard let term = candidates.first(where: { setupterm($0, STDOUT_FILENO, &unusedStatus) == OK })
        else {
            throw .unknownTerm(requestedTerm)
        }
        let canMoveCursor = warren_capability("cup") != nil
        guard canMoveCursor else { throw .tooSimple(term) }
        let directTerm = ColorDepth.directTerm(
            for: term, colorTerm: variable("COLORTERM"), noColor: variable("NO_COLOR"))
        guard let directTerm else { return term }
        // If the direct-colour entry is not installed, go back to the terminal's own entry.
        if setupterm(directTerm, STDOUT_FILENO, &unusedStatus) == OK, tigetflag("RGB") > 0 { return directTerm }
        setupterm(term, STDOUT_FILENO, &unusedStatus)
        return term
    }

    private static var isUTF8: Bool { nl_langinfo(Int32(CODESET)).map { String(cString: $0) } == "UTF-8" }

    /// Starts curses in a UTF-8 locale, and then restores the user's locale. In any other locale, curses compresses a
    /// run of one character with the `rep` sequence, which mosh and GNU screen drop, so that 1000000 appears as 10. For
    /// a user without UTF-8, frames are still drawn in ASCII, and input is still read in their locale.
    private static func startCurses(_ term: String, _ output: UnsafeMutablePointer<FILE>) -> OpaquePointer? {
        let userLocale = setlocale(LC_CTYPE, nil).map { String(cString: $0) } ?? "C"
        defer { setlocale(LC_CTYPE, userLocale) }
        for name in ["C.UTF-8", "en_US.UTF-8"] where !isUTF8 { setlocale(LC_CTYPE, name) }
        return warren_newterm(term, output)
    }

    private static func variable(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }

    /// Turns on curses' colours, and returns the depth to use, which is at most `limit`. An explicit `limit` overrides
    /// `NO_COLOR`.
    private static func startColors(limit: ColorDepth?) -> ColorDepth {
        guard has_colors() else { return .mono }
        start_color()
        use_default_colors()
        let noColor = limit == nil ? variable("NO_COLOR") : nil
        let depth = ColorDepth.of(colors: Int(warren_colors()), isDirect: tigetflag("RGB") > 0, noColor: noColor)
        return min(depth, limit ?? .direct)
    }

    /// Makes curses report each key at once, without echo or line editing. It also makes curses recognise pastes, and
    /// mouse events if `hasMouse` is set.
    private static func startInput(_ pad: warren_window, hasMouse: Bool) {
        raw()
        noecho()
        nonl()
        set_escdelay(escapeDelay_ms)
        // Input is read through a pad, because reading through any other window also refreshes the screen
        // (curs_getch(3X)).
        nodelay(pad, true)
        keypad(pad, true)
        define_key("\u{1B}[200~", KeyDecoder.pasteStart)
        define_key("\u{1B}[201~", KeyDecoder.pasteEnd)
        if hasMouse {
            // Report a press at once, instead of waiting to see whether it becomes a click.
            mouseinterval(0)
            mousemask(mmask_t(warren_all_mouse_events), nil)
        }
        // Make curses put the cursor where it was asked to, instead of leaving it where the drawing ended.
        leaveok(warren_stdscr(), false)
        // Save these settings, so that curses returns to them whenever the screen takes the terminal again.
        def_prog_mode()
    }
}
