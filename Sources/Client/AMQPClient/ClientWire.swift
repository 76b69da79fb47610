internal import NIOCore
internal import WarrenAMQP

/// Reads and writes the frames of a client connection.
///
/// Only the initializer and ``opened`` may be used from any thread. Everything else asserts ``eventLoop`` in debug
/// builds, either here or in ``ClientChannel``.
final class ClientWire: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    let eventLoop: any EventLoop
    private let uri: AMQPURI
    private let greeting: ClientGreeting
    private let openPromise: EventLoopPromise<FieldTable>
    private var context: ChannelHandlerContext?
    private var serverProperties = FieldTable()
    /// The beginning of a frame whose end has not come yet.
    private(set) var partialFrame: ByteBuffer?
    /// The size of the largest frame that is accepted, in bytes. It is larger than `frameMax`, because RabbitMQ does
    /// not split the headers of a message, and they grow with each dead-lettering.
    private static let maxFrameSize: UInt32 = 16 << 20
    /// The smallest frame size limit that a peer may ask for, in bytes (AMQP 0-9-1 §4.2.3, frame-min-size).
    private static let minFrameSize: UInt32 = 4096
    private var isFlushScheduled = false
    private(set) var isOver = false
    /// Seconds between heartbeats; 0 for none.
    private let heartbeatSeconds: UInt16
    private var heartbeatTimer: RepeatedTask?
    /// When the broker last sent anything.
    private var heardAt = NIODeadline.now()
    /// When the heartbeat timer last ran.
    private var checkedAt = NIODeadline.now()
    /// Whether anything was sent since the heartbeat timer last ran.
    private var hasSent = false
    var channels: [UInt16: ClientChannel] = [:]
    var outbound = WireWriter(capacity: 65_536)
    private(set) var frameMax: UInt32 = 131_072
    /// The reason in `connection.blocked`; nil while the broker accepts messages (RabbitMQ, "Blocked Connection
    /// Notifications").
    private(set) var blockedReason: String?
    /// Whether the socket is read. While it is not, messages wait at the broker.
    var isReading = true {
        didSet {
            guard isReading != oldValue, let context else { return }
            // Heartbeats are not seen while the socket is not read, so restart the timeout.
            heardAt = .now()
            context.channel.setOption(.autoRead, value: isReading).whenFailure { [self] in end(.unreachable("\($0)")) }
        }
    }

    init(eventLoop: any EventLoop, uri: AMQPURI, heartbeatSeconds: UInt16, greeting: ClientGreeting = ClientGreeting())
    {
        self.eventLoop = eventLoop
        self.heartbeatSeconds = heartbeatSeconds
        self.uri = uri
        self.greeting = greeting
        openPromise = eventLoop.makePromise()
    }

    /// Succeeds with the broker's properties when the connection is open, and fails if the connection ends before that.
    var opened: EventLoopFuture<FieldTable> { openPromise.futureResult }

    /// Registers a channel under the lowest free number. If none is free, it replaces the channel with the highest
    /// number. The caller must still send `channel.open`.
    func makeChannel() -> ClientChannel {
        eventLoop.assertInEventLoop()
        let number = (1...UInt16.max).first { channels[$0] == nil } ?? .max
        let channel = ClientChannel(number: number, wire: self)
        channels[number] = channel
        return channel
    }

    // MARK: Sending

    /// False while too many bytes wait to be written to the socket.
    var isWritable: Bool {
        eventLoop.assertInEventLoop()
        return context?.channel.isWritable ?? false
    }

    /// Flushes after the event loop's current task, so that several frames go out at once.
    func flushSoon() {
        eventLoop.assertInEventLoop()
        guard !isFlushScheduled else { return }
        isFlushScheduled = true
        eventLoop.execute { [self] in
            isFlushScheduled = false
            flush()
        }
    }

    func flush() {
        eventLoop.assertInEventLoop()
        guard let context, outbound.count > 0 else { return }
        var buffer = context.channel.allocator.buffer(capacity: outbound.count)
        buffer.writeBytes(outbound.bytes)
        outbound.reset()
        hasSent = true
        context.writeAndFlush(wrapOutboundOut(buffer), promise: nil)
    }

    func send(_ method: some MethodPayload, on channel: UInt16) {
        eventLoop.assertInEventLoop()
        outbound.writeMethodFrame(method, channel: channel)
        flushSoon()
    }

    /// Starts the closing handshake. The connection ends when the broker answers.
    func close() { send(ConnectionClose(replyCode: 200, replyText: "bye"), on: 0) }

    // MARK: Receiving

    func channelActive(context: ChannelHandlerContext) {
        eventLoop.assertInEventLoop()
        self.context = context
        ProtocolHeader.bytes.withUnsafeBytes { outbound.write($0) }
        flush()
        startHeartbeatTimer()
    }

    /// Runs `checkHeartbeats` twice per heartbeat interval, unless heartbeats are switched off.
    private func startHeartbeatTimer() {
        guard heartbeatSeconds > 0 else { return }
        heardAt = .now()
        checkedAt = heardAt
        let halfInterval = TimeAmount.milliseconds(Int64(heartbeatSeconds) * 500)
        heartbeatTimer = eventLoop.scheduleRepeatedTask(initialDelay: halfInterval, delay: halfInterval) { [self] _ in
            checkHeartbeats(halfInterval: halfInterval)
        }
    }

    /// Sends a heartbeat if nothing else was sent since the last check. Ends the connection if nothing was received for
    /// two intervals (AMQP 0-9-1 §4.2.7), because the sockets of a frozen broker stay open.
    private func checkHeartbeats(halfInterval: TimeAmount) {
        let now = NIODeadline.now()
        let interval = halfInterval * 2
        // If this event loop was stalled or is not reading, the broker may have sent bytes that are still unread. So
        // restart the timeout.
        let wasStalled = now - checkedAt > interval
        if wasStalled || !isReading { heardAt = now }
        checkedAt = now
        if now - heardAt > interval * 2 { return end(.unreachable("\(uri): missed heartbeats")) }
        if !hasSent {
            outbound.writeHeartbeat()
            flush()
        }
        hasSent = false
    }

    /// Handles the frames that the new bytes complete, and keeps an incomplete last frame for the next read.
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        eventLoop.assertInEventLoop()
        if heartbeatSeconds > 0 { heardAt = .now() }
        var bytes = unwrapInboundIn(data)
        if var buffered = partialFrame {
            partialFrame = nil
            // Discard the bytes already parsed. Otherwise the buffer would keep growing, because a read seldom ends
            // exactly at the end of a frame.
            buffered.discardReadBytes()
            buffered.writeBuffer(&bytes)
            bytes = buffered
        }
        guard let parsedByteCount = bytes.withUnsafeReadableBytes({ receiveFrames(in: $0) }) else {
            return end(.protocolViolation("something that is not a frame"))
        }
        bytes.moveReaderIndex(forwardBy: parsedByteCount)
        if bytes.readableBytes > 0 { partialFrame = bytes }
    }

    /// Handles the complete frames in `received`. Returns how many bytes they take; nil if a frame is malformed.
    private func receiveFrames(in received: UnsafeRawBufferPointer) -> Int? {
        var parsedByteCount = 0
        while parsedByteCount < received.count {
            do throws(FrameError) {
                let unparsed = UnsafeRawBufferPointer(rebasing: received[parsedByteCount...])
                guard let frame = try FrameParser.next(unparsed, maxFrameSize: Self.maxFrameSize) else { break }
                receive(frame)
                parsedByteCount += frame.byteCount
            } catch {
                return nil
            }
        }
        return parsedByteCount
    }

    /// Lets each channel finish its batch of deliveries, and then sends what the callbacks wrote, such as acks.
    func channelReadComplete(context: ChannelHandlerContext) {
        eventLoop.assertInEventLoop()
        for channel in channels.values { channel.batchEnded() }
        flush()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        eventLoop.assertInEventLoop()
        guard context.channel.isWritable else { return }
        for channel in channels.values { channel.onWritable?() }
        flush()
    }

    func channelInactive(context: ChannelHandlerContext) { end(.disconnected) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        end(ClientError(tls: error) ?? .unreachable("\(error)"))
    }

    /// Passes a frame to its channel. Channel 0 carries the methods of the connection itself, which are handled here.
    private func receive(_ frame: ParsedFrame) {
        if frame.channel != 0 {
            channels[frame.channel]?.receive(frame)
            return
        }
        guard frame.type == .method else { return }
        guard let method = try? Method.decode(frame.payload) else {
            return end(.protocolViolation("a method that cannot be read"))
        }
        switch method {
        case .connectionStart(let start):
            logIn(after: start)
        case .connectionTune(let tune):
            openVirtualHost(after: tune)
        case .connectionOpenOK:
            openPromise.succeed(serverProperties)
        case .connectionBlocked(let blocked): blockedReason = blocked.reason
        case .connectionUnblocked: blockedReason = nil
        case .connectionClose(let close):
            send(ConnectionCloseOK(), on: 0)
            flush()
            end(.refused(code: close.replyCode, text: close.replyText))
        case .connectionCloseOK:
            end(.disconnected)
        default:
            break
        }
    }

    /// Answers `connection.start` with the login, unless the broker belongs to the wrong cluster.
    private func logIn(after start: ConnectionStart) {
        serverProperties = start.serverProperties
        if let cluster = serverProperties["cluster_name"]?.text, !greeting.acceptsCluster(cluster) {
            return end(.otherCluster(cluster))
        }
        let capabilities: FieldTable = [
            "authentication_failure_close": .boolean(true), "consumer_cancel_notify": .boolean(true),
            "publisher_confirms": .boolean(true), "basic.nack": .boolean(true),
            "connection.blocked": .boolean(true),
        ]
        var properties: FieldTable = ["product": .string("Warren"), "capabilities": .table(capabilities)]
        // The broker's log tells Warren's own refusals from those of applications only by this name.
        properties["connection_name"] = .string(greeting.connectionName ?? "warren")
        // SASL PLAIN puts a zero byte before the user and before the password (RFC 4616 §2).
        let plainResponse: [UInt8] = [0] + Array(uri.user.utf8) + [0] + Array(uri.password.utf8)
        let mechanism = uri.hasExternalLogin ? "EXTERNAL" : "PLAIN"
        let response: [UInt8] = uri.hasExternalLogin ? [] : plainResponse
        send(
            ConnectionStartOK(clientProperties: properties, mechanism: mechanism, response: response, locale: "en_US"),
            on: 0)
    }

    /// Agrees on the connection's limits, and opens the virtual host.
    private func openVirtualHost(after tune: ConnectionTune) {
        // A `frameMax` of 0 means that the broker sets no limit.
        if tune.frameMax != 0 { frameMax = min(frameMax, tune.frameMax) }
        guard frameMax >= Self.minFrameSize else {
            return end(.unreachable("\(uri): it asks for frames of \(frameMax) bytes"))
        }
        send(ConnectionTuneOK(channelMax: tune.channelMax, frameMax: frameMax, heartbeat: heartbeatSeconds), on: 0)
        send(ConnectionOpen(virtualHost: uri.virtualHost), on: 0)
    }

    /// Fails every pending call and closes the socket.
    func end(_ error: ClientError) {
        eventLoop.assertInEventLoop()
        guard !isOver else { return }
        isOver = true
        heartbeatTimer?.cancel()
        openPromise.fail(error)
        for channel in channels.values { channel.end(error) }
        channels.removeAll()
        context?.close(promise: nil)
        context = nil
    }
}
