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
        let queues = try snapshot("queues")
        let exchanges = try snapshot("exchanges")
        #expect(queues.status == 0 && queues.output.contains("orders") && !queues.output.contains("amq.topic"))
        #expect(exchanges.status == 0 && exchanges.output.contains("amq.topic") && !exchanges.output.contains("orders"))
        let refused = try snapshot("queues", password: "wrong")
        #expect(refused.status == 77 && refused.output.isEmpty, "\(refused.errors)")
        broker.stop()
        let unreachable = try snapshot("queues")
        #expect(unreachable.status == 69 && unreachable.output.isEmpty, "\(unreachable.errors)")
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
            [Repository.warren, "--amqp-port", "0", "--ephemeral"], environment: ["XDG_STATE_HOME": "/dev/null/state"])
        #expect(outcome.status == 0 && outcome.errors.contains("logging is disabled"), "\(outcome.errors)")
    }

    @Test("the broker inside the console writes its log to a file")
    func log() async throws {
        let port = try FreePort.next()
        let state = try TemporaryFolder()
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
