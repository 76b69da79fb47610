import Foundation
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMessagesModel
import WarrenTestSupport

/// Moves messages by keystroke between the queues of a RabbitMQ 4.3 cluster while the console is killed repeatedly, and
/// compares the arrived messages byte by byte.
@Suite("moving messages on a RabbitMQ 4.3 cluster", .integration, .ownThread, .serialized)
struct MovingMessagesTests {
    /// `WARREN_MOVED_MESSAGES=100000 WARREN_MOVE_KILLS=10` is the long run.
    private static let count = number("WARREN_MOVED_MESSAGES") ?? 12_000
    private static let kills = number("WARREN_MOVE_KILLS") ?? 2

    private static func number(_ variable: String) -> Int? {
        ProcessInfo.processInfo.environment[variable].flatMap { Int($0) }
    }

    @Test(
        "quorum to classic to priority to quorum: nothing is lost or changed, and what is there twice was announced",
        arguments: RabbitMQRelease.available(.v4_3))
    func moves(release: RabbitMQRelease) async throws {
        let cluster = try await TestBroker.rabbitMQ(release, nodes: 3)
        let values = MessageValues(uri: cluster.uri, count: Self.count)
        let queues = [("first", "quorum"), ("second", "classic"), ("third", "priority"), ("fourth", "quorum")]
        for (name, type) in queues { try values.declare(name, type: type) }
        try values.fill("first")
        let folder = try TemporaryFolder()
        var announced = 0
        for stage in 0..<3 {
            // The kills are spread over the stages.
            let kills = Self.kills * (stage + 1) / 3 - Self.kills * stage / 3
            for attempt in 0...kills {
                let terminal = try await TmuxSession(
                    [Repository.warren, "--connect", try #require(cluster.managementURL)],
                    environment: ["XDG_STATE_HOME": folder.path])
                try await terminal.wait(forText: " live")
                if attempt > 0 {
                    try await terminal.wait(forText: "was interrupted: up to 1,000 messages")
                    announced += 1_000
                }
                try await terminal.move(queues[stage].0, to: queues[stage + 1].0)
                if attempt < kills {
                    try await terminal.wait(for: "a move on its way") { screen in
                        screen.contains { line in
                            line.contains("moving \(queues[stage].0) → ") && !line.contains(": 0, ")
                        }
                    }
                    let console = try mover(folder.path)
                    #expect(kill(console, SIGKILL) == 0)
                    // The shell reports the kill somewhere on the screen: check the process instead.
                    try await eventually("its end") { kill(console, 0) == 0 ? nil : true }
                } else {
                    try await terminal.wait(forText: " messages moved", within: .seconds(600))
                }
            }
        }
        let found = try values.takeOut(of: "fourth")
        #expect(found.missing == 0 && found.changed == 0, "\(found.first ?? "")")
        #expect(found.twice <= announced)
        print(
            "\(Self.count) messages, \(Self.kills) kills: \(found.twice) are there twice, up to \(announced) announced")
        for (name, _) in queues.dropLast() { #expect(try Clients.look(at: name, at: cluster.uri).ready == 0) }
    }

    /// The process that began the last move, from the action log.
    private func mover(_ state: String) throws -> Int32 {
        struct Line: Decodable { let process: Int32 }
        let log = try String(contentsOfFile: state + "/warren/actions.jsonl", encoding: .utf8)
        let last = try #require(log.split(separator: "\n").last)
        return try JSONDecoder().decode(Line.self, from: Data(last.utf8)).process
    }
}

@Suite("moving some of the messages of a RabbitMQ quorum queue", .integration, .ownThread)
struct SelectedMoveTests {
    @Test(
        "those that have moved are gone from their queue, and the others have no failed delivery",
        arguments: RabbitMQRelease.available(.v4_3))
    func moves(release: RabbitMQRelease) async throws {
        let broker = try await TestBroker.rabbitMQ(release)
        for queue in ["here", "there"] { try Clients.declareQuorum(queue, at: broker.uri) }
        try Clients.publish(2_000, to: "here", at: broker.uri)
        // Many of these messages come last: their acknowledgements are sent right before the channel closes.
        let wanted = (1...2_000).count { "\($0)".contains("19") }
        let uri = try AMQPURI(broker.uri)
        let url = try EndpointURL(try #require(broker.managementURL))
        let endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: [:]), limits: .patient)
        let mover = MessageMover { () in [uri] }
        try await doesNoHarm(mover, endpoint, uri: broker.uri)
        let tally = try await mover.move(
            MoveOrder(
                from: QueueID(vhost: "/", name: "here"), to: .queue("there"), count: wanted,
                selection: try MessageSelection(parsing: "19")), at: endpoint
        ) { _ in }
        #expect(tally.moved == wanted)
        #expect(tally.problem == nil)
        try await eventually("only the others in the queue") {
            try Clients.look(at: "here", at: broker.uri).ready == 2_000 - wanted ? true : nil
        }
        #expect(try Clients.look(at: "there", at: broker.uri).ready == wanted)
        // On 4.3 a reject would have counted as a failed delivery, of which 20 delete a message.
        let stayed = try await endpoint.getMessages(vhost: "/", queue: "here", count: 1, mode: .requeue, truncate: nil)
        await endpoint.shutdown()
        guard case .object(let headers)? = stayed.first?.properties["headers"] else {
            Issue.record("the message that stayed has no headers: \(stayed)")
            return
        }
        #expect(headers["x-acquired-count"] == 1 && headers["x-delivery-count"] == nil, "\(headers)")
    }

    /// Moves from an auto-delete queue that no URL can address, to queues whose limits the statistics do not show yet.
    private func doesNoHarm(_ mover: MessageMover, _ endpoint: RemoteEndpoint, uri: String) async throws {
        let connection = try await ClientConnection.open(AMQPURI(uri))
        try await connection.openChannel().call(QueueDeclare(queue: ".", durable: true, autoDelete: true))
        await connection.close()
        try Clients.publish(100, to: ".", at: uri)
        try Clients.declare("short", durable: true, at: uri)
        try Clients.declareQuorum("small", at: uri)
        let limits = [("short", "max-length", 7), ("small", "max-length-bytes", 1_000)]
        var left = 100
        for (queue, setting, limit) in limits {
            try Clients.publish(2, to: queue, at: uri)
            try await endpoint.setPolicy(
                PolicyInfo(vhost: "/", name: queue, pattern: "^\(queue)$", definition: [setting: .integer(limit)]))
            let order = MoveOrder(from: QueueID(vhost: "/", name: "."), to: .queue(queue), count: MoveOrder.all)
            let tally = try await mover.move(order, at: endpoint) { _ in }
            #expect(tally.moved >= 5 && tally.problem?.hasPrefix("\(queue) is full") == true, "\(tally)")
            #expect(try Clients.look(at: queue, at: uri).ready == 2 + tally.moved)
            left -= tally.moved
            try await eventually("the others in their queue") {
                try Clients.look(at: ".", at: uri).ready == left ? true : nil
            }
        }
    }
}

/// Brokers whose AMQP listener cannot be reached.
@Suite("moving messages without AMQP", .integration, .ownThread, .serialized)
struct ShovelTests {
    @Test("a shovel moves them where the broker has the plugin", arguments: RabbitMQRelease.available(.v3_10, .v4_3))
    func shovel(release: RabbitMQRelease) async throws {
        let broker = try await TestBroker.rabbitMQ(release, plugins: ["rabbitmq_shovel"])
        let values = MessageValues(uri: broker.uri, count: 2_000)
        try values.declare("here", type: "classic")
        try values.declare("there", type: "quorum")
        try values.fill("here")
        let terminal = try await terminal(broker)
        try await terminal.move("here", to: "there")
        try await terminal.wait(forText: "about 2,000 messages moved by a shovel")
        let found = try values.takeOut(of: "there")
        #expect(found.missing == 0 && found.twice == 0 && found.changed == 0, "\(found.first ?? "")")
        try await importsInOrder(broker)
    }

