import Testing
import WarrenBasics
import WarrenDiagnosis
import WarrenManagementModel

extension Watch {
    fileprivate var age: MessageAge? { diagnosis.log.ages?[QueueID(vhost: "/", name: "jobs")] }
}

/// `test_ages.py` compares the ages with the truth on a real RabbitMQ.
struct AgeTests {
    private let intoJobs: Fields = ["x-dead-letter-exchange": "", "x-dead-letter-routing-key": "jobs"]

    @Test("the oldest of N messages is as old as the Nth newest arrival, although the queue was never empty")
    func firstInFirstOut() throws {
        let watch = try Watch(minutes: 10) { $0.consumed("jobs", ready: 64, unacked: 1, acked: $0.time, prefetch: 1) }
        #expect(watch.age?.text == "60s")
    }

    @Test("the age is marked as a lower bound where the history ends, or messages can be overtaken")
    func lowerBounds() throws {
        #expect(try Watch(minutes: 10) { $0.queue("jobs", ready: 5) }.age?.text == "≥9m")
        let priorities = try Watch(minutes: 5) {
            $0.consumed("jobs", ["x-max-priority": 5], ready: 65, acked: $0.time, prefetch: 1)
        }
        #expect(priorities.age?.text == "≥60s")
    }

    @Test("a consumer that holds a message while the others work raises the age")
    func held() throws {
        let watch = try Watch(minutes: 5) {
            $0.queue("jobs", unacked: 1, acked: $0.time)
            $0.consumer("stuck", of: "jobs", unacked: 1)
            $0.consumer("busy", of: "jobs", acked: $0.time)
        }
        #expect(watch.age?.text == "≥4m50s")
    }

    @Test("a delay queue whose messages come and go uncounted has no age, and neither has a stream")
    func unknown() throws {
        let delay = try Watch(minutes: 5) {
            $0.queue("source", intoJobs)
            $0.queue("jobs", ["x-message-ttl": 20_000, "x-dead-letter-exchange": ""], ready: 20, unread: -20)
        }
        #expect(delay.age == nil)
        #expect(try Watch(minutes: 5) { $0.queue("jobs", ["x-queue-type": "stream"], ready: 5) }.age == nil)
    }

    @Test("random publishes, dead letters, acks, rejections and purges never make the age too high", arguments: 0..<20)
    func neverTooHigh(seed: Int) throws {
        var dice = SplitMix64(seed: UInt64(seed))
        var arrivals: [Int] = []
        var published = 0
        var acked = 0
        var rejected = 0
        var highest = 0
        var watch = Watch()
        let getsDeadLetters = seed.isMultiple(of: 2)
        func remove(upTo limit: Int) -> Int {
            let count = min(arrivals.count, .random(in: 0...limit, using: &dice))
            arrivals.removeFirst(count)
            return count
        }
        for time in stride(from: 0, to: 900, by: 10) {
            let publishes = Int.random(in: 0...10, using: &dice)
            let deadLetters = getsDeadLetters ? Int.random(in: 0...5, using: &dice) : 0
            published += publishes
            arrivals += Array(repeating: time, count: publishes + deadLetters)
            acked += remove(upTo: 5)
            rejected += remove(upTo: 3)
            if Int.random(in: 0..<40, using: &dice) == 0 { arrivals = [] }
            try watch.pass(10) {
                if getsDeadLetters { $0.queue("source", intoJobs) }
                $0.consumed(
                    "jobs", ready: arrivals.count, acked: acked, rejected: rejected,
                    unread: published - acked - rejected - arrivals.count)
            }
            #expect(watch.age?.seconds ?? 0 <= time - (arrivals.first ?? time))
            highest = max(highest, watch.age?.seconds ?? 0)
        }
        #expect(highest >= 30)
    }

    @Test("a backlog that arrives in batches is found by its age, but a single import that drains is not")
    func batches() throws {
        let batches = try Watch(minutes: 12) {
            $0.consumed("jobs", ready: 300 * (1 + $0.time / 300) - $0.time / 2, acked: $0.time / 2)
        }
        #expect(batches.raised == ["warning slow-consumers jobs"])
        #expect(batches.verdict.alarms.first?.problem.summary.hasSuffix("; the oldest has waited at least 6m") == true)
        #expect(try Watch(minutes: 12) { $0.consumed("jobs", ready: 900 - $0.time, acked: $0.time) }.raised.isEmpty)
    }

    @Test("a message that stays behind is found even if its channel is busy with another queue")
    func lingering() throws {
        func watch(heldFrom start: Int) throws -> Watch {
            try Watch(minutes: 20) {
                // The queue is unused for the first ten minutes, which says nothing about its usual traffic.
                let time = $0.time - 600
                $0.queue("jobs", unacked: time < start ? 0 : 1, acked: max(0, time))
                $0.consumer("shared", of: "jobs", unacked: 1, acked: $0.time)
            }
        }
        #expect(try watch(heldFrom: 300).raised == ["warning work-waits jobs"])
        #expect(try watch(heldFrom: 0).raised.isEmpty, "a queue that was never empty may just be busy")
    }

    private func watch(limit: String) throws -> Watch {
        Watch(maxWaits: [try #require(MaxWait(pattern: "jo*", limit: limit))])
    }

    @Test("a limit replaces the warning about a backlog")
    func limit() throws {
        var watch = try watch(limit: "10m")
        try watch.pass(600) { $0.queue("jobs", ready: $0.time, acked: 5) }
        #expect(watch.raised.isEmpty && watch.verdict.health == .healthy)
        try watch.pass(60) { $0.queue("jobs", ready: $0.time, acked: 5) }
        #expect(watch.alarms == ["warning wait-limit-exceeded jobs"])
    }

    @Test("a stuck consumer is reported within the limit")
    func stuckWithinLimit() throws {
        var watch = try watch(limit: "30m")
        try watch.pass(180) { $0.consumed("jobs", ready: $0.time, unacked: 10, acked: 5) }
        #expect(watch.alarms == ["warning stuck-consumer jobs"])
    }

    @Test("the health is unknown while the history is shorter than the limit and the oldest message predates it")
    func shortHistory() throws {
        var watch = try watch(limit: "30m")
        try watch.pass(300) { $0.queue("jobs", ready: 5, acked: 5) }
        #expect(
            watch.verdict.health == .unknown && watch.verdict.blindSpots.map(\.subject) == ["the wait limit of jobs"])
    }

    /// RabbitMQ 4.3.6 lists a node without an uptime in its first seconds, and pads the samples with zeros.
    @Test(
        "zeros from before a node's start do not show that a limit is kept",
        arguments: [(-60, Verdict.Health.unknown), (5_000, .healthy)])
    func zerosBeforeStart(uptimeAtFirst: Int, health: Verdict.Health) throws {
        var watch = try watch(limit: "2m")
        try watch.pass(100) { scene in
            scene.queue("jobs", ready: scene.time < 70 ? 0 : 150, more: ["node": "mq-1"])
            guard scene.time >= 80 else { return }
            var node = NodeInfo(name: "mq-1")
            node.uptime = (uptimeAtFirst + scene.time) * 1_000
            scene.readings.append(.resources([NodeResources(node)]))
        }
        #expect(watch.verdict.health == health)
    }
}
