import Testing
import WarrenDiagnosis
import WarrenManagementClient
import WarrenManagementModel
import WarrenReports

/// Each test changes some of a RabbitMQ's recorded answers. `test_verdict.py` does the same to a real one.
@Suite("a broker is healthy only if its alarms and its queues were seen")
struct VerdictTests {
    private typealias Answer = RecordedAnswers.Answer
    /// It has one healthy application.
    private static let vhost = "campaigns-prod"

    private func replay(user: String? = nil, _ change: @escaping @Sendable (String, Answer) -> Answer) async throws
        -> Replay
    {
        let broker = try RecordedRabbitMQ.shared.get()
        return try await Replay(wallClock: broker.began) {
            change($0, broker.answers.answer(to: $0, at: $1, user: user))
        }
        .run(until: RecordedRabbitMQ.checkEnd)
    }

    private func expectUnknown(_ check: Check, saying words: String, isAboutRights: Bool) throws {
        #expect(check.obstacle?.isAboutRights == isAboutRights)
        #expect(check.lines[0].hasPrefix("unknown") && check.lines[0].contains(words))
        let nagios = NagiosReport(check, failingFrom: .warning)
        #expect(nagios.state == .unknown && nagios.lines[0].contains(words))
        let metrics = PrometheusReport(check, broker: "mq").lines
        #expect(metrics.contains(#"warren_verdict{broker="mq",vhost="\#(Self.vhost)",verdict="unknown"} 1"#))
        #expect(metrics.contains(#"warren_check_success{broker="mq",vhost="\#(Self.vhost)"} 0"#))
    }

    @Test("a tenant's healthy vhost is healthy, but a check of the whole broker is incomplete")
    func tenant() async throws {
        let replay = try await replay(user: "tenant") { $1 }
        #expect(replay.check(vhost: Self.vhost).health == .healthy)
        #expect(replay.check().health == .problems && replay.check().obstacle?.message.contains("--vhost") == true)
    }

    @Test("without the health check, a tenant does not know the alarms")
    func tenantWithoutAlarms() async throws {
        let replay = try await replay(user: "tenant") { $0 == "health/checks/alarms" ? .missing : $1 }
        try expectUnknown(replay.check(vhost: Self.vhost), saying: "could not check alarms", isAboutRights: false)
    }

    @Test("without statistics the health is unknown")
    func statisticsOff() async throws {
        let replay = try await replay { $0 == "overview" ? $1.editingObjects { $0["rates_mode"] = "none" } : $1 }
        try expectUnknown(replay.check(vhost: Self.vhost), saying: "management.rates_mode", isAboutRights: false)
    }

    @Test("vhosts without a permission are unknown, and counted")
    func closedVhosts() async throws {
        let replay = try await replay { $0.contains("name=%5E%24") ? $1.editingObjects { $0["vhost"] = "/" } : $1 }
        try expectUnknown(replay.check(vhost: Self.vhost), saying: "give the user a permission", isAboutRights: true)
        #expect(replay.check().obstacle?.message.contains(/could not check \d+ vhosts/) == true)
        #expect(replay.check(vhost: "/").health == .healthy)
    }

    @Test("a vhost that is stopped on a running node is one critical problem, with its queues as effects")
    func stoppedVhost() async throws {
        let name = JSONValue.string(Self.vhost)
        let replay = try await replay { path, answer in
            guard ["vhosts", "queues"].contains(path.withoutQuery) else { return answer }
            return answer.editingObjects {
                if $0["name"] == name { $0["cluster_state"] = .object(["a1@localhost": "stopped"]) }
                if $0["vhost"] == name { $0["state"] = "stopped" }
            }
        }
        let alarms = replay.check(vhost: Self.vhost).verdict.alarms
        #expect(alarms.map { $0.problems.map(\.kind) } == [[.vhostDown, .queueDown]])
        #expect(alarms.first?.severity == .critical && alarms.first?.problem.summary.contains("a1@localhost") == true)
        #expect(alarms.flatMap(\.remedies).contains { $0.text.contains("rabbitmqctl restart_vhost") })
    }

    @Test("a RabbitMQ with another product name and version is still a RabbitMQ")
    func renamedProduct() async throws {
        let answers = try RecordedRabbitMQ.shared.get().answers
        let replay = try Replay { path, time in
            answers.answer(to: path, at: time).editingObjects {
                $0["product_name"] = "Tanzu RabbitMQ"
                $0["product_version"] = "1.5.0"
            }
        }
        defer { withExtendedLifetime(replay) {} }
        let broker = try await replay.endpoint.capabilities()
        #expect(broker.productTitle == "RabbitMQ 4.3.6" && broker.hasPolicies && broker.has(.forwarders))
    }
}
