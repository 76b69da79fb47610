import Foundation
import TestSupport
import Testing

/// After a kill and a restart Warren must have the same data as RabbitMQ.
@Suite("restarts", .timeLimit(.minutes(10)))
struct RestartTests {
    private static let script = Repository.root.appending(path: "Tests/ConformanceTests/restart.py").path

    /// Fills a broker, kills it, starts it again on the same data and returns what is there.
    private func outcome(_ start: (String) async throws -> TestBroker) async throws -> String {
        let folder = try TemporaryFolder()
        let broker = try await start(folder.path)
        _ = try Command.output([Repository.python, Self.script, "fill", broker.uri])
        try broker.kill()
        let again = try await start(folder.path)
        return try Command.output([Repository.python, Self.script, "look", again.uri])
    }

    @Test("exchanges, bindings, queues and messages come back only where they are durable in all their parts")
    func combinations() async throws {
        async let warren = outcome { try await TestBroker.warren(data: $0) }
        async let rabbitMQ = outcome { folder in
            try await TestBroker.rabbitMQ(data: folder)
        }
        let (ours, theirs) = try await (warren, rabbitMQ)
        // On a busy machine RabbitMQ 3.10.8 has once brought back the deleted queue, empty. Warren must not.
        #expect(ours == theirs.replacing(#", "deleted"]"#, with: "]"))
        // After a kill every message is marked, although a client held only message 1.
        #expect(ours.contains(#""topic-durable -> durable": ["persistent, redelivered"]"#), "\(ours)")
        let settled = #"["1, redelivered", "2, redelivered", "3, redelivered", "last, redelivered"]"#
        #expect(ours.contains(#""default -> settled": "# + settled), "\(ours)")
        #expect(ours.contains(#""queues": ["durable", "settled", "purged"]"#), "\(ours)")
    }
}
