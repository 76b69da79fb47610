import Testing
import WarrenAudit
import WarrenCluster
import WarrenDiagnosis
import WarrenManagementClient
import WarrenManagementModel
import WarrenMonitor
import WarrenReports
import WarrenTopology

@Suite("the recorded answers of LavinMQ 2.9.1")
struct LavinMQTests {
    private func replay(_ name: String, until end: Double = 19) async throws -> Replay {
        try await Replay(RecordedAnswers("lavinmq/" + name, "lavinmq/healthy")).run(until: end)
    }

    private func withEndpoint(_ name: String, _ body: (RemoteEndpoint) async throws -> Void) async throws {
        let replay = try Replay(RecordedAnswers("lavinmq/" + name, "lavinmq/healthy"))
        defer { withExtendedLifetime(replay) {} }
        #expect(try await replay.endpoint.capabilities().productTitle == "LavinMQ 2.9.1")
        try await body(replay.endpoint)
    }

    @Test("a healthy broker is healthy, and what it never reports is not checked")
    func healthy() async throws {
        let check = try await replay("healthy").check()
        #expect(check.health == .healthy && check.verdict.notChecked == [.lostFollowers])
    }

    @Test("a low disk is a critical alarm, also for a monitoring user", arguments: ["low-disk", "monitoring-user"])
    func lowDisk(name: String) async throws {
        let replay = try await replay(name)
        #expect(replay.alarms == ["critical alarm mq-0"])
        #expect(replay.check().lines[0].contains("disk alarm: all publishers are refused"))
    }

    @Test("each troubled application is found, including unroutable messages, and no healthy one gets an alarm")
    func situations() async throws {
        let replay = try await replay("situations", until: 194)
        let kinds = replay.check().verdict.alarms.map(\.problem.kind)
        #expect(Set(kinds) == [.slowConsumers, .redeliveryLoop, .deadLettersArriving, .unroutable])
        #expect(replay.alarms.contains("warning unroutable orders.events"))
        #expect(Set(replay.raised.keys.map(\.subject.vhost)).isDisjoint(with: ["campaigns-prod", "payments-prod"]))
    }

    @Test("a paused queue is to be resumed, and the queue of a delayed exchange is no problem")
    func paused() async throws {
        let replay = try await replay("paused-full-delayed", until: 200)
        let line = try #require(replay.check().verdict.alarms.first { $0.problem.subject.name == "pz" })
        #expect(line.problem.summary.hasPrefix("paused") && line.remedies.allSatisfy { $0.text.hasPrefix("Resume") })
        #expect(!replay.raised.keys.contains { $0.subject.name == "amq.delayed-later" })
    }

    @Test("lost followers and both failovers are reported, and end when the nodes are back")
    func failover() async throws {
        let replay = try await replay("failover", until: 14)
        let expected: [(Double, [String])] = [
            (14, []), (26, ["warning followers-lost mq-1"]), (39, []),
            (70, ["critical node-down mq-1", "warning followers-lost mq-3"]), (105, []),
            (156, ["critical node-down mq-3", "critical followers-lost mq-1"]),
        ]
        for (time, alarms) in expected {
            await replay.run(until: time)
            #expect(replay.alarms == alarms, "at \(time) s")
        }
        #expect(replay.state.clusterLog.incidents.map(\.cause.node) == ["mq-1", "mq-3"])
    }

    @Test("a full queue drops if its policy says so, or if it has reject-publish-dlx", arguments: ["cap", "cap2"])
    func overflow(name: String) async throws {
        try await withEndpoint("panels") { endpoint in
            let behaviour = try await QueueBehaviour(
                endpoint.queue(vhost: "/", name: name), on: endpoint.capabilities())
            #expect(behaviour.capacity?.dropsHead == true)
        }
    }

    @Test("the audit finds the queues that drop, and no fault with a delayed or an alternate exchange")
    func audit() async throws {
        try await withEndpoint("audit") { endpoint in
            let findings = AuditReport(try await BrokerSnapshot.read(endpoint)).findings
            #expect(
                Set(findings.filter { $0.rule == .dropHead }.map(\.subject.id.name)).isSuperset(of: ["cap", "cap2"]))
            let blameless = ["amq.delayed-later", "later", "withae"]
            #expect(findings.filter { blameless.contains($0.subject.id.name) && $0.severity > .note }.map(\.loss) == [])
            let exchanges = try await endpoint.reader.exchanges(in: nil)
            #expect(exchanges.first { $0.name == "withae" }?.alternateExchange == "ae")
        }
    }

    @Test("queues are on the leader, the default exchange has no name, and returned messages may have been dropped")
    func fields() async throws {
        try await withEndpoint("situations") { endpoint in
            let queues = try await endpoint.queues(QueuePageRequest()).items
            #expect(Set(queues.map(\.node)) == ["mq-0"])
            let names = try await endpoint.reader.exchanges(in: nil).map(\.name)
            #expect(names.contains("") && !names.contains("amq.default"))
            let stats = try await endpoint.reader.channels(in: nil).compactMap(\.messageStats)
            #expect(stats.contains { $0.dropUnroutable != nil } && stats.allSatisfy { $0.returnUnroutable == nil })
        }
    }

    @Test("a missing health check does not mean that there is no alarm")
    func missingHealthCheck() async throws {
        try await withEndpoint("refusals") { endpoint in
            _ = await #expect(throws: EndpointError.self) { try await endpoint.alarmedNodes() }
        }
    }
}
