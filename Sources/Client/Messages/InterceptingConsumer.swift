internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// An ``Interception`` on a channel of its own.
///
/// A queue delivers what it has accepted before it is deleted, and then cancels its consumers (RabbitMQ, "Consumer
/// Cancel Notification"). So that cancellation marks the end of the messages. In a rebuild on RabbitMQ 3.10, it
/// may not arrive. The messages then count as complete if the channel is still open when the wait for it ends.
final class InterceptingConsumer: Interception {
    private struct State {
        var messages: [ReadMessage] = []
        var isCancelled = false
        var hasChannelEnded = false
    }

    private static let tag = OwnObjects.prefix + "rebuild"
    private static let pollInterval: Duration = .milliseconds(5)

    private let channel: ClientChannel
    private let state = Mutex(State())

    init(on channel: ClientChannel) { self.channel = channel }

    func start(on queue: String) async throws(ClientError) {
        channel.onLoop { [self] channel in
            channel.onDelivery = { [self] delivery in
                let message = ReadMessage(delivery.message)
                state.withLock { $0.messages.append(message) }
            }
            channel.onCancel = { [self] _ in state.withLock { $0.isCancelled = true } }
            channel.onEnd = { [self] _ in state.withLock { $0.hasChannelEnded = true } }
        }
        // Without a prefetch count, a quorum queue stops after 2,000 messages.
        try await channel.call(BasicQos(prefetchCount: UInt16.max))
        try await channel.call(BasicConsume(queue: queue, consumerTag: Self.tag))
    }

    func end(isQueueDeleted: Bool) async -> (messages: [ReadMessage], isComplete: Bool) {
        if !isQueueDeleted { cancel() }
        let deadline = ContinuousClock.now + ClientChannel.queuePatience
        while ContinuousClock.now < deadline, state.withLock({ !$0.isCancelled && !$0.hasChannelEnded }) {
            do { try await Task.sleep(for: Self.pollInterval) } catch { break }
        }
        let hasWaitedInFull = ContinuousClock.now >= deadline
        channel.onLoop { channel in
            channel.dropCallbacks()
            channel.ask(ChannelClose(replyCode: 200)) { _ in }
        }
        let last = state.withLock { $0 }
        let hasGoneQuiet = isQueueDeleted && hasWaitedInFull && !last.hasChannelEnded
        return (last.messages, last.isCancelled || hasGoneQuiet)
    }

    private func cancel() {
        channel.onLoop { [self] channel in
            channel.ask(BasicCancel(consumerTag: Self.tag)) { [self] reply in
                if case .success = reply { state.withLock { $0.isCancelled = true } }
            }
        }
    }
}
