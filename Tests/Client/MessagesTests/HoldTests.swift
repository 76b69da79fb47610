import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenManagementModel
import WarrenMessagesModel

@testable import WarrenMessages

private let old = QueueID(vhost: "/", name: "old")

extension ConnectedBroker {
    fileprivate func publish(bodies: [[UInt8]]) async throws {
        let template = PublishTemplate(routingKey: "old")
        channel.onLoop { channel in for body in bodies { body.withUnsafeBytes { channel.publish(template, body: $0) } }
        }
        _ = try await ready("old")
    }
}

@Suite("Holding the messages of a queue")
struct HoldTests {
    @Test("no more are held than were asked for, and all go back to their places", arguments: [false, true])
    func bounded(isAutoDelete: Bool) async throws {
        try await withConnectedBroker { broker in
            try await broker.channel.call(QueueDeclare(queue: "old", autoDelete: isAutoDelete))
            try await broker.publish(500, to: "old")
            let (hold, messages) = try await broker.hold(old, count: 300)
            #expect(messages.map(\.body) == (0..<300).map { Array("m\($0)".utf8) })
            #expect(hold.hold?.held == 300 && hold.hold?.waiting == 200)
            await hold.close()
            #expect(try await broker.drain("old").map(\.body) == (0..<500).map { "m\($0)" })
        }
    }

    @Test("large bodies end the reading at its limit of bytes, also behind small ones", arguments: [0, 32])
    func bytes(small: Int) async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.publish(small, to: "old")
            try await broker.publish(bodies: Array(repeating: Array(repeating: 1, count: 4 << 20), count: 20))
            let (hold, messages) = try await broker.hold(old, count: 100)
            #expect(messages.count == small + 16 && !messages.contains(where: \.isCut))
            #expect(hold.hold?.waiting == 4, "also those that were delivered and did not fit")
            await hold.close()
        }
    }

    @Test("of equal messages exactly the chosen ones go, beside a consumer, and none goes twice")
    func exactly() async throws {
        try await withConnectedBroker { broker in
            for queue in ["old", "new"] { try await broker.declare(queue) }
            try await broker.publish(bodies: ["same", "a", "same", "b", "same", "c", "same"].map { Array($0.utf8) })
            let (hold, messages) = try await broker.hold(old, count: 6)
            #expect(try await broker.drain("old").map(\.body) == ["same"])
            let move = MoveOrder(from: old, source: .listed([messages[2], messages[5]]), to: .queue("new"))
            let drop = MoveOrder(from: old, source: .listed([messages[0]]), to: .nowhere)
            #expect(try await hold.move(move, at: broker.endpoint) { _ in }.gone == [3, 6])
            #expect(try await hold.move(drop, at: broker.endpoint) { _ in }.gone == [1])
            let refusal = EndpointError.notBegun(
                "the move", reason: "the messages are no longer held; read the queue again")
            await #expect(throws: refusal) { try await hold.move(move, at: broker.endpoint) { _ in } }
            await hold.close()
            #expect(try await broker.drain("new").map(\.body) == ["same", "c"])
            #expect(try await broker.drain("old").map(\.body) == ["a", "b", "same"])
        }
    }

    @Test("a held message counts towards the limit of its own queue, and stays if its target is full")
    func full() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old", ["x-max-length": .int32(3)])
            try await broker.publish(3, to: "old")
            let (hold, messages) = try await broker.hold(old, count: 3)
            var edit = MoveOrder(
                from: old, source: .listed([messages[1]]), to: .queue("old"), keeps: true, body: Array("new".utf8))
            let problem = try await hold.move(edit, at: broker.endpoint) { _ in }.problem
            #expect(problem?.hasPrefix("old is full: its limit is 3 messages, and it has 3 unacknowledged") == true)
            edit.keeps = false
            #expect(try await hold.move(edit, at: broker.endpoint) { _ in }.moved == 1)
            await hold.close()
            #expect(try await broker.drain("old").map(\.body) == ["m0", "m2", "new"])
        }
    }
}
