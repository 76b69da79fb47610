internal import Foundation
internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// Where a ``MoveRun`` puts its messages. The target numbers the messages from 1, and confirms or refuses them by
/// calling ``MoveRun/handleConfirm(_:multiple:isAck:)``. All members except the `async` ones must be used on the run's
/// event loop.
protocol MoveTarget: AnyObject, Sendable {
    /// False while too many bytes are waiting to be written.
    var isWritable: Bool { get }
    /// Why the broker is blocking publishers; nil if it is not.
    var blockedReason: String? { get }

    /// Whether it can take no message at the moment.
    var isReopening: Bool { get }
    /// The most bytes of properties that it takes with one message.
    var maxPropertyBytes: Int { get }

    /// Prepares the target. It is called once, before the first message.
    func begin(for run: MoveRun) async throws(ClientError)
    /// Sends or stores one message. The buffers are valid only during the call.
    func put(_ placement: Placement, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun)
    /// Drops any references to the run, and closes everything that the target has opened.
    func finish() async
}

extension MoveTarget {
    var isWritable: Bool { true }
    var blockedReason: String? { nil }
    var isReopening: Bool { false }
    var maxPropertyBytes: Int { .max }
    func begin(for run: MoveRun) async throws(ClientError) {}
    func finish() async {}
}

/// Publishes to a broker, with confirms. It does not share the source's connection, because RabbitMQ stops reading from
/// publishing connections when it is short of memory, and acknowledgements must still get through.
final class BrokerTarget: MoveTarget {
    private typealias CachedTemplate = (exchange: String, key: [UInt8], value: PublishTemplate)
    private struct Link {
        /// Nil while a new channel is being opened.
        var channel: ClientChannel?
        /// The messages that were published, on this channel and on earlier ones.
        var published: UInt64 = 0
    }

    private let connection: ClientConnection
    private let firstChannel: ClientChannel
    private let link: NIOLoopBoundBox<Link>
    /// The template of the previous message. Most messages of a move have the same exchange and routing key.
    private let lastTemplate: NIOLoopBoundBox<CachedTemplate?>

    init(_ channel: ClientChannel, of connection: ClientConnection) {
        self.connection = connection
        firstChannel = channel
        link = .makeBoxSendingValue(Link(), eventLoop: channel.eventLoop)
        lastTemplate = .makeEmptyBox(valueType: CachedTemplate.self, eventLoop: channel.eventLoop)
    }

    var isWritable: Bool { link.value.channel != nil && firstChannel.isWritable }
    var isReopening: Bool { link.value.channel == nil }
    var blockedReason: String? { firstChannel.blockedReason }
    var maxPropertyBytes: Int { firstChannel.maxPropertyBytes }

    func begin(for run: MoveRun) async throws(ClientError) { try await use(firstChannel, for: run) }

    private func use(_ channel: ClientChannel, for run: MoveRun) async throws(ClientError) {
        try await channel.call(ConfirmSelect())
        await run.onLoop { [self] in
            let earlierCount = link.value.published
            channel.onReturn = run.handleReturn
            channel.onConfirm = { run.handleConfirm(earlierCount + $0, multiple: $1, isAck: $2) }
            channel.onEnd = { [self] in handleEnd($0, for: run) }
            channel.onBatchEnd = run.advance
            channel.onWritable = run.advance
            link.value.channel = channel
            if let failure = channel.failure { run.fail(failure) }
        }
    }

    /// The broker refuses a body that is too large by closing the channel. The move then goes on with a new one.
    private func handleEnd(_ error: ClientError, for run: MoveRun) {
        guard case .refused(ReplyCode.preconditionFailed.rawValue, _) = error, run.handleRefusalOfSoleMessage() else {
            return run.fail(error)
        }
        let closedChannel = link.value.channel.take()
        run.executeOnLoop { closedChannel?.dropCallbacks() }
        Task { [self] in
            do throws(ClientError) {
                try await use(connection.openChannel(), for: run)
                run.executeOnLoop { run.advance() }
            } catch {
                run.executeOnLoop { run.fail(error) }
            }
        }
    }

    func put(_ placement: Placement, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun)
    {
        let template: PublishTemplate
        if let last = lastTemplate.value, last.exchange.exact == placement.exchange.exact, last.key == placement.key {
            template = last.value
        } else {
            template = PublishTemplate(exchange: placement.exchange, key: placement.key)
        }
        lastTemplate.value = (placement.exchange, placement.key, template)
        link.value.published += 1
        link.value.channel?.publish(template, properties: properties, body: body)
    }

    func finish() async { firstChannel.onLoop { [link] _ in link.value.channel?.dropCallbacks() } }
}

/// Writes the messages to a file. A message counts as confirmed once it is synced to disk.
final class FileTarget: MoveTarget {
    private static let maxBatchBytes = 4 << 20

    private let writer: BatchWriter
    private let queue: QueueID
    private let state: NIOLoopBoundBox<State>
    private let startedAt = Int(Date().timeIntervalSince1970 * 1_000)

    private struct State {
        /// The confirm sequence number of the last message that the target has received, counted from 1.
        var lastNumber: UInt64 = 0
        var isWriting = false
    }

    init(_ writer: MessageFileWriter, from queue: QueueID, on loop: any EventLoop) {
        state = .makeBoxSendingValue(State(), eventLoop: loop)
        self.writer = BatchWriter(writer)
        self.queue = queue
    }

    var isWritable: Bool { writer.waitingBytes < Self.maxBatchBytes }

    func put(_ placement: Placement, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun)
    {
        var message = SavedMessage(
            queue: queue, exchange: placement.exchange, key: placement.key, properties: Array(properties),
            body: Array(body))
        message.savedAt = startedAt
        writer.add(message)
        state.value.lastNumber += 1
        guard !state.value.isWriting else { return }
        state.value.isWriting = true
        // Write after the loop's current task, so that messages that arrive together share one sync.
        run.executeOnLoop { [self] in write(for: run) }
    }

    func finish() async { if case .success(let file) = await writer.finish() { file.close() } }

    /// Writes the waiting messages as one batch, and then confirms them all, or refuses them if the write failed.
    /// Messages that arrive meanwhile start the next batch.
    private func write(for run: MoveRun) {
        writer.flush { [self, lastInBatch = state.value.lastNumber] failure in
            run.executeOnLoop { [self] in
                if let failure { run.end(after: failure) }
                let hasMore = state.value.lastNumber > lastInBatch
                state.value.isWriting = hasMore
                if hasMore { write(for: run) }
                run.handleConfirm(lastInBatch, multiple: true, isAck: failure == nil)
                run.advance()
            }
        }
    }
}

/// A target that confirms every message and stores none. It is used when messages are dropped or only looked at.
final class NoTarget: MoveTarget {
    private let count: NIOLoopBoundBox<UInt64>

    init(on loop: any EventLoop) { count = .makeBoxSendingValue(0, eventLoop: loop) }

    func put(_ placement: Placement, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun)
    {
        count.value += 1
        run.executeOnLoop { [number = count.value] in
            run.handleConfirm(number, multiple: false, isAck: true)
            run.advance()
        }
    }
}