    /// An import starts its shovel after its quorum queue exists, and sets a limit after the policy that outranks it.
    private func importsInOrder(_ broker: TestBroker) async throws {
        try Clients.declare("kept", durable: true, at: broker.uri)
        try Clients.publish(20, to: "kept", at: broker.uri)
        let folder = try TemporaryFolder()
        try """
        {"queues": [{"vhost": "/", "name": "fed", "arguments": {"x-queue-type": "quorum"}}],
         "parameters": [{"vhost": "/", "component": "shovel", "name": "feed", "value":
            {"src-uri": "amqp://", "src-queue": "fed", "dest-uri": "amqp://", "dest-queue": "there"}}],
         "policies": [
            {"vhost": "/", "name": "a-all", "pattern": "^ke", "priority": 0, "definition": {"max-length": 1}},
            {"vhost": "/", "name": "z-own", "pattern": "^kept$", "priority": 1, "definition": {"max-length": 99}}]}
        """.write(toFile: folder.path + "/file.json", atomically: true, encoding: .utf8)
        let url = try #require(broker.managementURL)
        let outcome = try Command.run(
            [Repository.warren, "definitions", "import", "--connect", url, folder.path + "/file.json", "--yes"],
            environment: ["XDG_STATE_HOME": folder.path])
        // The import compares again, and would find a classic queue.
        #expect(outcome.status == 0, "\(outcome.output)\(outcome.errors)")
        #expect(try Clients.look(at: "kept", at: broker.uri).ready == 20)
    }

