/// A program in a real terminal: tmux with a server of its own, driven by keys and read as a screen.
public final class TmuxSession: Sendable {
    private let folder: TemporaryFolder
    private let socket: String
    private let server: ChildProcess
    /// Columns of the terminal.
    public let columns: Int
    /// Lines of the terminal.
    public let lines: Int

    // A bare machine has no locale set; the screens have lines and charts beyond ASCII.
    private static let locale = ["LC_ALL": "C.UTF-8"]

    /// Each look starts a tmux client, and a dozen tests look at once.
    private static let lookInterval = Duration.milliseconds(100)

    /// Starts a command in a terminal of this size. The terminal ends with this object.
    public init(
        _ command: [String], columns: Int = 80, lines: Int = 24, environment: [String: String] = [:]
    ) async throws {
        self.columns = columns
        self.lines = lines
        folder = try TemporaryFolder()
        let socket = folder.path + "/tmux"
        self.socket = socket
        // -D keeps the server in the foreground, so that its guard can end it.
        server = try .guarded(["tmux", "-u", "-S", socket, "-D", "-f", "/dev/null"], environment: Self.locale)
        let words = command.map { "'" + $0.replacing("'", with: "'\\''") + "'" }.joined(separator: " ")
        // The shell stays after the program's end, so that what the program left on the terminal can be looked at.
        let line = "\(words); printf 'ended with %s\\n' $?; exec cat"
        var settings: [String] = []
        // The console's logs must not end up among those of the person who runs the tests.
        let defaults = Self.locale.merging(["XDG_STATE_HOME": folder.path]) { $1 }
        for (name, value) in defaults.merging(environment, uniquingKeysWith: { $1 }).sorted(by: <) {
            settings += ["-e", "\(name)=\(value)"]
        }
        // Wait with a command that changes nothing: a `new-session` that fails halfway cannot be tried again.
        var refusal = ""
        do {
            try await eventually("a tmux server") { () -> Bool? in
                let tried = try Command.run(["tmux", "-u", "-N", "-S", socket, "show-options", "-s"])
                refusal = tried.errors
                return tried.status == 0 ? true : nil
            }
        } catch let passed as DeadlinePassed {
            throw DeadlinePassed(what: passed.what, deadline: passed.deadline, seen: refusal + server.errorText)
        }
        try tmux(
            ["new-session", "-d", "-s", "test"] + settings + ["-x", "\(columns)", "-y", "\(lines)", "sh", "-c", line])
        try tmux("set-option", "-g", "status", "off")
    }

    deinit { server.stop() }

    /// Presses keys by their tmux names: `q`, `Enter`, `Tab`, `C-d`, `Escape`.
    public func press(_ keys: String...) throws {
        // A plain Escape and the next key may reach a busy program together, and then mean Alt and that key.
        try tmux(["send-keys", "-t", "test"] + keys.map { $0 == "Escape" ? "\u{1B}[27u" : $0 })
    }

    /// Types text as it is.
    public func type(_ text: String) throws {
        try tmux("send-keys", "-t", "test", "-l", text)
    }

    /// Pastes a text as a terminal does, as a bracketed paste if the program has asked for that.
    public func paste(_ text: String) throws {
        try tmux("set-buffer", "--", text)
        try tmux("paste-buffer", "-p", "-t", "test")
    }

    /// Changes the terminal's size.
    public func resize(columns: Int, lines: Int) throws {
        try tmux("resize-window", "-t", "test", "-x", "\(columns)", "-y", "\(lines)")
    }

    /// The screen as text, one string a line.
    public func screen() throws -> [String] {
        try tmux("capture-pane", "-p", "-t", "test").split(separator: "\n", omittingEmptySubsequences: false)
            .map(String.init)
    }

    /// The screen with its colours, as escape sequences.
    public func styledScreen() throws -> String {
        try tmux("capture-pane", "-p", "-e", "-t", "test")
    }

    /// Waits until the screen satisfies a condition and gives that screen.
    @discardableResult
    public func wait(
        for what: String, within deadline: Duration = patience, _ condition: ([String]) -> Bool
    ) async throws -> [String] {
        var last: [String] = []
        do {
            return try await eventually(what, within: deadline, every: Self.lookInterval) {
                last = try screen()
                return condition(last) ? last : nil
            }
        } catch is DeadlinePassed {
            throw DeadlinePassed(what: what, deadline: deadline, seen: last.joined(separator: "\n"))
        }
    }

    /// Waits until some line contains a text.
    @discardableResult
    public func wait(forText text: String, within deadline: Duration = patience) async throws -> [String] {
        try await wait(for: "“\(text)”", within: deadline) { screen in screen.contains { $0.contains(text) } }
    }

    @discardableResult
    private func tmux(_ arguments: String...) throws -> String { try tmux(arguments) }

    @discardableResult
    private func tmux(_ arguments: [String]) throws -> String {
        try Command.output(["tmux", "-u", "-N", "-S", socket] + arguments)
    }
}
