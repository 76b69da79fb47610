import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis

private let toDeadLetters: Fields = ["x-dead-letter-exchange": "", "x-dead-letter-routing-key": "orders.dlq"]

extension Scene {
    /// Adds "orders", which has got ten messages a second for `seconds`, and has dead-lettered `rejected` of them.
    fileprivate mutating func orders(seconds: Int, rejected: Int) {
        consumed("orders", toDeadLetters, acked: 10 * seconds - rejected, rejected: rejected)
        queue("orders.dlq", ready: rejected, more: ["message_stats": .null])
    }

    /// Sets the node's uptime and the cluster's ID.
    fileprivate mutating func identify(as id: String, uptime: Int) {
        var node = NodeInfo(name: "mq-1")
        node.uptime = uptime * 1_000
        readings.append(.resources([NodeResources(node)]))
        clusterID = id
    }
}

extension Watch {
    fileprivate var changes: [String] { diagnosis.log.changes.map { "\($0.name): \($0.text)" } }
    fileprivate var alarmStart: Seconds? { verdict.alarms.first.map { wallClock + $0.problem.begin } }
}

/// What a run takes over from the one before, and how it tells one cluster from another.
struct MemoryTests {
    private func rejecting() throws -> Watch {
        try Watch(minutes: 5) { $0.orders(seconds: $0.time, rejected: $0.time * 7 / 10) }
    }

    private func tenQueues() throws -> Watch {
        try Watch(minutes: 2) { scene in
            scene.identify(as: "first", uptime: 5_000 + scene.time)
            for number in 0..<10 { scene.queue("orders.\(number)") }
        }
    }

    @Test("a warning keeps its start in short runs that see too little to find it")
    func keptWarning() throws {
        var watch = try rejecting()
        let start = try #require(watch.alarmStart)
        for _ in 0..<3 {
            watch = try Watch(after: watch, gap: 10)
            let before = Int(watch.wallClock)
            try watch.pass(20) { $0.orders(seconds: before + $0.time, rejected: (before + $0.time) * 7 / 10) }
            #expect(watch.alarms == ["warning dead-letters-arriving orders.dlq"] && watch.alarmStart == start)
        }
    }

    @Test("a warning of an earlier run ends once the new run has looked for it in vain")
    func endedWarning() throws {
        var watch = try Watch(after: rejecting(), gap: 60)
        try watch.pass(120) { $0.orders(seconds: 350 + $0.time, rejected: 210) }
        #expect(watch.alarms.isEmpty && !watch.diagnosis.isReviewingKnowledge)
        #expect(watch.diagnosis.log.ended.map(\.kind) == [.deadLettersArriving])
    }

    @Test("everyday dead letters raise no alarm when a restart has reset the counters of their source")
    func resetCounters() throws {
        var watch = try Watch(minutes: 15) { $0.orders(seconds: $0.time, rejected: $0.time / 10) }
        try watch.pass(120) {
            $0.consumed("orders", toDeadLetters)
            $0.queue("orders.dlq", ready: 89, more: ["message_stats": .null])
        }
        #expect(!watch.raised.contains("warning dead-letters-arriving orders.dlq"))
    }

    @Test("knowledge of an hour ago gives changes, but no problems")
    func oldKnowledge() throws {
        var first = try rejecting()
        try first.pass(60) {
            $0.orders(seconds: $0.time, rejected: $0.time * 7 / 10)
            $0.queue("old")
            $0.consumed("jobs")
            $0.policies = [PolicyInfo(vhost: "/", name: "cap", pattern: "^x", definition: ["max-length": 5])]
        }
        var watch = try Watch(after: first, gap: 3_600)
        try watch.pass(180) {
            $0.orders(seconds: 4_000 + $0.time, rejected: 245)
            $0.queue("jobs", ["x-queue-type": "quorum"])
        }
        #expect(watch.raised.isEmpty)
        #expect(watch.changes.contains("cap: policy deleted; it had max-length=5"))
        #expect(watch.changes.contains { $0.hasPrefix("old: queue deleted") })
        #expect(watch.diagnosis.log.changes.allSatisfy { $0.wasUnwatched })
    }

    @Test("a broker that comes back empty under its own name is critical, and its queues are not listed as deleted")
    func emptyWhileWatched() throws {
        var watch = try tenQueues()
        try watch.pass(90) { $0.identify(as: "second", uptime: $0.time - 115) }
        #expect(watch.alarms == ["critical node-replaced mq-1"] && watch.changes.isEmpty)
        #expect(watch.summary == "came back empty; it had 10 durable queues")
    }

    @Test("for a new run that is a note and one change")
    func emptyBetweenRuns() throws {
        var watch = try Watch(after: tenQueues(), gap: 300)
        try watch.pass(90) { $0.identify(as: "second", uptime: 100 + $0.time) }
        #expect(watch.raised.isEmpty && watch.verdict.notes.map(\.problem.kind) == [.nodeReplaced])
        #expect(watch.changes == ["mq-1: came back empty; it had 10 durable queues"])
    }

    @Test("a run that began with a new broker still finds it critical when that one loses its data")
    func emptyTwice() throws {
        var watch = try Watch(after: tenQueues(), gap: 3_600)
        try watch.pass(120) {
            $0.identify(as: "second", uptime: 100 + $0.time)
            $0.queue("mail")
        }
        try watch.pass(60) { $0.identify(as: "third", uptime: $0.time - 115) }
        #expect(
            watch.alarms == ["critical node-replaced mq-1"]
                && watch.summary == "came back empty; it had 1 durable queue")
    }

    @Test("a namesake with the same queues is noticed when it takes over without an outage")
    func namesake() throws {
        var watch = try tenQueues()
        try watch.pass(60) { scene in
            scene.identify(as: "green", uptime: 900 + scene.time)
            for number in 0..<10 { scene.queue("orders.\(number)") }
        }
        #expect(watch.changes.map { $0.contains("another cluster answers") } == [true])
    }

    @Test("a broker that keeps its ID has not come back empty, even if its queues are gone")
    func sameID() throws {
        var watch = try tenQueues()
        try watch.pass(90) { $0.identify(as: "first", uptime: $0.time - 115) }
        #expect(watch.raised.isEmpty)
    }

    @Test("a restart that keeps the data is no change")
    func restart() throws {
        var watch = try Watch(after: tenQueues(), gap: 300)
        try watch.pass(90) { scene in
            scene.identify(as: "first", uptime: 100 + scene.time)
            for number in 0..<10 { scene.queue("orders.\(number)") }
        }
        #expect(watch.raised.isEmpty && watch.verdict.notes.isEmpty && watch.changes.isEmpty)
    }

    @Test("another cluster at the same address inherits neither problems nor missing consumers")
    func otherCluster() throws {
        let first = try Watch(minutes: 5) {
            $0.identify(as: "production", uptime: 5_000 + $0.time)
            $0.orders(seconds: $0.time, rejected: $0.time * 7 / 10)
        }
        var watch = try Watch(after: first, gap: 60)
        try watch.pass(180) {
            $0.identify(as: "staging", uptime: 90_000 + $0.time)
            $0.queue("orders", ["x-queue-type": "quorum"])
        }
        #expect(watch.raised.isEmpty && watch.diagnosis.log.ended.isEmpty)
        #expect(watch.changes == ["mq-1: another cluster answers at this address; before, it was mq-1"])
    }
}
