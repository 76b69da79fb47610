internal import AMQP
internal import AMQPClient
internal import Dispatch
internal import ManagementModel
internal import MessagesModel

/// An exchange and a routing key.
typealias Place = (exchange: String, key: String)

/// Where a ``MoveRun`` puts its messages. It answers each by its number, from 1, with ``MoveRun/answer(_:multiple:isConfirm:)``.
/// Everything but the `async` call belongs to the run's event loop.
protocol MoveTarget: AnyObject, Sendable {
    /// False while too many bytes wait.
    var isWritable: Bool { get }
    /// Why the broker takes no messages now.
    var blockedReason: String? { get }

    func begin(for run: MoveRun) async throws(ClientError)
    func put(_ place: Place, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun)
    /// Forgets the run.
    func finish()
}

extension MoveTarget {
    var isWritable: Bool { true }
    var blockedReason: String? { nil }
    func begin(for run: MoveRun) async throws(ClientError) {}
    func finish() {}
}

/// A publisher with confirms. Its connection is not the source's: when RabbitMQ is short of memory, it stops reading
/// connections that publish, and acknowledgements must still get through.
final class BrokerTarget: MoveTarget, @unchecked Sendable {
    private let channel: ClientChannel
    private var template: (place: Place, value: PublishTemplate)?

    init(_ channel: ClientChannel) { self.channel = channel }

    var isWritable: Bool { channel.isWritable }
    var blockedReason: String? { channel.blockedReason }

    func begin(for run: MoveRun) async throws(ClientError) {
        channel.onLoop { channel in
            (channel.onReturn, channel.onConfirm, channel.onEnd) = (run.comeBack, run.answer, run.fail)
            (channel.onBatchEnd, channel.onWritable) = (run.goOn, run.goOn)
        }
        try await channel.call(ConfirmSelect())
    }

    func put(_ place: Place, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun) {
        let known = template.flatMap {
            $0.place.exchange === place.exchange && $0.place.key === place.key ? $0.value : nil
        }
        let value = known ?? PublishTemplate(exchange: place.exchange, routingKey: place.key, mandatory: true)
        template = (place, value)
        channel.publish(value, properties: properties, body: body)
    }

    func finish() { channel.dropCallbacks() }
}

/// A file. While one batch is written and synced, the next one gathers.
final class FileTarget: MoveTarget, @unchecked Sendable {
    private static let maxBatchBytes = 4 << 20

    private let writer: MessageFileWriter
    private let queue: QueueID
    private var batch: [SavedMessage] = []
    private var batchBytes = 0
    private var count: UInt64 = 0
    private var isWriting = false
    private var isFinished = false
    private var failure: MessageFileError?

    init(_ writer: MessageFileWriter, from queue: QueueID) { (self.writer, self.queue) = (writer, queue) }

    var isWritable: Bool { batchBytes < Self.maxBatchBytes }

    func put(_ place: Place, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun) {
        batch.append(
            SavedMessage(
                queue: queue, exchange: place.exchange, routingKey: place.key, properties: Array(properties),
                body: Array(body)))
        (batchBytes, count) = (batchBytes + body.count, count + 1)
        guard !isWriting else { return }
        isWriting = true
        run.soon { [self] in write(for: run) }
    }

    func finish() {
        isFinished = true
        if !isWriting { writer.close() }
    }

    private func write(for run: MoveRun) {
        let (messages, last, earlier) = (batch, count, failure)
        (batch, batchBytes) = ([], 0)
        DispatchQueue.global().async { [self] in
            let result = Result { () throws(MessageFileError) in
                if let earlier { throw earlier }
                try writer.append(messages)
            }
            run.soon { [self] in
                if case .failure(let error) = result {
                    failure = error
                    run.end(because: error.description)
                }
                if isFinished { return writer.close() }
                isWriting = !batch.isEmpty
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

    func put(_ place: Place, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun) {
        count += 1
        run.soon { [count] in
            run.answer(count, multiple: false, isConfirm: true)
            run.goOn()
        }
    }
}
