internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// An ``Interception`` on a channel of its own.
///
/// A queue delivers what it has accepted before it is deleted, and then cancels its consumers (RabbitMQ, "Consumer
/// Cancel Notification"). So that cancellation marks the end of the messages. If it does not arrive, Warren cancels
/// the consumer itself, and the broker's answer marks the end.
final class InterceptingConsumer: Interception {
    private struct State {
        var messages: [ReadMessage] = []
        var isCancelled = false
        var hasChannelEnded = false
    }

    private static let tag = OwnObjects.prefix + "rebuild"
    private static let pollInterval: Duration = .milliseconds(5)
    /// RabbitMQ needs a few hundredths of a second. The wait is short, because the queue is missing meanwhile.
    private static let cancellationPatience: Duration = .seconds(2)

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

    func waitForCancellation() async { await waitForEnd(atMost: Self.cancellationPatience) }

    func end() async -> (messages: [ReadMessage], isComplete: Bool) {
        if !hasEnded { cancel() }
        await waitForEnd(atMost: ClientChannel.queuePatience)
        channel.onLoop { channel in
            channel.dropCallbacks()
            channel.ask(ChannelClose(replyCode: 200)) { _ in }
        }
        return state.withLock { ($0.messages, $0.isCancelled) }
    }

    private var hasEnded: Bool { state.withLock { $0.isCancelled || $0.hasChannelEnded } }

    /// Waits even in a cancelled task, because messages that are still on their way would be lost.
    private func waitForEnd(atMost patience: Duration) async {
        let deadline = ContinuousClock.now + patience
        await Task {
            while !hasEnded, ContinuousClock.now < deadline { try? await Task.sleep(for: Self.pollInterval) }
        }.value
    }

    private func cancel() {
        channel.onLoop { [self] channel in
            channel.ask(BasicCancel(consumerTag: Self.tag)) { [self] reply in
                if case .success = reply { state.withLock { $0.isCancelled = true } }
            }
        }
    }
}
