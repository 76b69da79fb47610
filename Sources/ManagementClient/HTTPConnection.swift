import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import NIOTLS

/// One connection to a management port. Sends one request at a time and collects its reply.
final class HTTPConnection: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart

    /// Where and how to connect.
    struct Target: Sendable {
        /// A name or an address, without brackets.
        let host: String
        let port: Int
        /// Nil for plain HTTP. A failure to load the trusted authorities is reported with each request.
        let tls: Result<NIOSSLContext, any Error>?
        /// Time to connect, the TLS handshake included.
        let timeout: TimeAmount
    }

    let channel: any Channel
    /// Whether the last request was sent completely and its reply allows another request.
    var isReusable: Bool { exchange == nil && isSent && isKeptAlive && channel.isActive }

    /// Exists while the TLS handshake is awaited.
    private var handshake: EventLoopPromise<Void>?
    private var exchange: HTTPExchange?
    /// Called in place of failing the exchange, if the connection ends before a reply has begun.
    private var ifUnanswered: (() -> Void)?
    /// The reply, as far as it has arrived.
    private var reply: Transport.Reply?
    private var bodyBytes = 0
    private var isSent = false
    private var isKeptAlive = false

    private init(_ channel: any Channel) { self.channel = channel }

    // MARK: Connecting

    /// Connects. The future succeeds after the server's certificate has been verified. Call it on `loop`.
    static func open(_ target: Target, on loop: any EventLoop) -> EventLoopFuture<HTTPConnection>.Isolated {
        let deadline = loop.now + target.timeout
        let opened = loop.makePromise(of: HTTPConnection.self).assumeIsolated()
        let connecting = ClientBootstrap(group: loop).connectTimeout(target.timeout)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try addHandlers(to: channel, for: target) }
            }
            .connect(host: target.host, port: target.port)
        connecting.assumeIsolated().whenComplete { result in
            do {
                // A name with several addresses gives several channels; this is the one that has connected first.
                let connection = try result.get().pipeline.syncOperations.handler(type: HTTPConnection.self)
                guard target.tls != nil else { return opened.succeed(connection) }
                connection.awaitHandshake(until: deadline).assumeIsolated().whenComplete {
                    opened.completeWith($0.map { connection })
                }
            } catch {
                opened.completeWith(.failure(error))
            }
        }
        return opened.futureResult
    }

    private static func addHandlers(to channel: any Channel, for target: Target) throws {
        let pipeline = channel.pipeline.syncOperations
        if let context = try target.tls?.get() {
            // The server name indication must not be an address (RFC 6066 §3); the certificate must still contain it.
            let isAddress = (try? SocketAddress(ipAddress: target.host, port: target.port)) != nil
            try pipeline.addHandler(
                NIOSSLClientHandler(context: context, serverHostname: isAddress ? nil : target.host))
        }
        try pipeline.addHTTPClientHandlers()
        try pipeline.addHandler(HTTPConnection(channel))
    }

    private func awaitHandshake(until deadline: NIODeadline) -> EventLoopFuture<Void> {
        let done = channel.eventLoop.makePromise(of: Void.self)
        handshake = done
        let timer = channel.eventLoop.assumeIsolated().scheduleTask(deadline: deadline) {
            self.fail(ExchangeError.handshakeTimedOut)
        }
        return done.futureResult.always { _ in timer.cancel() }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted? = event as? TLSUserEvent { handshake.take()?.succeed() }
    }

    // MARK: Request and reply

    func send(_ exchange: HTTPExchange, ifUnanswered: (() -> Void)? = nil) {
        self.exchange = exchange
        self.ifUnanswered = ifUnanswered
        reply = nil
        bodyBytes = 0
        isSent = false
        channel.write(HTTPClientRequestPart.head(exchange.head), promise: nil)
        if let body = exchange.body { channel.write(HTTPClientRequestPart.body(.byteBuffer(body)), promise: nil) }
        channel.writeAndFlush(HTTPClientRequestPart.end(nil)).assumeIsolated().whenComplete { result in
            switch result {
            case .success: self.isSent = true
            case .failure(let error): self.fail(error)
            }
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // No request waits, so the server is out of step.
        guard let exchange else { return close() }
        switch Self.unwrapInboundIn(data) {
        case .head(let head):
            ifUnanswered = nil
            reply = Transport.Reply(
                status: Int(head.status.code), body: ByteBuffer(), retryAfter: head.headers.first(name: "Retry-After"),
                location: head.headers.first(name: "Location"))
            isKeptAlive = head.isKeepAlive && head.status != .switchingProtocols
            limitBody(to: head.headers.first(name: "Content-Length").flatMap { Int($0) } ?? 0, of: exchange)
        case .body(let piece):
            if let sink = exchange.sink, let status = reply?.status, status < 300 {
                sink(piece)
            } else {
                reply?.body.writeImmutableBuffer(piece)
            }
            bodyBytes += piece.readableBytes
            limitBody(to: bodyBytes, of: exchange)
        case .end:
            succeed()
        }
    }

    /// Ends the exchange if a body of this size is too large.
    private func limitBody(to bytes: Int, of exchange: HTTPExchange) {
        guard let status = reply?.status else { return }
        if status < 300 {
            if bytes > exchange.largestReply { fail(ExchangeError.replyTooLarge) }
        } else if bytes > RemoteLimits.largestErrorBody {
            // The status tells enough; the rest of an endless error page does not matter.
            reply?.body = ByteBuffer()
            isKeptAlive = false
            succeed()
        }
    }

    private func succeed() {
        guard let reply = reply.take() else { return fail(ExchangeError.connectionClosed) }
        exchange.take()?.reply.succeed(reply)
    }

    // MARK: The end

    func errorCaught(context: ChannelHandlerContext, error: any Error) { fail(error) }

    func channelInactive(context: ChannelHandlerContext) { fail(ExchangeError.connectionClosed) }

    func close() {
        // With TLS the channel stays active until the server has answered the close.
        isKeptAlive = false
        channel.close(promise: nil)
    }

    private func fail(_ error: any Error) {
        handshake.take()?.fail(error)
        let (exchange, ifUnanswered) = (exchange.take(), ifUnanswered.take())
        if let ifUnanswered { ifUnanswered() } else { exchange?.reply.fail(error) }
        close()
    }
}
