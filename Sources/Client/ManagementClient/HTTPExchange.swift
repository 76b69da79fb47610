import AsyncHTTPClient
import NIOCore
import NIOHTTP1
import NIOSSL
import WarrenPOSIX

/// Sends one request and collects its reply. Used only on the client's event loop.
///
/// `result` is completed by whichever comes first: the reply, an error, the deadline or cancellation.
final class HTTPExchange: HTTPClientResponseDelegate, @unchecked Sendable {
    /// An error that came before the request was sent, while a connection was opened or awaited.
    struct NotSent: Error {
        let cause: any Error
    }

    /// The body of the reply exceeds its limit.
    struct TooLarge: Error {}

    let result: EventLoopPromise<HTTPTransport.Reply>
    private let request: HTTPClient.Request
    private let client: HTTPClient
    private let limits: RemoteLimits
    /// If set, this receives the body of a successful reply piece by piece, and `reply` keeps no body.
    private let sink: (@Sendable (ByteBuffer) -> Void)?
    private var task: HTTPClient.Task<Void>?
    /// The reply, as far as it has arrived.
    private var reply: HTTPTransport.Reply?
    private var bodyBytes = 0
    private var queuedAt = NIODeadline.now()
    private var sentAt: ContinuousClock.Instant?
    private var isOver = false
    private var wasRetried = false

    init(
        _ request: HTTPClient.Request, client: HTTPClient, limits: RemoteLimits, sink: (@Sendable (ByteBuffer) -> Void)?
    ) {
        self.request = request
        self.client = client
        self.limits = limits
        self.sink = sink
        result = client.eventLoopGroup.any().makePromise()
    }

    /// Sends the request. If `result` is completed early, by the deadline or by cancellation, the request is cancelled.
    func start() {
        result.futureResult.whenComplete { _ in
            self.isOver = true
            self.task.take()?.cancel()
        }
        send()
    }

    /// Makes one attempt at the request, unless `result` is already complete.
    private func send() {
        guard !isOver else { return }
        sentAt = nil
        queuedAt = .now()
        let task = client.execute(request: request, delegate: self)
        self.task = task
        task.futureResult.whenComplete { outcome in
            self.task = nil
            switch outcome {
            case .success: self.finish()
            case .failure(let error): self.retryOrFail(after: error)
            }
        }
    }

    /// Completes `result` with the reply and the time it took, or with `remoteConnectionClosed` if there is no reply.
    private func finish() {
        guard var reply else { return result.fail(HTTPClientError.remoteConnectionClosed) }
        reply.time = sentAt?.duration(to: .now) ?? .zero
        reply.size = bodyBytes
        result.succeed(reply)
    }

    /// Handles a failed attempt: sends the request again if that is safe, and otherwise completes `result`.
    private func retryOrFail(after error: any Error) {
        let clientError = error as? HTTPClientError
        // The pool gives up waiting for a free connection after the connect timeout. Queue the request again, because
        // its own timeout is longer.
        if clientError == .getConnectionFromPoolTimeout { return send() }
        // A `connectTimeout` after the full wait may only mean that the pool gave up while a connection attempt was
        // still running. One retry then reveals that attempt's real error. A `connectTimeout` that comes sooner is
        // already the real error, of another request's attempt.
        let mayHideRealError =
            clientError == .connectTimeout && NIODeadline.now() - queuedAt >= TimeAmount(limits.connectTimeout)
        // A server may close an idle connection just as a request is sent on it (RFC 9112 §9.3.1). Only a GET is
        // retried, because the broker may already have carried out any other request.
        let isUnanswered = request.method == .GET && reply == nil && Self.isClose(error)
        if !wasRetried, mayHideRealError || isUnanswered {
            wasRetried = true
            return send()
        }
        if error is TooLarge, !isSuccess {
            // The body of an error reply is too large. Drop it, because the status is enough to report the error.
            reply?.body = ByteBuffer()
            return finish()
        }
        let wasSent = sentAt != nil
        result.fail(wasSent ? error : NotSent(cause: error))
    }

    /// Whether an error means that the peer has closed the connection.
    static func isClose(_ error: any Error) -> Bool {
        switch error {
        case let error as HTTPClientError: error == .remoteConnectionClosed
        case let error as IOError: [ECONNRESET, EPIPE].contains(error.errnoCode)
        case HTTPParserError.invalidEOFState, NIOSSLError.uncleanShutdown, ChannelError.ioOnClosedChannel,
            ChannelError.eof:
            true
        default: false
        }
    }

    // MARK: The reply

    private var isSuccess: Bool { reply.map { $0.status < 300 } ?? false }

    func didSendRequestHead(task: HTTPClient.Task<Void>, _ head: HTTPRequestHead) { sentAt = .now }

    func didReceiveHead(task: HTTPClient.Task<Void>, _ head: HTTPResponseHead) -> EventLoopFuture<Void> {
        reply = HTTPTransport.Reply(
            status: Int(head.status.code), body: ByteBuffer(), retryAfter: head.headers.first(name: "Retry-After"),
            location: head.headers.first(name: "Location"))
        let milliseconds = head.headers.first(name: "LavinMQ-Stats-Interval").flatMap { UInt32($0) }
        reply?.statisticsInterval = milliseconds.map { .milliseconds($0) }
        let announcedSize = head.headers.first(name: "Content-Length").flatMap { Int($0) } ?? 0
        return checkSizeLimit(announcedSize, on: task.eventLoop)
    }

    func didReceiveBodyPart(task: HTTPClient.Task<Void>, _ piece: ByteBuffer) -> EventLoopFuture<Void> {
        if let sink, isSuccess { sink(piece) } else { reply?.body.writeImmutableBuffer(piece) }
        bodyBytes += piece.readableBytes
        return checkSizeLimit(bodyBytes, on: task.eventLoop)
    }

    func didFinishRequest(task: HTTPClient.Task<Void>) {}

    /// Returns a failed future, which aborts the request, if a body of `size` bytes is over the limit.
    private func checkSizeLimit(_ size: Int, on loop: any EventLoop) -> EventLoopFuture<Void> {
        let limit = isSuccess ? limits.maxReplySize : RemoteLimits.maxErrorBodySize
        return size > limit ? loop.makeFailedFuture(TooLarge()) : loop.makeSucceededVoidFuture()
    }
}
