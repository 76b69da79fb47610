import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenBasics
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTopology

@testable import WarrenMessages

@Suite("A move does nothing but move")
struct HarmlessMoveTests {
    private static let old = QueueID(vhost: "/", name: "old")

    private static func bodies(_ numbers: Range<Int>) -> [String] { numbers.map { "m\($0)" } }

    @Test(
        "an auto-delete queue stays with the messages that do not go",
        arguments: [(1, false, 1), (1, true, 1), (1_100, false, 1_100), (MoveOrder.all, false, 1_200)])
    func autoDelete(count: Int, keeps: Bool, moved: Int) async throws {
        try await withConnectedBroker { broker in
            try await broker.channel.call(QueueDeclare(queue: "old", autoDelete: true))
            try await broker.declare("new")
            try await broker.publish(1_200, to: "old")
            let tally = try await broker.move(MoveOrder(from: Self.old, to: .queue("new"), count: count, keeps: keeps))
            #expect(tally.moved == moved && tally.problem == nil)
            #expect(try await broker.drain("new").map(\.body) == Self.bodies(0..<moved))
            #expect(try await broker.drain("old").map(\.body) == Self.bodies((keeps ? 0 : moved)..<1_200))
        }
    }

    @Test("chosen messages of an auto-delete queue go to an exchange with their own keys")
    func autoDeleteToExchange() async throws {
        try await withConnectedBroker { broker in
            try await broker.channel.call(QueueDeclare(queue: "old", autoDelete: true))
            try await broker.declare("new")
            try await broker.channel.call(QueueBind(queue: "new", exchange: "amq.direct", routingKey: "old"))
            try await broker.publish(20, to: "old")
            let order = MoveOrder(
                from: Self.old, to: .exchange("amq.direct"), count: 20, selection: try MessageSelection(parsing: "7"))
            #expect(try await broker.move(order).staying[.unselected] == 18)
            #expect(try await broker.drain("new").map(\.body) == ["m7", "m17"])
            #expect(try await broker.ready("old") == 18)
        }
    }

    /// Each leaves room for 6 messages of 2 bytes beside 4 others.
    private static let limits: [FieldTable] = [
        ["x-max-length": .int32(10)], ["x-max-length-bytes": .int32(21)],
        ["x-max-length": .int32(10), "x-queue-type": .string("quorum")],
        ["x-max-length": .int32(10), "x-overflow": .string("reject-publish-dlx")],
    ]

