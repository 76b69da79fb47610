import Foundation
import Testing

@testable import WarrenConfig

@Suite("A command that the user names")
struct UserCommandTests {
    private func output(_ script: String, hasTerminal: Bool = false, input: String = "") async throws -> String {
        let command = UserCommand(
            words: ["/bin/sh", "-c", script], limit: .seconds(90), hasTerminal: hasTerminal, input: input)
        return String(decoding: try await command.run(), as: UTF8.self)
    }

    @Test(
        "a command that is missing, fails or hangs is an error",
        arguments: [
            (["no-such-program-here"], "cannot be run: No such file or directory", 60),
            (["./no-such-program-here"], "cannot be run: No such file or directory", 60),
            (["false"], "ended with status 1", 60),
            (["tail", "-f", "/dev/null"], "it did not finish within 1.0s", 1),
        ])
    func failures(words: [String], reason: String, seconds: Int) async {
        await #expect(throws: UserCommand.Failure(reason: reason)) {
            try await UserCommand(words: words, limit: .seconds(seconds), isOutputKept: false).run()
        }
    }

    @Test("a command inherits no open file, and no blocked or ignored signal", arguments: [false, true])
    func inheritance(hasTerminal: Bool) async throws {
        let file = fcntl(STDERR_FILENO, F_DUPFD, 100)
        defer { close(file) }
        #expect(try await output("test -e /dev/fd/\(file) || echo closed", hasTerminal: hasTerminal) == "closed\n")
        // The threads of tasks block signals. The last seven digits are the signals 1 to 28 (proc(5)).
        signal(SIGPIPE, SIG_IGN)
        let script = "exec grep -cE '^Sig(Blk|Ign):.*0000000$' /proc/self/status"
        #expect(try await output(script, hasTerminal: hasTerminal) == "2\n")
    }

    @Test("a command need not read its input")
    func unreadInput() async throws {
        #expect(try await output("exec <&-; echo done", input: String(repeating: "x", count: 200_000)) == "done\n")
    }

    @Test("cancelling the caller does not end a command")
    func cancellation() async throws {
        let call = Task { try await output("sleep 0.1; echo done") }
        call.cancel()
        #expect(try await call.value == "done\n")
    }

    @Test("at its limit, a command without a terminal ends together with its children", .timeLimit(.minutes(5)))
    func children() async throws {
        let path = FileManager.default.temporaryDirectory.appending(path: "warren-fifo-\(UUID())").path
        try #require(mkfifo(path, 0o600) == 0)
        let reader = open(path, O_RDONLY | O_NONBLOCK)
        defer { _ = (close(reader), unlink(path)) }
        let command = UserCommand(words: ["sh", "-c", "exec >\(path); sleep 600 & wait"], limit: .seconds(1))
        await #expect(throws: UserCommand.Failure(reason: "it did not finish within 1.0s")) { try await command.run() }
        // The pipe ends when its last writer has ended.
        var byte: UInt8 = 0
        while read(reader, &byte, 1) != 0 { try await Task.sleep(for: .milliseconds(10)) }
    }
}
