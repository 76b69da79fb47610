import Foundation
import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis

@Suite struct LogTests {
    private func stuck(_ scene: inout Scene) { scene.consumed("payments", ready: 5, unacked: 10) }

    @Test("a problem ends when its cause has ended, and is dated by its evidence")
    func beginAndEnd() throws {
        var watch = try Watch(minutes: 2) { $0.consumed("payments", unacked: 1, acked: $0.time) }
        try watch.pass(180) { $0.consumed("payments", unacked: 10, acked: 120) }
        let problem = try #require(watch.diagnosis.log.open.first)
        #expect(problem.kind == .stuckConsumer && problem.begin == 120 && problem.isBeginKnown)
        try watch.pass(40) { $0.consumed("payments", unacked: 1, acked: $0.time) }
        #expect(watch.alarms.isEmpty && watch.diagnosis.log.ended.map(\.end) == [290])
    }

    @Test("a queue that was down and has disappeared is told apart from one that is back")
    func lostQueue() throws {
        var watch = try Watch(minutes: 1) { scene in
            for name in ["durable", "transient"] { scene.queue(name, more: ["state": "down"]) }
        }
        #expect(watch.alarms == ["critical queue-down durable", "critical queue-down transient"])
        try watch.pass(20) { $0.queue("durable") }
        #expect(watch.alarms.isEmpty)
        #expect(watch.diagnosis.log.ended.filter(\.hasLostQueue).map(\.subject.name) == ["transient"])
    }

    @Test("while the queues cannot be read, their problems last and the verdict has a gap")
    func unreadable() throws {
        var watch = try Watch(minutes: 3, stuck)
        try watch.pass(300) { $0.readings = [.failed(.queues, reason: "HTTP 500")] }
        #expect(watch.alarms == ["warning stuck-consumer payments"])
        #expect(watch.verdict.notChecked.filter(\.isEssential) == [.failed(.queues, reason: "HTTP 500")])
    }

