import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTestSupport

@testable import WarrenMessages

private let old = QueueID(vhost: "/", name: "old")

private func bodies(_ numbers: Range<Int>) -> Set<String> { Set(numbers.map { "m\($0)" }) }

@Suite("A move that is cancelled or loses its connections", .timeLimit(.minutes(10)))
struct MoverCancellationTests {
    private static let count = 50
    /// More than a queue delivers before the first acknowledgement.
    private static let largeCount = MoveOrder.window + 500

    /// Checks that all connections close, and that every message is in `old` or `new`. Only a disconnection may leave a
    /// message in both.
    private func expectNoLoss(on broker: ConnectedBroker, after interruption: Interruption, _ tally: MoveTally)
        async throws
    {
        try await broker.waitForOtherConnectionsToClose()
        let arrived = try await broker.drain("new").map(\.body)
        let remaining = try await broker.drain("old").map(\.body)
        #expect(!remaining.isEmpty)
        #expect(Set(arrived + remaining) == bodies(0..<Self.count))
        switch interruption {
        case .cancellation:
            #expect(tally.problem == nil && tally.unsure == 0)
            #expect(tally.moved > 0)
            #expect(arrived.count == tally.moved)
            #expect(remaining.count == Self.count - tally.moved)
        case .disconnection:
            #expect(tally.problem != nil)
        }
    }

    @Test("no message of a queue is lost", arguments: Interruption.allCases, [false, true])
    func fromQueue(interruption: Interruption, isAutoDelete: Bool) async throws {
        try await withConnectedBroker { broker in
            // An auto-delete queue is read with `basic.get`, and any other queue with a consumer.
            try await broker.channel.call(QueueDeclare(queue: "old", autoDelete: isAutoDelete))
            try await broker.publish(Self.count, to: "old")
            let order = MoveOrder(from: old, to: .queue("new"), count: Self.count)
            let tally = try await broker.interrupt(by: interruption) { report in
                try await broker.mover.move(order, at: broker.endpoint, report: report)
            }
            try await expectNoLoss(on: broker, after: interruption, tally)
        }
    }

    @Test("held messages that were not moved return to their queue", arguments: Interruption.allCases)
    func fromHold(interruption: Interruption) async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.publish(Self.count, to: "old")
            let (hold, messages) = try await broker.hold(old, count: Self.count)
            let order = MoveOrder(from: old, source: .listed(messages), to: .queue("new"))
            let tally = try await broker.interrupt(by: interruption) { report in
                try await hold.move(order, at: broker.endpoint, report: report)
            }
            await hold.close()
            try await expectNoLoss(on: broker, after: interruption, tally)
        }
    }

    @Test("a restore names the line from which it can be continued", arguments: Interruption.allCases)
    func fromFile(interruption: Interruption) async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            func restore(to queue: String, from line: Int?) -> MoveOrder {
                let file = RestoreFile(path: folder.path + "/saved", firstLine: line, notes: folder.path + "/notes")
                return MoveOrder(from: old, source: .file(file), to: .queue(queue))
            }
            try await broker.declare("old")
            try await broker.publish(Self.count, to: "old")
            _ = try await broker.move(MoveOrder(from: old, to: .file(folder.path + "/saved")))
            let order = restore(to: "new", from: nil)
            let tally = try await broker.interrupt(by: interruption) { report in
                try await broker.mover.move(order, at: broker.endpoint, report: report)
            }
            let nextLine = try #require(tally.nextLine)
            _ = try await broker.move(restore(to: "old", from: nextLine))
            try await expectNoLoss(on: broker, after: interruption, tally)
        }
    }

    @Test("every message that a save has taken from its queue is in the file", arguments: Interruption.allCases)
    func toFile(interruption: Interruption) async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            defer { withExtendedLifetime(folder) {} }
            let path = folder.path + "/saved"
            let (_, removed) = try await interruptMove(to: .file(path), on: broker, by: interruption)
            let reader = try MessageFileReader(path: path)
            var saved: Set<String> = []
            while let message = try reader.next() { saved.insert(String(decoding: message.body, as: UTF8.self)) }
            #expect(!saved.isEmpty)
            #expect(removed.isSubset(of: saved))
        }
    }

    @Test("no more messages are dropped than the move reports", arguments: Interruption.allCases)
    func toNowhere(interruption: Interruption) async throws {
        try await withConnectedBroker { broker in
            let (tally, removed) = try await interruptMove(to: .nowhere, on: broker, by: interruption)
            #expect(removed.isSubset(of: bodies(0..<tally.moved)))
        }
    }

    /// Interrupts a move from `old` to a file or to nowhere. Returns its tally, and the messages that have left the
    /// queue.
    private func interruptMove(
        to destination: MoveOrder.Target, on broker: ConnectedBroker, by interruption: Interruption
    ) async throws -> (tally: MoveTally, removed: Set<String>) {
        try await broker.declare("old")
        try await broker.publish(Self.largeCount, to: "old")
        let order = MoveOrder(from: old, to: destination, count: Self.largeCount)
        let plan = try await MovePlan.read(order, at: broker.endpoint)
        let connection = try await ClientConnection.open(broker.uri)
        let queue = try await broker.sourceQueue(of: plan, on: connection)
        var target: any MoveTarget = NoTarget(on: connection.eventLoop)
        if case .file(let path) = destination {
            target = FileTarget(try MessageFileWriter(path: path, mayExist: false), from: old, on: connection.eventLoop)
        }
        let (stalls, stalled) = AsyncStream.makeStream(of: Void.self)
        let run = MoveRun(
            order, plan, from: QueueSource(order, from: queue), reading: queue,
            to: StallingTarget(target) { stalled.yield() }, publishing: nil,
            safety: queue.safety, on: connection.eventLoop, clock: ProgressClock(), report: { _ in })
        let move = Task {
            defer { stalled.finish() }
            return await run.run()
        }
        for await _ in stalls { break }
        switch interruption {
        case .cancellation: move.cancel()
        case .disconnection: await connection.abort()
        }
        let tally = await move.value
        await connection.close()
        try await broker.waitForOtherConnectionsToClose()

        let remaining = try await broker.drain("old").map(\.body)
        let removed = bodies(0..<Self.largeCount).subtracting(remaining)
        #expect(tally.seen > 0 && !remaining.isEmpty)
        switch interruption {
        case .cancellation: #expect(tally.problem == nil && removed == bodies(0..<tally.moved))
        case .disconnection: #expect(tally.problem != nil)
        }
        return (tally, removed)
    }
}
