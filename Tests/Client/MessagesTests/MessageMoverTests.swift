import Foundation
import Synchronization
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenEngine
import WarrenManagementModel
import WarrenMessagesModel

@testable import WarrenMessages
@testable import WarrenTopology

@Suite("Moving messages over AMQP")
struct MessageMoverTests {
    private static let old = QueueID(vhost: "/", name: "old")

    @Test("messages arrive in order with every property and header, and the queue they came from is empty")
    func whole() async throws {
        try await withConnectedBroker { broker in
            // A quorum queue adds a header that counts deliveries: the moved message must not have it.
            try await broker.declare("old", ["x-queue-type": .string("quorum")])
            try await broker.declare("new")
            func properties(_ number: Int) -> BasicProperties {
                BasicProperties(
                    contentType: "text/plain", headers: ["n": .int8(Int8(number % 100)), "empty": .string("")],
                    deliveryMode: 2, priority: 3, correlationID: "c\(number)", timestamp: UInt64(number))
            }
            try await broker.publish(3_500, to: "old", properties)
            let tally = try await broker.move(MoveOrder(from: Self.old, to: .queue("new"), count: 10_000))
            #expect(tally.moved == 3_500 && tally.problem == nil && tally.unsure == 0)
            #expect(try await broker.ready("old") == 0)
            let arrived = try await broker.drain("new")
            #expect(arrived.map(\.body) == (0..<3_500).map { "m\($0)" })
            let changed = arrived.enumerated().first { $0.element.properties != properties($0.offset) }
            #expect(changed == nil)
        }
    }

