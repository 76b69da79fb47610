internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel

/// Consumer acknowledgements (RabbitMQ, "Consumer Acknowledgements and Publisher Confirms").
struct AcksDrill {
    /// The run in progress, which provides the broker's nodes and clients and collects the results.
    let bench: DrillRun

    /// The number of messages in the queue.
    private static let messageCount = 1000
    /// The number of messages that a consumer acknowledges before it dies.
    private static let ackedCount = 100
    private static let prefetch = 50

    func run() async throws {
        try await bench.check(
            "With automatic acks, a crashed consumer loses every message it held.",
            did: "Let a consumer receive from \(Self.messageCount.grouped) messages with a prefetch of "
                + "\(Self.prefetch), and closed its socket before it processed one.", checkAutomaticAcks)
        try await bench.check(
            "With manual acks, every message it held comes back, marked as redelivered.",
            did: "Did the same with a consumer that had acknowledged \(Self.ackedCount).", checkManualAcks)
        try await bench.check(
            "A consumer that does not acknowledge in time loses its channel, not its messages.",
            did: "Held 10 deliveries without an ack.", checkAckTimeout)
    }

    private func declareFilledQueue(_ name: String, with count: Int) async throws -> String {
        let queue = try await bench.declareQueue(name, on: bench.first)
        try await bench.publisher(at: bench.first).fill(0..<count, to: .queue(queue))
        return queue
    }

    private func checkAutomaticAcks() async throws -> Outcome {
        let queue = try await declareFilledQueue("automatic", with: Self.messageCount)
        let consumer = try await bench.connect(to: bench.first)
        try await consumer.consume(queue, prefetch: Self.prefetch, acks: .automatic)
        try await consumer.wait(for: "the deliveries") { $0.deliveries.count >= Self.messageCount }
        let heldCount = consumer.takeDeliveries().count
        await consumer.crash()
        let returnedCount = try await bench.drain(queue, at: bench.first).count
        let lostCount = Self.messageCount - returnedCount
        return Outcome(
            holds: returnedCount == 0,
            "It held \(heldCount.grouped): the prefetch does not apply here. "
                + "\(returnedCount.grouped) came back; \(lostCount.grouped) were lost.",
            figures: ["lost": lostCount])
    }

    private func checkManualAcks() async throws -> Outcome {
        let queue = try await declareFilledQueue("manual", with: Self.messageCount)
        let heldNumbers = try await consumeSomeAndCrash(queue)
        let received = try await remainingDeliveries(of: queue, expected: Self.messageCount - Self.ackedCount)
        let lostCount = Set(Self.ackedCount..<Self.messageCount).subtracting(received.map(\.number)).count
        let redeliveredNumbers = Set(received.filter(\.isRedelivered).map(\.number))
        return Outcome(
            holds: lostCount == 0 && redeliveredNumbers == heldNumbers,
            "It held \(heldNumbers.count). The next consumer got \(received.count), "
                + "\(redeliveredNumbers.count) of them marked; \(lostCount) were lost.",
            figures: ["lost": lostCount, "redelivered": redeliveredNumbers.count])
    }

    /// Lets a consumer acknowledge `ackedCount` messages and crash. Returns the numbers of the messages that it held.
    private func consumeSomeAndCrash(_ queue: String) async throws -> Set<Int> {
        let consumer = try await bench.connect(to: bench.first)
        try await consumer.consume(queue, prefetch: Self.prefetch, acks: .byHand)
        // Acknowledge one full prefetch at a time. The deliveries that follow the last ack stay unacknowledged.
        for _ in 0..<Self.ackedCount / Self.prefetch {
            let held = try await consumer.takeDeliveries(atLeast: Self.prefetch, waitingFor: "a full prefetch")
            consumer.acknowledge(through: held[Self.prefetch - 1])
        }
        let held = Set(
            try await consumer.takeDeliveries(atLeast: Self.prefetch, waitingFor: "a full prefetch").map(\.number))
        await consumer.crash()
        return held
    }

    /// Waits until the queue has `expected` ready messages, and returns what a new consumer then receives. If that
    /// number is never reached, it returns the messages that are there.
    private func remainingDeliveries(of queue: String, expected: Int) async throws -> [DrillClient.Delivery] {
        let count = try await bench.count(queue, at: bench.first, becoming: expected) ?? 0
        let nextConsumer = try await bench.connect(to: bench.first)
        try await nextConsumer.consume(queue, acks: .automatic)
        return try await nextConsumer.takeDeliveries(atLeast: count, waitingFor: "the messages of the queue")
    }

    /// Holds deliveries without an ack until the broker closes the channel, and checks that it does so no earlier than
    /// the timeout and that all of them are redelivered.
    private func checkAckTimeout() async throws -> Outcome {
        guard let limit = bench.target.ackTimeout else {
            throw DrillError.skipped(
                "the timeout is a broker setting, usually 30 minutes; use the embedded cluster to test it")
        }
        let queue = try await declareFilledQueue("timeout", with: 10)
        let consumer = try await bench.connect(to: bench.first)
        let begin = ContinuousClock.now
        try await consumer.consume(queue, prefetch: 10, acks: .byHand)
        try await consumer.wait(for: "the channel to close") { $0.end != nil }
        let waited = ContinuousClock.now - begin
        guard case .refused(let code, _)? = consumer.end else { throw consumer.end ?? .disconnected }
        let redeliveredCount = try await remainingDeliveries(of: queue, expected: 10).count(where: \.isRedelivered)
        return Outcome(
            holds: code == ReplyCode.preconditionFailed.rawValue && waited >= limit && redeliveredCount == 10,
            "With a limit of \(limit.words) the broker closed the channel after \(waited.words) (\(code)); "
                + "\(redeliveredCount) came back, marked.",
            figures: ["waited_ms": waited.milliseconds.whole, "redelivered": redeliveredCount])
    }
}
