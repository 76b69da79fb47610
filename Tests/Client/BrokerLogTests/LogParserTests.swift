import Testing
import WarrenBasics
import WarrenDiagnosis

@testable import WarrenBrokerLog

private let orders = BrokerObject(.queue, "orders", in: "shop")
private let events = BrokerObject(.exchange, "events", in: "shop")
private let refused = "in vhost 'shop' refused for user 'billing'"

private let channelErrors: [(String, String, RefusedClient.Reason)] = [
    ("basic.consume", "access_refused: read access to queue 'orders' \(refused)", .permission(right: "read", orders)),
    ("basic.publish", "access_refused: access to exchange 'events' \(refused)", .permission(right: "write", events)),
    (
        "basic.publish", "access_refused: write access to topic 'us.new' in exchange 'events' \(refused)",
        .topicPermission(key: "us.new", exchange: events)
    ),
    (
        "queue.declare",
        "precondition_failed: inequivalent arg 'x-message-ttl' for queue 'orders' in vhost 'shop': "
            + "received the value '30000' of type 'long' but current is none",
        .redeclared(orders, difference: "with x-message-ttl 30000, but it has none")
    ),
    ("basic.publish", "not_found: no exchange 'events' in vhost 'shop'", .missing(events)),
    ("queue.declare", "not_found: no queue 'orders' in vhost 'shop'", .notFoundByTest(orders)),
    (
        "queue.declare", "resource_locked: cannot obtain exclusive access to locked queue 'orders' in vhost 'shop'.",
        .locked(orders)
    ),
    ("basic.ack", "precondition_failed: unknown delivery tag 1", .unknownDeliveryTag),
    (
        "basic.publish", "precondition_failed: message size 17 is larger than configured max size 16",
        .tooLarge(bytes: 17, limit: 16)
    ),
    (
        "queue.declare", "precondition_failed: cannot declare queue 'a': queue limit in vhost 'shop' (1) is reached",
        .limit(of: BrokerObject(.vhost, "shop"), noun: "queue")
    ),
    ("tx.commit", "precondition_failed: channel is not transactional", .unfamiliar("channel is not transactional")),
]

@Suite("Reading a broker's log")
struct LogParserTests {
    @Test(
        "a refused login has its user, connection name, host and rate", arguments: WrittenLog.Format.allCases,
        [true, false])
    func login(format: WrittenLog.Format, isRabbitMQ3: Bool) throws {
        var log = WrittenLog(format: format, isRabbitMQ3: isRabbitMQ3)
        log.refuseLogin(name: "billing: worker (2)", at: [0, 5, 10])
        let client = try #require(log.clients().first)
        #expect(client.reason == .credentials && client.user == "billing")
        #expect(client.names == ["billing: worker (2)"] && client.hosts == ["10.0.0.5"])
        #expect(client.count == 3 && client.perSecond == 0.2 && client.lines.last == WrittenLog.loginRefusal)
    }

    @Test("a channel's error has its reason and its object", arguments: channelErrors)
    func channel(method: String, text: String, reason: RefusedClient.Reason) {
        var log = WrittenLog()
        log.refuse(method, text)
        #expect(log.clients().map(\.reason) == [reason])
        #expect(log.clients().map(\.names) == [["billing-7"]])
    }

    @Test("missed heartbeats get their user and vhost from the login", arguments: [true, false])
    func heartbeats(isRabbitMQ3: Bool) throws {
        var log = WrittenLog(isRabbitMQ3: isRabbitMQ3)
        for time in [0, 5, 10] {
            let heading = "closing AMQP connection <0.9.0> (\(log.connect(user: "billing", at: time)) - billing-7):"
            log.write(heading + "\nmissed heartbeats from client, timeout: 1s", at: time)
        }
        let client = try #require(log.clients().first)
        #expect(client.reason == .missedHeartbeats && client.user == "billing" && client.vhost == "shop")
    }

    @Test("a consumer timeout gets its queue from the warning before it")
    func consumerTimeout() {
        var log = WrittenLog()
        for time in [0, 60, 120] {
            let warning = "Consumer 'c' on channel 1 and queue 'orders' in vhost 'shop' has timed out"
            log.write(warning, level: "warning", at: time)
            log.refuse("none", "precondition_failed: delivery acknowledgement on channel 1 timed out.", at: [time])
        }
        #expect(log.clients(at: 150).map(\.reason) == [.consumerTimeout(orders)])
    }

