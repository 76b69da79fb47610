import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis

struct LossTests {
    private static let toDeadLetters: Fields = ["x-dead-letter-exchange": "dead", "x-dead-letter-routing-key": "key"]

    /// A queue whose consumer rejects one message a second, and a dead-letter queue that holds `kept` of them.
    private func rejecting(
        _ scene: inout Scene, _ source: Fields = toDeadLetters, into target: Fields = [:], kept: Int
    ) {
        scene.consumed("orders", source, acked: 3 * scene.time, rejected: scene.time)
        scene.queue("orders.dlq", target, ready: kept, unread: -kept)
        scene.exchange("dead", to: ["orders.dlq"])
    }

    @Test("a whole broker's messages add up, and dead letters count as waiting")
    func sheet() throws {
        let watch = try Watch(minutes: 3) { rejecting(&$0, kept: $0.time) }
        let totals = try #require(watch.verdict.balance?.totals)
        #expect([totals.published, totals.finished, totals.waiting, totals.lost] == [520, 390, 130, 0])
        #expect(watch.verdict.balance?.rows == [] && watch.verdict.balance?.uncountedQueues == 0)
    }

    @Test("dead letters of which only some keys are routed are lost")
    func someKeys() throws {
        let watch = try Watch(minutes: 4) {
            rejecting(&$0, ["x-dead-letter-exchange": "dead"], kept: $0.time / 4)
            $0.exchange("shop", to: ["orders"])
        }
        #expect(watch.alarms.contains("critical dead-letters-lost orders"))
        #expect(watch.verdict.balance?.rows.map(\.how) == ["dead-lettered, but did not arrive in orders.dlq"])
    }

    @Test(
        "a dead-letter queue that drops its messages is named with the reason",
        arguments: [
            (["x-message-ttl": 20_000] as Fields, "critical messages-expire orders.dlq"),
            (["x-max-length": 20], "critical queue-full orders.dlq"),
        ])
    func droppingTarget(settings: Fields, alarm: String) throws {
        let watch = try Watch(minutes: 4) { rejecting(&$0, into: settings, kept: min($0.time, 20)) }
        #expect(watch.alarms == [alarm])
    }

    @Test("a loss in bursts stays one alarm between them, and is a warning after they end")
    func bursts() throws {
        func build(_ scene: inout Scene) {
            let count = min(scene.time, 360) / 90
            scene.consumed("orders", acked: 100 * count, rejected: 20 * count)
        }
        var watch = try Watch(minutes: 8, build)
        #expect(watch.raised == ["critical dead-letters-lost orders"] && watch.alarms == watch.raised)
        try watch.pass(180, build)
        #expect(watch.alarms == ["warning dead-letters-lost orders"])
        #expect(watch.summary.hasPrefix("lost 80 messages: rejected by its consumers; the loss stopped"))
        try watch.pass(360, build)
        #expect(watch.verdict.health == .healthy && watch.verdict.balance?.totals?.lost == 0)
    }

    @Test("one burst in the backlog does not hide a trickle of rejections")
    func trickleBesideBurst() throws {
        let watch = try Watch(minutes: 5) {
            let burst = (100..<120).contains($0.time) ? 40 : 0
            $0.consumed("orders", ready: burst, acked: 2 * $0.time - burst, rejected: $0.time / 16)
        }
        #expect(watch.alarms == ["critical dead-letters-lost orders"])
    }

    @Test("a loss is said to have stopped as soon as its queue gets a dead-letter queue, and stays in the balance")
    func repair() throws {
        var watch = try Watch(minutes: 4) { $0.consumed("orders", acked: 3 * $0.time, rejected: $0.time) }
        #expect(watch.alarms == ["critical dead-letters-lost orders"])
        try watch.pass(10) { rejecting(&$0, kept: $0.time - 240) }
        #expect(watch.alarms == ["warning dead-letters-lost orders"] && watch.summary.contains("the loss stopped"))
        try watch.pass(120) { rejecting(&$0, kept: $0.time - 240) }
        #expect(watch.raised.count { $0.contains("critical dead-letters-lost") } == 1)
        #expect(watch.verdict.balance?.totals?.lost == 190)
    }

    @Test("a slow consumer does not hide the messages that expire on their own")
    func ownExpiration() throws {
        let watch = try Watch(minutes: 6) {
            $0.consumed("codes", ready: 80 + 3 * $0.time, unacked: 1, acked: $0.time, unread: $0.time)
        }
        #expect(watch.verdict.alarms.flatMap(\.problems).map(\.kind) == [.slowConsumers, .messagesDisappear])
    }

