internal import Foundation
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// Where a ``MoveRun`` puts its messages. It answers each by its number, from 1, with ``MoveRun/answer(_:multiple:isConfirm:)``.
/// Everything but the `async` calls belongs to the run's event loop.
protocol MoveTarget: AnyObject, Sendable {
    /// False while too many bytes wait.
    var isWritable: Bool { get }
    /// Why the broker takes no messages now.
    var blockedReason: String? { get }

    func begin(for run: MoveRun) async throws(ClientError)
    func put(_ place: Placement, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun)
    /// Forgets the run, and closes what it has opened.
    func finish() async
}

extension MoveTarget {
    var isWritable: Bool { true }
    var blockedReason: String? { nil }
    func begin(for run: MoveRun) async throws(ClientError) {}
    func finish() async {}
}

/// A publisher with confirms. Its connection is not the source's: when RabbitMQ is short of memory, it stops reading
/// connections that publish, and acknowledgements must still get through.
final class BrokerTarget: MoveTarget, @unchecked Sendable {
    private let channel: ClientChannel
    private var template: (exchange: String, key: [UInt8], value: PublishTemplate)?

    init(_ channel: ClientChannel) { self.channel = channel }

    var isWritable: Bool { channel.isWritable }
    var blockedReason: String? { channel.blockedReason }

    func begin(for run: MoveRun) async throws(ClientError) {
        channel.onLoop { channel in
            channel.onReturn = run.comeBack
            channel.onConfirm = run.answer
            channel.onEnd = run.fail
            channel.onBatchEnd = run.goOn
            channel.onWritable = run.goOn
        }
        try await channel.call(ConfirmSelect())
    }

    func put(_ place: Placement, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun) {
        let known = template.flatMap {
            $0.exchange.exact == place.exchange.exact && $0.key == place.key ? $0.value : nil
        }
        let value = known ?? PublishTemplate(exchange: place.exchange, key: place.key)
        template = (place.exchange, place.key, value)
        channel.publish(value, properties: properties, body: body)
    }

    func finish() async { channel.onLoop { $0.dropCallbacks() } }
}

/// A file. A message counts as confirmed once it is synced.
final class FileTarget: MoveTarget, @unchecked Sendable {
    private static let maxBatchBytes = 4 << 20

    private let writer: BatchWriter
    private let queue: QueueID
    private var count: UInt64 = 0
    private var isWriting = false
    private let startedAt = Int(Date().timeIntervalSince1970 * 1_000)

    init(_ writer: MessageFileWriter, from queue: QueueID) {
        self.writer = BatchWriter(writer)
        self.queue = queue
    }

    var isWritable: Bool { writer.waitingBytes < Self.maxBatchBytes }

    func put(_ place: Placement, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun) {
        var message = SavedMessage(
            queue: queue, exchange: place.exchange, key: place.key, properties: Array(properties), body: Array(body))
        message.savedAt = startedAt
        writer.add(message)
        count += 1
        guard !isWriting else { return }
        isWriting = true
        run.soon { [self] in write(for: run) }
    }

    func finish() async { if case .success(let file) = await writer.finish() { file.close() } }

    private func write(for run: MoveRun) {
        writer.flush { [self, last = count] failure in
            run.soon { [self] in
                if let failure { run.end(because: failure.description) }
                isWriting = count > last
                if isWriting { write(for: run) }
                run.answer(last, multiple: true, isConfirm: failure == nil)
                run.goOn()
            }
        }
    }
}

/// Confirms every message, and keeps none.
final class NoTarget: MoveTarget, @unchecked Sendable {
    private var count: UInt64 = 0

    func put(_ place: Placement, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun) {
        count += 1
        run.soon { [count] in
            run.answer(count, multiple: false, isConfirm: true)
            run.goOn()
        }
    }
}
