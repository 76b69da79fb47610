package import NIOCore
package import WarrenAMQP

/// A channel of a client connection.
///
/// The `async` methods and the `onLoop` methods may be called from any thread. Everything else, including setting a
/// callback, requires ``eventLoop``. Debug builds assert this; release builds skip the check, because it would run for
/// every message.
package final class ClientChannel: @unchecked Sendable {
    package let eventLoop: any EventLoop
    let number: UInt16
    private let wire: ClientWire
    /// The callbacks of the methods that await a reply, oldest first. The broker replies in that order.
    private var pendingReplies = CircularBuffer<Reply>()
    private var endReason: ClientError?
    /// The message that is being received, from its method frame until the end of its body; nil between messages.
    private var content: PartialContent?
    /// The encoded exchange and routing key of the message being received. This buffer and `header` are reused for each
    /// message, to avoid allocations.
    private var address: [UInt8] = []
    private var header: [UInt8] = []

    /// Called for each `basic.ack` and `basic.nack` in confirm mode. The arguments are the message's sequence number,
    /// the `multiple` flag, and whether it is an ack.
    package var onConfirm: ((UInt64, Bool, Bool) -> Void)? { willSet { eventLoop.assertInEventLoop() } }
    /// Called for each delivery, and for the message that follows each `basic.get-ok`.
    package var onDelivery: ((Delivery) -> Void)? { willSet { eventLoop.assertInEventLoop() } }
    /// Called for each message that the broker returned because no queue takes it; its confirm follows.
    package var onReturn: ((ClientMessage) -> Void)? { willSet { eventLoop.assertInEventLoop() } }
    /// Called with the consumer tag when the broker cancels a consumer, for example because its queue was deleted
    /// (RabbitMQ, "Consumer Cancel Notification").
    package var onCancel: ((String) -> Void)? { willSet { eventLoop.assertInEventLoop() } }
    /// Called when all frames of one read have been handled: a good time to acknowledge them together.
    package var onBatchEnd: (() -> Void)? { willSet { eventLoop.assertInEventLoop() } }
    /// Called when `isWritable` becomes true again.
    package var onWritable: (() -> Void)? { willSet { eventLoop.assertInEventLoop() } }
    /// Called when the broker closed the channel or the connection ended.
    package var onEnd: ((ClientError) -> Void)? { willSet { eventLoop.assertInEventLoop() } }

    /// If a body arrives in several frames, only this many bytes of it are kept, and the rest is discarded. The
    /// message's header still has the full size.
    package var keptBodyBytes = Int.max { willSet { eventLoop.assertInEventLoop() } }

    /// How many bytes of message bodies have arrived. It shows progress in the middle of a large message.
    package private(set) var receivedBodyBytes = 0

    /// A delivered message; its bytes are valid during the callback.
    package struct Delivery {
        package let tag: UInt64
        package let isRedelivered: Bool
        package let message: ClientMessage
        package var body: UnsafeRawBufferPointer { message.body }
    }

    /// Receives the reply to a method, on the event loop.
    package typealias Reply = (Result<Method, ClientError>) -> Void

    private struct PartialContent {
        var tag: UInt64 = 0
        var isRedelivered = false
        var isReturn = false
        /// The size of the body in bytes; nil until the content header has arrived.
        var bodySize: UInt64?
        var received: UInt64 = 0
        var body: [UInt8] = []
    }

    init(number: UInt16, wire: ClientWire) {
        self.number = number
        self.wire = wire
        eventLoop = wire.eventLoop
    }

    // MARK: From any thread

    /// Sends a method and waits for its reply.
    /// - Throws: The error with which the broker closed the channel or the connection.
    @discardableResult
    package func call(_ method: some MethodPayload & Sendable) async throws(ClientError) -> Method {
        let reply: Result<Method, ClientError> = await withCheckedContinuation { continuation in
            eventLoop.execute { [self] in
                ask(method) { continuation.resume(returning: $0) }
            }
        }
        return try reply.get()
    }

    /// Sends all methods without waiting in between, and then waits for the last reply. A thousand declarations then
    /// take about as long as one.
    /// - Throws: The error with which the broker closed the channel or the connection.
    package func call(all methods: [some MethodPayload & Sendable]) async throws(ClientError) {
        guard let last = methods.last else { return }
        eventLoop.execute { [self] in
            // A refusal closes the channel, so the last method fails as well.
            for method in methods.dropLast() { ask(method) { _ in } }
        }
        try await call(last)
    }

    /// Runs work on the connection's loop.
    package func onLoop(_ work: @escaping @Sendable (ClientChannel) -> Void) {
        eventLoop.execute { [self] in work(self) }
    }

    /// Runs work on the connection's event loop after a delay. The work is dropped if the loop has shut down by then.
    package func onLoop(afterNanoseconds delay: UInt64, _ work: @escaping @Sendable (ClientChannel) -> Void) {
        eventLoop.scheduleTask(in: .nanoseconds(Int64(clamping: delay))) { [self] in work(self) }
    }

    /// Runs work on the loop when the uptime reaches the next multiple of `interval`. Publishers with the same interval
    /// then wake up together, so the broker can store their messages with a single disk sync.
    package func onLoop(atNextMultipleOf interval: Duration, _ work: @escaping @Sendable (ClientChannel) -> Void) {
        let intervalNanoseconds = UInt64(TimeAmount(interval).nanoseconds)
        let elapsedIntervals = NIODeadline.now().uptimeNanoseconds / intervalNanoseconds
        let deadline = NIODeadline.uptimeNanoseconds((elapsedIntervals + 1) * intervalNanoseconds)
        eventLoop.scheduleTask(deadline: deadline) { [self] in work(self) }
    }

    // MARK: On the loop

    /// Why the channel has ended; nil while it is open.
    package var failure: ClientError? {
        eventLoop.assertInEventLoop()
        return endReason
    }

    /// Sends a method and passes its reply to a callback, for callers that must stay on the event loop. The callback
    /// runs exactly once, with an error if the broker refuses or the connection ends.
    package func ask(_ method: some MethodPayload, then reply: @escaping Reply) {
        eventLoop.assertInEventLoop()
        if let endReason { return reply(.failure(endReason)) }
        if wire.isOver { return reply(.failure(.disconnected)) }
        pendingReplies.append(reply)
        wire.send(method, on: number)
    }

    /// False while too many bytes wait to be written to the socket.
    package var isWritable: Bool {
        eventLoop.assertInEventLoop()
        return wire.isWritable
    }

    /// Whether the connection reads from its socket. A consumer that cannot keep up sets this to false, so that
    /// messages wait at the broker. That also holds up the replies on all channels of the connection.
    package var isReading: Bool {
        get {
            eventLoop.assertInEventLoop()
            return wire.isReading
        }
        set {
            eventLoop.assertInEventLoop()
            wire.isReading = newValue
        }
    }

    /// Why the broker blocks publishing on this connection; nil while it does not.
    package var blockedReason: String? {
        eventLoop.assertInEventLoop()
        return wire.blockedReason
    }

    /// Publishes a message; it is sent after the event loop's current task.
    @inline(__always)
    package func publish(_ template: PublishTemplate, body: UnsafeRawBufferPointer) {
        eventLoop.assertInEventLoop()
        template.write(body, channel: number, frameMax: wire.frameMax, into: &wire.outbound)
        wire.flushSoon()
    }

    /// Publishes a message with its own properties instead of the template's. `properties` must be encoded as by
    /// ``AMQP/ContentHeader/rewriteProperties(of:into:_:)``.
    package func publish(_ template: PublishTemplate, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer)
    {
        eventLoop.assertInEventLoop()
        template.write(body, properties: properties, channel: number, frameMax: wire.frameMax, into: &wire.outbound)
        wire.flushSoon()
    }

    /// Requeues the unacknowledged deliveries up to a tag (AMQP 0-9-1 §1.8.3.13: tag 0 means all).
    package func requeueAll(upTo tag: UInt64 = 0) {
        eventLoop.assertInEventLoop()
        wire.send(BasicNack(deliveryTag: tag, multiple: true, requeue: true), on: number)
    }

    /// Acknowledges a delivery, or with `multiple` all up to it.
    package func acknowledge(_ tag: UInt64, multiple: Bool) {
        eventLoop.assertInEventLoop()
        wire.send(BasicAck(deliveryTag: tag, multiple: multiple), on: number)
    }

    /// Rejects a delivery. Without `requeue` the broker dead-letters or drops the message.
    package func reject(_ tag: UInt64, requeue: Bool) {
        eventLoop.assertInEventLoop()
        wire.send(BasicReject(deliveryTag: tag, requeue: requeue), on: number)
    }

    /// Starts a consumer with `no-wait`. Does nothing if the channel has ended.
    package func consumeWithoutReply(_ queue: String, as tag: String) {
        eventLoop.assertInEventLoop()
        if endReason == nil { wire.send(BasicConsume(queue: queue, consumerTag: tag, noWait: true), on: number) }
    }

    /// The most bytes of properties that one message can have, because they must fit into one frame.
    package var maxPropertyBytes: Int {
        eventLoop.assertInEventLoop()
        let frameOverhead = 8
        let bytesBeforeProperties = 12
        return Int(wire.frameMax) - frameOverhead - bytesBeforeProperties
    }

    // MARK: Receiving

    func receive(_ frame: ParsedFrame) {
        eventLoop.assertInEventLoop()
        switch frame.type {
        case .method:
            receiveMethod(frame.payload)
        case .header:
            receiveHeader(frame.payload)
        case .body:
            receiveBody(frame.payload)
        case .heartbeat:
            break
        }
    }

    @inline(__always)
    private func receiveMethod(_ payload: UnsafeRawBufferPointer) {
        // A method frame starts with the IDs of the class and the method (2 bytes each).
        let id = payload.count >= 4 ? UInt32(bigEndian: payload.loadUnaligned(as: UInt32.self)) : 0
        // `basic.deliver` and `basic.return` bypass the usual decoder, because their routing key need not be UTF-8.
        // `decodeMethod` does the same for `basic.get-ok`.
        if id == BasicDeliver.id.rawValue {
            receiveDeliver(payload)
        } else if id == BasicReturn.id.rawValue {
            receiveReturn(payload)
        } else if let method = try? decodeMethod(payload, id: id) {
            receive(method)
        } else {
            wire.end(.protocolViolation("a method that cannot be read"))
        }
    }

    /// Stores the content header of the message being received. A message with an empty body has no body frames, so it
    /// is delivered at once.
    @inline(__always)
    private func receiveHeader(_ payload: UnsafeRawBufferPointer) {
        // A content header starts with the class and the weight (2 bytes each), and the body size (8 bytes).
        let bodySizeOffset = 4
        let bodySizeEnd = bodySizeOffset + 8
        guard payload.count >= bodySizeEnd, content != nil else { return }
        header.removeAll(keepingCapacity: true)
        header.append(contentsOf: payload)
        let size = UInt64(bigEndian: payload.loadUnaligned(fromByteOffset: bodySizeOffset, as: UInt64.self))
        content?.bodySize = size
        if size == 0 { deliver(UnsafeRawBufferPointer(start: nil, count: 0)) }
    }

    private func decodeMethod(_ payload: UnsafeRawBufferPointer, id: UInt32) throws -> Method {
        if id == BasicGetOK.id.rawValue { return try readGetOK(payload) }
        return try .decode(payload)
    }

    /// Decodes `basic.get-ok`, and starts receiving the message that follows it. The message keeps the raw bytes of its
    /// routing key, which need not be UTF-8.
    private func readGetOK(_ payload: UnsafeRawBufferPointer) throws(WireError) -> Method {
        var reader = WireReader(payload)
        // Skip the class and the method.
        _ = try reader.readUInt32()
        let tag = try reader.readUInt64()
        let isRedelivered = try reader.readUInt8() != 0
        // Remember where the exchange and the routing key begin, so that their raw bytes can be kept below.
        var addressReader = reader
        let exchange = try reader.readShortBytes()
        let key = try reader.readShortBytes()
        let method = BasicGetOK(
            deliveryTag: tag, redelivered: isRedelivered, exchange: String(decoding: exchange, as: UTF8.self),
            routingKey: String(decoding: key, as: UTF8.self), messageCount: try reader.readUInt32())
        content = PartialContent(tag: tag, isRedelivered: isRedelivered)
        keepAddress(addressReader.readRest())
        return .basicGetOK(method)
    }

    /// Starts receiving the message that a `basic.deliver` announces. If the method is malformed, the message is
    /// ignored.
    @inline(__always)
    private func receiveDeliver(_ payload: UnsafeRawBufferPointer) {
        var reader = WireReader(payload)
        do throws(WireError) {
            // Skip the class and the method, and then the consumer tag.
            _ = try reader.readUInt32()
            _ = try reader.readShortBytes()
            let tag = try reader.readUInt64()
            content = PartialContent(tag: tag, isRedelivered: try reader.readUInt8() != 0)
            keepAddress(reader.readRest())
        } catch {
            content = nil
        }
    }

    /// Starts receiving the message that a `basic.return` announces. If the method is malformed, the message is
    /// ignored.
    private func receiveReturn(_ payload: UnsafeRawBufferPointer) {
        var reader = WireReader(payload)
        do throws(WireError) {
            // Skip the class, the method and the reply code (2 bytes each), and then the reply text.
            _ = try reader.readBytes(6)
            _ = try reader.readShortBytes()
            content = PartialContent(isReturn: true)
            keepAddress(reader.readRest())
        } catch {
            content = nil
        }
    }

    /// Copies the rest of a method frame, which begins with the exchange and the routing key, for use in `deliver`.
    private func keepAddress(_ bytes: UnsafeRawBufferPointer) {
        address.removeAll(keepingCapacity: true)
        address.append(contentsOf: bytes)
    }

    /// Limits the memory that is reserved for a body before it arrives, because the size in the header may be wrong.
    private static let maxReservedBytes: UInt64 = 16 << 20

    /// Collects a body frame, keeping at most `keptBodyBytes` in total, and delivers the message after its last frame.
    @inline(__always)
    private func receiveBody(_ payload: UnsafeRawBufferPointer) {
        guard let bodySize = content?.bodySize, let received = content?.received else { return }
        receivedBodyBytes &+= payload.count
        if received == 0 {
            // A body that fits into one frame is delivered without copying.
            if UInt64(payload.count) == bodySize { return deliver(payload) }
            let trustedSize = Int(min(bodySize, Self.maxReservedBytes))
            content?.body.reserveCapacity(min(trustedSize, keptBodyBytes))
        }
        let bytesToKeep = max(0, keptBodyBytes - (content?.body.count ?? 0))
        content?.body.append(contentsOf: UnsafeRawBufferPointer(rebasing: payload.prefix(bytesToKeep)))
        content?.received += UInt64(payload.count)
        guard let completeContent = content, completeContent.received >= bodySize else { return }
        completeContent.body.withUnsafeBytes { deliver($0) }
    }

    /// Completes the message being received with this body, and passes it to `onReturn` or `onDelivery`.
    @inline(__always)
    private func deliver(_ body: UnsafeRawBufferPointer) {
        guard let content else { return }
        self.content = nil
        address.withUnsafeBytes { address in
            header.withUnsafeBytes { header in
                let message = ClientMessage(address: address, header: header, body: body)
                if content.isReturn {
                    onReturn?(message)
                } else {
                    onDelivery?(Delivery(tag: content.tag, isRedelivered: content.isRedelivered, message: message))
                }
            }
        }
    }

    /// Handles confirms, consumer cancellations and the closing of the channel. Any other method is the reply to the
    /// oldest pending call.
    private func receive(_ method: Method) {
        switch method {
        // The last argument of `onConfirm` tells an ack from a nack.
        case .basicAck(let ack): onConfirm?(ack.deliveryTag, ack.multiple, true)
        case .basicNack(let nack): onConfirm?(nack.deliveryTag, nack.multiple, false)
        case .channelClose(let close):
            wire.send(ChannelCloseOK(), on: number)
            wire.channels[number] = nil
            end(.refused(code: close.replyCode, text: close.replyText))
        case .basicCancel(let cancel): onCancel?(cancel.consumerTag)
        case .channelCloseOK:
            wire.channels[number] = nil
            pendingReplies.popFirst()?(.success(method))
            end(.disconnected)
        default:
            pendingReplies.popFirst()?(.success(method))
        }
    }

    /// Called when all frames of one read from the socket have been handled.
    func batchEnded() {
        eventLoop.assertInEventLoop()
        onBatchEnd?()
    }

    /// Marks the channel as ended, fails its pending calls and calls `onEnd`. Only the first call has an effect.
    func end(_ error: ClientError) {
        eventLoop.assertInEventLoop()
        guard endReason == nil else { return }
        endReason = error
        while let reply = pendingReplies.popFirst() { reply(.failure(error)) }
        onEnd?(error)
    }
}
