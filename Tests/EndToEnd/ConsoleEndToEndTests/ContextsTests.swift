import Foundation
import Testing
import WarrenTestSupport

/// Several brokers in one console, in a real terminal.
@Suite("the console with contexts", .integration, .ownThread)
struct ContextsTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func console(_ options: [String], config: String) async throws -> TmuxSession {
        try FileManager.default.createDirectory(atPath: folder.path + "/warren", withIntermediateDirectories: true)
        try config.write(toFile: folder.path + "/warren/config.yaml", atomically: true, encoding: .utf8)
        let terminal = try await TmuxSession(
            [Repository.warren] + options, columns: 120, lines: 30, environment: ["XDG_CONFIG_HOME": folder.path])
        try await terminal.wait(forText: " live")
        return terminal
    }

    private func run(_ command: String, in terminal: TmuxSession, until text: String) async throws {
        try terminal.type(":" + command)
        try terminal.press("Enter")
        try await terminal.wait(forText: text)
    }

    @Test(
        "a purge hits only the context on the screen, the embedded broker runs on, and a new problem runs the command")
    func switching() async throws {
        let production = try await TestBroker.warren()
        let port = try FreePort.next()
        let embedded = "amqp://guest:guest@127.0.0.1:\(port)/%2F"
        let terminal = try await console(
            ["--amqp-port", "\(port)", "--patience", "2"],
            config: """
                contexts:
                  production: {url: "\(try #require(production.managementURL))", color: red, locked: true}
                  broken: {url: "http://127.0.0.1:1", password_command: "echo noise >&2; echo noise >/dev/tty; exit 3"}
                  hanging: {url: "http://127.0.0.1:1", password_command: "read line < \(folder.path)/fifo"}
                notify:
                  command: [tee, "\(folder.path)/told"]
                """)
        _ = try Command.output(["mkfifo", folder.path + "/fifo"])
        // A problem in the first list of queues would not be new.
        try await run("queues", in: terminal, until: "There are no queues")
        for uri in [embedded, production.uri] {
            try Clients.declare("orders", at: uri)
            try Clients.publish(3, to: "orders", at: uri)
        }
        try Clients.declare("jobs", at: embedded)
        try Clients.publish(1, to: "jobs", at: embedded)
        let (consumer, _) = try await Clients.hold(1, of: "jobs", prefetch: 1, at: embedded)
        defer { consumer.stop() }
        try await eventually("the command's input") {
            let told = try? String(contentsOfFile: folder.path + "/told", encoding: .utf8)
            return told?.contains("embedded: jobs: no ack for") == true ? true : nil
        }

        try await run("context broken", in: terminal, until: "Still on embedded: broken cannot be opened")
        #expect(try !terminal.screen().joined().contains("noise"))
        try await run("context", in: terminal, until: "no login")
        try await terminal.wait(for: "the figures of production, while another context hangs") { screen in
            screen.contains { $0.contains(/production +up .* 3\b/) }
                && screen.contains { $0.contains(/hanging +(waiting|slow)/) }
        }
        try terminal.press("G", "Enter")
        try await terminal.wait(forText: "Now on production")
        try await run("queues", in: terminal, until: "orders")
        try await run("purge orders", in: terminal, until: "production is locked")
        try await run("unlock production", in: terminal, until: "is unlocked")
        try await run("purge orders", in: terminal, until: " on production ")
        try await terminal.confirm("Purge")
        try await eventually("the purge") { try Clients.look(at: "orders", at: production.uri).ready == 0 ? true : nil }
        #expect(try Clients.look(at: "orders", at: embedded).ready == 3)

        try terminal.press("q")
        try await terminal.wait(forText: "The broker runs in this process")
        try await terminal.press("Escape", until: "the end of the question") { Focus(on: $0).button == nil }
        try await run("context embedded", in: terminal, until: "Now on embedded")

        // The thread that waits for commands blocks no signal, and may receive those of the screen.
        for columns in [130, 140, 150] {
            try terminal.resize(columns: columns, lines: 30)
            try await terminal.wait(for: "a screen of \(columns) columns") { ($0.first?.count ?? 0) >= columns - 2 }
        }
    }

    @Test(
        "with a private authority, a client certificate and tokens that expire, the console reads and moves messages",
        arguments: RabbitMQRelease.available(.v4_3))
    func tokens(release: RabbitMQRelease) async throws {
        let key = folder.path + "/signing"
        let https = try FreePort.next()
        let amqps = try FreePort.next()
        let files = Repository.root.appending(path: "Tests/Client/AMQPClientTests/Certificates").path
        _ = try Command.output(["openssl", "genrsa", "-out", key, "2048"])
        _ = try Command.output(["openssl", "rsa", "-in", key, "-pubout", "-out", key + ".pem"])
        let tls = [
            "cacertfile = \(files)/authority.pem", "certfile = \(files)/server.pem", "keyfile = \(files)/server.key",
            "verify = verify_peer", "fail_if_no_peer_cert = true",
        ]
        let broker = try await TestBroker.rabbitMQ(
            release, plugins: ["rabbitmq_auth_backend_oauth2"],
            config: tls.flatMap { ["ssl_options.\($0)", "management.ssl.\($0)"] } + [
                "listeners.ssl.local = 127.0.0.1:\(amqps)", "ssl_handshake_timeout = 60000",
                "management.ssl.ip = 127.0.0.1",
                "management.ssl.port = \(https)",
                "auth_backends.1 = rabbit_auth_backend_oauth2", "auth_backends.2 = internal",
                "auth_oauth2.resource_server_id = rabbitmq", "auth_oauth2.signing_keys.test = \(key).pem",
            ])
        for queue in ["here", "there"] { try Clients.declare(queue, durable: true, at: broker.uri) }
        try Clients.publish(5, to: "here", at: broker.uri)
        let script = Repository.root.appending(path: "Tests/Support/TestSupport/scripts/access_token.py").path
        // The first token is so near its end that the console replaces it at once. The next outlasts a slow test.
        let seconds = "$(test -s \(folder.path)/tokens && echo 3600 || echo 10)"
        let terminal = try await console(
            ["--context", "secure"],
            config: """
                contexts:
                  secure:
                    url: https://localhost:\(https)
                    cacertfile: \(files)/authority.pem
                    certfile: \(files)/client.pem
                    keyfile: \(files)/client.key
                    token_command: \(Repository.python) \(script) \(key) ops \(seconds) | tee -a \(folder.path)/tokens
                """)
        try await eventually("a second token") {
            try String(contentsOfFile: folder.path + "/tokens", encoding: .utf8).count(where: \.isNewline) > 1
                ? true : nil
        }
        try await terminal.move("here", to: "there")
        try await terminal.wait(forText: "5 messages moved")
        #expect(try Clients.look(at: "there", at: broker.uri).ready == 5)
    }
}