    @Test("a queue that keeps the latest value loses nothing when a reader puts an old one back")
    func latestValue() throws {
        let watch = try Watch(minutes: 5) {
            $0.queue("price", ["x-max-length": 1], ready: 1, rejected: $0.time, unread: $0.time)
        }
        #expect(watch.raised.isEmpty && watch.verdict.balance?.totals?.lost == 0)
    }

    @Test("dead letters that are copied, and the messages of an AMQP 1.0 consumer, are not counted")
    func notCounted() throws {
        let watch = try Watch(minutes: 5) {
            $0.consumed("orders", Self.toDeadLetters, acked: 100 * $0.time, rejected: $0.time)
            for name in ["first.dlq", "second.dlq"] { $0.queue(name, ready: $0.time, unread: -$0.time) }
            $0.exchange("dead", to: ["first.dlq", "second.dlq"])
            $0.queue("events", unread: 5 * $0.time)
            try $0.link("reader", of: "events", credit: 10, delivered: 5 * $0.time)
        }
        #expect(watch.verdict.health == .healthy && watch.verdict.balance?.uncountedQueues == 2)
        #expect(watch.verdict.balance?.totals == nil)
        #expect(watch.verdict.notChecked == [.deliveriesNotCounted(["/": 1]), .notCounted(["/": 1], .deadLetterRoute)])
    }

    @Test(
        "drops that only the nodes have counted are a problem, unless a queue is meant to drop",
        arguments: [false, true])
    func unplaced(hasLatestValue: Bool) throws {
        let watch = try Watch(minutes: 4) {
            var counters = NodeCounters()
            counters.drops = [.overflowed: $0.time]
            $0.readings = [.nodeCounters([counters])]
            if hasLatestValue { $0.queue("price", ["x-max-length": 1], ready: 1) }
        }
        #expect(watch.alarms == (hasLatestValue ? [] : ["warning messages-disappear broker"]))
    }

    @Test("the nodes' counters prove that messages have expired on their own")
    func provenExpiry() throws {
        let watch = try Watch(minutes: 3) {
            var counters = NodeCounters()
            counters.drops = [.expired: $0.time]
            $0.readings = [.nodeCounters([counters])]
            $0.consumed("codes", ready: 20, unacked: 1, acked: $0.time, unread: $0.time)
        }
        #expect(watch.alarms == ["critical messages-expire codes"])
    }

    /// Measured on RabbitMQ 4.3.6: docs/findings/quorum-queue-counts-get-as-consumer.sh.
    @Test("a quorum queue is added up although it counts a polling client as a consumer")
    func polledQuorumQueue() throws {
        let watch = try Watch(minutes: 4) {
            let gets = JSONValue.integer(4 * $0.time + 1)
            let counts: Fields = ["publish": gets, "get": gets, "deliver_get": gets, "ack": .integer(3 * $0.time)]
            $0.queue(
                "orders", ["x-queue-type": "quorum"], unacked: 1,
                more: ["consumers": 1, "message_stats": .object(counts)])
            $0.channel("poller", ["get": 4 * $0.time + 1, "deliver_get": 4 * $0.time + 1])
        }
        #expect(watch.alarms == ["critical dead-letters-lost orders"])
    }

    @Test("unroutable messages stay in the balance after their repair, as a warning")
    func unroutableEarlier() throws {
        let watch = try Watch(minutes: 6) {
            let lost = min($0.time, 120)
            $0.consumed("orders", acked: 5 * $0.time - lost)
            $0.exchange("shop", to: ["orders"], in: 5 * $0.time, out: 5 * $0.time - lost)
            $0.vhostCounts = ["drop_unroutable": lost]
        }
        #expect(watch.alarms == ["warning unroutable shop"] && watch.verdict.balance?.totals?.lost == 120)
        #expect(watch.summary == "lost 120 messages: matched no binding; the loss stopped 3m ago")
    }

