import NIOCore
import NIOHTTP1

/// One request and the promise of its reply.
///
/// Everything that ends a request completes the promise: the reply, an error, the deadline, cancellation, shutdown.
/// The first of them counts, and ``ConnectionPool`` cleans up after it.
struct HTTPExchange: Sendable {
    let head: HTTPRequestHead
    let body: ByteBuffer?
    /// Most bytes of a successful reply's body.
    let largestReply: Int
    /// See ``Transport/Request/sink``.
    var sink: (@Sendable (ByteBuffer) -> Void)?
    let reply: EventLoopPromise<Transport.Reply>
}

/// Why a request got no reply, where SwiftNIO has no error for it.
enum ExchangeError: Error {
    case timedOut
    case handshakeTimedOut
    case connectionClosed
    case replyTooLarge
    case shutDown
}