    @Test("only a broker of which everything was checked has no gaps")
    func gaps() throws {
        #expect(Watch().verdict.notChecked == [.notRead])
        #expect(try Watch(minutes: 1) { $0.consumed("mail", acked: $0.time) }.verdict.notChecked.isEmpty)
        #expect(try Watch(minutes: 1) { $0.overview = ["rates_mode": "none"] }.verdict.notChecked == [.statisticsOff])
        #expect(
            try Watch(minutes: 1) { $0.nodes = [NodeReport(NodeInfo(name: "mq"), state: .running)] }.verdict.notChecked
                == [.alarmsUnknown])
        #expect(try Watch(minutes: 1, stuck).verdict.notChecked == [.observedBriefly(["/": 1])])
    }

    @Test("the messages of an AMQP 1.0 link are counted by the link, and dead letters are not counted")
    func uncounted() throws {
        let log = try Watch(minutes: 1) {
            $0.queue(
                "bags", ["x-dead-letter-exchange": "", "x-dead-letter-routing-key": "bags.dlq"], unread: $0.time * 5)
            $0.queue("bags.dlq", ready: 3)
            try $0.link("sorter", of: "bags", credit: 20, delivered: $0.time * 5)
        }.diagnosis.log
        #expect(log.uncounted[QueueID(vhost: "/", name: "bags")]?.outgoing == .measured(5))
        #expect(log.uncounted[QueueID(vhost: "/", name: "bags.dlq")]?.incoming == .unknown)
        #expect(log.uncountedProtocols == ["AMQP 1.0"])
    }

    @Test("a batch of dead letters is a note with its source, and after some minutes only old")
    func batch() throws {
        func build(_ scene: inout Scene) {
            let count = scene.time < 60 ? 0 : 500
            scene.consumed(
                "pay", ["x-dead-letter-exchange": "", "x-dead-letter-routing-key": "pay.dlq"], rejected: count)
            scene.queue("pay.dlq", ready: count, unread: -count)
        }
        var watch = try Watch(minutes: 3, build)
        #expect(watch.verdict.notes.map(\.problem.cause.summary) == ["has just received 500 messages rejected by pay"])
        try watch.pass(180, build)
        #expect(watch.verdict.notes.map(\.problem.cause.summary) == ["holds 500 dead letters"])
    }

    @Test("a muted problem is counted apart, and returns when its time is over or when it gets worse")
    func muting() throws {
        func lose(_ scene: inout Scene, _ lost: Int) {
            scene.consumed("prices", ["x-max-length": 9], ready: 9, unacked: 1, acked: scene.time, unread: lost)
        }
        var watch = try Watch(minutes: 3) { lose(&$0, $0.time * 2) }
        var mutes = Mutes()
        mutes.mute(try #require(watch.diagnosis.log.open.first), until: 3_600, now: 0)
        func counts(at time: Seconds) -> [Int] {
            let verdict = Verdict(watch.diagnosis.log) { mutes.mute(of: $0, at: time) != nil }
            return [verdict.alarms.count, verdict.muted.count]
        }
        #expect(counts(at: 3_599) == [0, 1] && counts(at: 3_600) == [1, 0])
        try watch.pass(120) { lose(&$0, 360 + ($0.time - 180) * 20) }
        #expect(counts(at: 300) == [1, 0])
    }

    @Test("a cause comes before every kind that it explains, or they would never be linked")
    func order() {
        for (place, kind) in Problem.Kind.allCases.enumerated() {
            #expect(
                kind.rule.kind == kind && kind.rule.explains.isDisjoint(with: Problem.Kind.allCases[..<place]),
                "\(kind)")
        }
    }

    @Test("counters that begin anew after a restart prove no loss")
    func restart() throws {
        let watch = try Watch(minutes: 6) {
            $0.consumed("mail", ["x-message-ttl": 60_000], ready: 40, unacked: 1, acked: $0.time % 180 * 9)
        }
        #expect(watch.raised.isEmpty)
    }

    @Test("no figure that a broker can send traps", arguments: [Int.max, .min, -1])
    func extremes(figure: Int) throws {
        let watch = try Watch(minutes: 3) { scene in
            let count = JSONValue.integer(scene.time % 20 == 0 ? figure : scene.time)
            let stats = JSONValue.object(["publish": count, "deliver_get": count, "ack": count, "redeliver": count])
            let arguments: Fields = [
                "x-max-length": count, "x-max-length-bytes": count, "x-message-ttl": count, "x-consumer-timeout": count,
            ]
            let levels = [
                "messages", "messages_ready", "messages_unacknowledged", "message_bytes_ready", "delivery_limit",
            ].map { ($0, count) }
            scene.queue("odd", arguments, more: Fields(uniqueKeysWithValues: levels + [("message_stats", stats)]))
            scene.consumer("worker", of: "odd", prefetch: figure)
            scene.connection("odd", more: ["channels": count, "channel_max": count, "connected_at": count])
        }
        #expect(try JSONEncoder().encode(watch.diagnosis.log).count > 0)
    }

    @Test("of thousands of queues only the suspects are read, and those that hold deliveries first")
    func screening() throws {
        var diagnosis = Watch().diagnosis
        let delay: Fields = [
            "x-message-ttl": 60_000, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "idle-0",
        ]
        let groups = [
            ("idle", 1_000, 0, 0), ("delay", 600, 20, 0), ("stuck", 20, 4, 1), ("unread", 2, 9, 0), ("down", 1, 0, 0),
        ]
        var (counts, settings): ([QueueCounts.Entry], [QueueInfo]) = ([], [])
        for (name, count, ready, unacked) in groups {
            for number in 0..<count {
                var queue = QueueInfo(vhost: "/", name: "\(name)-\(number)")
                (queue.arguments, queue.state) = (name == "delay" ? delay : [:], name == "down" ? "down" : "running")
                settings.append(queue)
                counts.append(
                    QueueCounts.Entry(
                        queue.id, type: "classic", ready: ready, unacknowledged: unacked,
                        consumers: name == "idle" ? 1 : unacked))
            }
        }
        var scene = Scene(time: 0)
        scene.readings = [.counts(counts), .settings(settings.map(QueueOutline.init))]
        for reading in try scene.allReadings() { diagnosis.record(reading, at: 0) }
        diagnosis.evaluate(at: 0)
        let asked = diagnosis.requests.compactMap {
            if case .queue(let id) = $0 { id.name.prefix { $0 != "-" } } else { nil }
        }
        #expect(asked == Array(repeating: "stuck", count: 20) + ["down", "unread", "unread"])
        #expect(diagnosis.log.notChecked == [.suspectsUnread(["/": 23])])
        #expect(Verdict(diagnosis.log, vhost: "other").notChecked.isEmpty)
    }
}

/// Seen on RabbitMQ 4.3.6: the newest sample of a queue had more messages than the list that was read 1.4 s before it.
@Test("a growing queue does not seem to have fallen where the broker's samples meet the first reading")
private func seam() {
    var (history, listed) = (Timeline<Sample>(), Sample(nil))
    (listed.ready, listed.published) = (280, 341)
    history.record(listed, at: 0.5)
    let figures = ["messages_ready": [289, 272, 253, 231], "publish": [351, 333, 314, 293]]
    history.prepend(KeptCounters(figures: figures), at: 1.9)
    #expect(history.span > 30 && history.map(\.total).notFallenFor == history.span)
}
