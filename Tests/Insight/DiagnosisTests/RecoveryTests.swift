import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis

private let jobs = QueueID(vhost: "/", name: "jobs")
private let quorum: Fields = ["x-queue-type": "quorum"]

extension Scene {
    /// Makes a cluster of three nodes, of which some may be down.
    fileprivate mutating func cluster(down: String...) {
        nodes = ["mq-1", "mq-2", "mq-3"].map { NodeReport(Scene.node($0), state: down.contains($0) ? .down : .running) }
    }

    /// Adds the idle quorum queue "jobs" on mq-1, with a worker on mq-2 if `hasWorker` is true.
    fileprivate mutating func idleJobs(hasWorker: Bool) {
        queue("jobs", quorum, more: ["node": "mq-1"])
        guard hasWorker else { return }
        let channel: Fields = ["name": "worker (1)", "connection_name": "worker", "number": 1, "node": "mq-2"]
        consumer("worker", of: "jobs", more: ["channel_details": .object(channel)])
    }

    /// Adds the stream "log", which mq-2 leads. Clients of the stream protocol leave no trace in its counters.
    fileprivate mutating func stream(length: Int, hasReader: Bool) throws {
        let figures: Fields = ["node": "mq-2", "message_stats": .null]
        queue("log", ["x-queue-type": "stream"], ready: length, more: figures)
        let reader = try StreamReader(fields: [
            "queue": .object(["vhost": "/", "name": "log"]), "connection_details": .object(["name": "reader"]),
        ])
        readings.append(.streamReaders(hasReader ? [reader] : []))
    }

    /// Adds an AMQP 1.0 client on mq-2 that publishes to "jobs".
    fileprivate mutating func sender(_ name: String, count: Int) throws {
        connection(name, more: ["protocol": "AMQP 1-0", "node": "mq-2"])
        let link: Fields = ["handle": 0, "target_address": "/queues/jobs", "delivery_count": .integer(count)]
        let session = try SessionInfo(fields: ["channel_number": 0, "incoming_links": .array([.object(link)])])
        readings.append(.links(connection: name, Link.all(in: [session])))
    }

    fileprivate mutating func start(_ name: String, secondsAgo: Int) {
        var node = NodeInfo(name: name)
        node.uptime = secondsAgo * 1_000
        readings.append(.resources([NodeResources(node)]))
    }
}

/// What has not come back after a conversion, a deletion, a closed connection or the failure of a node.
struct RecoveryTests {
    /// Three minutes in which "jobs" gets a message each second, and its worker keeps up.
    private func busyJobs() throws -> Watch { try Watch(minutes: 3) { $0.consumed("jobs", acked: $0.time) } }

    /// Three minutes in which "jobs" has an idle worker on mq-2.
    private func idleCluster() throws -> Watch {
        try Watch(minutes: 3) {
            $0.cluster()
            $0.idleJobs(hasWorker: true)
        }
    }

    // MARK: Conversions