    @Test(
        "a loss stays with its exchange, although a queue refuses the messages of another, before or after its end",
        arguments: [0, 60, 110, 120, 130, 240])
    func lossKeepsItsExchange(refusedFrom: Int) throws {
        let watch = try Watch(minutes: 6) {
            let lost = min($0.time, 120)
            let refused = 4 * min(max(0, $0.time - refusedFrom), 60)
            $0.consumed("orders", acked: 5 * $0.time - lost)
            $0.consumed("invoices", acked: 4 * $0.time - refused)
            $0.exchange("shop", to: ["orders"], in: 5 * $0.time, out: 5 * $0.time - lost)
            $0.exchange("billing", to: ["invoices"], in: 4 * $0.time, out: 4 * $0.time - refused)
            $0.vhostCounts = ["drop_unroutable": lost]
        }
        #expect(watch.raised.allSatisfy { $0.hasSuffix("unroutable shop") })
        #expect(watch.alarms == ["warning unroutable shop"])
        #expect(watch.verdict.balance?.rows.map(\.count) == [120])
    }

    @Test("between two bursts of unroutable messages, an exchange whose queue refuses messages is not blamed")
    func refusalsBetweenBursts() throws {
        let watch = try Watch(minutes: 7) {
            let lost = 50 * min($0.time / 100, 3)
            let refused = min(max(0, $0.time - 330), 60)
            $0.consumed("invoices", acked: 4 * $0.time - refused)
            $0.exchange("shop", in: lost, out: 0)
            $0.exchange("billing", to: ["invoices"], in: 4 * $0.time, out: 4 * $0.time - refused)
            $0.vhostCounts = ["drop_unroutable": lost]
        }
        #expect(watch.raised.allSatisfy { $0.hasSuffix("unroutable shop") })
        #expect(watch.verdict.balance?.rows.map(\.count) == [150])
    }

    @Test("the only exchange whose counter rises just after a node has left does not take the blame")
    func countersLeaveWithNode() throws {
        let watch = try Watch(minutes: 5) {
            let hasLeft = $0.time > 120
            // What the node has counted is gone, and its clients take a while to return.
            let counted = hasLeft ? max(110, $0.time - 60) : $0.time
            $0.nodes.append(NodeReport(Scene.node("mq-2"), state: hasLeft ? .stopped : .running))
            $0.exchange("shop", in: counted, out: 0)
            $0.exchange("", in: 4 * $0.time, out: 4 * $0.time)
            $0.vhostCounts = ["drop_unroutable": $0.time]
        }
        #expect(watch.raised.filter { $0.contains("unroutable") } == ["critical unroutable shop"])
    }

    @Test("the only busy exchange is not blamed for a loss that began after the exchanges were read")
    func exchangesReadBeforeLoss() throws {
        var watch = try Watch(minutes: 2) { $0.exchange("", in: 4 * $0.time, out: 4 * $0.time) }
        try watch.pass(50) {
            $0.skipped = [.exchanges]
            $0.vhostCounts = ["drop_unroutable": $0.time - 120]
        }
        #expect(watch.alarms == ["warning unroutable /"])
    }

    @Test("an exchange that begins to lose few messages is named beside one that has long lost many")
    func smallLossBesideLargeOne() throws {
        let watch = try Watch(minutes: 4) {
            let lost = max(0, $0.time - 120)
            $0.exchange("shop", in: 100 * $0.time, out: 0)
            $0.exchange("billing", in: lost, out: 0)
            $0.vhostCounts = ["drop_unroutable": 100 * $0.time + lost]
        }
        #expect(watch.alarms.sorted() == ["critical unroutable billing", "critical unroutable shop"])
    }

    @Test("an exchange that begins to lose is named beside a losing one whose queue also refuses messages")
    func lossBesideRefusals() throws {
        let watch = try Watch(minutes: 5) {
            let refused = 20 * max(0, $0.time - 100)
            let lost = max(0, $0.time - 180)
            $0.exchange("shop", in: 30 * $0.time, out: 29 * $0.time - refused)
            $0.exchange("billing", in: lost, out: 0)
            $0.vhostCounts = ["drop_unroutable": $0.time + lost]
        }
        #expect(watch.alarms.contains("critical unroutable billing"))
    }

    @Test(
        "beside drops on purpose, an exchange whose queue refuses many messages is named only if it loses some too",
        arguments: [0, 5])
    func lossBesideIntendedDrops(lostPerSecond: Int) throws {
        let watch = try Watch(minutes: 8) {
            let lost = lostPerSecond * $0.time
            $0.exchange("celeryev", "topic", in: 10 * $0.time, out: 0)
            $0.exchange("orders", in: 7 * $0.time, out: 7 * $0.time)
            $0.exchange("shop", in: 200 * $0.time, out: 100 * $0.time - lost)
            $0.vhostCounts = ["drop_unroutable": 10 * $0.time + lost]
        }
        #expect(watch.raised == (lostPerSecond == 0 ? [] : ["critical unroutable shop"]))
        #expect(watch.alarms == watch.raised)
        #expect(watch.verdict.alarms.allSatisfy { abs($0.problem.cause.size - 5) < 0.1 })
    }

