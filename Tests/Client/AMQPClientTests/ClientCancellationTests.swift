import NIOCore
import NIOEmbedded
import Testing
import WarrenAMQP
import WarrenAMQPServer

@testable import WarrenAMQPClient

@Suite("A client whose task is cancelled or whose connection ends", .timeLimit(.minutes(10)))
struct ClientCancellationTests {
    private func withBroker(_ body: (AMQPURI) async throws -> Void) async throws {
        let broker = try await RunningBroker.start()
        do {
            try await body(AMQPURI("amqp://\(try #require(broker.amqpAddress))"))
        } catch {
            try await broker.stop()
            throw error
        }
        try await broker.stop()
    }

    private func inCancelledTask<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) async throws
        -> Value
    {
        let task = Task {
            withUnsafeCurrentTask { $0?.cancel() }
            return try await work()
        }
        return try await task.value
    }

    /// Consumes from the queue `q` without acknowledging, and returns the bodies of the first `count` deliveries.
    private func receive(_ count: Int, on channel: ClientChannel) async throws -> [String] {
        let (bodies, delivered) = AsyncStream.makeStream(of: String.self)
        channel.onLoop { $0.onDelivery = { delivered.yield(String(decoding: $0.body, as: UTF8.self)) } }
        try await channel.call(BasicConsume(queue: "q"))
        return await bodies.prefix(count).reduce(into: []) { $0.append($1) }
    }

    @Test("a call in a cancelled task still gets its own reply, and so does the next call")
    func cancelledCall() async throws {
        try await withBroker { uri in
            let connection = try await ClientConnection.open(uri)
            let channel = try await connection.openChannel()
            let first = try await inCancelledTask { try await channel.call(TxSelect()) }
            let second = try await channel.call(TxCommit())
            #expect(first.id == TxSelectOK.id)
            #expect(second.id == TxCommitOK.id)
            await connection.close()
        }
    }

    @Test(
        "a cancelled task can close or abort its connection, and the unacknowledged messages return",
        arguments: [false, true])
    func cancelledClose(aborts: Bool) async throws {
        try await withBroker { uri in
            let sent = ["a", "b", "c"]
            let connection = try await ClientConnection.open(uri)
            let channel = try await connection.openChannel()
            try await channel.call(QueueDeclare(queue: "q"))
            channel.onLoop { channel in
                let template = PublishTemplate(routingKey: "q")
                for body in sent { Array(body.utf8).withUnsafeBytes { channel.publish(template, body: $0) } }
            }
            #expect(try await receive(sent.count, on: channel) == sent)

            try await inCancelledTask { if aborts { await connection.abort() } else { await connection.close() } }
            await #expect(throws: ClientError.self) { try await channel.call(TxSelect()) }

            let second = try await ClientConnection.open(uri)
            let returned = try await receive(sent.count, on: second.openChannel())
            #expect(returned.sorted() == sent)
            await second.close()
        }
    }

    @Test("when the broker stops, the channel reports its end, calls fail, and closing returns")
    func brokerStops() async throws {
        let broker = try await RunningBroker.start()
        let connection = try await ClientConnection.open(AMQPURI("amqp://\(try #require(broker.amqpAddress))"))
        let channel = try await connection.openChannel()
        let (ends, ended) = AsyncStream.makeStream(of: ClientError.self)
        channel.onLoop { $0.onEnd = { ended.yield($0) } }
        // The reply comes after the callback is set.
        try await channel.call(TxSelect())
        try await broker.stop()

        let firstEnd = await ends.first { _ in true }
        let reason = try #require(firstEnd)
        await #expect(throws: reason) { try await channel.call(TxCommit()) }
        await #expect(throws: ClientError.self) { try await connection.openChannel() }
        await connection.close()
    }

    @Test("when the socket closes, the login and each pending call fail exactly once")
    func pendingCalls() throws {
        let socket = EmbeddedChannel()
        defer { _ = try? socket.finish(acceptAlreadyClosed: true) }
        let wire = ClientWire(eventLoop: socket.eventLoop, uri: try AMQPURI("amqp://localhost"), heartbeatSeconds: 0)
        try socket.pipeline.syncOperations.addHandler(wire)
        let channel = wire.makeChannel()
        var replies: [Result<Method, ClientError>] = []
        var ends: [ClientError] = []
        channel.onEnd = { ends.append($0) }
        channel.ask(TxSelect()) { replies.append($0) }
        channel.ask(TxCommit()) { replies.append($0) }
        socket.embeddedEventLoop.run()
        #expect(replies.isEmpty)

        socket.pipeline.fireChannelInactive()
        socket.pipeline.fireErrorCaught(ChannelError.ioOnClosedChannel)
        #expect(replies == [.failure(.disconnected), .failure(.disconnected)])
        #expect(ends == [.disconnected])
        #expect(throws: ClientError.disconnected) { try wire.opened.wait() }
    }
}
