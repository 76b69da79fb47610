import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenAudit
import WarrenChanges
import WarrenEngine
import WarrenManagementModel
import WarrenTestSupport

@Suite("the changes that close a path")
struct FixTests {
    private func withPlot(_ body: (TestVhost) async throws -> Void) async throws {
        let broker = try await RunningBroker.start()
        let port = try AMQPURI("amqp://\(try #require(broker.amqpAddress))").port
        let plot = try await TestVhost("shop", at: broker.endpoint, amqpPort: port)
        do { try await body(plot) } catch { Issue.record(error) }
        await plot.close()
        try await broker.stop()
    }

    private func changes(of rule: Rule, in plot: TestVhost) async throws -> [FixStep] {
        try #require(AuditReport(try await BrokerSnapshot.read(plot.endpoint)).findings.first { $0.rule == rule })
            .changes
    }

    @Test("after the fix, expired messages arrive in a dead-letter queue, and the old policy's settings still apply")
    func keepsExpired() async throws {
        try await withPlot { plot in
            try await plot.declare("q")
            // The pattern matches the new queue too.
            try await plot.endpoint.setPolicy(
                PolicyInfo(vhost: "shop", name: "p", pattern: "^q", definition: ["message-ttl": 1]))
            for change in try await changes(of: .messageExpiry, in: plot) { try await change.send(to: plot.endpoint) }
            #expect(AuditReport(try await BrokerSnapshot.read(plot.endpoint)).findings == [])
            try await plot.publish()
            try await eventually("three dead letters") {
                try await plot.endpoint.queue(vhost: "shop", name: "q.dead-letters").messages == 3 ? true : nil
            }
        }
    }

    @Test("the policy of a fix applies to one queue, whatever signs its name has")
    func isForOneQueue() async throws {
        try await withPlot { plot in
            try await plot.declare("a.(b|é)*", QueueSettings(arguments: ["x-max-length": 5]))
            for other in ["axb", "a.b", "a.(b|é)*2"] { try await plot.declare(other) }
            for change in try await changes(of: .dropHead, in: plot) { try await change.send(to: plot.endpoint) }
            let changed = try await plot.endpoint.reader.queues(in: "shop").filter { $0.policy != nil }
            #expect(changed.map(\.name) == ["a.(b|é)*"])
        }
    }

    @Test("no key makes a full queue refuse what it dead-letters, or declares a queue that a client will declare")
    func doesNoHarm() async throws {
        try await withPlot { plot in
            try await plot.deadLettering("q", to: "", ["x-dead-letter-routing-key": "work"])
            #expect(try await changes(of: .deadLetterUnroutable, in: plot) == [])
            try await plot.quorum(
                "work", ["x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead", "x-max-length": 5])
            try await plot.quorum("dead", ["x-max-length": 5])
            #expect(try await changes(of: .deadLetterAtMostOnce, in: plot) == [])
            #expect(try await changes(of: .dropHead, in: plot) == [])
        }
    }

    @Test("every fix that is offered is accepted, also beside names that the broker keeps for itself or finds too long")
    func isAccepted() async throws {
        try await withPlot { plot in
            let expiring = QueueSettings(arguments: ["x-message-ttl": 1_000])
            for name in ["plain", "taken", String(repeating: "n", count: 250)] {
                try await plot.declare(name, expiring)
            }
            try await plot.channel().call(QueueDeclare(queue: "taken.dead-letters", exclusive: true))
            try await plot.deadLettering("reserved", to: "amq.dead")
            try await plot.exchange("unbound")
            try await plot.exchange("unbound.unrouted", to: "caught")
            let changes = AuditReport(try await BrokerSnapshot.read(plot.endpoint)).findings.flatMap(\.changes)
            for change in changes { try await change.send(to: plot.endpoint) }
            #expect(try await plot.endpoint.queue(vhost: "shop", name: "plain").policy == "audit.queue.plain")
        }
    }

    @Test("a fix is refused if a policy has changed since the audit")
    func isCurrent() async throws {
        try await withPlot { plot in
            try await plot.declare("q")
            try await plot.policy(["max-length": 5])
            let change = try #require(try await changes(of: .dropHead, in: plot).last)
            try await plot.policy(["max-length": 5000])
            await #expect(throws: EndpointError.self) { try await change.checkCurrent(at: plot.endpoint) }
        }
    }

    @Test("a queue's persistent bytes follow deliveries, returns and purges")
    func persistentBytes() async throws {
        try await withPlot { plot in
            func bytes() async throws -> [Int?] {
                let queue = try await plot.endpoint.queue(vhost: "shop", name: "q")
                return [queue.messageBytes, queue.messageBytesPersistent]
            }
            try await plot.declare("q")
            try await plot.publish()
            try await plot.publish(isPersistent: false)
            #expect(try await bytes() == [30, 15])
            try await plot.consume(acks: true, prefetch: 2)
            try await eventually("two deliveries") {
                try await plot.endpoint.queue(vhost: "shop", name: "q").messagesUnacknowledged == 2 ? true : nil
            }
            #expect(try await bytes() == [30, 15])
            _ = try await plot.endpoint.purgeQueue(vhost: "shop", name: "q")
            #expect(try await bytes() == [10, 10])
            await plot.close()
            try await eventually("their return") {
                try await plot.endpoint.queue(vhost: "shop", name: "q").messagesReady == 2 ? true : nil
            }
            #expect(try await bytes() == [10, 10])
        }
    }
}
