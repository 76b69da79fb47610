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

    @Test("a vhost without statistics counts all traffic of the channels that appear after the first reading")
    func trafficOfFirstChannels() throws {
        let channel = try ChannelInfo(fields: [
            "vhost": "/", "name": "checkout (1)", "message_stats": .object(["publish": 40]),
        ])
        func published(afterReading lists: [[ChannelInfo]]) throws -> Int? {
            var observed = Observations()
            observed.record(.vhosts([try VhostInfo(fields: ["name": "/"])]), at: 0)
            for (index, list) in lists.enumerated() { observed.record(.channels(list), at: Seconds(index * 10)) }
            return observed.vhosts["/".exact]?.history.last?.published
        }
        #expect(try published(afterReading: [[channel], [channel]]) == 0)
        #expect(try published(afterReading: [[], [channel]]) == 40)
    }

    @Test("the evidence tells a queue without consumers from one with inactive consumers", arguments: [false, true])
    func evidenceOfNoConsumer(hasInactiveConsumer: Bool) throws {
        let watch = try Watch(minutes: 12) { scene in
            scene.queue("orders", ready: scene.time * 2)
            if hasInactiveConsumer { scene.consumer("worker", of: "orders", more: ["active": false]) }
        }
        let problem = try #require(watch.diagnosis.log.open.first { $0.kind == .noConsumer })
        let expected =
            hasInactiveConsumer ? "It has 1 consumer, which the broker lists as waiting." : "It has had no consumer"
        #expect(problem.cause.evidence.first?.hasPrefix(expected) == true, "\(problem.cause.evidence)")
    }

    @Test(
        "the traffic of a stream is unknown only while a client uses the stream protocol",
        arguments: ["stream", "AMQP 0-9-1"])
    func uncountedStreamTraffic(clientProtocol: String) throws {
        let watch = try Watch(minutes: 1) { scene in
            scene.queue("log", ["x-queue-type": "stream"])
            scene.connection("client", more: ["protocol": .string(clientProtocol)])
        }
        let traffic = watch.diagnosis.log.uncounted[QueueID(vhost: "/", name: "log")]
        let unknown = UncountedTraffic(incoming: .unknown, outgoing: .unknown)
        #expect(traffic == (clientProtocol == "stream" ? unknown : nil))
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
        #expect(try Watch(minutes: 5) { $0.consumed("mail", acked: $0.time) }.verdict.notChecked.isEmpty)
        #expect(try Watch(minutes: 1) { $0.overview = ["rates_mode": "none"] }.verdict.notChecked == [.statisticsOff])
        #expect(
            try Watch(minutes: 1) { $0.nodes = [NodeReport(NodeInfo(name: "mq"), state: .running)] }.verdict.notChecked
                == [.alarmsUnknown])
        // A scene has no samples of the past.
        let gaps = try Watch(minutes: 1, stuck).verdict.notChecked
        #expect(
            gaps.starts(with: [
                .progressUnseen([QueueID(vhost: "/", name: "payments")]), .pastUnknown(.queues),
            ]))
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

    @Test("deliveries that a stopped node takes out of the counters are no loss")
    func stoppedNode() throws {
        let watch = try Watch(minutes: 6) {
            let uncounted = min(max(0, $0.time - 120), 40) * 9
            $0.nodes.append(NodeReport(Scene.node("mq-2"), state: $0.time < 120 ? .running : .stopped))
            $0.consumed(
                "mail", ["x-message-ttl": 5_000], ready: 40, unacked: 1, acked: $0.time * 9 - uncounted,
                unread: uncounted)
        }
        #expect(watch.raised == ["warning node-down mq-2"])
    }

    @Test("what an uncounted consumer took before Warren began to watch is no loss")
    func earlierConsumer() throws {
        var diagnosis = Watch().diagnosis
        var scene = Scene(time: 0)
        scene.queue("bags", ready: 50, unread: 3_000)
        let readings = try scene.allReadings()
        let past = KeptCounters(figures: [
            "publish": (0..<60).map { 3_025 - 50 * $0 }, "messages_ready": Array(repeating: 25, count: 60),
        ])
        for reading in readings { diagnosis.record(reading, at: 0) }
        for case .queues(let list) in readings { diagnosis.record(.queue(list[0], past: past), at: 0) }
        diagnosis.evaluate(at: 0)
        #expect(Set(diagnosis.log.open.map(\.kind)).isDisjoint(with: [.messagesExpire, .messagesDisappear]))
        #expect(diagnosis.requests.isEmpty, "the past has been read")
    }

    @Test("a symptom lasts while its consumer reconnects, and says so if no cause fits")
    func reconnection() throws {
        var watch = try Watch(minutes: 3) { $0.consumed("render", ready: 4, unacked: 1, prefetch: 1) }
        for _ in 0..<3 {
            try watch.pass(10) { $0.queue("render", ready: 5, returned: 1) }
            #expect(watch.alarms.count == 1)
        }
        #expect(
            watch.verdict.alarms.map(\.problem.summary) == [
                "no message has been finished for 3m: 5 ready; the oldest has waited at least 3m20s; "
                    + "the cause is unknown"
            ])
        try watch.pass(30) { $0.consumed("render", ready: 4, unacked: 1, redelivered: 1, prefetch: 1) }
        #expect(watch.alarms == ["warning work-waits render"])
        try watch.pass(40) { $0.consumed("render", acked: 5, redelivered: 1) }
        #expect(watch.alarms.isEmpty)
    }

    @Test("each exchange that drops messages is a problem of its own, so that muting one hides no other")
    func twoExchanges() throws {
        let watch = try Watch(minutes: 2) {
            $0.exchange("metrics", in: $0.time * 10)
            $0.exchange("orders", in: $0.time)
            $0.vhostCounts = ["drop_unroutable": $0.time * 11]
        }
        #expect(watch.alarms == ["critical unroutable metrics", "critical unroutable orders"])
    }

    @Test("during an alarm its cause is listed under it, and no remedy purges queues that hold little")
    func alarm() throws {
        let watch = try Watch(minutes: 1) { scene in
            scene.nodes = [NodeReport(Scene.node("mq-1", hasAlarm: true), state: .running)]
            scene.use(memory: 1_010)
            scene.queue("orders", ready: 5_000, more: ["node": "mq-1", "memory": 1_048_576])
            scene.connection("import", more: ["state": "blocked", "recv_oct": .integer(800 << 20)])
            scene.channel("import", [:], more: ["node": "mq-1", "messages_uncommitted": 900])
        }
        let line = try #require(watch.verdict.alarms.first)
        #expect(
            line.effects.map(\.summary) == [
                "memory is at 101% of its limit: the open transaction of import holds about 800M"
            ])
        #expect(line.problem.cause.evidence.last == "It blocks 1 connection: import.")
        #expect(line.remedies.first?.text.hasSuffix("That loses nothing.") == true)
        #expect(
            line.remedies.filter { $0.text.contains("purg") }.map(\.text) == [
                "Queues hold only 1.0M, so purging will not help."
            ])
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
            scene.connection(
                "odd", more: ["channels": count, "channel_max": count, "connected_at": count, "timeout": count])
            let gauges = ["mem_used", "mem_limit", "disk_free", "disk_free_limit", "fd_used", "fd_total", "uptime"].map
            { ($0, count) }
            let node = try NodeInfo(fields: Fields(uniqueKeysWithValues: gauges + [("name", "mq-1")]))
            scene.readings = [
                .resources([NodeResources(node)]),
                .logins([RefusedLogins(node: "mq-1", protocol: "http", count: figure)]),
            ]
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
        var counts: [QueueCounts.Entry] = []
        var settings: [QueueInfo] = []
        for (name, count, ready, unacked) in groups {
            for number in 0..<count {
                var queue = QueueInfo(vhost: "/", name: "\(name)-\(number)")
                queue.arguments = name == "delay" ? delay : [:]
                queue.state = name == "down" ? "down" : "running"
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
        #expect(diagnosis.log.notChecked == [.suspectsUnread(["/": 23]), .notCounted(["/": 1_623], .unread)])
        #expect(Verdict(diagnosis.log, vhost: "other").notChecked.isEmpty)
    }
}

