import Testing
import WarrenBasics
import WarrenDiagnosis
import WarrenManagementModel

struct FalseAlarmTests {
    @Test("bursts with random pauses raise no alarm, but their end does", arguments: 0..<5)
    func bursts(seed: Int) throws {
        var dice = SplitMix64(seed: UInt64(seed))
        var watch = Watch()
        var count = 5_000
        func pass(_ seconds: Int, rate: Int) throws {
            try watch.pass(seconds) {
                count += 10 * rate
                $0.consumed("jobs", acked: count)
                $0.channel("shop", ["publish": count])
            }
        }
        for _ in 0..<6 {
            try pass(.random(in: 80...240, using: &dice), rate: 2)
            try pass(.random(in: 60...240, using: &dice), rate: 0)
        }
        #expect(watch.raised.isEmpty)
        try pass(720, rate: 0)
        #expect(watch.raised == ["warning silent-publisher jobs"])
    }

    @Test(
        "a publisher that stops between two distant readings of a list is named", arguments: [Source.channels, .queues])
    func silenceBetweenReadings(skipped: Source) throws {
        let watch = try Watch(minutes: 6) {
            $0.consumed("orders", acked: 5 * min($0.time, 120))
            $0.channel("checkout", ["publish": 5 * min($0.time, 120)])
            if (120..<160).contains($0.time) { $0.skipped = [skipped] }
        }
        #expect(watch.summary.hasPrefix("its publisher checkout has gone silent"))
    }

    @Test(
        "a job that connects every few seconds is reported only if it publishes single messages", arguments: [1, 300])
    func batchJob(messages: Int) throws {
        let watch = try Watch(minutes: 3) { scene in
            let runs = scene.time / 2
            scene.overview["churn_rates"] = .object(["connection_created": .integer(runs)])
            scene.vhostCounts = ["publish": runs * messages]
            let connection = try ConnectionInfo(fields: ["vhost": "/", "name": .string("job \(runs)"), "user": "app"])
            scene.readings = [.userConnections("app", [connection])]
        }
        #expect(watch.raised == (messages == 1 ? ["warning connection-churn app"] : []))
    }

    @Test("the messages that two stalled links of one session hold are counted once")
    func linksOfOneSession() throws {
        let watch = try Watch(minutes: 3) {
            $0.queue("events", ready: $0.time, unacked: 40, more: ["message_stats": .null])
            for name in ["first", "second"] {
                try $0.link(name, of: "events", credit: 0, delivered: 10, unsettled: 20, linkCount: 2)
            }
        }
        #expect(watch.summary.contains("4 of 4 consumers, which hold 40 messages"))
    }

    @Test(
        "a connection for each message is not taken for a batch job when the broker's count of connections stands still",
        arguments: [0, 60])
    func frozenConnectionCount(frozenAt: Int) throws {
        let watch = try Watch(minutes: 3) { scene in
            let runs = scene.time / 2
            scene.overview["churn_rates"] = .object(["connection_created": .integer(min(scene.time, frozenAt) / 2)])
            scene.vhostCounts = ["publish": runs]
            let connection = try ConnectionInfo(fields: ["vhost": "/", "name": .string("job \(runs)"), "user": "app"])
            scene.readings = [.userConnections("app", [connection])]
        }
        #expect(watch.verdict.alarms.map(\.problem.kind) == [.connectionChurn])
    }

    @Test("a publisher of another queue that pauses at the same time is not named")
    func innocentPublisher() throws {
        let watch = try Watch(minutes: 8) {
            let count = min($0.time, 360)
            $0.consumed("jobs", acked: count)
            $0.channel("bystander", ["publish": 7 * count])
        }
        #expect(watch.verdict.alarms.first?.problem.cause.clients == [])
    }

    @Test("requeued messages are not lost, even if their next deliveries are not counted as redeliveries")
    func requeues() throws {
        let watch = try Watch(minutes: 6) {
            $0.consumed("jobs", acked: 5 * $0.time, rejected: $0.time, unread: -$0.time)
        }
        #expect(watch.raised.isEmpty)
    }

    /// Seen on RabbitMQ 4.3.6: a queue's counters can be up to 10 s ahead of its message counts.
    @Test("a batch that is counted as delivered before it is counted as held is not lost")
    func lateDepth() throws {
        let watch = try Watch(minutes: 6) {
            let step = $0.time % 60 / 10
            let held = [0, 95, 70, 30, 5, 0][step]
            let acked = [0, 25, 55, 85, 100, 100][step]
            $0.consumed(
                "jobs", unacked: held, acked: $0.time / 60 * 100 + acked, rejected: 100 - acked - held, prefetch: 250)
        }
        #expect(watch.raised.isEmpty)
    }

    @Test(
        "a consumer that used to ack at once is not given the time of one that collects batches",
        arguments: [false, true])
    func batchAllowance(collects: Bool) throws {
        let watch = try Watch(minutes: 8) {
            let step = min($0.time, 360) / 10
            let usuallyHeld = collects ? [9, 2, 6, 12][step % 4] : [0, 12, 0, 0][step % 4]
            let held = $0.time < 360 ? usuallyHeld : 10 + ($0.time - 360) / 10
            $0.consumed("jobs", unacked: held, acked: 13 * step, prefetch: 250)
        }
        #expect(watch.raised == (collects ? [] : ["warning stuck-consumer jobs"]))
    }

    @Test("a high prefetch is not called no prefetch")
    func highPrefetch() throws {
        let watch = try Watch(minutes: 3) {
            let acked = $0.time / 10
            $0.queue("jobs", unacked: 200 - acked, acked: acked)
            $0.consumer("greedy", of: "jobs", prefetch: 250, unacked: 200 - acked, acked: acked)
            $0.consumer("idle", of: "jobs", prefetch: 250)
        }
        #expect(watch.summary.contains("because its prefetch is 250"))
    }
}