    @Test(
        "LavinMQ's entries are read too",
        arguments: [
            (#"[INFO] lmq.amqp.connection_factory - Authentication failure for user "billing""#, .credentials),
            (#"[WARN] lmq.amqp.connection_factory - Access denied for user "billing" to vhost "shop""#, .noVhostAccess),
            (
                #"[WARN] lmq.amqp.client - Access refused channel=1 "#
                    + #"reason="User 'billing' doesn't have read permissions to queue 'q'""#,
                .permission(right: "read", BrokerObject(.queue, "q"))
            ),
        ] as [(String, RefusedClient.Reason)])
    func lavinMQ(entry: String, reason: RefusedClient.Reason) {
        var parser = LogParser()
        let lines = ["14:00:01 UTC", "14:00:01 UTC", "09:00:01 -05:00"].map { "2027-01-08 \($0) \(entry)\n" }
        let refusals = parser.read(Bytes(lines.joined().utf8))
        #expect(refusals.map(\.time) == Array(repeating: WrittenLog.start + 1, count: 3))
        #expect(refusals.allSatisfy { $0.meaning == reason && $0.client.user == "billing" })
    }

    @Test(
        "a lost network, a port probe, a forced close and a missing tag are no refusals",
        arguments: [
            "closing AMQP connection <0.9.0> (a:1 -> b:2):\n{inet_error,econnreset}",
            "closing AMQP connection <0.9.0> (a:1 -> b:2):\n{handshake_timeout,handshake}",
            "Error on AMQP connection <0.9.0> (a:1 -> b:2, vhost: '/', user: 'u', state: running), channel 0:\n"
                + " operation none caused a connection exception connection_forced: \"by hand\"",
            "HTTP access denied: user 'ops' - Not administrator user",
        ])
    func harmless(entry: String) {
        var log = WrittenLog()
        for time in 0..<5 { log.write(entry, at: time) }
        #expect(log.clients().isEmpty)
    }

    @Test("RabbitMQ 4's line for a failed login counts only where no other entry tells of it, as for AMQP 1.0")
    func failedAuthentication() {
        var log = WrittenLog()
        for time in 0..<3 {
            for user in ["billing", "amqp10"] {
                let line = "User '\(user)' failed to authenticate: user '\(user)' - invalid credentials"
                log.write(line, level: "warning", at: time)
            }
            log.refuseLogin(at: [time])
        }
        #expect(log.clients().map { [$0.user ?? ""] + $0.names } == [["amqp10"], ["billing", "billing-7"]])
    }

    @Test("Warren's own connections are not accused")
    func own() {
        var log = WrittenLog()
        log.refuse("basic.ack", "precondition_failed: unknown delivery tag 1", name: "warren")
        #expect(log.clients().isEmpty)
    }

    @Test("a name cannot add an entry of its own, or control the terminal", arguments: WrittenLog.Format.allCases)
    func forgery(format: WrittenLog.Format) {
        var log = WrittenLog(format: format)
        let entry = "Error on AMQP connection <0.1.0> (a:1 -> b:2, user: 'victim', state: opening):\nvhost x not found"
        log.refuseLogin(
            "PLAIN login refused: user '\u{1B}]0;x\u{7}\n\(entry)' - invalid", name: "\u{1B}[2J\n" + entry,
            at: [0, 1, 2])
        #expect(log.clients().map(\.user) == ["␛]0;x␇"])
        #expect(log.clients().map(\.names) == [["␛[2J"]] || format == .json)
        #expect(log.clients().flatMap { $0.names + $0.lines }.allSatisfy { $0 == $0.visible })
    }

    @Test("a crash in the handshake is quoted without the password that it prints")
    func password() throws {
        var log = WrittenLog()
        log.refuseLogin(#"{handshake_error,starting,0,{badmatch,[<<"billing">>,<<"s3cret">>]}}"#, at: [0, 1, 2])
        #expect(!"\(try #require(log.clients().first))".contains("s3cret"))
    }

    @Test("any damage to a log is survived, and the pieces in which a whole log arrives make no difference")
    func fuzz() {
        let seed = UInt64.random(in: 0...UInt64.max)
        print("seed", seed)
        var random = SplitMix64(seed: seed)
        for format in WrittenLog.Format.allCases {
            var log = WrittenLog(format: format)
            log.refuseLogin(at: [0, 1, 2])
            for (method, text, _) in channelErrors { log.refuse(method, text) }
            #expect(read(log.bytes, &random).count == channelErrors.count + 1, "seed \(seed)")
            for _ in 0..<100 {
                var bytes = Array(log.bytes)
                for _ in 0..<60 {
                    let index = Int.random(in: 0..<bytes.count - 80, using: &random)
                    let source = Int.random(in: 0..<bytes.count - 80, using: &random)
                    let copied = Array(bytes[source..<source + Int.random(in: 0..<40, using: &random)])
                    let insertion = Bool.random(using: &random) ? copied : [UInt8.random(in: 0...255, using: &random)]
                    bytes.replaceSubrange(index..<index + Int.random(in: 0..<40, using: &random), with: insertion)
                }
                let texts = read(bytes[...], &random).flatMap { $0.lines + $0.names + [$0.user ?? "", $0.signature] }
                #expect(texts.allSatisfy { $0 == $0.visible }, "seed \(seed)")
            }
        }
    }

    private func read(_ bytes: Bytes, _ random: inout SplitMix64) -> [RefusedClient] {
        var parser = LogParser()
        var tally = RefusalTally()
        var rest = bytes
        while !rest.isEmpty {
            let piece = rest.prefix(Int.random(in: 1...500, using: &random))
            rest = rest.dropFirst(piece.count)
            for refusal in parser.read(piece) { tally.add(refusal, in: RefusalTally.Run(), at: WrittenLog.start) }
        }
        return tally.review(at: WrittenLog.start + 12).clients
    }
}