    @Test(
        "a move stops when a queue at its target is full, and that queue keeps its messages",
        arguments: limits, [MoveOrder.Target.queue("new"), .exchange("amq.fanout"), .origin])
    func limit(arguments: FieldTable, target: MoveOrder.Target) async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new", arguments)
            try await broker.channel.call(QueueBind(queue: "new", exchange: "amq.fanout", routingKey: ""))
            try await broker.publish(4, to: "new")
            try await broker.publish(10, to: "old") { _ in
                BasicProperties(headers: ["x-first-death-queue": .string("new")])
            }
            let order = MoveOrder(from: Self.old, to: target, count: MoveOrder.all)
            // A tenth stays free in a queue that would drop messages.
            let room = arguments["x-overflow"] == nil ? 5 : 6
            for moved in [room, 0] {
                let tally = try await broker.move(order)
                #expect(tally.moved == moved && tally.unsure == 0)
                #expect(tally.problem?.hasPrefix("new is full: its limit is ") == true)
            }
            #expect(try await broker.drain("new").map(\.body) == Self.bodies(0..<4) + Self.bodies(0..<room))
            #expect(try await broker.drain("old").map(\.body) == Self.bodies(room..<10))
        }
    }

    @Test("the smallest limit of policy and operator policy counts, and a move that just fits has no problem")
    func policies() async throws {
        try await withConnectedBroker { broker in
            for queue in ["old", "new"] { try await broker.declare(queue) }
            var policy = PolicyInfo(
                vhost: "/", name: "p", pattern: "^new$", appliesTo: "queues", definition: ["max-length": 8])
            try await broker.endpoint.setPolicy(policy)
            policy.definition = ["max-length": 5]
            try await broker.endpoint.set([.operatorPolicy(policy)])
            let order = MoveOrder(from: Self.old, to: .queue("new"), count: MoveOrder.all)
            try await broker.publish(5, to: "old")
            let fitting = try await broker.move(order)
            #expect(fitting.moved == 5 && fitting.problem == nil)
            try await broker.publish(1, to: "old")
            #expect(try await broker.move(order).problem == "new is full: its limit is 5 messages")
            #expect(try await broker.ready("old") == 1)
        }
    }

    @Test(
        "only a full queue that the key reaches stops a move, also behind another exchange or an alternate one",
        arguments: [("#", 1), ("*", 1), ("old.#", 1), ("#.old.#", 1), ("old.*", 3), ("other", 3), ("", 3)],
        [false, true])
    func routes(binding: (key: String, moved: Int), isAlternate: Bool) async throws {
        try await withConnectedBroker { broker in
            for queue in ["old", "all"] { try await broker.declare(queue) }
            try await broker.declare("small", ["x-max-length": .int32(1)])
            try await broker.channel.call(
                ExchangeDeclare(
                    exchange: "front", type: "fanout",
                    arguments: isAlternate ? ["alternate-exchange": .string("amq.topic")] : [:]))
            if !isAlternate { try await broker.channel.call(ExchangeBind(destination: "amq.topic", source: "front")) }
            try await broker.channel.call(QueueBind(queue: "all", exchange: "amq.topic", routingKey: "#"))
            try await broker.channel.call(QueueBind(queue: "small", exchange: "amq.topic", routingKey: binding.key))
            try await broker.publish(3, to: "old")
            #expect(
                try await broker.move(MoveOrder(from: Self.old, to: .exchange("front"), count: 3)).moved
                    == binding.moved)
            #expect(try await broker.ready("all") == binding.moved)
            #expect(try await broker.ready("old") == 3 - binding.moved)
        }
    }

    @Test("a move goes on while a consumer makes room in its target")
    func consumer() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new", ["x-max-length": .int32(5)])
            try await broker.publish(60, to: "old")
            let (bodies, arrived) = AsyncStream.makeStream(of: String.self)
            broker.channel.onLoop { $0.onDelivery = { arrived.yield(String(decoding: $0.body, as: UTF8.self)) } }
            try await broker.channel.call(BasicConsume(queue: "new", noAck: true))
            let tally = try await broker.move(MoveOrder(from: Self.old, to: .queue("new"), count: 60))
            try #require(tally.moved == 60 && tally.problem == nil)
            #expect(await bodies.prefix(60).reduce(into: []) { $0.append($1) } == Self.bodies(0..<60))
        }
    }

    @Test("a message of a full queue can be edited, but no copy of it is added")
    func editInFullQueue() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old", ["x-max-length": .int32(3)])
            try await broker.publish(3, to: "old")
            var order = MoveOrder(
                from: Self.old, to: .queue("old"), count: 1, keeps: true,
                selection: try MessageSelection(parsing: "m1"),
                body: Array("new".utf8))
            #expect(try await broker.move(order).problem == "old is full: its limit is 3 messages")
            order.keeps = false
            #expect(try await broker.move(order).moved == 1)
            #expect(try await Set(broker.drain("old").map(\.body)) == ["m0", "m2", "new"])
        }
    }

    @Test("nothing goes to a queue that would drop it at once, or whose length cannot be asked")
    func unsafeTargets() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("brief", ["x-message-ttl": .int32(0)])
            try await broker.channel.call(
                QueueDeclare(queue: "own", exclusive: true, arguments: ["x-max-length": .int32(1)]))
            try await broker.channel.call(QueueBind(queue: "own", exchange: "amq.fanout", routingKey: ""))
            try await broker.publish(3, to: "old")
            let brief = try await broker.move(MoveOrder(from: Self.old, to: .queue("brief"), count: 3))
            #expect(brief.problem == "brief would drop them: its message TTL is 0")
            var order = MoveOrder(from: Self.old, to: .exchange("amq.fanout"), count: 3)
            #expect(try await broker.move(order).staying == [.unannouncedRisk: 3])
            order.accepted = [.lostMessages]
            let own = try await broker.move(order)
            #expect(own.problem?.hasPrefix("own has a limit, and its length is not known") == true)
            #expect(try await broker.ready("old") == 3)
        }
    }

    @Test("the messages of another publisher count before the target is full")
    func otherPublisher() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new", ["x-max-length": .int32(10)])
            let plan = try await MovePlan.read(
                MoveOrder(from: Self.old, to: .queue("new"), count: 9), at: broker.endpoint)
            let target = try #require(plan.targetQueue)
            let limits = [(queue: target.queue, capacity: try #require(target.capacity))]
            var room = TargetRoom(source: "old", fillsIdleQueues: true)
            let reserved = [0, 8, 10].map { ready in
                room.record(
                    TargetRoom.Length(ready: ready), for: room.fullMeasurement(of: target.queue, limits[0].capacity))
                return (0..<10).count { _ in room.reserve(in: limits, propertyBytes: 0, bodyBytes: 1) == nil }
            }
            // So small a queue is measured again after each message.
            #expect(reserved == [1, 0, 0])
        }
    }
}