    @Test("no more messages leave the queue than were asked for, and the others are not touched")
    func count() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new")
            try await broker.publish(5_000, to: "old")
            let tally = try await broker.move(MoveOrder(from: Self.old, to: .queue("new"), count: 2_500))
            #expect(tally.moved == 2_500)
            #expect(try await broker.ready("new") == 2_500)
            let rest = try await broker.drain("old")
            #expect(rest.map(\.body) == (2_500..<5_000).map { "m\($0)" })
        }
    }

    @Test("a queue does not count as empty while its messages are on their way")
    func late() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new")
            try await broker.publish(5, to: "old")
            let way = try await LateDeliveries(from: broker.uri)
            let uri = try AMQPURI("amqp://127.0.0.1:\(way.port)")
            let tally = try await ConnectedBroker(uri: uri, channel: broker.channel, endpoint: broker.endpoint).move(
                MoveOrder(from: Self.old, to: .queue("new"), count: 5))
            #expect(tally.moved == 5 && tally.problem == nil)
            #expect(try await broker.ready("old") == 0)
            try await way.stop()
        }
    }

    @Test("a confirmed message leaves its queue at once, even if the confirm of the last one is late")
    func lateConfirm() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new")
            try await broker.publish(5, to: "old")
            let connection = try await ClientConnection.open(broker.uri)
            let target = try await ClientConnection.open(broker.uri, on: connection.eventLoop)
            let late = LateConfirm(of: 5, on: try await target.openChannel(), of: target)
            let order = MoveOrder(from: Self.old, to: .queue("new"), count: 5)
            let plan = try await MovePlan.read(order, at: broker.endpoint)
            let queue = try await broker.sourceQueue(of: plan, on: connection)
            let publishing = MoveRun.Publishing(
                user: nil, isImpersonator: false, room: TargetRoom(source: "old", fillsIdleQueues: false),
                meter: QueueMeter(channel: broker.channel, endpoint: broker.endpoint),
                probe: PermissionProbe(on: connection))
            let run = MoveRun(
                order, plan, from: QueueSource(order, from: queue), reading: queue,
                to: late, publishing: publishing, safety: queue.safety,
                on: connection.eventLoop, clock: ProgressClock()
            ) {
                late.report($0)
            }
            let tally = await run.run()
            await connection.close()
            await target.close()
            #expect(tally.moved == 5 && tally.unsure == 0 && tally.problem == nil)
            #expect(try await broker.ready("old") == 0)
        }
    }

    /// Seen on RabbitMQ 3.13.7: `messages` and `message_bytes` of one answer were up to one statistics interval apart.
    @Test("the bytes in a target are not taken from the first answer that has the right number of messages")
    func lateBytes() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("new")
            try await broker.publish(1, to: "new")
            let queue = QueueInfo(vhost: "/", name: "new")
            let answers = Atomic(0)
            let endpoint = SilentEndpoint(
                broker: .init(product: .rabbitMQ, version: "3.13.7", statisticsInterval: .zero)
            ) {
                var listed = queue
                listed.messages = 1
                if $0.withStatistics {
                    listed.messageBytes = answers.add(1, ordering: .relaxed).oldValue == 0 ? 0 : 400
                }
                return listed
            }
            let request = TargetRoom.Request(
                queue: queue, capacity: .init(maxBytes: 1_000), wantsTotal: true, wantsBytes: true)
            #expect(try await QueueMeter(channel: broker.channel, endpoint: endpoint).measure(request).bytes == 400)
        }
    }

    @Test("copied messages stay where they are")
    func copy() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new")
            try await broker.publish(50, to: "old")
            let tally = try await broker.move(MoveOrder(from: Self.old, to: .queue("new"), count: 20, keeps: true))
            #expect(tally.moved == 20)
            #expect(try await broker.ready("old") == 50)
            #expect(try await broker.drain("new").map(\.body) == (0..<20).map { "m\($0)" })
        }
    }

    @Test(
        "a move selects by a field of a JSON body, and its result names a field that no message has",
        arguments: [
            ("body.customer.id=2", "1 message moved; 2 excluded by the filter"),
            ("id=2", "0 messages moved; 3 excluded by the filter; no message has the field id; try body.customer.id=2"),
        ])
    func bodyField(filter: String, summary: String) async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new")
            let template = PublishTemplate(routingKey: "old")
            broker.channel.onLoop { channel in
                for id in 1...3 {
                    Array(#"{"customer": {"id": \#(id)}}"#.utf8).withUnsafeBytes { channel.publish(template, body: $0) }
                }
            }
            try #require(try await broker.ready("old") == 3)
            let order = MoveOrder(from: Self.old, to: .queue("new"), selection: try MessageSelection(parsing: filter))
            #expect(try await broker.move(order).summary(for: order) == summary)
        }
    }

    @Test("only what matches goes; what was passed over stays")
    func selection() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new")
            try await broker.publish(100, to: "old") { number in
                BasicProperties(headers: ["tenant": .int32(Int32(number % 4))])
            }
            let selection = try MessageSelection(parsing: "tenant=3 7")
            let tally = try await broker.move(
                MoveOrder(from: Self.old, to: .queue("new"), count: 100, selection: selection))
            // Numbers that leave 3 when divided by 4 and have a 7 in them.
            #expect(
                try await broker.drain("new").map(\.body) == ["m7", "m27", "m47", "m67", "m71", "m75", "m79", "m87"])
            #expect(tally.moved == 8 && tally.staying[.unselected] == 92)
            #expect(try await broker.ready("old") == 92)
        }
    }

    @Test("a selection is bounded by the messages that stay, not by those that go")
    func largeSelection() async throws {
        try await withConnectedBroker { broker in
            for queue in ["old", "new"] { try await broker.declare(queue) }
            try await broker.publish(10_500, to: "old")
            let tally = try await broker.move(
                MoveOrder(from: Self.old, to: .queue("new"), selection: MessageSelection(parsing: "!m10499")))
            #expect(tally.moved == 10_499 && tally.staying[.unselected] == 1 && tally.beyondLimit == 0)
        }
    }

    @Test("a message with another user's user-id stays and is counted; one with the mover's own goes")
    func foreign() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new")
            var uri = broker.uri
            uri.user = "billing"
            uri.password = "billing"
            let billing = try await ClientConnection.open(uri)
            try await ConnectedBroker(uri: uri, channel: billing.openChannel(), endpoint: broker.endpoint).publish(
                3, to: "old"
            ) {
                _ in
                BasicProperties(userID: "billing")
            }
            await billing.close()
            try await broker.publish(2, to: "old") { _ in BasicProperties(userID: "guest") }
            let tally = try await broker.move(MoveOrder(from: Self.old, to: .queue("new"), count: 100))
            #expect(tally.moved == 2 && tally.staying[.foreignUser] == 3 && tally.problem == nil)
            #expect(try await broker.drain("new").map(\.properties?.userID) == ["guest", "guest"])
            #expect(try await broker.drain("old").map(\.properties?.userID) == ["billing", "billing", "billing"])
        }
    }

    @Test("the broker's counters are taken off, and CC gets another name")
    func changedHeaders() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new")
            let copies = FieldValue.array([.string("audit")])
            try await broker.publish(1, to: "old") { _ in
                BasicProperties(headers: [
                    "CC": copies, "kept": .int8(1), "x-acquired-count": .int64(4),
                    "x-delivery-count": .int64(2),
                ])
            }
            #expect(try await broker.move(MoveOrder(from: Self.old, to: .queue("new"), count: 1)).moved == 1)
            #expect(
                try await broker.drain("new").map(\.properties?.headers)
                    == [["CC-moved": copies, "kept": .int8(1)]])
        }
    }

    @Test(
        "dead letters are selected by the reason of their failure, and by their timestamp or else their last death",
        arguments: [
            ("reason=expired", ["m2"]), ("reason=rejected", ["m0", "m1"]), ("age>2h", ["m0", "m2"]),
            ("age<2h", ["m1"]), ("reason=rejected age>2h", ["m0"]),
        ])
    func reasonAndAge(_ conditions: String, _ selected: [String]) async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new")
            let now = UInt64(Date().timeIntervalSince1970)
            let yesterday = now - 86_400
            func deaths(_ all: (reason: String, time: UInt64)...) -> FieldTable {
                [
                    "x-death": .array(
                        all.map {
                            .table(["queue": .string("q"), "reason": .string($0.reason), "time": .timestamp($0.time)])
                        })
                ]
            }
            let messages = [
                BasicProperties(headers: deaths(("rejected", yesterday), ("expired", yesterday))),
                BasicProperties(headers: deaths(("expired", now), ("rejected", yesterday))),
                BasicProperties(headers: deaths(("expired", now)), timestamp: yesterday),
                BasicProperties(),
            ]
            try await broker.publish(messages.count, to: "old") { messages[$0] }
            _ = try await broker.move(
                MoveOrder(from: Self.old, to: .queue("new"), count: 4, selection: MessageSelection(parsing: conditions))
            )
            #expect(try await broker.drain("new").map(\.body) == selected)
        }
    }

    @Test("one message is published again with another body, and the old one goes")
    func edited() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.publish(3, to: "old") { _ in BasicProperties(headers: ["k": .int16(1)]) }
            let second = try MessageSelection(parsing: "m1")
            let tally = try await broker.move(
                MoveOrder(from: Self.old, to: .queue("old"), count: 1, selection: second, body: Array("new".utf8)))
            #expect(tally.moved == 1 && tally.problem == nil)
            let left = try await broker.drain("old")
            #expect(Set(left.map(\.body)) == ["m0", "m2", "new"])
            #expect(left.allSatisfy { $0.properties?.headers == ["k": .int16(1)] })
        }
    }

    @Test("a queue that is not there is named, and nothing is moved")
    func noTarget() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.publish(3, to: "old")
            await #expect(
                throws: EndpointError.notBegun(
                    "the move", reason: "queue 'nope' in vhost '/' does not exist, or is not visible to this user")
            ) {
                try await broker.move(MoveOrder(from: Self.old, to: .queue("nope"), count: 3))
            }
            #expect(try await broker.ready("old") == 3)
        }
    }

    @Test("what no queue takes stays, and all else goes to the exchange with its own key")
    func exchange() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new")
            try await broker.channel.call(ExchangeDeclare(exchange: "broker", type: "topic"))
            try await broker.channel.call(QueueBind(queue: "new", exchange: "broker", routingKey: "old"))
            try await broker.channel.call(ExchangeDeclare(exchange: "from", type: "fanout"))
            try await broker.channel.call(QueueBind(queue: "old", exchange: "from", routingKey: ""))
            let other = PublishTemplate(exchange: "from", routingKey: "other")
            try await broker.publish(10, to: "old")
            broker.channel.onLoop { channel in
                for _ in 0..<3 { [UInt8]("x".utf8).withUnsafeBytes { channel.publish(other, body: $0) } }
            }
            try await broker.publish(10, to: "old")
            let tally = try await broker.move(MoveOrder(from: Self.old, to: .exchange("broker"), count: 100))
            #expect(tally.moved == 20 && tally.staying[.unroutable] == 3 && tally.unsure == 0)
            #expect(tally.problem == nil)
            #expect(try await broker.ready("new") == 20)
            #expect(try await broker.drain("old").map(\.body) == ["x", "x", "x"])
        }
    }

    @Test("dead letters go back to the queues they came from")
    func origin() async throws {
        try await withConnectedBroker { broker in
            let letters: FieldTable = [
                "x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string("old"),
                "x-message-ttl": .int32(0),
            ]
            try await broker.declare("old")
            for name in ["a", "b"] {
                try await broker.declare(name, letters)
                try await broker.publish(4, to: name)
            }
            try await broker.publish(1, to: "old")
            #expect(try await broker.ready("old") == 9)
            for name in ["a", "b"] {
                try await broker.channel.call(QueueDelete(queue: name))
                try await broker.declare(name)
            }
            let tally = try await broker.move(MoveOrder(from: Self.old, to: .origin, count: 100))
            #expect(tally.moved == 8 && tally.staying[.noOrigin] == 1 && tally.destinations == ["a": 4, "b": 4])
            #expect(try await broker.ready("a") == 4)
            #expect(try await broker.ready("b") == 4)
            #expect(try await broker.ready("old") == 1)
        }
    }

    @Test("a broker says where it listens, so that messages can be moved without naming an address")
    func listeners() async throws {
        let broker = try await RunningBroker.start()
        let listeners = try await broker.endpoint.overview().listeners
        #expect(listeners.map(\.port) == [broker.amqpPort] && listeners.first?.protocol == "amqp")
        try await broker.stop()
    }

    @Test("a move that is cancelled ends in order: every message is in one of the two queues")
    func cancelled() async throws {
        try await withConnectedBroker { broker in
            // More messages than the window holds, so that the queue still has some to deliver.
            let count = 3 * MoveOrder.window
            try await broker.declare("old")
            try await broker.publish(count, to: "old")
            let uri = broker.uri
            let tally = try await broker.interrupt(by: .cancellation) { report in
                try await MessageMover { () throws(EndpointError) in [uri] }.move(
                    MoveOrder(from: Self.old, to: .queue("new"), count: count), at: broker.endpoint, report: report)
            }
            try await broker.waitForOtherConnectionsToClose()
            #expect(tally.moved > 0 && tally.moved < count)
            #expect(tally.unsure == 0 && tally.problem == nil)
            #expect(try await broker.ready("new") == tally.moved)
            #expect(try await broker.ready("old") == count - tally.moved)
        }
    }
}