    @Test("without the plugin it is refused, with the reason", arguments: RabbitMQRelease.available(.v3_10, .v4_3))
    func refused(release: RabbitMQRelease) async throws {
        let broker = try await TestBroker.rabbitMQ(release)
        let values = MessageValues(uri: broker.uri, count: 10)
        try values.declare("here", type: "classic")
        try values.declare("there", type: "classic")
        try values.fill("here")
        let terminal = try await terminal(broker)
        try await terminal.move("here", to: "there")
        try await terminal.wait(forText: "the broker has no shovel plugin (rabbitmq_shovel); over AMQP:")
        try await terminal.wait(forText: "127.0.0.1:1 cannot be reached")
        #expect(try Clients.look(at: "here", at: broker.uri).ready == 10)
    }

    private func terminal(_ broker: TestBroker) async throws -> TmuxSession {
        let url = try #require(broker.managementURL)
        let terminal = try await TmuxSession(
            [Repository.warren, "--connect", url, "--amqp", "amqp://127.0.0.1:1"], columns: 160)
        try await terminal.wait(forText: " live")
        return terminal
    }
}

@Suite("moving messages over TLS and through proxies", .integration, .ownThread)
struct EncryptedMoveTests {
    @Test(
        "a RabbitMQ that wants a client's certificate of a private authority takes the console's, also behind proxies",
        arguments: RabbitMQRelease.available(.v4_3))
    func moves(release: RabbitMQRelease) async throws {
        let folder = try TemporaryFolder()
        let certificates = Repository.root.appending(path: "Tests/Client/AMQPClientTests/Certificates").path
        let port = try FreePort.next()
        try """
        [{rabbit, [{ssl_listeners, [{"127.0.0.1", \(port)}]},
                   {ssl_handshake_timeout, 60000}, % A busy machine needs more than the default 5 s.
                   {ssl_options, [{cacertfile, "\(certificates)/authority.pem"}, {certfile, "\(certificates)/server.pem"},
                                  {keyfile, "\(certificates)/server.key"},
                                  {verify, verify_peer}, {fail_if_no_peer_cert, true}]}]}].
        """.write(toFile: folder.path + "/advanced.config", atomically: true, encoding: .utf8)
        let broker = try await TestBroker.rabbitMQ(release, data: folder.path)
        for queue in ["here", "there"] { try Clients.declare(queue, durable: true, at: broker.uri) }
        try Clients.publish(1_000, to: "here", at: broker.uri)
        let files = ["cacertfile=authority.pem", "certfile=client.pem", "keyfile=client.key"]
            .map { $0.replacing("=", with: "=\(certificates)/") }.joined(separator: "&")
        let encrypted = "amqps://localhost:\(port)?\(files)"
        let terminal = try await TmuxSession(
            [Repository.warren, "--connect", try #require(broker.managementURL), "--amqp", encrypted], columns: 160)
        try await terminal.wait(forText: " live")
        try await terminal.move("here", to: "there")
        try await terminal.wait(forText: "1,000 messages moved")
        #expect(try Clients.look(at: "there", at: broker.uri).ready == 1_000)
        try terminal.press("q")
        try await movesThroughProxies(broker, amqps: (encrypted, port))
    }

    /// tinyproxy carries HTTP and amqps to the named address; microsocks carries HTTP and AMQP to the reported listener.
    private func movesThroughProxies(_ broker: TestBroker, amqps: (uri: String, port: Int)) async throws {
        let folder = try TemporaryFolder()
        let http = try FreePort.next()
        let socks = try FreePort.next()
        let api = try FreePort.next()
        try FileManager.default.createDirectory(atPath: folder.path + "/warren", withIntermediateDirectories: true)
        let config = """
            contexts:
              http: {url: "http://127.0.0.1:\(api)", proxy: "http://ops:s3cret@127.0.0.1:\(http)", amqp: "\(amqps.uri)"}
              socks: {url: "http://127.0.0.1:\(api)", proxy: "socks5h://127.0.0.1:\(socks)"}
            """
        try config.write(toFile: folder.path + "/warren/config.yaml", atomically: true, encoding: .utf8)
        try FileManager.default.setAttributes(
            [.posixPermissions: 0o600], ofItemAtPath: folder.path + "/warren/config.yaml")
        try "Port \(http)\nListen 127.0.0.1\nBasicAuth ops s3cret\nConnectPort \(api)\nConnectPort \(amqps.port)\n"
            .write(toFile: folder.path + "/tinyproxy.conf", atomically: true, encoding: .utf8)
        let tinyproxy = try ChildProcess.guarded(["sh", "-c", "exec tinyproxy -d -c \(folder.path)/tinyproxy.conf >&2"])
        let microsocks = try ChildProcess.guarded(["microsocks", "-i", "127.0.0.1", "-p", "\(socks)"])
        let tap = try ChildProcess.guarded([
            Repository.python, Repository.script("tap.py"), "\(api)", "\(broker.httpPorts[0])",
        ])
        let rounds = [
            ("http", tinyproxy, "there", "here", "CONNECT localhost:\(amqps.port)"),
            ("socks", microsocks, "here", "there", "connected to 127.0.0.1:\(broker.amqpPort)"),
        ]
        for (context, proxy, from, to, tunnel) in rounds {
            let terminal = try await TmuxSession(
                [Repository.warren, "--context", context], columns: 160, environment: ["XDG_CONFIG_HOME": folder.path])
            try await terminal.wait(forText: " live")
            // Behind a proxy, 127.0.0.1 may be any machine, so the context opens locked.
            try terminal.type(":unlock \(context)")
            try terminal.press("Enter")
            try await terminal.wait(forText: "is unlocked")
            try terminal.press("2")
            try await terminal.wait(for: "the messages in \(from)") { screen in
                screen.contains { $0.dropFirst(2).hasPrefix("\(from) ") && $0.contains(" 1000 ") }
            }
            try await terminal.move(from, to: to)
            try await terminal.wait(forText: "1,000 messages moved")
            #expect(try Clients.look(at: to, at: broker.uri).ready == 1_000)
            #expect(proxy.errorText.contains("127.0.0.1:\(api)") && proxy.errorText.contains(tunnel))
        }
        #expect(tap.errorText.contains("content-encoding: gzip"))

        // 0.0.0.0 reaches this machine, but is no loopback address: the variables apply.
        let variables = ["http_proxy": "http://ops:s3cret@127.0.0.1:\(http)", "no_proxy": "example"]
        let snapshot = ["snapshot", "--insecure", "--connect"]
        let perf = ["perf", "--insecure", "--unlock", "0.0.0.0", "--uri"]
        let commands = [
            (snapshot + ["http://0.0.0.0:\(api)"], "there"),
            (snapshot + ["http://0.0.0.0:\(broker.httpPorts[0])"], "of http_proxy did not open a tunnel to port"),
            (perf + ["amqp://0.0.0.0:\(broker.amqpPort)"], "of http_proxy forbids a tunnel to port"),
        ]
        for (command, words) in commands {
            let outcome = try Command.run([Repository.warren] + command, environment: variables)
            #expect(
                (outcome.output + outcome.errors).contains(words) && !outcome.errors.contains("s3cret"), "\(outcome)")
        }
        withExtendedLifetime((tinyproxy, tap, folder)) {}
    }
}

extension TmuxSession {
    /// Moves all messages of a queue to another one by keystroke.
    func move(_ from: String, to: String) async throws {
        try press("2")
        try press("/")
        try type(from)
        try press("Enter")
        try await wait(for: "\(from) selected") { screen in
            screen.contains { $0.hasPrefix("│>\(from) ") }
        }
        try press("M")
        try await wait(forText: "Move messages of \(from)")
        try await fill("to", with: to)
        try await confirm("Start")
    }
}
