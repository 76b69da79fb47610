internal import NIOCore
internal import WarrenAuth
internal import WarrenEngine
internal import WarrenPOSIX
internal import WarrenServerTLS

/// Moves one connection's bytes between its socket and the node. It knows nothing about AMQP.
final class ConnectionHandler: ChannelInboundHandler, Transport {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// Outbound bytes that a client may leave unread before the broker stops reading from it.
    static let maxUnreadBytes = 4 << 20
    /// How long a finished connection may take to send its last bytes.
    private static let lastFlushTimeout = TimeAmount.seconds(5)

    private let driver: NodeDriver
    private let isEncrypted: Bool
    private var connection: Connection?
    private var context: ChannelHandlerContext?
    /// Received bytes that the connection has not parsed yet: an incomplete frame, or all bytes that arrived while the
    /// connection had paused reading.
    private var unparsed: ByteBuffer?
    /// Whether `unparsed` holds bytes that the connection did not parse because it had paused reading. They must be
    /// passed to it again when it resumes.
    private var hasBytesLeftByPause = false
    private var isReading = true
    private var isClosing = false
    /// Whether the close after `lastFlushTimeout` has been scheduled.
    private var isForcedCloseScheduled = false
    private var pacing = ReadPacing()
    /// Whether the socket is left unread for a moment, so that the next read brings several publishes at once.
    private var isPausedForPacing = false
    /// Whether the socket may have unsent bytes. If false, `unsentBytes` can skip querying the socket, which is slow.
    private var mayHaveUnsent = false

    init(driver: NodeDriver, isEncrypted: Bool) {
        self.driver = driver
        self.isEncrypted = isEncrypted
    }