    @Test("beside drops on purpose, an exchange's loss ends with its repair, although its queue still refuses messages")
    func repairBesideIntendedDrops() throws {
        func build(_ scene: inout Scene) {
            let lost = 5 * min(scene.time, 240)
            scene.exchange("celeryev", "topic", in: 10 * scene.time, out: 0)
            scene.exchange("shop", in: 200 * scene.time, out: 100 * scene.time - lost)
            // Every other sample of the vhost is five seconds old.
            let sampledAt = scene.time - scene.time % 20 / 2
            scene.vhostCounts = ["drop_unroutable": 10 * sampledAt + lost]
        }
        var watch = try Watch(minutes: 4, build)
        #expect(watch.alarms == ["critical unroutable shop"])
        try watch.pass(180, build)
        for _ in 0..<20 {
            try watch.pass(10, build)
            #expect(watch.alarms.isEmpty)
        }
    }

    @Test(
        "events that are both dropped and copied raise no alarm, even if a queue refuses others", arguments: [0, 100])
    func droppedAndCopiedEvents(refusedPerSecond: Int) throws {
        let watch = try Watch(minutes: 8) {
            $0.exchange("celeryev", "topic", in: 11 * $0.time, out: 3 * $0.time)
            $0.exchange("shop", in: 200 * $0.time, out: (200 - refusedPerSecond) * $0.time)
            $0.vhostCounts = ["drop_unroutable": 10 * $0.time]
        }
        #expect(watch.raised.isEmpty)
    }

    @Test("drops on purpose raise no alarm beside commands that reach many workers")
    func intendedDropsBesideFanOut() throws {
        let watch = try Watch(minutes: 8) {
            $0.exchange("celeryev", "topic", in: 2 * $0.time, out: 0)
            $0.exchange("celery.pidbox", "fanout", in: $0.time, out: 8 * $0.time)
            $0.exchange("celery", in: 5 * $0.time, out: 5 * $0.time)
            $0.vhostCounts = ["drop_unroutable": 2 * $0.time]
        }
        #expect(watch.raised.isEmpty)
    }

    @Test("beside drops on purpose, a loss in one of two exchanges whose queues refuse messages is their vhost's")
    func lossAmongRefusingExchanges() throws {
        let watch = try Watch(minutes: 8) {
            $0.exchange("celeryev", "topic", in: 10 * $0.time, out: 0)
            $0.exchange("billing", in: 200 * $0.time, out: 100 * $0.time)
            $0.exchange("shop", in: 200 * $0.time, out: 95 * $0.time)
            $0.vhostCounts = ["drop_unroutable": 15 * $0.time]
        }
        #expect(watch.raised == ["warning unroutable /"])
    }

    @Test(
        "an exchange whose queue refuses many messages is named for a loss only if no other can hide it",
        arguments: [1, 2])
    func lossBesideFanOut(queuesPerMessage: Int) throws {
        let watch = try Watch(minutes: 5) {
            $0.exchange("news", in: 20 * $0.time, out: 20 * queuesPerMessage * $0.time)
            $0.exchange("shop", in: 200 * $0.time, out: 100 * $0.time)
            $0.vhostCounts = ["drop_unroutable": 2 * $0.time]
        }
        #expect(watch.alarms == [queuesPerMessage == 1 ? "critical unroutable shop" : "warning unroutable /"])
    }

    @Test("two exchanges that have stopped losing each keep their count, also after a refusal", arguments: [0, 1])
    func twoStoppedLosses(refusals: Int) throws {
        let watch = try Watch(minutes: 6) {
            let lost = min($0.time, 128)
            let refused = $0.time >= 300 ? refusals : 0
            $0.consumed("orders", acked: 5 * $0.time - 3 * lost)
            $0.consumed("invoices", acked: 4 * $0.time - lost)
            $0.exchange("shop", to: ["orders"], in: 5 * $0.time, out: 5 * $0.time - 3 * lost)
            $0.exchange("billing", to: ["invoices"], in: 4 * $0.time, out: 4 * $0.time - lost - refused)
            $0.vhostCounts = ["drop_unroutable": 4 * lost]
        }
        let rows = try #require(watch.verdict.balance?.rows)
        #expect(rows.map { "\($0.place.name) \($0.count)" } == ["shop 384", "billing 128"])
    }