    @Test("clients that were stopped for a conversion, and are refused afterwards, are missed", arguments: [10, 600])
    func conversion(stoppedFor: Int) throws {
        var watch = try busyJobs()
        try watch.pass(stoppedFor) { $0.queue("jobs", acked: 170) }
        try watch.pass(240) { $0.queue("jobs", quorum) }
        #expect(watch.raised == ["warning not-recovered jobs"])
        #expect(
            watch.summary.hasPrefix(
                "its consumers and its traffic have not returned since it was converted to a quorum queue 3m"))
    }

    @Test("the messages that a conversion moves back are not taken for returning traffic")
    func conversionWithBacklog() throws {
        var watch = try busyJobs()
        try watch.pass(70) { $0.queue("jobs", ready: 40, acked: 130) }
        try watch.pass(200) {
            $0.queue("jobs", quorum, ready: min(40, ($0.time - 250) / 4))
            $0.queue("warren.converting.jobs", more: ["exclusive": true])
        }
        #expect(!watch.raised.contains("warning not-recovered jobs"))
        try watch.pass(120) { $0.queue("jobs", quorum, ready: 40) }
        #expect(watch.alarms == ["warning not-recovered jobs"])
        #expect(watch.summary.hasPrefix("its consumers and its traffic have not returned"))
    }

    @Test("clients that return after a conversion raise no alarm")
    func successfulConversion() throws {
        var watch = try busyJobs()
        try watch.pass(120) { $0.queue("jobs", acked: 170) }
        try watch.pass(40) { $0.queue("jobs", quorum) }
        try watch.pass(300) { $0.consumed("jobs", quorum, acked: $0.time - 340) }
        #expect(watch.raised.isEmpty)
    }

    // MARK: Deletions and closed connections

    @Test("an idle worker that stays connected is named after Warren has deleted its queue and brought it back")
    func undoneDeletion() throws {
        var watch = try Watch(minutes: 1) { $0.consumed("jobs") }
        watch.intervene(.deletedQueue(jobs))
        try watch.pass(80) {
            $0.queue("jobs")
            $0.connection("worker")
        }
        #expect(watch.summary == "its consumer worker was cancelled when the queue was deleted; restart it")
        try watch.pass(40) { $0.consumed("jobs") }
        #expect(watch.alarms.isEmpty)
    }

    @Test("a deletion by another program shows in the counters, and explains the backlog", arguments: [0, 300])
    func deletionWithTraffic(goneFor: Int) throws {
        var watch = try busyJobs()
        try watch.pass(goneFor) { $0.connection("worker") }
        try watch.pass(240) {
            $0.queue("jobs", ready: $0.time - 180 - goneFor)
            $0.connection("worker")
        }
        #expect(watch.raised == ["warning not-recovered jobs"])
        #expect(watch.summary.hasPrefix("its consumer worker was cancelled when the queue was deleted; restart it"))
        let remedies = try #require(watch.verdict.alarms.first).remedies.map(\.text)
        #expect(remedies.first == "Restart worker.")
        #expect(!remedies.contains { $0.contains("correct the name") })
    }

    @Test("a queue that stays deleted is not missed, and is forgotten after an hour")
    func retiredQueue() throws {
        var watch = try busyJobs()
        watch.intervene(.deletedQueue(jobs))
        try watch.pass(3_700) { $0.connection("worker") }
        #expect(watch.raised.isEmpty)
        #expect(watch.diagnosis.knowledge?.recovery.queues.isEmpty == true)
    }

    @Test("a worker whose connection was closed is missed unless it reconnects", arguments: [true, false])
    func closedConnection(reconnects: Bool) throws {
        var watch = try Watch(minutes: 1) { $0.idleJobs(hasWorker: true) }
        watch.intervene(.closedConnection("worker"))
        try watch.pass(120) { $0.idleJobs(hasWorker: reconnects && $0.time > 100) }
        let words = "its consumers have not returned since the connection of worker was closed"
        #expect(reconnects ? watch.raised.isEmpty : watch.summary.hasPrefix(words))
    }

    // MARK: Failures of nodes

    @Test("a stream that keeps growing has lost its readers with its leader's node")
    func streamReaders() throws {
        var watch = Watch()
        try watch.pass(540) {
            if (180..<220).contains($0.time) { $0.cluster(down: "mq-2") } else { $0.cluster() }
            try $0.stream(length: $0.time * 5, hasReader: $0.time < 180)
        }
        #expect(watch.alarms == ["warning not-recovered log"])
        #expect(watch.summary.hasPrefix("its readers have not returned since mq-2 went down"))
    }

    @Test("a stream's publisher is missed unless it recovers from the failure", arguments: [true, false])
    func streamPublisher(recovers: Bool) throws {
        var watch = Watch()
        try watch.pass(540) {
            if (180..<220).contains($0.time) { $0.cluster(down: "mq-2") } else { $0.cluster() }
            let seconds = min($0.time, 170) + (recovers ? max(0, $0.time - 230) : 0)
            try $0.stream(length: seconds * 5, hasReader: true)
        }
        #expect(watch.raised.contains("warning not-recovered log") == !recovers)
        #expect(recovers || watch.summary.hasPrefix("nothing has been published to it since mq-2 went down"))
    }

    @Test("an AMQP 1.0 publisher is missed unless it recovers from the failure", arguments: [true, false])
    func linkPublisher(recovers: Bool) throws {
        var watch = Watch()
        try watch.pass(540) {
            if (180..<220).contains($0.time) { $0.cluster(down: "mq-2") } else { $0.cluster() }
            $0.queue("jobs", quorum, more: ["node": "mq-1"])
            try $0.link("worker", of: "jobs", credit: 10, delivered: 0)
            if $0.time < 180 { try $0.sender("sender", count: $0.time * 2) }
            if recovers, $0.time >= 230 { try $0.sender("sender again", count: ($0.time - 230) * 2) }
        }
        #expect(watch.raised.contains("warning not-recovered jobs") == !recovers)
        #expect(recovers || watch.summary.hasPrefix("nothing has been published to it since mq-2 went down"))
    }

    @Test("for an hour after a failure, it is not checked whether MQTT publishers are back")
    func uncountedPublishers() throws {
        func fill(_ scene: inout Scene) {
            scene.idleJobs(hasWorker: true)
            scene.exchange("amq.topic", "topic", to: ["jobs"])
            scene.connection("sensor", more: ["protocol": "MQTT 3.1.1", "node": "mq-3"])
        }
        var watch = try Watch(minutes: 3) {
            $0.cluster(); fill(&$0)
        }
        #expect(!watch.verdict.notChecked.contains(.returnUnseen([jobs])))
        try watch.pass(20) {
            $0.cluster(down: "mq-3"); fill(&$0)
        }
        try watch.pass(300) {
            $0.cluster(); $0.idleJobs(hasWorker: true)
        }
        #expect(watch.verdict.notChecked.contains(.returnUnseen([jobs])))
        try watch.pass(3_400) {
            $0.cluster(); $0.idleJobs(hasWorker: true)
        }
        #expect(!watch.verdict.notChecked.contains(.returnUnseen([jobs])))
    }

    @Test("only a node that the queue or its worker used is blamed", arguments: ["mq-1", "mq-2", "mq-3"])
    func concernedNodes(node: String) throws {
        var watch = try idleCluster()
        try watch.pass(120) {
            $0.cluster(down: node)
            $0.idleJobs(hasWorker: false)
        }
        let effects = try #require(watch.verdict.alarms.first).effects.map(\.kind)
        #expect(effects == (node == "mq-3" ? [] : [.notRecovered]))
    }

    @Test("a worker that has survived the failure and leaves later is not missed")
    func laterDeparture() throws {
        var watch = try idleCluster()
        try watch.pass(420) {
            if $0.time < 220 { $0.cluster(down: "mq-2") } else { $0.cluster() }
            $0.idleJobs(hasWorker: (200..<320).contains($0.time))
        }
        #expect(watch.raised == ["critical node-down mq-2"])
    }

    @Test("a worker that comes and goes by habit is not missed", arguments: [620, 650, 700, 850])
    func habit(failureAt: Int) throws {
        var watch = Watch()
        try watch.pass(1_500) {
            if (failureAt..<failureAt + 30).contains($0.time) { $0.cluster(down: "mq-2") } else { $0.cluster() }
            $0.idleJobs(hasWorker: $0.time % 300 < 60)
        }
        #expect(watch.raised == ["critical node-down mq-2"])
    }

    @Test("the time for returning starts when the queue is available again")
    func longOutage() throws {
        var watch = try idleCluster()
        try watch.pass(600) {
            $0.cluster(down: "mq-1")
            $0.queue("jobs", quorum, more: ["node": "mq-1", "state": "down"])
        }
        func recover(for seconds: Int) throws {
            try watch.pass(seconds) {
                $0.cluster()
                $0.idleJobs(hasWorker: false)
            }
        }
        try recover(for: 40)
        #expect(watch.alarms.isEmpty)
        try recover(for: 40)
        #expect(watch.alarms == ["warning not-recovered jobs"])
    }

    @Test("after an hour the problem is a note, and has not ended")
    func lapse() throws {
        var watch = try Watch(minutes: 1) { $0.idleJobs(hasWorker: true) }
        watch.intervene(.closedConnection("worker"))
        try watch.pass(3_700) { $0.idleJobs(hasWorker: false) }
        #expect(watch.alarms.isEmpty)
        #expect(watch.verdict.notes.map(\.problem.hasLapsed) == [true])
        #expect(watch.diagnosis.log.ended.isEmpty)
    }

    // MARK: Later runs

    @Test("the first look of a later run misses the clients of a converted queue, until they are back")
    func conversionBetweenRuns() throws {
        var second = try Watch(after: busyJobs(), gap: 240)
        try second.pass(10) { $0.queue("jobs", quorum) }
        #expect(
            second.summary == "its consumers and its traffic have not returned since it was converted to a quorum queue"
        )
        var third = try Watch(after: second, gap: 20)
        try third.pass(10) { $0.queue("jobs", quorum) }
        #expect(third.summary == second.summary)
        var fourth = try Watch(after: third, gap: 20)
        try fourth.pass(30) { $0.consumed("jobs", quorum, acked: 15 + $0.time) }
        #expect(fourth.alarms.isEmpty)
    }

    @Test("short runs in quick succession wait for the clients as long as one long run")
    func frequentRuns() throws {
        var watch = try idleCluster()
        var effects: [Int] = []
        for _ in 0..<4 {
            watch = try Watch(after: watch, gap: 20)
            try watch.pass(10) {
                $0.cluster(down: "mq-2")
                $0.idleJobs(hasWorker: false)
            }
            effects.append(watch.verdict.alarms.flatMap(\.effects).count)
        }
        #expect(effects == [0, 0, 1, 1])
    }

    @Test("a later run blames a node only if it has restarted since the last run", arguments: [200, 9_000])
    func restartBetweenRuns(uptime: Int) throws {
        var watch = try Watch(after: idleCluster(), gap: 300)
        try watch.pass(10) {
            $0.cluster()
            $0.start("mq-2", secondsAgo: uptime)
            $0.idleJobs(hasWorker: false)
        }
        #expect(watch.alarms == (uptime < 300 ? ["warning not-recovered jobs"] : []))
    }

    @Test("a later run sees from the counters that the queue was deleted")
    func deletionBetweenRuns() throws {
        var watch = try Watch(after: busyJobs(), gap: 300)
        try watch.pass(10) {
            $0.queue("jobs", ready: 20)
            $0.connection("worker")
        }
        #expect(watch.summary == "its consumer worker was cancelled when the queue was deleted; restart it")
    }

    @Test("the memory is limited on a broker with very many queues")
    func bound() throws {
        var watch = Watch()
        try watch.pass(10) { scene in
            scene.readings = [.failed(.consumers, reason: "refused")]
            for number in 0...RecoveryMemory.maxQueues { scene.queue("q\(number)", more: ["consumers": 1]) }
        }
        #expect(watch.diagnosis.knowledge?.recovery.queues.count == RecoveryMemory.maxQueues)
    }
}
