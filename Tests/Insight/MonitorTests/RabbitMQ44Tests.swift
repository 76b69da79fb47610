import Testing
import WarrenAudit
import WarrenDiagnosis
import WarrenManagementClient
import WarrenManagementModel
import WarrenMonitor
import WarrenReports

@Suite("the recorded answers of a development build of RabbitMQ 4.4")
struct RabbitMQ44Tests {
    /// The time 0 of `scheduled`, in seconds since 1970.
    private static let began = 1_799_091_983.698
    private static let healthyWithSchedules = [
        "reminders", "reminders.only", "reminders.unattended", "followups", "campaign", "backlog", "ttl.long",
    ]

    private func replay(_ name: String, until end: Double) async throws -> Replay {
        let answers = try RecordedAnswers("rabbitmq-4.4/" + name, "rabbitmq-4.4/panels")
        let wallClock = name == "scheduled" ? Self.began : 2e9
        return try await Replay(wallClock: wallClock, isCheck: false) {
            answers.answer(to: $0, at: $1)
        }.run(until: end)
    }

    /// The kinds of the alarms of each queue, including those that follow from another one.
    private func kinds(in replay: Replay) -> [String: Set<Problem.Kind>] {
        let problems = replay.check().verdict.alarms.flatMap(\.problems).filter { $0.severity > .info }
        return Dictionary(problems.map { ($0.subject.name, [$0.kind]) }) { $0.union($1) }
    }

    private func everAccused(in replay: Replay) -> Set<String> { Set(replay.raised.keys.map(\.subject.name)) }

    @Test("a healthy broker is healthy")
    func healthy() async throws {
        let replay = try await replay("healthy", until: 44)
        #expect(replay.raised.isEmpty && replay.check().health == .healthy)
    }

    @Test("the release 4.4.2 is healthy, and gets a grade from the audit")
    func release() async throws {
        let answers = try RecordedAnswers("rabbitmq-4.4/panels-4.4.2")
        let replay = try await Replay(wallClock: 2e9) { answers.answer(to: $0, at: $1) }.run(until: 8)
        #expect(replay.state.capabilities?.version == "4.4.2" && replay.raised.isEmpty)
        let report = AuditReport(try await BrokerSnapshot.read(replay.endpoint))
        #expect(report.grade != nil && report.grades.count == 5)
    }

    @Test("a queue whose samples the broker refuses gets no A")
    func refusedSamples() async throws {
        let answers = try RecordedAnswers("rabbitmq-4.4/scheduled", "rabbitmq-4.4/panels")
        let replay = try Replay { path, _ in
            path.hasPrefix("queues") && path.contains("lengths_age") ? .refused : answers.answer(to: path, at: 385)
        }
        defer { withExtendedLifetime(replay) {} }
        let report = AuditReport(try await BrokerSnapshot.read(replay.endpoint))
        #expect(report.grade == nil && !report.grades.values.contains(.a))
        #expect(report.remarks.contains { $0.hasPrefix("Lost messages were not counted") })
    }

    @Test("scheduled messages are neither waiting nor lost, and hide no trouble")
    func scheduled() async throws {
        let replay = try await replay("scheduled", until: 385)
        #expect(everAccused(in: replay).intersection(Self.healthyWithSchedules) == [])
        #expect(
            kinds(in: replay) == [
                "rejects": [.deadLettersLost], "rejects.control": [.deadLettersLost], "stuck": [.stuckConsumer],
                "stuck.control": [.stuckConsumer], "ttl.short": [.messagesExpire], "ttl.tomorrow": [.messagesExpire],
                "expires": [.queueExpires], "full.refuses": [.queueFull], "full.drops": [.queueFull],
            ])
        let ages = replay.state.problems.ages ?? [:]
        #expect(Set(ages.keys.map(\.name)) == ["backlog", "stuck", "stuck.control"])
        #expect(ages[QueueID(vhost: "shop", name: "backlog")]?.seconds ?? 0 < 60, "100 messages at 2/s")
        let losers = replay.check().verdict.balance?.rows.map(\.place.name) ?? []
        #expect(Set(losers) == ["rejects", "rejects.control", "ttl.short", "full.refuses", "full.drops"])
    }

    @Test("with only the metrics, what depends on the due times is named as not checked")
    func scheduledWithoutStatistics() async throws {
        let answers = try RecordedAnswers("rabbitmq-4.4/scheduled-metrics", "rabbitmq-4.4/panels")
        let replay = try await Replay(wallClock: 2e9, isCheck: false, hasMetrics: true) { path, _ in
            answers.answer(to: path, at: 200)
        }.run(until: 15)
        #expect(everAccused(in: replay).intersection(Self.healthyWithSchedules) == [])
        let undated = ["expires", "ttl.long", "ttl.short", "ttl.tomorrow"].map { QueueID(vhost: "shop", name: $0) }
        #expect(replay.check().verdict.notChecked.contains(.dueTimesUnknown(undated)))
    }

    @Test("STOMP clients are not counted, and their troubles are found or named as not checked")
    func stomp() async throws {
        let replay = try await replay("stomp", until: 245)
        let found = kinds(in: replay)
        #expect(everAccused(in: replay) == ["tickets", "tickets.classic", "unread", "capped", "capped.classic"])
        for name in ["tickets", "tickets.classic"] { #expect(found[name]?.contains(.stuckConsumer) == true) }
        #expect(found["capped"]?.contains(.queueFull) == true && found["unread"] == [.noConsumer])

        let log = replay.state.problems
        #expect(log.uncountedProtocols == ["STOMP"])
        for name in ["chat", "rejects", "poison"] {
            let traffic = log.uncounted[QueueID(vhost: "stomp", name: name)]
            #expect(traffic?.incoming == .unknown && traffic?.outgoing == .unknown, "\(name)")
        }
        #expect(
            replay.check().verdict.notChecked.contains { if case .deliveriesNotCounted = $0 { true } else { false } })
    }

    @Test("a consumer that went with its node is not taken for one of another protocol")
    func standby() async throws {
        let replay = try await replay("standby", until: 70)
        #expect(replay.alarms.contains { $0.contains("node-down rabbit3") }, "\(replay.alarms)")
        #expect(replay.state.problems.uncounted.isEmpty)
    }

    @Test("the checklist reads the deprecated features, and a refusal of them is no yes", arguments: [false, true])
    func checklist(isRefused: Bool) async throws {
        let answers = try RecordedAnswers("rabbitmq-4.4/panels")
        let replay = try Replay { isRefused && $0.hasPrefix("deprecated") ? .refused : answers.answer(to: $0, at: $1) }
        defer { withExtendedLifetime(replay) {} }
        let list = try UpgradeChecklist(try await UpgradeSnapshot.read(replay.endpoint), goal: Version(4, 4))
        #expect(replay.requests.contains("deprecated-features/used"))
        #expect(list.verdict == (isRefused ? "unknown: the check is incomplete" : "no blocker found"))
    }
}
