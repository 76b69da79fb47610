import Foundation
import Testing
import WarrenTestSupport

/// The built program as scripts use it.
@Suite("the command line", .integration, .ownThread)
struct CommandLineTests {
    @Test("a snapshot prints what its panel names, and fails where the broker does not give that")
    func snapshot() async throws {
        let broker = try await TestBroker.warren()
        try Clients.declare("orders", at: broker.uri)
        func snapshot(_ panel: String, password: String = "guest") throws -> Command {
            let url = try #require(broker.managementURL)
            return try Command.run(
                [Repository.warren, "snapshot", "--connect", url, "--format", "json", "--panel", panel],
                environment: ["WARREN_USER": "guest", "WARREN_PASSWORD": password])
        }
        let (queues, exchanges) = (try snapshot("queues"), try snapshot("exchanges"))
        #expect(queues.status == 0 && queues.output.contains("orders") && !queues.output.contains("amq.topic"))
        #expect(exchanges.status == 0 && exchanges.output.contains("amq.topic") && !exchanges.output.contains("orders"))
        let refused = try snapshot("queues", password: "wrong")
        #expect(refused.status == 77 && refused.output.isEmpty, "\(refused.errors)")
        broker.stop()
        let unreachable = try snapshot("queues")
        #expect(unreachable.status == 69 && unreachable.output.isEmpty, "\(unreachable.errors)")
    }

    @Test("without a terminal the demo prints its overview with the figures of its traffic, and leaves nothing behind")
    func demo() throws {
        let (state, temporary) = (try TemporaryFolder(), try TemporaryFolder())
        let screen = try Command.output(
            [Repository.warren, "demo"], environment: ["XDG_STATE_HOME": state.path, "TMPDIR": temporary.path])
        #expect(screen.contains(/ready +[1-9]/) && screen.contains(/Queues ([0-9] of )?9 ─/), "\(screen)")
        #expect(screen.contains("warren3@localhost"), "\(screen)")
        #expect(try FileManager.default.contentsOfDirectory(atPath: temporary.path) == [])
        withExtendedLifetime((state, temporary)) {}
    }

    @Test("./run builds only when the sources have changed, says so beforehand, and hands its arguments to warren")
    func runScript() throws {
        let folder = try TemporaryFolder()
        // A repository whose Swift builds a warren that prints its arguments.
        let setUp = """
            cd "$1" && mkdir -p bin Sources Tests/Tools themes && touch Package.swift && cp "$2/run" . && cp "$2/Tests/Tools/prepare" Tests/Tools
            printf '%s\\n' '#!/bin/sh' 'echo compiling; [ -z "$BROKEN" ] || exit 3' \\
                'touch -d "1 second" "$3/Package.resolved"' \\
                'mkdir -p "$3/.build/release"; cp /bin/echo "$3/.build/release/warren"' >bin/swift
            chmod +x bin/swift
            """
        _ = try Command.output(["sh", "-ec", setUp, "sh", folder.path, Repository.root.path])
        func run(_ arguments: String..., isBroken: Bool = false) throws -> Command {
            let path = folder.path + "/bin:" + (ProcessInfo.processInfo.environment["PATH"] ?? "")
            return try Command.run(
                [folder.path + "/run"] + arguments, environment: ["PATH": path, "BROKEN": isBroken ? "yes" : ""])
        }
        let first = try run()
        #expect(first.output == "demo\n" && first.errors.contains(/minutes.*\ncompiling/), "\(first)")
        let second = try run("serve", "a  b")
        #expect(second.output == "serve a  b\n" && second.errors.isEmpty, "\(second)")

        _ = try Command.output(["touch", "-d", "1 minute ago", folder.path + "/.build/release-built"])
        for _ in 1...2 {
            let broken = try run(isBroken: true)
            #expect(broken.status == 3 && broken.output.isEmpty && broken.errors.contains("have changed"), "\(broken)")
        }
        withExtendedLifetime(folder) {}
    }

    @Test("perf loads no broker that was not named")
    func perf() throws {
        let outcome = try Command.run([Repository.warren, "perf"])
        #expect(outcome.status == 2 && outcome.errors.contains("--uri"))
    }

    @Test(
        "a subcommand refuses an option of the console that it would ignore, wherever that stands",
        arguments: [
            (["drill", "run", "acks", "--sync", "os"], "--sync"),
            (["--read-only", "definitions", "import", "none.json", "--connect", "http://127.0.0.1:1"], "--read-only"),
            (["serve", "--ephemeral", "--connect", "http://127.0.0.1:1"], "--connect"),
            (["audit", "--list-rules", "--nodes=3"], "--nodes"),
        ])
    func foreignOption(arguments: [String], option: String) throws {
        let outcome = try Command.run([Repository.warren] + arguments)
        #expect(outcome.status == 2 && outcome.errors.contains("Unknown option '\(option)'"), "\(outcome.errors)")
    }

    @Test(
        "the console refuses an option for a broker that it does not open",
        arguments: [
            (["localhost:1", "--nodes", "3"], "--nodes is for Warren's own broker"),
            (["--amqp-port", "0", "--context", "none"], "--amqp-port is for Warren's own broker"),
            (["--sync", "os", "--connect", "localhost:1"], "--sync is for Warren's own broker"),
            (["--cacertfile", "none.pem"], "--cacertfile is for a remote broker"),
        ])
    func optionOfOtherBroker(arguments: [String], words: String) throws {
        let outcome = try Command.run([Repository.warren] + arguments)
        #expect(outcome.status == 2 && outcome.errors.contains(words), "\(outcome.errors)")
    }

    @Test("the value of an option may be the name of the subcommand")
    func valueLikeSubcommand() throws {
        let outcome = try Command.run([Repository.warren, "--context", "audit", "--insecure", "audit", "--list-rules"])
        #expect(outcome.status == 0, "\(outcome.errors)")
    }

    @Test("the console starts although its log cannot be written, and says so")
    func noLog() throws {
        let outcome = try Command.run(
            [Repository.warren, "--amqp-port", "0"], environment: ["XDG_STATE_HOME": "/dev/null/state"])
        #expect(outcome.status == 0 && outcome.errors.contains("logging is disabled"), "\(outcome.errors)")
    }

    @Test("the broker inside the console writes its log to a file")
    func log() async throws {
        let (port, state) = (try FreePort.next(), try TemporaryFolder())
        let terminal = try await TmuxSession(
            [Repository.warren, "--amqp-port", "\(port)"], environment: ["XDG_STATE_HOME": state.path])
        try await terminal.wait(forText: " live")
        #expect(throws: CommandFailed.self) { try Clients.declare("q", at: "amqp://mallory:guess@127.0.0.1:\(port)") }
        try await eventually("the refused login in the log") {
            let log = try String(contentsOfFile: state.path + "/warren/console.log", encoding: .utf8)
            return log.contains("refused to log in 'mallory'") ? true : nil
        }
        try await terminal.wait(forText: " live")
    }
}