    func channelActive(context: ChannelHandlerContext) {
        self.context = context
        // Register before the TLS handshake, so that a crash of the node also ends a handshake in progress.
        driver.opened(self)
        if !isEncrypted { accept(tls: nil, context) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let tls = event as? ClientTLS { accept(tls: tls, context) }
    }

    /// Creates the node's `Connection` for this socket, or closes the socket if the node has ended. `tls` is the result
    /// of the TLS handshake, or nil on a port without TLS.
    private func accept(tls: ClientTLS?, _ context: ChannelHandlerContext) {
        guard let node = driver.node, !driver.hasEnded else {
            context.close(promise: nil)
            return
        }
        func hostAndPort(_ address: SocketAddress?) -> String {
            address.map { "\($0.ipAddress ?? "local"):\($0.port ?? 0)" } ?? "unknown"
        }
        let connection = node.accept(
            peer: hostAndPort(context.remoteAddress), local: hostAndPort(context.localAddress),
            isFromThisMachine: ThisMachine.isOrigin(
                ofPeer: context.remoteAddress?.ipAddress, localAddress: context.localAddress?.ipAddress),
            now: driver.now)
        connection.tls = tls
        connection.transport = self
        self.connection = connection
        driver.tick()
    }

    /// Closes the socket with a reset, as the system does for a dead process with unread bytes. The node is not told.
    func abort() {
        connection?.transport = nil
        connection = nil
        isClosing = true
        guard let context else { return }
        if let socket = context.channel as? any SocketOptionProvider {
            // If this fails, the client sees an orderly close instead of a reset.
            _ = socket.setSoLinger(linger(l_onoff: 1, l_linger: 0))
        }
        context.closeBeneathTLS()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        if var earlierBytes = unparsed {
            unparsed = nil
            earlierBytes.writeBuffer(&bytes)
            bytes = earlierBytes
        }
        consume(bytes)
    }

    /// Passes bytes to the connection, and keeps in `unparsed` those that it has not parsed.
    private func consume(_ bytes: consuming ByteBuffer) {
        guard let connection, let node = driver.node else { return }
        let parsedCount = bytes.withUnsafeReadableBytes { node.receive($0, on: connection, now: driver.now) }
        guard parsedCount < bytes.readableBytes else { return }
        bytes.moveReaderIndex(forwardBy: parsedCount)
        // Copied, so that a part of a frame does not keep a whole receive buffer in memory.
        var rest = ByteBufferAllocator().buffer(capacity: bytes.readableBytes)
        rest.writeBuffer(&bytes)
        unparsed = rest
        hasBytesLeftByPause = !connection.wantsReading
    }

    /// Ticks the node, so that it acts on the bytes that were just read. If the client is streaming publishes, this may
    /// also pause reading briefly, so that the next read brings more of them.
    func channelReadComplete(context: ChannelHandlerContext) {
        if !isPausedForPacing, let connection,
            pacing.shouldPause(afterReading: connection.takePublishesInRow(), at: driver.now.nanoseconds)
        {
            pauseReading(context)
        }
        driver.tick()
    }

    /// Stops reading from the socket for a moment, so that the next read brings several publishes at once.
    private func pauseReading(_ context: ChannelHandlerContext) {
        isPausedForPacing = true
        setReading(false, context)
        context.eventLoop.assumeIsolated().scheduleTask(in: .nanoseconds(Int64(ReadPacing.pauseNanoseconds))) {
            [self] in
            isPausedForPacing = false
            if let connection { update(connection) }
        }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        // A write inside a tick may trigger this callback, so only record the state here and schedule another tick.
        connection?.transportIsWritable(context.channel.isWritable)
        driver.scheduleTick()
    }

    func channelInactive(context: ChannelHandlerContext) {
        connection?.transportClosed()
        connection = nil
        self.context = nil
        driver.closed(self)
        driver.scheduleTick()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // After any error, such as a reset by the client, this connection is over. `channelInactive` frees what it
        // held.
        context.close(promise: nil)
    }

    // MARK: Transport

    /// Sends the connection's outbound bytes, or closes the socket if the connection is finished. Reading stops while
    /// the connection wants no more bytes, or while the client leaves too many replies unread.
    func update(_ connection: Connection) {
        guard let context, !isClosing else { return }
        if connection.isFinished { return finish(connection, context) }
        if context.channel.isWritable { sendAll(connection, context) }
        let clientKeepsUp = outboundByteCount(of: connection) < Self.maxUnreadBytes
        setReading(connection.wantsReading && !isPausedForPacing && clientKeepsUp, context)
    }

    private func outboundByteCount(of connection: Connection) -> Int {
        var outboundBytes = 0
        connection.withOutbound {
            outboundBytes = $0.count
            return false  // The bytes were only counted, so the connection keeps them.
        }
        return outboundBytes
    }

    /// Sends the last bytes of a finished connection and closes the socket, unless the connection waits for the client
    /// to hang up first.
    private func finish(_ connection: Connection, _ context: ChannelHandlerContext) {
        let boundContext = NIOLoopBound(context, eventLoop: context.eventLoop)
        if !isForcedCloseScheduled {
            isForcedCloseScheduled = true
            // Closes even if the client never reads the last bytes, or never hangs up.
            context.eventLoop.scheduleTask(in: Self.lastFlushTimeout) { boundContext.value.close(promise: nil) }
        }
        isClosing = !connection.awaitsHangUp
        sendAll(connection, context)
        // If the client is to hang up first, keep reading in order to notice when it does.
        guard isClosing else { return setReading(true, context) }
        // The empty write completes once all earlier bytes have been sent.
        context.writeAndFlush(wrapOutboundOut(ByteBuffer())).whenComplete { _ in
            boundContext.value.close(promise: nil)
        }
    }

    private func sendAll(_ connection: Connection, _ context: ChannelHandlerContext) {
        var buffer = ByteBuffer()
        connection.withOutbound { bytes in
            buffer = context.channel.allocator.buffer(capacity: bytes.count)
            buffer.writeBytes(bytes)
            return true  // The bytes were taken, so the connection drops them.
        }
        // Written after `withOutbound` has returned: writing may call back, and the callback may add outbound bytes.
        guard buffer.readableBytes > 0 else { return }
        mayHaveUnsent = true
        context.writeAndFlush(wrapOutboundOut(buffer), promise: nil)
    }

    /// The bytes that have been written to the channel and are still in its buffer.
    var unsentBytes: Int {
        guard mayHaveUnsent else { return 0 }
        let bytes = (try? context?.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
        mayHaveUnsent = bytes > 0
        return bytes
    }

    /// Turns reading from the socket on or off. While reading is on, bytes left over from a pause are parsed too.
    private func setReading(_ shouldRead: Bool, _ context: ChannelHandlerContext) {
        if shouldRead != isReading {
            isReading = shouldRead
            // Fails only on a channel that is closed already.
            try? context.channel.syncOptions?.setOption(.autoRead, value: shouldRead)
        }
        if shouldRead { scheduleParsingAfterPause(context) }
    }

    /// Parses the bytes left over from a pause in reading, because no new read may come to trigger that.
    private func scheduleParsingAfterPause(_ context: ChannelHandlerContext) {
        guard hasBytesLeftByPause else { return }
        hasBytesLeftByPause = false
        guard unparsed != nil else { return }
        let handler = NIOLoopBound(self, eventLoop: context.eventLoop)
        context.eventLoop.execute { handler.value.consumeUnparsed() }
    }

    /// Parses the bytes in `unparsed`, unless `channelRead` has already done so together with newer ones.
    private func consumeUnparsed() {
        guard let earlierBytes = unparsed else { return }
        unparsed = nil
        consume(earlierBytes)
        driver.tick()
    }
}
