internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenMessagesModel

extension ClientChannel {
    /// How long a queue may fail to answer.
    static let queuePatience: Duration = .seconds(30)
    /// RabbitMQ waits 250 ms for a quorum queue, so an answer that has taken less than this is the queue's own.
    private static let promptAnswer: TimeAmount = .milliseconds(200)

    /// Reads how many ready messages and consumers a queue has, with a passive `queue.declare`.
    ///
    /// If a quorum queue is slow, RabbitMQ answers in its place that it has no messages and no consumers. So that answer
    /// counts only if it is repeated promptly.
    /// - Throws: `silentQueue` if no other answer comes within ``queuePatience``.
    func count(_ queue: String) async throws(ClientError) -> QueueLength {
        let length = try Self.length(in: .success(try await call(QueueDeclare(queue: queue, passive: true))))
        if length != (0, 0) { return length }
        let deadline = ContinuousClock.now + Self.queuePatience
        while .now < deadline {
            let (reply, delay) = await declareTwice(queue)
            let length = try Self.length(in: reply)
            if length != (0, 0) || delay < Self.promptAnswer { return length }
        }
        throw .silentQueue(queue)
    }

    /// The reply to the second of two declarations, and the time between both replies. That time does not depend on the
    /// distance to the broker.
    private func declareTwice(_ queue: String) async -> (Result<Method, ClientError>, TimeAmount) {
        await withCheckedContinuation { continuation in
            onLoop { channel in
                var firstReplyAt = NIODeadline.now()
                channel.ask(QueueDeclare(queue: queue, passive: true)) { _ in firstReplyAt = .now() }
                channel.ask(QueueDeclare(queue: queue, passive: true)) {
                    continuation.resume(returning: ($0, .now() - firstReplyAt))
                }
            }
        }
    }

    private static func length(in reply: Result<Method, ClientError>) throws(ClientError) -> QueueLength {
        guard case .queueDeclareOK(let counts) = try reply.get() else {
            throw .protocolViolation("a wrong answer to queue.declare")
        }
        return (Int(counts.messageCount), Int(counts.consumerCount))
    }
}
