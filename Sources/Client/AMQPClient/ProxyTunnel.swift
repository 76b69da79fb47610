internal import NIOCore
internal import NIOHTTP1
internal import NIOSOCKS
internal import WarrenProxy

/// Asks a proxy for a tunnel to a broker. The handlers behind this one become active only when the tunnel is open.
final class ProxyTunnel: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundOut = HTTPClientRequestPart

    /// Twice the usual connect timeout, because the proxy must first resolve the broker's name and then connect.
    private static let timeout = ClientConnection.connectTimeout * 2

    private let proxy: ProxyServer
    private let host: HostName
    private let port: Int
    /// Reports why the tunnel could not be opened. It is set to nil when called, so only the first failure is reported.
    private var onFailure: ((ProxyServer.Failure) -> Void)?
    private var timer: Scheduled<Void>?
    /// The handlers that speak the proxy's protocol.
    private var protocolHandlers: [any RemovableChannelHandler] = []

    init(through proxy: ProxyServer, to uri: AMQPURI, onFailure: @escaping (ProxyServer.Failure) -> Void) {
        self.proxy = proxy
        self.onFailure = onFailure
        host = HostName(uri.host)
        port = uri.port
    }

    /// Adds the handlers for the proxy's protocol, and then this one. Call it before any other handler is added, and
    /// before the channel connects.
    func install(in pipeline: ChannelPipeline.SynchronousOperations) throws {
        switch proxy.kind {
        case .http: protocolHandlers = [HTTPRequestEncoder(), ByteToMessageHandler(HTTPResponseDecoder())]
        case .socks5:
            // A host that is not an IP address is sent by name, for the proxy to resolve.
            if let ipAddress = try? SocketAddress(ipAddress: host.text, port: port) {
                protocolHandlers = [SOCKSClientHandler(targetAddress: .address(ipAddress))]
            } else {
                protocolHandlers = [SOCKSClientHandler(targetAddress: .domain(host.text, port: port))]
            }
        }
        for handler in protocolHandlers { try pipeline.addHandler(handler) }
        try pipeline.addHandler(self)
    }

    /// Starts the timeout, and sends `CONNECT` to an HTTP proxy. For SOCKS, `SOCKSClientHandler` sends the request.
    func channelActive(context: ChannelHandlerContext) {
        timer = context.eventLoop.assumeIsolated().scheduleTask(in: Self.timeout) { self.fail(.silent, context) }
        guard proxy.kind == .http else { return }
        let target = host.authority(port: port)
        var head = HTTPRequestHead(version: .http1_1, method: .CONNECT, uri: target, headers: ["Host": target])
        if let login = proxy.login { head.headers.add(name: "Proxy-Authorization", value: "Basic " + login) }
        context.write(Self.wrapOutboundOut(.head(head)), promise: nil)
        context.writeAndFlush(Self.wrapOutboundOut(.end(nil)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // With SOCKS, only bytes that follow the proxy's reply get here. There must be none, because in AMQP and in TLS
        // the client speaks first.
        guard proxy.kind == .http else { return fail(.notUnderstood, context) }
        switch Self.unwrapInboundIn(data) {
        case .head(let head) where !(200..<300).contains(head.status.code):
            fail(.status(Int(head.status.code)), context)
        case .head, .body: break
        case .end: finishOpening(context)
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is SOCKSProxyEstablishedEvent { finishOpening(context) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        switch error {
        case let error as SOCKSError.ConnectionFailed: fail(.socksReply(error.reply.value), context)
        case is SOCKSError.InvalidAuthenticationSelection: fail(.socksLogin, context)
        case is IOError: fail(.closed, context)
        default: fail(.notUnderstood, context)
        }
    }

    func channelInactive(context: ChannelHandlerContext) { fail(.closed, context) }

    /// Called when the proxy has opened the tunnel. Removes the proxy's handlers and this one from the pipeline, and
    /// activates the later handlers.
    private func finishOpening(_ context: ChannelHandlerContext) {
        let pipeline = context.pipeline.syncOperations
        let removals = protocolHandlers.map { pipeline.removeHandler($0) }
        EventLoopFuture.andAllComplete(removals, on: context.eventLoop).assumeIsolated().whenComplete { _ in
            let hasFailed = self.onFailure == nil
            guard !hasFailed, context.channel.isActive else { return }
            self.timer?.cancel()
            context.fireChannelActive()
            pipeline.removeHandler(context: context, promise: nil)
        }
    }

    private func fail(_ failure: ProxyServer.Failure, _ context: ChannelHandlerContext) {
        timer?.cancel()
        if let reportFailure = onFailure.take() { reportFailure(failure) }
        context.close(promise: nil)
    }
}
