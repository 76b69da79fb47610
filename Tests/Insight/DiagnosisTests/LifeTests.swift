import Testing
import WarrenBasics
import WarrenManagementModel

@testable import WarrenDiagnosis

@Suite("the balance at both ends of a queue's life")
struct LifeTests {
    private func bytes(_ count: Int, persistent: Int) -> Fields {
        ["node": "mq-1", "message_bytes": .integer(count), "message_bytes_persistent": .integer(persistent)]
    }

    /// A node that is away from 60 s to 90 s, with 376 messages in one queue before.
    private func restart(_ scene: inout Scene, persistent: Int) {
        guard !(60..<90).contains(scene.time) else {
            return scene.readings = [.contact(failure: "refused"), .failed(.queues, reason: "refused")]
        }
        let isBefore = scene.time < 60
        let count = isBefore ? 376 : persistent
        scene.queue("mail", ready: count, unread: isBefore ? 0 : -count, more: bytes(count, persistent: persistent))
        scene.start(at: isBefore ? -9_000 : 80)
        scene.readings.append(.contact(failure: nil))
    }

    @Test("transient messages that go in a restart are a warning for ten minutes", arguments: [0, 76])
    func lossInRestart(persistent: Int) throws {
        var watch = try Watch(minutes: 3) { restart(&$0, persistent: persistent) }
        #expect(watch.alarms.contains("warning backlog-lost mail"))
        #expect(watch.diagnosis.log.changes.map(\.text) == [])
        #expect(watch.verdict.balance?.rows.map(\.how) == ["gone in a restart"])
        #expect(watch.verdict.balance?.totals?.lost == 376 - persistent)
        try watch.pass(600) { restart(&$0, persistent: persistent) }
        #expect(!watch.alarms.contains("warning backlog-lost mail") && watch.verdict.balance?.rows == [])
    }

    @Test("persistent messages that are taken just after a restart, without a count, are not lost")
    func drainedAfterRestart() throws {
        let watch = try Watch(minutes: 4) {
            guard $0.time >= 90 else { return restart(&$0, persistent: 376) }
            $0.queue("mail", more: ["node": "mq-1"])
            $0.start(at: 80)
            $0.readings.append(.contact(failure: nil))
        }
        #expect(watch.raised == ["critical broker-unreachable broker"])
    }

    @Test("a later check knows of a loss that a watcher has seen")
    func recalledLoss() throws {
        let watcher = try Watch(minutes: 3) { restart(&$0, persistent: 0) }
        var check = try Watch(after: watcher, gap: 30)
        try check.pass(120) {
            $0.queue("mail", more: ["node": "mq-1"])
            $0.start(at: -120)
        }
        #expect(check.alarms == ["warning backlog-lost mail"] && check.verdict.balance?.rows.map(\.count) == [376])
    }

    @Test("a worker's durable auto-delete queue that ends with a backlog is a loss", arguments: [false, true])
    func workerDies(isDeclaredAgain: Bool) throws {
        let watch = try Watch(minutes: 3) {
            let isBefore = $0.time < 100
            guard isBefore || isDeclaredAgain else { return }
            $0.queue(
                "worker-b", ready: isBefore ? 240 - $0.time : 0, acked: isBefore ? $0.time : 0,
                more: ["auto_delete": true])
            $0.consumer("worker", of: "worker-b", acked: $0.time % 100)
        }
        #expect(watch.alarms == ["warning backlog-lost worker-b"])
        let totals = try #require(watch.verdict.balance?.totals)
        #expect([totals.finished, totals.lost, totals.intended] == [90, 140, 0])
    }

