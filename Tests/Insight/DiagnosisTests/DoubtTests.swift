import Testing
import WarrenBasics
import WarrenDiagnosis
import WarrenManagementModel

@Suite("a doubt is not a yes")
struct DoubtTests {
    // MARK: Health checks

    private func watch(nodeState: NodeState = .running, _ edit: (inout HealthChecks) -> Void) throws -> Watch {
        var checks = HealthChecks()
        edit(&checks)
        return try Watch(minutes: 1) {
            $0.nodes = [NodeReport(Scene.node("mq-1"), state: nodeState)]
            $0.readings = [.health(checks)]
        }
    }

    @Test("an alarm that only the health check knows yet is critical")
    func earlyAlarm() throws {
        #expect(try watch { $0.alarms = ["mq-1": ["memory"]] }.alarms == ["critical alarm mq-1"])
    }

    @Test("a node that refuses new clients is critical with the broker's reason, until it accepts them again")
    func connectionLimit() throws {
        var watch = try watch {
            $0.refusals = [ClientRefusal(node: "mq-1", reason: .reported("node connection limit is reached"))]
        }
        #expect(watch.alarms == ["critical node-down mq-1"])
        #expect(watch.summary == "refuses new clients: node connection limit is reached")
        try watch.pass(10) { $0.readings = [.health(HealthChecks())] }
        #expect(watch.verdict.health == .healthy)
    }

    @Test("a drained node is in maintenance, although its ports are closed")
    func drained() throws {
        let watch = try watch(nodeState: .draining) {
            $0.refusals = [ClientRefusal(node: "mq-1", reason: .closedPort(5_672))]
        }
        #expect(watch.alarms == ["warning node-down mq-1"] && watch.summary == "in maintenance: refuses clients")
    }

    @Test("a check waits for health checks that have not been answered")
    func missingAnswer() throws {
        #expect(try watch { $0.isIncomplete = true }.verdict.notChecked.filter(\.isInProgress) == [.healthUnread])
    }

    // MARK: Wait limits

    private func watch(limit: String, _ build: (inout Scene) throws -> Void) throws -> Verdict {
        var watch = Watch(maxWaits: [try #require(MaxWait(pattern: "*", limit: limit))])
        try watch.pass(200, build)
        return watch.verdict
    }

    @Test("a job that hangs while the others pass makes the wait limit unknown, once it may be exceeded")
    func hungJob() throws {
        func hangs(_ scene: inout Scene) {
            scene.consumed("payments", unacked: scene.time < 40 ? 0 : 1, acked: 2 * scene.time)
        }
        let late = try watch(limit: "60s", hangs)
        #expect(late.health == .unknown && late.blindSpots.map(\.subject) == ["the wait limit of payments"])
        #expect(try watch(limit: "170s", hangs).notChecked.allSatisfy { $0.subject != "the wait limit of payments" })
    }

    @Test(
        "the limit of a busy queue that is never empty is not checked, but the broker is healthy",
        arguments: ["varying", "batches", "celery"])
    func neverEmpty(name: String) throws {
        let verdict = try watch(limit: "60s") { scene in
            let time = scene.time
            switch name {
            case "varying": scene.consumed(name, unacked: 9 - time / 25, acked: 20 * time)
            case "batches": scene.consumed(name, unacked: 15 + 5 * (time % 20), acked: time / 20 * 100, prefetch: 100)
            default: scene.consumed(name, unacked: 12, acked: 2 * time, prefetch: 0)
            }
        }
        #expect(verdict.health == .healthy)
        #expect(verdict.notChecked.contains(.waitUnproven([QueueID(vhost: "/", name: name)])))
    }

    @Test("an age that may be higher is limited by the time since the queue was empty")
    func upperBound() throws {
        let ages = try Watch(minutes: 4) {
            $0.consumed("recent", unacked: $0.time < 100 ? 0 : 3, acked: 2 * $0.time)
            $0.queue("old", ready: 5)
        }.diagnosis.log.ages
        #expect((130...150).contains(try #require(ages?[QueueID(vhost: "/", name: "recent")]).upperBound))
        #expect(ages?[QueueID(vhost: "/", name: "old")]?.upperBound == .infinity)
    }

    // MARK: No history

    private func awaitedQueues(after seconds: Int, _ build: (inout Scene) throws -> Void) throws -> [String] {
        var watch = Watch()
        try watch.pass(seconds) {
            $0.overview["disable_stats"] = true
            $0.overview["counter_source"] = 1
            try build(&$0)
        }
        for case .progressUnseen(let ids) in watch.verdict.notChecked.filter(\.isInProgress) { return ids.map(\.name) }
        return []
    }

    @Test("without history, a check waits until the messages of each work queue have made progress")
    func noProgress() throws {
        func build(_ scene: inout Scene) {
            let time = scene.time
            scene.queue("orphan", ready: 300 + 2 * time)
            scene.consumed("stuck", ready: 300 + 2 * time, unacked: 10)
            scene.consumed("long-jobs", ready: 3, unacked: 1, acked: time / 40, prefetch: 1)
            scene.consumed("busy", ready: 50, acked: time)
            scene.queue("busy.dlq", ready: 240)
            scene.queue("log", ["x-queue-type": "stream"], ready: 900)
            scene.queue(
                "later",
                ["x-message-ttl": 3_600_000, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "busy"],
                ready: 20 + time)
        }
        #expect(try awaitedQueues(after: 20, build) == ["long-jobs", "orphan", "stuck"])
        #expect(try awaitedQueues(after: 50, build) == ["orphan", "stuck"])
        #expect(try awaitedQueues(after: 100, build) == [])
    }

    // MARK: Unbinding

    @Test("unbinding one of two queues from a busy topic exchange is one problem, which counts the lost messages")
    func unbinding() throws {
        let watch = try Watch(minutes: 11) { scene in
            let time = scene.time
            let boundTime = min(time, 400)
            let lost = 2 * (time - boundTime)
            scene.consumed("billing", acked: 2 * boundTime)
            scene.consumed("shipping", acked: 8 * time)
            scene.exchange(
                "events", "topic", to: time <= 400 ? ["billing", "shipping"] : ["shipping"], in: 10 * time,
                out: 10 * time - lost)
            scene.channel("shop", ["publish": 10 * time, "drop_unroutable": lost])
            scene.vhostCounts = ["drop_unroutable": lost]
        }
        #expect(watch.raised == ["critical unroutable events"])
        #expect(watch.verdict.notes.isEmpty)
        #expect(watch.summary == "drops 2.0/s from shop as unroutable: about 500 messages since billing was unbound")
    }

    @Test(
        "an unbinding is not blamed for messages that were unroutable before, and neither is a subscriber that leaves")
    func innocentUnbinding() throws {
        for isDeleted in [false, true] {
            let watch = try Watch(minutes: 6) { scene in
                let time = scene.time
                let lost = 2 * (isDeleted ? max(0, time - 200) : time)
                if !isDeleted || time <= 200 { scene.consumed("monitor") }
                scene.exchange(
                    "events", "topic", to: time <= 200 ? ["monitor"] : [], in: 10 * time, out: 10 * time - lost)
                scene.vhostCounts = ["drop_unroutable": lost]
            }
            #expect(watch.raised == ["warning unroutable events"] && watch.summary.contains("this may be intended"))
        }
    }
}
