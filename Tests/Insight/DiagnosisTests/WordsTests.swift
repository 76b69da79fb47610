import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis

@Suite("who is blamed, and in which words")
struct WordsTests {
    private static let warren: Fields = ["client_properties": .object(["product": "Warren"])]

    @Test("a queue that an application has kept empty is a work queue, whatever its name")
    func errorReports() throws {
        let watch = try Watch(minutes: 5) {
            $0.queue("error-reports", ready: max(0, $0.time - 50), acked: min($0.time, 50))
        }
        #expect(watch.alarms == ["warning no-consumer error-reports"])
    }

    @Test("dead letters that Warren's browser holds and puts back are neither stuck nor growing")
    func browsing() throws {
        let watch = try Watch(minutes: 8) {
            let held = (60..<360).contains($0.time) ? 100 : 0
            $0.queue(
                "jobs.dlq", ["x-queue-type": "quorum"], ready: 200 - held, unacked: held,
                returned: $0.time < 360 ? 0 : 100,
                more: ["consumers": .integer(held / 100)])
            guard held > 0 else { return }
            $0.channel(
                "browser", ["deliver_get": held], more: ["messages_unacknowledged": .integer(held)],
                connection: Self.warren)
        }
        #expect(watch.raised.isEmpty)
        #expect(watch.diagnosis.log.changes.map(\.text) == [])
    }

    @Test("a queue that only Warren has read has no consumers that could have gone")
    func moving() throws {
        let watch = try Watch(minutes: 6) {
            let moved = min(max(0, $0.time - 50), 20)
            $0.queue("jobs", ready: 100 - moved, acked: moved)
            if $0.time == 60 { $0.consumer("warren.move", of: "jobs", acked: moved) }
        }
        #expect(watch.raised.isEmpty)
        #expect(watch.verdict.notes.map(\.problem.cause.summary) == ["no consumer: 80 ready"])
    }

    @Test("a queue with dead letters that nobody has read yet is not said to be a delay queue")
    func unreadWithDeadLetters() throws {
        let watch = try Watch(minutes: 6) { $0.queue("jobs", ["x-dead-letter-exchange": ""], ready: 6) }
        let summaries = watch.verdict.alarms.map(\.problem.cause.summary)
        #expect(summaries.contains { $0.hasPrefix("no consumer: 6 ready; if it is a delay queue, ") })
    }

    @Test("a later run takes the acknowledgements of Warren's moves for no consumer's", arguments: [8, 20, 28])
    func earlierMoves(acked: Int) throws {
        var watch = Watch()
        watch.intervene(.acknowledged(QueueID(vhost: "/", name: "jobs"), counts: [8, 20]))
        try watch.pass(360) { $0.queue("jobs", ready: 80, acked: acked) }
        #expect(watch.raised.isEmpty)
        #expect(watch.verdict.notes.map(\.problem.cause.summary) == ["no consumer: 80 ready"])
    }

    @Test("acknowledgements that Warren's moves do not explain are still a consumer's", arguments: [5, 29])
    func consumerBesideMoves(acked: Int) throws {
        var watch = Watch()
        watch.intervene(.acknowledged(QueueID(vhost: "/", name: "jobs"), counts: [8, 20]))
        try watch.pass(360) { $0.queue("jobs", ready: 80, acked: acked) }
        #expect(watch.summary.hasPrefix("its consumers have been gone"))
    }

    @Test("a small unroutable loss that shows in its exchange only now and then stays one problem")
    func steadyTrickle() throws {
        var identities: Set<Problem.Key> = []
        var watch = Watch()
        for _ in 0..<84 {
            try watch.pass(10) {
                let lost = $0.time / 5
                // The exchange's two counters are sampled at different moments.
                $0.exchange("shop", to: ["orders"], in: 4 * $0.time, out: 4 * $0.time - lost + $0.time / 10 % 7 * 3)
                $0.exchange("other", to: ["orders"], in: $0.time, out: $0.time)
                $0.consumed("orders", acked: 5 * $0.time - lost)
                $0.vhostCounts = ["drop_unroutable": lost]
            }
            identities.formUnion(watch.verdict.alarms.map(\.problem.identity))
        }
        #expect(identities.count == 1 && watch.alarms == ["critical unroutable shop"])
        #expect(watch.verdict.alarms.first?.problem.cause.share.map { (0.04...0.06).contains($0) } == true)
    }

