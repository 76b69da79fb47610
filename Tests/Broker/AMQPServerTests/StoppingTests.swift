import Foundation
import Testing
import WarrenAMQPServer
import WarrenEngine
import WarrenPOSIX

@Suite("Stopping a broker", .timeLimit(.minutes(10)))
struct StoppingTests {
    @Test("a broker stops with clients connected, and they see it")
    func clientsConnected() async throws {
        let broker = try await RunningBroker.start()
        let port = try #require(broker.amqpPort)
        let client = connectedSocket(to: port)
        defer { close(client) }
        #expect(send(client, "AMQP\u{0}\u{0}\u{9}\u{1}", 8, 0) == 8)
        var bytes = [UInt8](repeating: 0, count: 65_536)
        #expect(recv(client, &bytes, bytes.count, 0) > 0, "connection.start")
        try await broker.stop()
        while true {
            let count = recv(client, &bytes, bytes.count, 0)
            if count <= 0 { break }
        }
    }

    @Test("embedded callers that wait are told when the broker stops")
    func embeddedCallers() async throws {
        let broker = try await RunningBroker.start(port: nil)
        let connection = try await EmbeddedConnection.open(on: broker.loop)
        try await connection.declareQueue("q")
        let deliveries = try await connection.consume("q", prefetch: 1)
        let consuming = Task {
            var count = 0
            for try await _ in deliveries { count += 1 }
            return count
        }
        try await broker.stop()
        #expect(try await consuming.value == 0)
        await #expect(throws: BrokerError.stopped) { try await connection.declareQueue("again") }
    }

    @Test("whoever waits for a disk failure after the broker has stopped is told at once that there was none")
    func storageFailureAfterStop() async throws {
        let broker = try await RunningBroker.start(port: nil)
        try await broker.stop()
        // The wait cannot be cancelled, so only a task of its own lets the time limit end this test.
        let (answers, answered) = AsyncStream.makeStream(of: Bool.self)
        Task { answered.yield(await broker.storageFailure() != nil) }
        let hasFailed = await answers.first { _ in true }
        #expect(hasFailed == false)
    }
}
