import Foundation
import Testing
import WarrenManagementModel
import WarrenTopology

@Suite("What a queue does with a message that is held, returned or added")
struct QueueBehaviourTests {
    private static let now = 1_800_000_000

    private func behaviour(_ queue: QueueInfo, _ version: String = "4.3.6", nodes: [NodeInfo] = []) -> QueueBehaviour {
        QueueBehaviour(queue, on: Given(version: version).broker, nodes: nodes)
    }

    private func message(deliveries: Int = 0) -> QueueBehaviour.Message {
        var message = QueueBehaviour.Message(keys: keys("k"))
        message.deliveryCount = deliveries
        return message
    }

    @Test("a queue without settings is safe on every known release", arguments: ["3.10.8", "3.13.7", "4.2.5", "4.3.6"])
    func safe(version: String) {
        let queue = behaviour(Given.queue("q", "classic", ["max-priority": 5, "queue-version": 2]), version)
        #expect(queue.hazards(heldSince: Self.now) == [] && queue.losses() == [] && queue.capacity == nil)
    }

    /// Measured on 3.10.8, 3.13.7, 4.2.5 and 4.3.6; `test_message_safety.py` checks it there.
    @Test(
        "the delivery limit depends on the release: RabbitMQ 3 takes -1 as 0, and before 4.3 every return counts",
        arguments: [
            ("3.13.7", nil, []), ("3.13.7", -1, [.deliveryLimit(0, .negativeLimit)]),
            ("3.10.8", 2, [.deliveryLimit(2, .everyReturn)]), ("4.2.5", nil, [.deliveryLimit(20, .everyReturn)]),
            ("4.2.5", -1, []), ("4.3.6", nil, []), ("4.3.6", 1, [.deliveryLimit(1, .lostConnections)]),
        ] as [(String, Int?, [Hazard])])
    func deliveryLimit(version: String, limit: Int?, hazards: [Hazard]) {
        let queue = Given.queue("q", "quorum", limit.map { ["delivery-limit": .integer($0)] } ?? [:])
        #expect(behaviour(queue, version).hazards(heldSince: Self.now) == hazards)
    }

