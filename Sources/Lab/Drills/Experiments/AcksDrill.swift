internal import WarrenAMQPClient
internal import WarrenManagementModel

/// Consumer acknowledgements (RabbitMQ, "Consumer Acknowledgements and Publisher Confirms").
struct AcksDrill {
    let bench: DrillRun

    /// The number of messages in the queue.
    private static let count = 1000
    /// The number of messages that a consumer acknowledges before it dies.
    private static let processed = 100
    private static let prefetch = 50

    func run() async throws {
        try await bench.check(
            "With automatic acks, a crashed consumer loses every message it held.",
            did:
                "Let a consumer receive from \(Self.count.grouped) messages with a prefetch of \(Self.prefetch), and closed "
                + "its socket before it processed one.", automatic)
        try await bench.check(
            "With manual acks, every message it held comes back, marked as redelivered.",
            did: "Did the same with a consumer that had acknowledged \(Self.processed).", manual)
        try await bench.check(
            "A consumer that does not acknowledge in time loses its channel, not its messages.",
            did: "Held 10 deliveries without an ack.", timeout)
    }

    private func filled(_ name: String, with count: Int) async throws -> String {
        let queue = try await bench.declareQueue(name, on: bench.first)
        try await bench.publisher(at: bench.first).fill(0..<count, to: .queue(queue))
        return queue
    }

    private func automatic() async throws -> Outcome {
        let queue = try await filled("automatic", with: Self.count)
        let consumer = try await bench.connect(to: bench.first)
        try await consumer.consume(queue, prefetch: Self.prefetch, acks: .automatic)
        try await consumer.wait(for: "the deliveries") { $0.deliveries.count >= Self.count }
        let held = consumer.takeDeliveries().count
        await consumer.crash()
        let returnedCount = try await bench.drain(queue, at: bench.first).count
        let lost = Self.count - returnedCount
        return Outcome(
            holds: returnedCount == 0,
            "It held \(held.grouped): the prefetch does not apply here. "
                + "\(returnedCount.grouped) came back; \(lost.grouped) were lost.",
            figures: ["lost": lost])
    }

    private func manual() async throws -> Outcome {
        let queue = try await filled("manual", with: Self.count)
        let consumer = try await bench.connect(to: bench.first)
        try await consumer.consume(queue, prefetch: Self.prefetch, acks: .byHand)
        for _ in 0..<Self.processed / Self.prefetch {
            let held = try await consumer.takeDeliveries(atLeast: Self.prefetch, waitingFor: "a full prefetch")
            consumer.acknowledge(through: held[Self.prefetch - 1])
        }
        let held = Set(
            try await consumer.takeDeliveries(atLeast: Self.prefetch, waitingFor: "a full prefetch").map(\.number))
        await consumer.crash()
        let received = try await redeliveries(of: queue, expected: Self.count - Self.processed)
        let lost = Set(Self.processed..<Self.count).subtracting(received.map(\.number)).count
        let marked = Set(received.filter(\.isRedelivered).map(\.number))
        return Outcome(
            holds: lost == 0 && marked == held,
            "It held \(held.count). The next consumer got \(received.count), \(marked.count) of them marked; \(lost) were lost.",
            figures: ["lost": lost, "redelivered": marked.count])
    }

    /// Returns the deliveries that a new consumer receives from the queue.
    private func redeliveries(of queue: String, expected: Int) async throws -> [DrillClient.Delivery] {
        let count = try await bench.count(queue, at: bench.first, becoming: expected) ?? 0
        let next = try await bench.connect(to: bench.first)
        try await next.consume(queue, acks: .automatic)
        return try await next.takeDeliveries(atLeast: count, waitingFor: "the messages of the queue")
    }

    private func timeout() async throws -> Outcome {
        guard let limit = bench.target.ackTimeout else {
            throw DrillError.skipped(
                "the timeout is a broker setting, usually 30 minutes; use the embedded cluster to test it")
        }
        let queue = try await filled("timeout", with: 10)
        let consumer = try await bench.connect(to: bench.first)
        let begin = ContinuousClock.now
        try await consumer.consume(queue, prefetch: 10, acks: .byHand)
        try await consumer.wait(for: "the channel to close") { $0.end != nil }
        let waited = ContinuousClock.now - begin
        guard case .refused(let code, _)? = consumer.end else { throw consumer.end ?? .disconnected }
        let marked = try await redeliveries(of: queue, expected: 10).count(where: \.isRedelivered)
        return Outcome(
            holds: code == 406 && waited >= limit && marked == 10,
            "With a limit of \(limit.words) the broker closed the channel after \(waited.words) (\(code)); \(marked) came "
                + "back, marked.", figures: ["waited_ms": waited.milliseconds.whole, "redelivered": marked])
    }
}
