internal import NIOCore
internal import NIOHTTP1

/// Closes an HTTP connection that has been idle for too long, or whose listener is stopping.
///
/// An `IdleStateHandler` reports each period of silence. It sits after the HTTP decoder, so incomplete headers do not
/// count as traffic, and a client cannot hold a connection by sending them slowly. A connection whose answer is still
/// pending gets a second period before it is closed.
final class ConnectionGuard: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias InboundOut = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart

    /// How long a request may go on after the listener has stopped.
    static let stopDelay = TimeAmount.seconds(5)

    /// Called with the address of a client that does not speak HTTP, and with the reason for closing.
    private let reportClosed: (_ address: String, _ reason: String) -> Void
    /// Requests whose headers have arrived and whose answer is not written yet.
    private var unansweredRequests = 0
    private var isReadingBody = false
    /// Whether one period of silence has passed since the last traffic.
    private var wasSilent = false
    private var isStopping = false
    /// Whether the connection's final answer has been written. Incoming bytes are then read and dropped, because a
    /// client that is still sending would otherwise never see the answer.
    private var isDraining = false
    /// Completes when the most recent answer has been written to the socket.
    private var lastAnswer: EventLoopFuture<Void>?

    init(closed: @escaping (_ address: String, _ reason: String) -> Void = { _, _ in }) { reportClosed = closed }

    /// Tracks which requests have begun and whether a body is still arriving. Drops all input while draining.
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        wasSilent = false
        if isDraining { return }
        switch Self.unwrapInboundIn(data) {
        case .head(var head):
            unansweredRequests += 1
            isReadingBody = true
            // Hummingbird closes a connection only if the request says exactly "Connection: close". So add that header
            // if the connection must end for another reason, such as HTTP/1.0 or an upgrade.
            if !head.isKeepAlive || head.headers.contains(name: "upgrade") {
                head.headers.replaceOrAdd(name: "connection", value: "close")
            }
            // An HTTP/1.0 client must not be sent "100 Continue" (RFC 9110 §10.1.1).
            if head.version != .http1_1 { head.headers.remove(name: "expect") }
            return context.fireChannelRead(Self.wrapInboundOut(.head(head)))
        case .body: break
        case .end: isReadingBody = false
        }
        context.fireChannelRead(data)
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        // While draining, the later handlers get no input and so never ask for more. Ask on their behalf.
        if isDraining { context.read() }
        context.fireChannelReadComplete()
    }

    /// Reports a client whose first bytes are not an HTTP method, as happens when it speaks TLS to a plain port.
    /// Input that arrives while draining is dropped, so its errors are not reported.
    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if error as? HTTPParserError == .invalidMethod, !isDraining {
            reportClosed(
                APIClient(context.channel).address, "it does not speak HTTP. A client with TLS needs the HTTPS port")
        }
        context.fireErrorCaught(error)
    }

    /// Tracks the end of each answer. If the listener is stopping, closes the connection after the last answer.
    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        wasSilent = false
        guard case .end = Self.unwrapOutboundIn(data) else { return context.write(data, promise: promise) }
        let writePromise = promise ?? context.eventLoop.makePromise()
        lastAnswer = writePromise.futureResult
        context.write(data, promise: writePromise)
        unansweredRequests -= 1
        if isStopping, unansweredRequests <= 0 { closeWhenSent(context, mode: .all, promise: nil) }
    }

    /// A full close happens at once. A close of only the output waits until the last answer has been sent, and from now
    /// on all input is read and dropped.
    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        guard mode == .output else { return context.close(mode: mode, promise: promise) }
        isDraining = true
        context.read()
        // This must wait too, because SwiftNIO makes it a full close if the client has already closed its own output.
        closeWhenSent(context, mode: mode, promise: promise)
    }

    /// Closes the connection once the last answer has been sent, because a full close discards unsent bytes.
    private func closeWhenSent(_ context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        guard let lastAnswer else { return context.close(mode: mode, promise: promise) }
        context.flush()
        lastAnswer.assumeIsolated().whenComplete { _ in context.close(mode: mode, promise: promise) }
    }

    /// Acts on a period of silence, and on the listener's request to stop.
    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        switch event {
        case is IdleStateHandler.IdleStateEvent:
            // If it is the client's turn to send, one period of silence closes the connection. Otherwise it takes two.
            let awaitsClient = unansweredRequests <= 0 || isReadingBody
            if awaitsClient || wasSilent { context.close(promise: nil) }
            wasSilent = true
        case is ChannelShouldQuiesceEvent:
            beginStopping(context)
        default: context.fireUserInboundEventTriggered(event)
        }
    }

    /// Closes the connection once its requests are answered, or after `stopDelay` at the latest.
    private func beginStopping(_ context: ChannelHandlerContext) {
        isStopping = true
        // A client that sends or reads slowly must not hold up the stop.
        let timer = context.eventLoop.assumeIsolated().scheduleTask(in: Self.stopDelay) {
            context.close(promise: nil)
        }
        context.channel.closeFuture.whenComplete { _ in timer.cancel() }
        if unansweredRequests <= 0 { closeWhenSent(context, mode: .all, promise: nil) }
    }
}