/// Seen on RabbitMQ 4.3.6: the newest sample of a queue had more messages than the list that was read 1.4 s before it.
@Test("a growing queue does not seem to have fallen where the broker's samples meet the first reading")
private func seam() {
    var history = Timeline<StatsSample>()
    var listed = StatsSample(nil)
    listed.ready = 280
    listed.published = 341
    history.record(listed, at: 0.5)
    let figures = ["messages_ready": [289, 272, 253, 231], "publish": [351, 333, 314, 293]]
    history.prepend(KeptCounters(figures: figures), at: 1.9)
    #expect(history.span > 30 && history.map(\.total).notFallenFor == history.span)
}

/// The times at which a check of 16 s reads a list: on time, as seen on a busy RabbitMQ 4.3.6, and otherwise late.
private let readingTimes: [[Seconds]] = [
    [0, 5, 10, 15], [0.08, 5.03, 10.09, 15.07], [0, 5.1, 10, 15], [0, 6, 11, 15], [1, 5, 10, 16],
]

@Test("four readings tell a steady rise from a burst, also if some of them are late", arguments: readingTimes)
private func lateReadings(times: [Seconds]) {
    func timeline(_ values: Int...) -> Timeline<Int> {
        zip(values, times).reduce(into: Timeline()) { $0.append($1.0, at: $1.1) }
    }
    let steady = timeline(100, 200, 300, 400)
    #expect(steady.rises(over: steady.span))
    #expect(steady.growth(over: steady.span) == 300)
    for burst in [timeline(100, 100, 300, 400), timeline(100, 200, 200, 400), timeline(100, 200, 400, 400)] {
        #expect(!burst.rises(over: burst.span))
        #expect(burst.growth(over: burst.span) == nil)
    }
}