    @Test("a purge of a dead-letter queue is no loss, however busy its source is", arguments: [1, 3, 5, 8, 12, 30])
    func purgedDeadLetters(acksPerSecond: Int) throws {
        let watch = try Watch(minutes: 6) {
            let kept = $0.time % 200
            $0.consumed("orders", Self.toDeadLetters, acked: acksPerSecond * $0.time, rejected: $0.time)
            $0.queue("orders.dlq", ready: kept, unread: -kept)
            $0.exchange("dead", to: ["orders.dlq"])
        }
        #expect(watch.raised.allSatisfy { $0 == "warning dead-letters-arriving orders.dlq" })
        #expect(watch.verdict.balance?.totals?.lost == 0)
    }

    @Test("unroutable messages that come in bursts stay visible between them")
    func unroutableBursts() throws {
        let watch = try Watch(minutes: 8) {
            let count = $0.time / 100
            $0.consumed("orders", acked: 90 * count)
            $0.exchange("shop", to: ["orders"], in: 100 * count, out: 90 * count)
            $0.vhostCounts = ["drop_unroutable": 10 * count]
        }
        #expect(watch.raised == ["warning unroutable shop", "critical unroutable shop"])
        #expect(watch.alarms == ["critical unroutable shop"] && watch.verdict.balance?.rows.map(\.count) == [40])
    }

    @Test("unroutable messages are not said to have stopped at the moment of their second burst")
    func secondBurst() throws {
        var watch = Watch()
        try watch.pass(150) {
            let now = $0.time
            let lost = 30 * [100, 140].count { $0 <= now }
            $0.exchange("shop", in: lost, out: 0)
            $0.vhostCounts = ["drop_unroutable": lost]
        }
        #expect(watch.alarms == ["critical unroutable shop"])
    }

    @Test("the drops of a queue whose dead-letter exchange does not exist are reported once")
    func missingDeadLetterExchange() throws {
        let watch = try Watch(minutes: 4) {
            $0.consumed("orders", ["x-dead-letter-exchange": "nope"], acked: 3 * $0.time, rejected: $0.time)
            $0.count([.rejected: $0.time])
        }
        #expect(watch.raised == ["critical dead-letters-lost orders"])
        #expect(watch.verdict.balance?.rows.map(\.place.name) == ["orders"])
    }

    @Test("a repair does not turn a queue's loss into one of an unknown queue")
    func repairWithNodeCounts() throws {
        var watch = try Watch(minutes: 4) {
            $0.consumed("orders", acked: 3 * $0.time, rejected: $0.time)
            $0.count([.rejected: $0.time])
        }
        for _ in 0..<60 {
            try watch.pass(10) {
                rejecting(&$0, kept: $0.time - 240)
                $0.count([.rejected: 240])
            }
            #expect(watch.verdict.balance?.rows.allSatisfy { $0.place.name == "orders" } == true)
        }
        #expect(!watch.raised.contains("warning messages-disappear broker"))
    }

    @Test("drops in an unknown queue list the uncounted queues that can have them, and stay a warning when they stop")
    func unplacedEarlier() throws {
        func build(_ scene: inout Scene) throws {
            for (name, settings) in [("events", ["x-max-length": 500] as Fields), ("jobs", [:])] {
                scene.queue(name, settings, unread: 5 * scene.time)
                try scene.link("\(name) reader", of: name, credit: 10, delivered: 4 * scene.time)
            }
            scene.count([.overflowed: min(scene.time, 240)])
        }
        var watch = try Watch(minutes: 4, build)
        #expect(watch.verdict.alarms.map { $0.problem.objects.map(\.name) } == [["broker", "events"]])
        try watch.pass(120, build)
        #expect(watch.verdict.balance?.rows.map(\.count) == [240])
        #expect(watch.alarms == ["warning messages-disappear broker"] && watch.summary.contains("the loss stopped"))
    }

    @Test("messages that are published and purged between two readings are not lost dead letters")
    func purgedUnseen() throws {
        let watch = try Watch(minutes: 5) {
            $0.queue("orders", Self.toDeadLetters, unread: $0.time < 100 ? 0 : 1_000)
            $0.queue("orders.dlq")
            $0.exchange("dead", to: ["orders.dlq"])
        }
        #expect(watch.raised.isEmpty && watch.verdict.balance?.totals?.lost == 0)
    }

