import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis

/// A check of a RabbitMQ whose lists cost so much that each is read only once. What else a rule needs, it must ask for.
@Suite struct ShortCheckTests {
    private var diagnosis = Diagnosis()

    init() {
        diagnosis.record(.broker(BrokerProfile(EndpointCapabilities(product: .rabbitMQ, version: "4.3.6"))), at: 0)
    }

    private var alarms: [Problem] { Verdict(diagnosis.log).alarms.map(\.problem) }
    private var isWaiting: Bool { diagnosis.log.notChecked.contains { $0.isInProgress } }

    private mutating func tell(_ readings: [Reading], at time: Seconds) {
        for reading in readings { diagnosis.record(reading, at: time) }
        diagnosis.evaluate(at: time)
    }

    /// Reads every list of a scene, and then the past of one queue. Its figures depend on the seconds before now.
    private mutating func look(at scene: Scene, pastOf name: String, _ figures: [String: (Int) -> Int]) throws {
        tell(try scene.allReadings(), at: 0)
        try tellPast(of: name, in: scene, figures)
    }

    private mutating func tellPast(of name: String, in scene: Scene, _ figures: [String: (Int) -> Int]) throws {
        for case .queues(let queues) in try scene.allReadings() {
            tell([.queue(try #require(queues.first { $0.name == name }), past: past(figures))], at: 1)
        }
    }

    private func past(_ figures: [String: (Int) -> Int]) -> KeptCounters {
        let ages = stride(from: 0, through: KeptCounters.span, by: KeptCounters.step)
        return KeptCounters(figures: figures.mapValues { ages.map($0) })
    }

    private mutating func listConnection(channels: Int, at time: Seconds) throws {
        var scene = Scene(time: 0)
        scene.connection("pricing", more: ["channels": .integer(channels)])
        tell(try scene.allReadings(), at: time)
    }

    @Test("the past of its channel shows that a consumer hoards")
    mutating func hoarding() throws {
        var scene = Scene(time: 0)
        scene.queue("images", unacked: 3_000, acked: 900)
        scene.consumer("greedy", of: "images", prefetch: 0, unacked: 3_000, acked: 900)
        scene.consumer("idle", of: "images", prefetch: 0)
        let counters: [String: (Int) -> Int] = ["deliver_get": { _ in 3_900 }, "ack": { 900 - $0 }]
        let levels: [String: (Int) -> Int] = [
            "messages": { 3_000 + $0 }, "messages_unacknowledged": { 3_000 + $0 }, "publish": { _ in 3_900 },
        ]
        try look(at: scene, pastOf: "images", counters.merging(levels) { $1 })
        #expect(isWaiting && diagnosis.requests == [.channelPast("greedy (1)")])

        tell([.channelPast("greedy (1)", past(counters))], at: 2)
        #expect(alarms.map(\.kind) == [.hoardingConsumer])
        #expect(!isWaiting)
    }

    @Test("the past of the idle channels shows which publisher has gone silent, however late it is read")
    mutating func silentPublisher() throws {
        var scene = Scene(time: 0)
        scene.consumed("orders", acked: 500)
        scene.channel("checkout", ["publish": 500])
        scene.channel("old-import", ["publish": 9_000])
        let flow = { (age: Int) in min(500, max(0, 5 * (300 - age))) }
        try look(at: scene, pastOf: "orders", ["publish": flow, "deliver_get": flow, "ack": flow])
        #expect(isWaiting && diagnosis.requests == [.channelPast("checkout (1)"), .channelPast("old-import (1)")])

        for case .queues(let queues) in try scene.allReadings() { tell([.queues(queues)], at: 40) }
        tell([.channelPast("checkout (1)", past(["publish": { flow($0 - 40) }]))], at: 41)
        tell([.channelPast("old-import (1)", past(["publish": { _ in 9_000 }]))], at: 41)
        #expect(alarms.map(\.kind) == [.silentPublisher])
        #expect(alarms.first?.cause.clients.map(\.name) == ["checkout"])
    }

    @Test(
        "a connection with many channels is followed until a leak shows, or its count stands still", arguments: [0, 2])
    mutating func channelLeak(growth: Int) throws {
        try listConnection(channels: 300, at: 0)
        var time = 0
        while isWaiting, time < 60 {
            time += 3
            diagnosis.evaluate(at: Seconds(time))
            try #require(diagnosis.requests == [.channelCount(connection: "pricing")])
            tell([.channelCount(connection: "pricing", 300 + growth * (time / 5))], at: Seconds(time))
        }
        #expect(time == (growth > 0 ? 15 : 12))
        #expect(alarms.map(\.kind) == (growth > 0 ? [.channelLeak] : []))
    }

    @Test("a connection that cannot be read by itself does not hold up the check")
    mutating func refusedCount() throws {
        try listConnection(channels: 300, at: 0)
        try #require(isWaiting)
        tell([.unanswered(.channelCount(connection: "pricing"))], at: 3)
        #expect(!isWaiting && alarms.isEmpty)
    }

    @Test("a channel leak is found although one list comes late")
    mutating func lateList() throws {
        for (time, channels) in [(0.7, 393), (5.3, 395), (10.4, 398), (15.2, 400)] {
            try listConnection(channels: channels, at: time)
        }
        #expect(alarms.map(\.kind) == [.channelLeak])
    }

    @Test("while messages are unroutable, the exchanges are asked for a second time before their turn")
    mutating func secondListOfExchanges() throws {
        func scene(dropped: Int) -> Scene {
            var scene = Scene(time: 0)
            scene.exchange("events", in: dropped)
            scene.vhostCounts = ["drop_unroutable": dropped]
            return scene
        }
        tell(try scene(dropped: 2_000).allReadings(), at: 0)
        tell([.vhostPast("/", past(["drop_unroutable": { 2_000 - 2 * $0 }]))], at: 1)
        diagnosis.evaluate(at: 11)
        #expect(isWaiting && diagnosis.listsInDoubt == [.exchanges] && alarms.isEmpty)

        tell(try scene(dropped: 2_024).allReadings().filter { $0.source == .exchanges }, at: 12)
        #expect(alarms.map(\.subject.name) == ["events"])
        #expect(!isWaiting)
    }

    /// Reads all lists once, and then only those in doubt, every ten seconds.
    private mutating func followDoubts(for seconds: Int, _ build: (inout Scene) throws -> Void) throws {
        for time in stride(from: 0, through: seconds, by: 10) {
            var scene = Scene(time: time)
            try build(&scene)
            let wanted = diagnosis.listsInDoubt
            let readings = try scene.allReadings().filter { time == 0 || $0.source.map(wanted.contains) == true }
            tell(readings, at: Seconds(time))
        }
    }

    private var undecided: [String] {
        for case .undecided(let objects) in diagnosis.log.notChecked { return objects.map(\.name) }
        return []
    }

    /// A problem of which the broker keeps no samples, and a healthy application that looks the same at first.
    struct Lookalike: CustomTestStringConvertible, Sendable {
        let kind: Problem.Kind
        let build: @Sendable (inout Scene, _ isHealthy: Bool) throws -> Void

        var testDescription: String { kind.rawValue }
    }

    static let lookalikes = [
        Lookalike(kind: .openTransaction) { scene, isHealthy in
            let open = isHealthy ? 400 : 400 + 2 * scene.time
            scene.channel(
                "clearing", ["publish": isHealthy ? 50 * scene.time : 0], more: ["messages_uncommitted": .integer(open)]
            )
        },
        Lookalike(kind: .clientIDClash) { scene, isHealthy in
            let connectedAt = (isHealthy ? 0 : scene.time) - 5
            scene.connection(
                "socket \(connectedAt)", client: "charger-7",
                more: ["protocol": "MQTT 3.1.1", "connected_at": .integer(connectedAt * 1_000)])
        },
        Lookalike(kind: .queueLeak) { scene, isHealthy in
            for number in 0..<(isHealthy ? 120 : 120 + scene.time / 3) {
                let name = "amq.gen-Zq7xK2mPv9LbT4cWn\(1_000 + number)"
                scene.queue(name)
                scene.consumer("backend", of: name)
            }
        },
        Lookalike(kind: .streamDuplicates) { scene, isHealthy in
            scene.queue("clicks", ["x-queue-type": "stream"], ready: isHealthy ? 900 + 5 * scene.time : 900)
            let publisher = try StreamPublisher(fields: [
                "queue": .object(["vhost": "/", "name": "clicks"]), "reference": "tracker",
                "confirmed": .integer(5 * scene.time),
            ])
            scene.readings.append(.streamPublishers([publisher]))
        },
        Lookalike(kind: .federationDown) { scene, isHealthy in
            let link = try FederationLink(fields: [
                "vhost": "/", "upstream": "europe", "type": "exchange", "exchange": "orders",
                "status": isHealthy && scene.time > 0 ? "running" : "starting",
            ])
            scene.readings.append(.federationLinks([link]))
        },
    ]

    @Test(
        "after one reading, what looks suspicious is named as not checked, and the check waits", arguments: lookalikes)
    mutating func firstLook(at lookalike: Lookalike) throws {
        try followDoubts(for: 0) { try lookalike.build(&$0, false) }
        #expect(alarms.isEmpty && undecided.count == 1 && isWaiting)
    }

    @Test("a list in doubt is read again until the problem is found", arguments: lookalikes)
    mutating func troubled(lookalike: Lookalike) throws {
        try followDoubts(for: 60) { try lookalike.build(&$0, false) }
        #expect(alarms.map(\.kind) == [lookalike.kind])
        #expect(undecided.isEmpty && diagnosis.listsInDoubt.isEmpty)
    }

    @Test("the next reading clears a healthy application", arguments: lookalikes)
    mutating func healthy(lookalike: Lookalike) throws {
        try followDoubts(for: 10) { try lookalike.build(&$0, true) }
        #expect(alarms.isEmpty && undecided.isEmpty && diagnosis.listsInDoubt.isEmpty && !isWaiting)
    }

    @Test("a consumer that works in batches leaks nothing, however seldom its queue is read", arguments: [21, 41, 61])
    mutating func batches(secondsBetweenLists: Int) throws {
        let delivered = { (time: Int) in 5 * (1_000 + time) + 15 }
        let acked = { (time: Int) in delivered(time) / 100 * 100 }
        let held = { (time: Int) in delivered(time) - acked(time) }
        func scene(at time: Int) -> Scene {
            var scene = Scene(time: time)
            scene.consumed("clicks", unacked: held(time), acked: acked(time), prefetch: 100)
            return scene
        }
        let figures: [String: (Int) -> Int] = [
            "publish": { delivered(-$0) }, "deliver_get": { delivered(-$0) }, "ack": { acked(-$0) },
            "messages": { held(-$0) }, "messages_unacknowledged": { held(-$0) },
        ]
        try look(at: scene(at: 0), pastOf: "clicks", figures)
        for time in stride(from: secondsBetweenLists, to: 1_200, by: secondsBetweenLists) {
            tell(try scene(at: time).allReadings(), at: Seconds(time))
            try #require(alarms.map(\.kind) == [], "after \(time) s")
        }
    }

    @Test("the past of an empty work queue shows that the tasks in its scheduling queue are retries")
    mutating func retriesOfEmptyQueue() throws {
        var scene = Scene(time: 0)
        scene.consumed("default", acked: 4_000)
        scene.queue("default.DQ", unacked: 1_000, acked: 3_000)
        scene.consumer("scheduler", of: "default.DQ", prefetch: 8_000, unacked: 1_000, acked: 3_000)
        let attempts = { (age: Int) in 4 * (1_000 - age) }
        let held = { (age: Int) in 1_000 - age }
        let counters = ["publish": attempts, "deliver_get": attempts]
        let ofScheduling = ["ack": { 3 * held($0) }, "messages": held, "messages_unacknowledged": held]
        try look(at: scene, pastOf: "default.DQ", counters.merging(ofScheduling) { $1 })
        #expect(isWaiting && diagnosis.requests.contains(.queue(QueueID(vhost: "/", name: "default"))))

        try tellPast(of: "default", in: scene, counters.merging(["ack": attempts]) { $1 })
        #expect(alarms.map(\.kind) == [.endlessRetries])
    }

    @Test(
        "failures in the past of a retry queue are judged only against the past of its work queue",
        arguments: [true, false])
    mutating func copiedRetries(retriesSucceed: Bool) throws {
        let failed = { (age: Int) in (1_000 - age) / 5 }
        let published = { (age: Int) in retriesSucceed ? 3 * failed(age) : 6 }
        var scene = Scene(time: 0)
        let arguments: Fields = [
            "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "mail", "x-message-ttl": 30_000,
        ]
        scene.queue("mail.retry", arguments, ready: 6, unread: failed(0) - 6)
        let acked = { (age: Int) in published(age) + failed(age) - 6 }
        scene.consumed("mail", acked: acked(0), unread: published(0) - acked(0))
        let waiting = { (_: Int) in 6 }
        try look(at: scene, pastOf: "mail.retry", ["publish": failed, "messages": waiting, "messages_ready": waiting])
        #expect(alarms.map(\.kind) == [])
        #expect(isWaiting && diagnosis.requests.contains(.queue(QueueID(vhost: "/", name: "mail"))))

        try tellPast(of: "mail", in: scene, ["publish": published, "deliver_get": acked, "ack": acked])
        #expect(alarms.map(\.kind) == (retriesSucceed ? [] : [.endlessRetries]))
    }

    @Test("the past shows endless retries in a queue that has never acknowledged a message")
    mutating func retriesWithoutAcks() throws {
        let delivered = { (age: Int) in (1_000 - age) / 2 }
        var scene = Scene(time: 0)
        let intoWait: Fields = ["x-dead-letter-exchange": "", "x-dead-letter-routing-key": "wait"]
        scene.queue("wait", ["x-dead-letter-exchange": "", "x-message-ttl": 8_000], ready: 90, unread: -90)
        scene.consumed("hooks", intoWait, rejected: delivered(0), unread: 4 - delivered(0))
        scene.consumed("mail", intoWait)
        try look(at: scene, pastOf: "wait", ["messages": { _ in 90 }, "messages_ready": { _ in 90 }])
        try tellPast(of: "hooks", in: scene, ["publish": { _ in 4 }, "deliver_get": delivered])
        #expect(alarms.map(\.summary) == ["4 messages loop through wait endlessly: retries never succeed"])
    }

    @Test(
        "a delay queue that worked for half a minute, and then only filled, is blocked, in whatever order the answers come",
        arguments: [[5, 10, 15], [10, 5, 15]])
    mutating func blockedDelay(sampledAt: [Int]) throws {
        let published = { (age: Int) in max(0, 800 - 2 * age) }
        let ready = { (age: Int) in max(min(20, published(age)), published(age) - 60) }
        func scene(at time: Int) -> Scene {
            var scene = Scene(time: time)
            let arguments: Fields = ["x-dead-letter-exchange": "", "x-dead-letter-routing-key": "jobs"]
            scene.queue("scheduled", arguments, ready: ready(-time), unread: 60)
            scene.consumed("jobs")
            return scene
        }
        let figures = ["publish": published, "messages": ready, "messages_ready": ready]
        try look(at: scene(at: 0), pastOf: "scheduled", figures)
        for (sampled, arrived) in zip(sampledAt, sampledAt.sorted()) {
            for reading in try scene(at: sampled).allReadings() { diagnosis.record(reading, at: Seconds(arrived)) }
        }
        diagnosis.evaluate(at: 15)
        #expect(alarms.map(\.kind) == [.blockedDelay])
    }
}
