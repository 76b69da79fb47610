internal import NIOCore
internal import NIOHTTP1

/// Closes a connection that has been without traffic for too long, and one whose listener stops.
///
/// An `IdleStateHandler` behind the decoder reports each period of silence. So headers count as traffic only when they
/// are complete, and a client cannot hold a connection by sending them slowly. A client that waits for an answer gets
/// two periods. No answer takes as long: that client does not read.
final class ConnectionGuard: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart

    /// Requests whose headers have arrived and whose answer is not written yet.
    private var unanswered = 0
    private var isReadingBody = false
    /// Whether one period of silence has passed since the last traffic.
    private var wasSilent = false
    private var isStopping = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        wasSilent = false
        switch Self.unwrapInboundIn(data) {
        case .head:
            unanswered += 1
            isReadingBody = true
        case .body: break
        case .end: isReadingBody = false
        }
        context.fireChannelRead(data)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        wasSilent = false
        context.write(data, promise: promise)
        guard case .end = Self.unwrapOutboundIn(data) else { return }
        unanswered -= 1
        guard isStopping, unanswered <= 0 else { return }
        context.flush()
        context.close(promise: nil)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        switch event {
        case is IdleStateHandler.IdleStateEvent:
            if unanswered <= 0 || isReadingBody || wasSilent { context.close(promise: nil) }
            wasSilent = true
        case is ChannelShouldQuiesceEvent:
            isStopping = true
            if unanswered <= 0 { context.close(promise: nil) }
        default: context.fireUserInboundEventTriggered(event)
        }
    }
}