    @Test("only a message that has reached the delivery limit is at risk")
    func atTheLimit() {
        let queue = behaviour(Given.queue("q", "quorum"))
        #expect(queue.losses(returning: message(deliveries: 19), heldSince: nil) == [])
        #expect(
            queue.losses(returning: message(deliveries: 20), heldSince: nil) == [.deliveryLimit(20, .lostConnections)])
    }

    /// Measured on 4.3.6: docs/findings/dead-letter-arrives-over-limit.sh.
    @Test("on 4.3 a dead letter that arrives with more failed deliveries than the limit survives no return")
    func overTheLimit() throws {
        let hazards = behaviour(Given.queue("q", "quorum")).losses(returning: message(deliveries: 21), heldSince: nil)
        var report = ReturnReport(returned: 1, readyBefore: 0, time: Self.now)
        report.isCountRestored = true
        #expect(hazards.filter { !$0.isSurvived(after: report) } == [.overDeliveryLimit(20)])
    }

    @Test(
        "before reading, that is foreseen if the queue receives the dead letters of one whose limit is no lower",
        arguments: [
            ("quorum", 20, 20, true), ("quorum", 5, 20, false), ("quorum", 20, -1, false), ("classic", nil, 20, false),
            ("classic", nil, 0, true), ("quorum", -1, 20, true),
        ] as [(QueueType, Int?, Int, Bool)])
    func foreseenOverTheLimit(type: QueueType, limitOfWork: Int?, limit: Int, isForeseen: Bool) throws {
        var arguments: [String: JSONValue] = ["dead-letter-exchange": "", "dead-letter-routing-key": "dead"]
        arguments["delivery-limit"] = limitOfWork.map(JSONValue.integer)
        let given = Given(queues: [
            Given.queue("work", type, arguments), Given.queue("dead", "quorum", ["delivery-limit": .integer(limit)]),
        ])
        let dead = try #require(given.topology.behaviour(of: "dead".exact))
        #expect(dead.hazards(heldSince: nil).contains(.overDeliveryLimit(limit)) == isForeseen)
    }

    @Test(
        "beside a member on 4.2, a 4.3 node reports the returns that count as x-acquired-count",
        arguments: ["4.2.5", "4.3.6"])
    func acquired(other: String) throws {
        let json = #"[{"name": "a", "rabbitmq_version": "\#(other)"}]"#
        var queue = Given.queue("q", "quorum")
        var message = message(deliveries: 0)
        queue.members = ["a"]
        message.acquiredCount = 20
        let nodes = try JSONDecoder().decode([NodeInfo].self, from: Data(json.utf8))
        #expect(behaviour(queue, nodes: nodes).losses(returning: message, heldSince: nil).isEmpty == (other == "4.3.6"))
    }

    @Test("through a 4.3 node a return counts while a member runs 4.2 or is down, but not because of another node")
    func mixedCluster() throws {
        // Trimmed answers of 4.3.6, 4.2.5 and 3.13.7, and of a node that is down.
        let json = """
            [{"name": "a", "rabbitmq_version": "4.3.6"}, {"name": "b", "rabbitmq_version": "4.2.5"},
             {"name": "c", "applications": [{"name": "ra", "version": "2.11.0"}, {"name": "rabbit", "version": "3.13.7"}]},
             {"name": "d", "running": false}]
            """
        let nodes = try JSONDecoder().decode([NodeInfo].self, from: Data(json.utf8))
        let counting = [["a"], ["a", "b"], ["a", "c"], ["a", "d"]].map { members in
            var queue = Given.queue("q", "quorum")
            queue.members = members
            return behaviour(queue, nodes: nodes).deliveryLimit?.counting
        }
        #expect(
            counting == [
                .lostConnections, .olderMember(node: "b", release: "4.2.5"), .olderMember(node: "c", release: "3.13.7"),
                .olderMember(node: "d", release: nil),
            ])
    }

    @Test("a held message may expire unless it is known to be young enough, and its own TTL counts too")
    func expiry() {
        let day = 86_400_000
        let queue = behaviour(Given.queue("q", "classic", ["message-ttl": .integer(day)]))
        var young = message()
        #expect(queue.losses(returning: young, heldSince: Self.now) == [.expiry(milliseconds: day)])
        #expect(queue.losses(returning: young, heldSince: nil) == [])
        young.arrivedAfter = Self.now - 3_600
        #expect(queue.losses(returning: young, heldSince: Self.now) == [])
        young.ttl = 4_000_000
        #expect(
            queue.losses(returning: young, heldSince: Self.now) == [
                .expiry(milliseconds: 4_000_000, notBefore: Self.now + 400)
            ])
    }

    @Test("holding can overfill a queue that has consumers, or that puts returned messages at its end")
    func overflow() {
        var queue = Given.queue("q", "classic", ["max-length": 5])
        #expect(behaviour(queue).hazards(heldSince: Self.now) == [])
        queue.consumers = 1
        #expect(behaviour(queue).hazards(heldSince: Self.now) == [.overflow(maxLength: 5)])
        queue.consumers = 0
        queue.type = "quorum"
        #expect(behaviour(queue, "3.13.7").hazards(heldSince: Self.now) == [.overflow(maxLength: 5)])
    }

    @Test(
        "delayed retry keeps a message that is put back from consumers, unless it is only for failures",
        arguments: [
            ("all", "4.3.6", 9_000), ("returned", "4.3.6", 9_000), ("failed", "4.3.6", nil), ("all", "4.2.5", nil),
        ]
            as [(String, String, Int?)])
    func delayedRetry(type: String, version: String, delay: Int?) {
        let arguments: [String: JSONValue] = [
            "delayed-retry-type": .string(type), "delayed-retry-min": 1_000, "delayed-retry-max": 9_000,
        ]
        #expect(behaviour(Given.queue("q", "quorum", arguments), version).retryDelay == delay)
    }

    @Test("an unknown argument, policy key, queue type or release is a risk")
    func unknown() {
        var queue = Given.queue("q", "rabbit_jms_queue", ["message-deduplication": true])
        queue.arguments["owner"] = "billing"
        queue.effectivePolicyDefinition = ["shred-after": 5, "federation-upstream-set": "all"]
        let settings = ["shred-after", "x-message-deduplication", "x-queue-type=rabbit_jms_queue"]
        #expect(behaviour(queue).losses() == settings.map(Hazard.unknownSetting))
        for version in ["3.9.29", "4.5.0", "5.0.0"] {
            #expect(
                behaviour(Given.queue("q"), version).hazards(heldSince: nil) == [.unknownRelease("RabbitMQ \(version)")]
            )
        }
    }

    @Test(
        "an expired message is lost unless a queue certainly keeps its dead letter",
        arguments: [
            (["dead-letter-routing-key": "dead"], false), (["dead-letter-routing-key": "missing"], true),
            (["dead-letter-routing-key": "capped"], true), (["dead-letter-routing-key": "q"], true), ([:], true),
        ] as [([String: JSONValue], Bool)])
    func deadLetters(route: [String: JSONValue], isLost: Bool) throws {
        let given = Given().queue("q", route.merging(["message-ttl": 50, "dead-letter-exchange": ""]) { $1 })
            .queue("dead").queue("capped", ["max-length": 9])
        let queue = try #require(given.topology.behaviour(of: "q"))
        #expect(queue.losses(adding: message()) == (isLost ? [.expiry(milliseconds: 50)] : []))
    }

    @Test(
        "an old x-death makes a cycle on RabbitMQ 3, which 4 ignores", arguments: [("3.13.7", true), ("4.3.6", false)])
    func cycle(version: String, isLost: Bool) throws {
        let given = Given(version: version).queue("work")
            .queue("delay", ["message-ttl": 50, "dead-letter-exchange": "", "dead-letter-routing-key": "work"])
        var old = message()
        old.deadLetteredBy = ["work", "delay"]
        #expect(try #require(given.topology.behaviour(of: "delay")).losses(adding: old).isEmpty != isLost)
    }

    /// Measured on 3.10.8, 3.13.7, 4.2.5 and 4.3.6: docs/findings/quorum-queue-counts-headers.sh.
    @Test(
        "only a quorum queue of RabbitMQ 4.3 counts properties towards its limit of bytes",
        arguments: [
            ("quorum", "4.3.6", 103), ("quorum", "4.2.5", 100), ("quorum", "3.10.8", 100), ("classic", "4.3.6", 100),
        ])
    func bytes(type: String, version: String, size: Int) {
        let capacity = behaviour(Given.queue("q", QueueType(rawValue: type), ["max-length-bytes": 1_000]), version)
            .capacity
        #expect(capacity?.size(body: 100, properties: 3) == size)
    }

    @Test("a return is known to be harmless by rule or by count, but no count excuses a delivery that counted")
    func survival() {
        var report = ReturnReport(returned: 3, readyBefore: 2, time: Self.now)
        let hazards: [Hazard] = [
            .deliveryLimit(1, .lostConnections), .overflow(maxLength: 5),
            .expiry(milliseconds: 1, notBefore: Self.now + 900),
            .overflow(maxLength: 4), .expiry(milliseconds: 1), .unknownSetting("x"), .deliveryLimit(1, .everyReturn),
        ]
        #expect(hazards.filter { $0.isSurvived(after: report) } == Array(hazards[..<3]))
        report.isCountRestored = true
        #expect(hazards.filter { $0.isSurvived(after: report) } == hazards.dropLast())
    }
}
