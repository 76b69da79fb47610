internal import WarrenAMQP
internal import WarrenAMQPClient

/// The queues of one round, and their distribution over consumers and publishers.
struct LoadQueues {
    let names: [String]
    private let isDurable: Bool
    private let arguments: FieldTable
    /// The most channels that declare or delete queues concurrently.
    private static let maxChannels = 32

    /// The queues for a plan, with unique names that begin with a prefix.
    init(plan: LoadPlan, prefix: String) {
        let stem = "\(prefix)\(UInt64.random(in: .min ... .max))"
        names = plan.queues == 1 ? [stem] : (0..<plan.queues).map { "\(stem).\($0)" }
        // A quorum queue is always durable.
        isDurable = plan.isPersistent || plan.queueType == "quorum"
        arguments = plan.queueType.map { ["x-queue-type": .string($0)] } ?? FieldTable()
    }

    /// Declares all queues. If the broker refuses one, this throws, and some of the queues may already exist.
    func declare(on connection: ClientConnection) async throws {
        try await callForEachQueue(on: connection) { QueueDeclare(queue: $0, durable: isDurable, arguments: arguments) }
    }

    /// Deletes all queues that exist.
    func delete(on connection: ClientConnection) async throws {
        try await callForEachQueue(on: connection) { QueueDelete(queue: $0) }
    }

    /// Calls a method for each queue, on several channels at once. This is faster than one channel, because a broker
    /// handles a channel's methods one at a time and waits for the disk after each, while it can write the changes of
    /// several channels together.
    private func callForEachQueue(
        on connection: ClientConnection, _ method: (String) -> some MethodPayload & Sendable
    ) async throws {
        let channelCount = min(Self.maxChannels, names.count)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for channelIndex in 0..<channelCount {
                let queueIndices = stride(from: channelIndex, to: names.count, by: channelCount)
                let methods = queueIndices.map { method(names[$0]) }
                group.addTask {
                    try await connection.openChannel().call(all: methods)
                }
            }
            try await group.waitForAll()
        }
    }

    /// The queues that the consumer with the index `consumer` reads, out of `consumers` consumers in all. Queues and
    /// consumers are paired round-robin, so the load is spread evenly.
    func names(ofConsumer consumer: Int, of consumers: Int) -> [String] {
        if consumers >= names.count { return [names[consumer % names.count]] }
        return stride(from: consumer, to: names.count, by: consumers).map { names[$0] }
    }

    /// The index of the queue that a publisher sends to first. The publishers' starting points are spread evenly.
    func firstIndex(ofPublisher publisher: Int, of publishers: Int) -> Int { publisher * names.count / publishers }
}