    @Test("subscribers that leave with a backlog are counted, are one change for their exchange, and raise no alarm")
    func subscribersLeave() throws {
        let watch = try Watch(minutes: 5) {
            let name = "amq.gen-\($0.time / 60)"
            $0.queue(name, ready: 5 * ($0.time % 60), more: ["exclusive": true])
            $0.consumer("subscriber", of: name)
            $0.exchange("news", "fanout", to: [name])
        }
        #expect(watch.raised.isEmpty && watch.diagnosis.log.changes.map(\.name) == ["news"])
        let totals = try #require(watch.verdict.balance?.totals)
        #expect(
            totals.lost == 1_000 && totals.intended == 1_000
                && watch.verdict.balance?.rows.map(\.place.name) == ["news"])
    }

    @Test(
        "a queue that was draining, or was seen with messages only once, ends without a loss", arguments: [true, false])
    func endsDrained(isDraining: Bool) throws {
        let watch = try Watch(minutes: 3) {
            guard $0.time < 100 else { return }
            let ready = isDraining ? 1_000 - 10 * $0.time : $0.time / 90 * 500
            $0.queue("batch", ready: ready, acked: isDraining ? 10 * $0.time : 0, more: ["auto_delete": true])
            $0.consumer("worker", of: "batch", acked: isDraining ? 10 * $0.time : 0)
        }
        #expect(watch.raised.isEmpty && watch.verdict.balance?.rows == [])
    }

    @Test("a queue that expires with its messages is a loss, and its warning does not end as if all were well")
    func queueExpires() throws {
        let watch = try Watch(minutes: 4) { if $0.time < 120 { $0.queue("jobs", ["x-expires": 120_000], ready: 815) } }
        #expect(watch.raised == ["warning queue-expires jobs", "warning backlog-lost jobs"])
        #expect(watch.verdict.balance?.totals?.lost == 815)
        #expect(
            watch.diagnosis.log.end(
                ofAlarm: Problem.Key(kind: .queueExpires, subject: BrokerObject(.queue, "jobs", in: "/"))) == nil)
    }

    @Test("a purge or a deletion is on purpose only if Warren did it", arguments: [false, true], [false, true])
    func removal(isByWarren: Bool, isDeletion: Bool) throws {
        var watch = try Watch(minutes: 2) { $0.queue("jobs.dlq", ready: 500) }
        let id = QueueID(vhost: "/", name: "jobs.dlq")
        if isByWarren { watch.intervene(isDeletion ? .deletedQueue(id) : .purgedQueue(id)) }
        try watch.pass(120) { if !isDeletion { $0.queue("jobs.dlq", unread: 500) } }
        let totals = try #require(watch.verdict.balance?.totals)
        #expect(
            watch.raised.isEmpty && [totals.removed, totals.vanished, totals.lost] == [500, isByWarren ? 0 : 500, 0])
        #expect(
            watch.diagnosis.log.changes.contains { $0.text.hasSuffix("as in a purge") } == (!isByWarren && !isDeletion))
    }

    @Test(
        "a backlog that vanishes is lost if the node has counted it as expired, and no other queue explains that",
        arguments: [false, true])
    func countedExpiry(hasOtherQueue: Bool) throws {
        let watch = try Watch(minutes: 4) {
            let gone = $0.time < 100 ? 0 : 500
            $0.consumed("reports", ready: 500 - gone, unread: gone)
            if hasOtherQueue { $0.queue("price", ["x-max-length": 1], ready: 1, unread: gone) }
            $0.count([.expired: gone])
        }
        #expect(watch.alarms.contains("warning backlog-lost reports") == !hasOtherQueue)
        #expect(watch.verdict.balance?.totals?.lost == (hasOtherQueue ? 0 : 500))
    }

    @Test("waiting is the measured backlog, and what nothing explains is unaccounted for")
    func measuredBacklog() throws {
        let watch = try Watch(minutes: 1) {
            $0.queue("codes", ready: min(240, 60 * $0.time), unread: max(0, 60 * $0.time - 240))
        }
        let totals = try #require(watch.verdict.balance?.totals)
        #expect([totals.published, totals.waiting, totals.unaccounted + totals.lost] == [600, 240, 360])
    }

    /// Jobs that take two messages a second. The broker misses the counts of every third.
    private func briefJobs(_ scene: inout Scene, _ arguments: Fields = [:], ready: Int = 0) {
        let missed = 40 * (scene.time / 60)
        scene.queue("jobs", arguments, ready: ready, acked: 40 * (scene.time / 20) - missed, unread: missed)
    }

    @Test("a difference is only unaccounted for if channels have closed, even while another queue lets messages expire")
    func closedChannels() throws {
        let watch = try Watch(minutes: 9) {
            briefJobs(&$0)
            $0.queue("heartbeats", ["x-message-ttl": 1_000, "x-max-length": 1], unread: $0.time)
            $0.count([.expired: $0.time])
        }
        #expect(watch.raised.isEmpty && watch.verdict.notes.map(\.problem.kind).contains(.unaccounted))
        #expect(watch.verdict.balance?.totals?.lost == 0 && watch.verdict.balance?.totals?.unaccounted ?? 0 > 200)
    }

    @Test("the node's count proves no loss if it is only some seconds ahead of a queue that lets many messages expire")
    func countAheadOfBusyQueue() throws {
        let watch = try Watch(minutes: 9) {
            let secondsBehind = $0.time < 100 ? 0 : 10
            briefJobs(&$0)
            $0.queue("heartbeats", ["x-message-ttl": 1_000, "x-max-length": 1], unread: 30 * ($0.time - secondsBehind))
            $0.count([.expired: 30 * $0.time])
        }
        #expect(watch.raised.isEmpty && watch.verdict.balance?.totals?.lost == 0)
    }

    @Test("although channels have closed, a full queue or the node's count proves a loss", arguments: [true, false])
    func witnesses(isFull: Bool) throws {
        let watch = try Watch(minutes: 9) {
            briefJobs(&$0, isFull ? ["x-max-length": 20] : [:], ready: isFull ? 20 : 0)
            if !isFull { $0.count([.expired: 40 * ($0.time / 60)]) }
        }
        #expect(watch.verdict.balance?.rows.map(\.how) == [isFull ? "dropped at its length limit" : "expired unread"])
    }

    @Test("a dead-letter queue that is declared again has lost nothing")
    func newDeadLetterQueue() throws {
        // As in the broker's samples, it has zeros for the time of its earlier life.
        func build(_ scene: inout Scene, from start: Int) {
            let time = start + scene.time
            scene.consumed(
                "orders", ["x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dlq"], acked: 2 * time,
                rejected: 2 * time)
            let taken = 2 * max(0, time - 120)
            scene.consumed("dlq", acked: taken, unread: -taken)
        }
        var past: [Scene] = []
        for time in stride(from: 0, through: 200, by: 10) {
            past.append(Scene(time: time))
            build(&past[past.count - 1], from: 0)
        }
        var watch = Watch()
        try watch.pass(30) {
            build(&$0, from: 200)
            if $0.time == 0 { $0.readings = try Scene.samples(of: past) }
        }
        #expect(watch.raised.isEmpty && watch.verdict.balance?.totals?.lost == 0)
    }

    @Test("of two sources of one dead-letter queue, only the one whose routes can fail is blamed")
    func sharedDeadLetters() throws {
        let watch = try Watch(minutes: 5) {
            $0.consumed("guilty", ["x-dead-letter-exchange": "dead"], rejected: 4 * $0.time)
            $0.consumed(
                "innocent", ["x-dead-letter-exchange": "dead", "x-dead-letter-routing-key": "key"],
                rejected: 5 * $0.time)
            $0.queue("dlq", ready: 6 * $0.time, unread: -6 * $0.time)
            $0.exchange("dead", to: ["dlq"])
        }
        #expect(watch.verdict.balance?.rows.map(\.place.name) == ["guilty"])
    }

    @Test("a loss stays in the ten minutes after its queue is deleted")
    func lossOfDeletedQueue() throws {
        let watch = try Watch(minutes: 8) {
            if $0.time < 240 { $0.consumed("orders", acked: 3 * $0.time, rejected: $0.time) }
        }
        let totals = try #require(watch.verdict.balance?.totals)
        #expect(watch.alarms == ["warning dead-letters-lost orders"] && [totals.published, totals.lost] == [920, 190])
    }

    @Test("an unroutable loss stays a warning after a restart has reset its counters", arguments: [false, true])
    func lossBeforeRestart(isLaterRun: Bool) throws {
        var watch = try Watch(minutes: 3) {
            $0.consumed("orders", acked: 3 * $0.time)
            $0.exchange("shop", to: ["orders"], in: 4 * $0.time, out: 3 * $0.time)
            $0.vhostCounts = ["drop_unroutable": $0.time]
            $0.start(at: -9_000)
        }
        if isLaterRun { watch = try Watch(after: watch, gap: 30) }
        func restarted(_ scene: inout Scene) {
            let count = 3 * (scene.time - (isLaterRun ? 0 : 180))
            scene.consumed("orders", acked: count)
            scene.exchange("shop", to: ["orders"], in: count, out: count)
            scene.vhostCounts = ["drop_unroutable": 0]
            scene.start(at: isLaterRun ? -10 : 175)
        }
        try watch.pass(300, restarted)
        #expect(watch.alarms == ["warning unroutable shop"])
        #expect(watch.verdict.balance?.rows.map(\.count) == [170])
        try watch.pass(360, restarted)
        #expect(watch.alarms == [])
    }

    @Test(
        "after a restart, a vhost's loss becomes that of its exchange, unless the counters have begun anew",
        arguments: [false, true])
    func exchangeFoundAfterRestart(areCountersReset: Bool) throws {
        var watch = try Watch(minutes: 2) {
            $0.vhostCounts = ["drop_unroutable": $0.time]
            $0.start(at: -9_000)
        }
        let kept = areCountersReset ? 0 : 120
        // Without figures of this exchange, nothing tells whether the messages are dropped on purpose.
        try watch.pass(60) {
            $0.exchange("later", "x-delayed-message")
            $0.vhostCounts = ["drop_unroutable": kept]
            $0.start(at: 115)
        }
        #expect(watch.alarms == ["warning unroutable /"])
        try watch.pass(120) {
            let lost = $0.time - 180
            $0.exchange("shop", in: lost, out: 0)
            $0.vhostCounts = ["drop_unroutable": kept + lost]
            $0.start(at: 115)
        }
        #expect(watch.alarms == ["critical unroutable shop"] + (areCountersReset ? ["warning unroutable /"] : []))
    }

    @Test("a vhost's loss from before a restart stays, although an exchange begins to lose at once")
    func exchangeLosesAtRestart() throws {
        var watch = try Watch(minutes: 2) {
            $0.vhostCounts = ["drop_unroutable": $0.time]
            $0.start(at: -9_000)
        }
        try watch.pass(120) {
            let lost = $0.time - 120
            $0.exchange("shop", in: lost, out: 0)
            $0.vhostCounts = ["drop_unroutable": lost]
            $0.start(at: 115)
        }
        #expect(watch.alarms == ["critical unroutable shop", "warning unroutable /"])
    }

    @Test("drops that turn out to be intended are not kept as a loss, if they began with their node")
    func firstStartIsNoRestart() throws {
        var watch = try Watch(minutes: 2) {
            $0.vhostCounts = ["drop_unroutable": $0.time]
            $0.start(at: 2)
        }
        #expect(watch.alarms == ["warning unroutable /"])
        try watch.pass(120) {
            $0.exchange("later", "x-delayed-message", in: $0.time, out: 0)
            $0.vhostCounts = ["drop_unroutable": $0.time]
            $0.start(at: 2)
        }
        #expect(watch.alarms == [])
    }

    @Test("a new queue that is deleted long before it would expire has lost nothing")
    func deletedBeforeExpiry() throws {
        let watch = try Watch(minutes: 4) {
            $0.consumed("orders", acked: $0.time)
            if (60..<120).contains($0.time) { $0.queue("batch", ["x-expires": 1_500_000], ready: 500) }
        }
        #expect(!watch.raised.contains("warning backlog-lost batch") && watch.verdict.balance?.totals?.lost == 0)
    }

    @Test("the messages that a new queue has before its first reading are counted, and are lost when they expire")
    func burstBeforeFirstReading() throws {
        let watch = try Watch(minutes: 5) {
            let gone = $0.time < 100 ? 0 : 300
            if $0.time >= 60 { $0.queue("codes", ["x-message-ttl": 40_000], ready: 300 - gone, unread: gone) }
        }
        let totals = try #require(watch.verdict.balance?.totals)
        #expect([totals.published, totals.waiting, totals.lost] == [300, 0, 300])
    }

    @Test("a batch whose new consumer empties its auto-delete queue between two readings has lost nothing")
    func quickBatch() throws {
        let watch = try Watch(minutes: 3) {
            if $0.time <= 60 { $0.queue("batch", ready: 98, more: ["auto_delete": true]) }
            if $0.time == 60 { $0.consumer("worker", of: "batch") }
        }
        #expect(!watch.raised.contains("warning backlog-lost batch") && watch.verdict.balance?.rows == [])
    }

    @Test("a dead-letter queue that is declared again before Warren's eyes has lost nothing")
    func watchedNewDeadLetterQueue() throws {
        let watch = try Watch(minutes: 7) { scene in
            let arguments: Fields = ["x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dlq"]
            scene.consumed("orders", arguments, acked: 2 * scene.time, rejected: 2 * scene.time)
            let taken = 2 * (scene.time % 240)
            scene.consumed("dlq", acked: taken, unread: -taken)
            guard scene.time == 250 else { return }
            let zeros = Array(repeating: 0, count: 61)
            let past = KeptCounters(figures: ["messages": zeros, "messages_ready": zeros, "ack": zeros])
            scene.readings = [.queue(try scene.listedQueues()[1], past: past)]
        }
        #expect(watch.raised == [] && watch.verdict.balance?.totals?.lost == 0)
    }

    @Test("the drops of a queue that was meant to drop do not become a loss when it is deleted")
    func deletedLossyQueue() throws {
        let watch = try Watch(minutes: 6) {
            if $0.time < 180 { $0.queue("price", ["x-max-length": 1], ready: 1, unread: 2 * $0.time) }
            $0.count([.overflowed: 2 * min($0.time, 180)])
        }
        #expect(watch.raised == ["warning no-consumer price"] && watch.verdict.balance?.rows == [])
    }

    @Test("a new queue whose first figures are followed by older ones was not declared again")
    func cachedFigures() throws {
        let watch = try Watch(minutes: 4) {
            $0.queue("fresh", acked: $0.time == 10 ? 0 : 3 + min($0.time, 60))
            if $0.time < 60 { $0.consumer("worker", of: "fresh") }
        }
        #expect(watch.raised.isEmpty)
    }

    @Test("zeros from before a restart do not make waiting messages look new")
    func zerosAfterRestart() throws {
        var watch = Watch(maxWaits: [try #require(MaxWait(pattern: "orders", limit: "60s"))])
        try watch.pass(10) {
            $0.queue("orders", ready: 50, unread: -50)
            let queue = try $0.listedQueues()[0]
            $0.readings = [
                .queue(queue, past: KeptCounters(figures: ["messages": [0, 0, 0], "messages_ready": [0, 0, 0]]))
            ]
        }
        #expect(watch.verdict.health == .unknown)
    }

    @Test("a stream whose reader reports no lag is named as not checked")
    func unmeasuredReader() throws {
        let watch = try Watch(minutes: 1) { $0.consumed("events", ["x-queue-type": "stream"], ready: 100) }
        #expect(watch.verdict.notChecked.map(\.subject) == ["whether the readers of events keep up"])
    }
}
