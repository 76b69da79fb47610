import Foundation
import Testing
import WarrenTestSupport

/// The console inside real tmux, GNU screen and mosh. The tmux of the test plays the user's terminal around them.
@Suite("the console in tmux, screen and mosh", .integration, .ownThread, .serialized)
struct MultiplexerTests {
    @Test("an unknown sequence is ignored whole, and a plain Escape still closes a form", arguments: Layer.allCases)
    private func unknownKeys(layer: Layer) async throws {
        let console = try await Nested(layer)
        let terminal = console.terminal
        try terminal.press("2", "c")
        try await terminal.wait(forText: "auto-delete")
        // Alt-b, ctrl-left, and a key that no description has.
        for part in ["half", "\u{1B}b", "-", "\u{1B}[1;5D", "\u{1B}[99;2~", "done"] { try terminal.type(part) }
        try await terminal.wait(forText: "half-done ")
        try terminal.type("\u{1B}")
        try await terminal.wait(for: "the end of the form") { !$0.joined().contains("auto-delete") }
    }

    @Test("a click in the footer beyond column 223 presses its key", arguments: [Layer.tmux, .mosh])
    private func wideClick(layer: Layer) async throws {
        let console = try await Nested(layer, columns: 260)
        try await eventually("a request for mode 1006") {
            try console.outer("display-message", "-p", "#{mouse_sgr_flag}").hasPrefix("1") ? true : nil
        }
        let screen = try await console.terminal.wait(forText: "q quit")
        let row = try #require(screen.firstIndex { $0.hasSuffix("q quit") }) + 1
        try console.terminal.type("\u{1B}[<0;256;\(row)M\u{1B}[<0;256;\(row)m")
        try await console.terminal.wait(forText: "Quit?")
    }

    @Test("in the C locale a run of one digit keeps its length", arguments: [Layer.screen, .mosh])
    private func runs(layer: Layer) async throws {
        let console = try await Nested(layer, columns: 120, variables: ["LC_ALL=C", "TERM=xterm-256color"])
        try Clients.declare("q100000000000", at: console.uri)
        try console.terminal.press("2")
        let screen = try await console.terminal.wait(forText: "q100000000000 ")
        #expect(screen.contains { $0.contains(String(repeating: "-", count: 40)) }, "the lines are drawn in ASCII")
    }

    @Test("y reaches the clipboard of the terminal", arguments: Layer.allCases)
    private func copy(layer: Layer) async throws {
        let console = try await Nested(layer)
        try await console.copyExchange()
        try await console.terminal.wait(forText: "copied amq.direct")
        try await eventually("the name in the clipboard") {
            try console.outer("list-buffers", "-F", "#{buffer_sample}").hasPrefix("amq.direct") ? true : nil
        }
    }

    @Test(
        "y says so if tmux cannot pass the name on, cannot be reached, or runs on another machine",
        arguments: [
            ("set -as terminal-overrides ',*:Ms@'", [], "is only in tmux's paste buffer"),
            ("", ["TMUX=/nowhere,1,0"], "not copied: tmux ended with status 1"),
            ("", ["TMUX="], "amq.direct may not have been copied"),
        ] as [(String, [String], String)])
    private func copyFails(settings: String, variables: [String], message: String) async throws {
        let console = try await Nested(.tmux, settings: settings, variables: variables)
        try await console.copyExchange()
        try await console.terminal.wait(forText: message)
        #expect(try console.outer("list-buffers").isEmpty)
    }

    @Test("from a terminal without bracketed paste a pasted yes does not confirm, and a typed y does")
    private func pastedYes() async throws {
        let console = try await Nested(.screen)
        let terminal = console.terminal
        try terminal.press("q")
        try await terminal.wait(forText: "Quit?")
        // Time is the subject: a new dialog confirms nothing.
        try await Task.sleep(for: .milliseconds(400))
        try terminal.type("yes")
        try terminal.press("Tab")
        try await terminal.wait(forText: "[ Quit ]")
        try terminal.press("y")
        try await terminal.wait(forText: "ended with")
    }
}

/// A program between the console and the terminal.
private enum Layer: CaseIterable {
    case tmux, screen, mosh

    /// Shell commands that run "$@" inside it, with its files in $FOLDER. It ends with the terminal.
    var script: String {
        switch self {
        case .tmux:
            #"exec tmux -u -S "$FOLDER/inner" -f "$FOLDER/settings" new-session "$@" \; set destroy-unattached on"#
        case .screen:
            #"""
            mkdir -m 700 "$FOLDER/sockets" && echo 'autodetach off' >>"$FOLDER/settings"
            SCREENDIR="$FOLDER/sockets" exec screen -U -q -c "$FOLDER/settings" "$@"
            """#
        case .mosh:
            #"""
            set -- $(MOSH_SERVER_NETWORK_TMOUT=90 mosh-server new -i 127.0.0.1 -c 256 -- "$@" 2>&1 | grep CONNECT | tr -d '\r')
            MOSH_KEY=$4 MOSH_PREDICTION_DISPLAY=never exec mosh-client 127.0.0.1 "$3"
            """#
        }
    }
}

/// A console with its own broker, inside a layer.
private struct Nested {
    let terminal: TmuxSession
    let uri: String
    private let folder: TemporaryFolder

    /// `settings` is the layer's configuration file; `variables` are set for the console alone.
    init(_ layer: Layer, columns: Int = 80, settings: String = "", variables: [String] = []) async throws {
        let port = try FreePort.next()
        uri = "amqp://guest:guest@127.0.0.1:\(port)/%2F"
        folder = try TemporaryFolder()
        try (settings + "\n").write(toFile: folder.path + "/settings", atomically: false, encoding: .utf8)
        // With set-clipboard the outer tmux keeps what a terminal would put into the clipboard.
        let terminalScript = #"""
            tmux set -s set-clipboard on && ln -s "${TMUX%%,*}" "$FOLDER/outer"
            unset TMUX TMUX_PANE STY && export TERM=xterm-256color

            """#
        terminal = try await TmuxSession(
            ["sh", "-c", terminalScript + layer.script, "sh", "env"] + variables
                + [Repository.warren, "--amqp-port", "\(port)"],
            columns: columns, environment: ["FOLDER": folder.path])
        try await terminal.wait(forText: "q quit")
    }

    /// Runs a command of the outer tmux.
    func outer(_ words: String...) throws -> String {
        try Command.output(["tmux", "-N", "-S", folder.path + "/outer"] + words)
    }

    /// Presses `y` on the exchange amq.direct.
    func copyExchange() async throws {
        try terminal.press("3")
        try await terminal.wait(forText: "amq.direct")
        try terminal.press("j", "y")
    }
}
