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
    func begin(for run: MoveRun) async throws(ClientError) {}
    func finish() async {}
}

/// Publishes to a broker, with confirms. It does not share the source's connection, because RabbitMQ stops reading from
/// publishing connections when it is short of memory, and acknowledgements must still get through.
final class BrokerTarget: MoveTarget {
    private typealias CachedTemplate = (exchange: String, key: [UInt8], value: PublishTemplate)
    private let channel: ClientChannel
    /// The template of the previous message. Most messages of a move have the same exchange and routing key.
    private let lastTemplate: NIOLoopBoundBox<CachedTemplate?>

    init(_ channel: ClientChannel) {
        self.channel = channel
        lastTemplate = .makeEmptyBox(valueType: CachedTemplate.self, eventLoop: channel.eventLoop)
    }

    var isWritable: Bool { channel.isWritable }
    var blockedReason: String? { channel.blockedReason }

    func begin(for run: MoveRun) async throws(ClientError) {
        channel.onLoop { channel in
            channel.onReturn = run.handleReturn
            channel.onConfirm = run.handleConfirm
            channel.onEnd = run.fail
            channel.onBatchEnd = run.advance
            channel.onWritable = run.advance
        }
        try await channel.call(ConfirmSelect())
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
        channel.publish(template, properties: properties, body: body)
    }

    func finish() async { channel.onLoop { $0.dropCallbacks() } }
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