    @Test(
        "a worker that hangs is found although its channel still acknowledges another queue", arguments: [true, false])
    func sharedChannel(hangs: Bool) throws {
        let watch = try Watch(minutes: 10) {
            let own = hangs ? min($0.time, 240) : $0.time
            let control = $0.time / 6
            $0.queue("reviews", unacked: 2, acked: 2 * $0.time)
            $0.queue("reviews.control", acked: 2 * control)
            $0.consumer("first", of: "reviews", prefetch: 1, unacked: 1, acked: own + control, also: "reviews.control")
            $0.consumer(
                "second", of: "reviews", prefetch: 1, unacked: 1, acked: 2 * $0.time - own + control,
                also: "reviews.control")
        }
        #expect(watch.alarms == (hangs ? ["warning stuck-consumer reviews"] : []))
        #expect(watch.verdict.alarms.flatMap(\.problem.cause.clients).map(\.name) == (hangs ? ["first"] : []))
    }

    @Test("the client with the most short connections is named, and not the last one to leave")
    func loopingClient() throws {
        var turnover = Turnover()
        for look in 0..<9 {
            let client = look == 7 ? "on-demand" : "crashing"
            let fields: Fields = [
                "name": .string("port \(look)"), "client_properties": .object(["connection_name": .string(client)]),
            ]
            turnover.record([try ConnectionInfo(fields: fields)], at: Seconds(3 * look))
        }
        #expect(turnover.clientName == "crashing")
    }

    @Test("a link that a policy calls for, and that is not listed, is down", arguments: [true, false])
    func missingLink(isListed: Bool) throws {
        let link = try FederationLink(fields: [
            "vhost": "/", "upstream": "lyon", "type": "exchange", "exchange": "events", "status": "running",
        ])
        let watch = try Watch(minutes: 1) {
            $0.exchange("events", "fanout")
            $0.policies = [
                PolicyInfo(vhost: "/", name: "far", pattern: "^events$", definition: ["federation-upstream": "lyon"])
            ]
            $0.readings = [.federationLinks(isListed ? [link] : [])]
        }
        #expect(watch.alarms == (isListed ? [] : ["warning federation-down lyon"]))
    }

    @Test("a consumer that times out and reconnects is not said to crash")
    func repeatedTimeout() throws {
        let watch = try Watch(minutes: 5) {
            // Each attempt lasts for the timeout of 20 s, and the worker then stays away for as long.
            let isHeld = $0.time % 40 < 20
            $0.queue(
                "jobs", ["x-queue-type": "quorum", "x-consumer-timeout": 20_000], ready: isHeld ? 0 : 1,
                unacked: isHeld ? 1 : 0,
                redelivered: $0.time / 40, returned: isHeld ? 0 : 1)
            if isHeld { $0.consumer("worker \($0.time / 40)", of: "jobs", unacked: 1) }
        }
        #expect(watch.alarms == ["warning consumer-timeout jobs"])
    }

    @Test("a message that is held beyond its timeout is not about to exceed it")
    func lateTimeout() throws {
        let watch = try Watch(minutes: 1, version: "3.13.7") {
            $0.consumed("jobs", ["x-consumer-timeout": 5_000], unacked: 1)
        }
        #expect(watch.summary == "worker has held a message for 50s, beyond the consumer timeout of 5s")
    }

    @Test(
        "a delivery limit that nacks do not count towards is said never to strike",
        arguments: [("4.3.6", true), ("4.0.5", false)])
    func idleLimit(version: String, isIdle: Bool) throws {
        let watch = try Watch(minutes: 3, version: version) {
            $0.consumed(
                "jobs", ["x-queue-type": "quorum", "x-delivery-limit": 4], unacked: 1, redelivered: 3 * $0.time)
        }
        let outlook = try #require(watch.verdict.alarms.first?.problem.cause.outlook)
        #expect(outlook.hasPrefix("The delivery limit of 4 will never strike") == isIdle)
    }

    @Test("of several findings about one object, the worst that goes on decides")
    func worstFinding() {
        let vhost = BrokerObject(.vhost, "/")
        func finding(_ limit: Int, _ severity: Problem.Severity) -> Detection {
            LimitReached(name: "max-queues", limit: limit).detection(severity, vhost, lasted: 0)
        }
        let findings = [finding(1, .info), finding(2, .warning).stopped(ago: 60), finding(3, .warning)]
        #expect(findings.worstFirst.map(\.cause.figure) == ["at most 3 queues", "at most 2 queues", "at most 1 queue"])
    }
}