    @Test("dead letters that are lost beside a growing backlog are found", arguments: [true, false])
    func lossBesideBacklog(isLosing: Bool) throws {
        let watch = try Watch(minutes: 8) {
            let backlog = $0.time * 3 / 2
            let rejected = $0.time / 4
            $0.consumed(
                "orders", Self.toDeadLetters, ready: backlog, unacked: 1, acked: $0.time / 2, rejected: rejected)
            $0.queue("orders.dlq", ready: isLosing ? rejected / 2 : rejected, more: ["message_stats": .null])
            $0.exchange("dead", to: ["orders.dlq"])
        }
        #expect(watch.raised.contains("critical dead-letters-lost orders") == isLosing)
    }

    @Test("messages that are requeued behind the backlog are no lost dead letters")
    func requeuedBehindBacklog() throws {
        let watch = try Watch(minutes: 8) {
            let returned = $0.time / 3
            let counts = ["publish": 3 * $0.time, "deliver_get": $0.time + returned, "ack": $0.time * 4 / 5]
            let stats = JSONValue.object(counts.mapValues(JSONValue.integer))
            $0.queue("orders", Self.toDeadLetters, ready: 2 * $0.time, more: ["message_stats": stats])
            $0.consumer("worker", of: "orders", acked: $0.time * 4 / 5, other: $0.time / 5 + returned)
            $0.queue("orders.dlq", ready: $0.time / 5, more: ["message_stats": .null])
            $0.exchange("dead", to: ["orders.dlq"])
        }
        #expect(watch.verdict.balance?.totals?.lost == 0)
    }

    @Test("a purge is no loss even if a new batch arrives before the next reading")
    func purgeAndRefill() throws {
        let watch = try Watch(minutes: 8) {
            let elapsed = max(0, $0.time - 100)
            if $0.time < 100 {
                $0.consumed("orders", Self.toDeadLetters, ready: 900)
            } else {
                // The acks are sometimes counted a little late.
                $0.consumed(
                    "orders", Self.toDeadLetters, ready: 2_500 - elapsed * 3 / 2, unacked: 10, acked: 2 * elapsed,
                    unread: 900 + min(elapsed / 10, 12))
            }
            $0.queue("orders.dlq")
            $0.exchange("dead", to: ["orders.dlq"])
        }
        #expect(watch.raised == ["warning work-waits orders"])
        #expect(watch.verdict.balance?.totals?.lost == 0)
    }

    @Test("messages that leave unread are lost dead letters only if they can have expired", arguments: [false, true])
    func unreadDeadLetters(hasTTL: Bool) throws {
        let watch = try Watch(minutes: 4) {
            var settings = Self.toDeadLetters
            if hasTTL { settings["x-message-ttl"] = 1_000 }
            $0.queue("orders", settings, unread: $0.time)
            $0.queue("orders.dlq")
            $0.exchange("dead", to: ["orders.dlq"])
        }
        #expect(
            watch.alarms == (hasTTL ? ["critical dead-letters-lost orders", "warning messages-expire orders"] : []))
        #expect(watch.verdict.balance?.uncountedQueues == (hasTTL ? 0 : 1))
    }

    @Test("messages that expire in a queue of Symfony Messenger are lost, although it copies those that it rejects")
    func expiryBesideCopies() throws {
        let watch = try Watch(minutes: 4) {
            let gets = JSONValue.integer(2 * $0.time)
            let counts: Fields = ["publish": .integer(3 * $0.time), "get": gets, "deliver_get": gets, "ack": gets]
            $0.queue("messages", ["x-message-ttl": 5_000], more: ["message_stats": .object(counts)])
            $0.channel("poller", ["get": 2 * $0.time, "deliver_get": 2 * $0.time])
            $0.exchange("delays")
        }
        #expect(watch.alarms == ["critical messages-expire messages"])
    }

    @Test("messages that expired long ago do not explain a loss")
    func oldExpiry() throws {
        let watch = try Watch(minutes: 4) {
            $0.consumed("codes", ready: 20, unacked: 1, acked: $0.time, unread: $0.time)
            $0.count([.expired: 500])
        }
        #expect(watch.raised == ["warning messages-disappear codes"])
    }

    @Test("a full dead-letter queue is not expected to have consumers")
    func fullDeadLetterQueue() throws {
        let watch = try Watch(minutes: 4) { rejecting(&$0, into: ["x-max-length": 20], kept: min($0.time, 20)) }
        let cause = try #require(watch.verdict.alarms.first?.problem.cause)
        #expect(!cause.evidence.contains("Nothing is being delivered."))
        #expect(cause.remedies.first?.text == "Fix the cause of the dead letters, or raise the limit.")
    }
}
