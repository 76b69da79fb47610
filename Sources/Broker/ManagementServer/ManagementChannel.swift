internal import Foundation
internal import HTTPTypes
internal import HummingbirdCore
internal import Logging
internal import NIOCore
internal import NIOHTTP1
internal import NIOHTTPTypes
internal import NIOHTTPTypesHTTP1
internal import Synchronization
internal import WarrenAuth
internal import WarrenServerTLS

/// Prepares the connections of a management port for Hummingbird's request loop.
///
/// This replaces Hummingbird's `HTTP1Channel` for two reasons. That type does not limit the bytes that wait to be
/// parsed, and it does not let ``ConnectionGuard`` see a request's HTTP version.
struct ManagementChannel: HTTPChannelHandler {
    typealias Value = NIOAsyncChannel<HTTPRequestPart, HTTPResponsePart>
    /// Answers a request. It calls its last argument before it reads the body.
    typealias Respond = @Sendable (Request, APIClient, _ inviteBody: @escaping @Sendable () -> Void) async -> Response

    private static let maxHeaderBytes = 16_384
    /// How many received bytes may wait to be parsed. This leaves ample room for the largest headers.
    private static let maxUnparsedBytes = 4 * maxHeaderBytes
    private static let maxHeaderCount = 1_000
    /// The size of a connection's read buffer. Fixed and small, because unauthenticated clients can open many
    /// connections.
    private static let readBytes = 16_384

    let respond: Respond
    let settings: ManagementSettings
    let tls: ServerTLS?

    /// Creates one decoder before any connection needs one. Without this, the Swift 6.3 runtime has crashed while it
    /// set up the decoder's generic class.
    private static let warmUpDecoder: Void = { _ = makeDecoder() }()

    init(settings: ManagementSettings, tls: ServerTLS?, respond: @escaping Respond) {
        Self.warmUpDecoder
        self.respond = respond
        self.settings = settings
        self.tls = tls
    }

    /// Sets up the pipeline of a new connection. Fails and closes the connection if the process is short of file
    /// descriptors.
    func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<Value> {
        let preparation = channel.eventLoop.makeCompletedFuture { try prepare(channel) }
        preparation.whenFailure { _ in channel.close(promise: nil) }
        return preparation
    }

    /// Adds TLS, if any, and the HTTP handlers to a connection's pipeline. Throws if the process is short of file
    /// descriptors.
    private func prepare(_ channel: any Channel) throws -> Value {
        let pipeline = channel.pipeline.syncOperations
        let hasSpareDescriptors = try pipeline.withUnsafeTransportIfAvailable(
            of: NIOBSDSocket.Handle.self, OpenFiles.hasRoom)
        // The result is nil for a channel that has no socket to check. Any error makes `setup` close the connection.
        guard hasSpareDescriptors ?? true else { throw ChannelError.ioOnClosedChannel }
        try channel.syncOptions?.setOption(
            .recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: Self.readBytes))
        try tls?.encrypt(channel)
        let decoder = Self.makeDecoder()
        try pipeline.addHandlers(
            HTTPResponseEncoder(), decoder, IdleStateHandler(allTimeout: TimeAmount(settings.idleTimeout)),
            ConnectionGuard(closed: settings.connectionClosed), HTTP1ToHTTPServerCodec(secure: tls != nil))
        return try Value(
            wrappingChannelSynchronously: channel, configuration: .init(isOutboundHalfClosureEnabled: true))
    }

    /// An HTTP decoder that limits the size of headers and the bytes that wait to be parsed.
    private static func makeDecoder() -> ByteToMessageHandler<HTTPRequestDecoder> {
        var limits = NIOHTTPDecoderLimitConfiguration()
        limits.maxHeaderFieldSize = Self.maxHeaderBytes
        limits.maxHeaderListSize = Self.maxHeaderBytes
        limits.maxHeaderFieldCount = Self.maxHeaderCount
        return ByteToMessageHandler(
            HTTPRequestDecoder(limitConfiguration: limits), maximumBufferSize: Self.maxUnparsedBytes)
    }

    func handle(value: Value, logger: Logger) async { await handleHTTP(asyncChannel: value, logger: logger) }

    var responder: Responder {
        { (request, writer: consuming ResponseWriter, channel) in try await answer(request, writer, on: channel) }
    }

    /// Gets the response to one request from the API, adds the standard headers, and writes it. Closes the connection
    /// afterwards if the client is still waiting for "100 Continue".
    private func answer(_ request: Request, _ writer: consuming ResponseWriter, on channel: any Channel) async throws {
        // A client may wait for "100 Continue" before it sends the body (RFC 9110 §10.1.1). curl does so for large
        // bodies.
        let awaitsContinue = Atomic(request.headers[values: .expect].contains { $0.lowercased() == "100-continue" })
        var response = await respond(request, APIClient(channel)) {
            // The API is about to read the body, so invite the client to send it.
            guard awaitsContinue.exchange(false, ordering: .relaxed) else { return }
            channel.writeAndFlush(HTTPResponsePart.head(HTTPResponse(status: .continue)), promise: nil)
        }
        // A client that got no "100 Continue" may or may not send the body. The connection must then be closed, because
        // it is unknown where the next request starts.
        let stillAwaitsContinue = awaitsContinue.load(ordering: .relaxed)
        if stillAwaitsContinue || request.headers[.connection] == "close" { response.headers[.connection] = "close" }
        response.headers[.date] = Self.date(time(nil))
        response.headers[.server] = "Warren"
        let body = request.method == .head ? ResponseBody() : response.body
        try await writer.write(response: response.head, body: body)
        guard stillAwaitsContinue else { return }
        channel.close(mode: .output, promise: nil)
        try await channel.closeFuture.get()
        // Throwing stops Hummingbird from waiting for another request on this connection.
        throw ChannelError.outputClosed
    }

    /// The C locale, so that dates do not depend on the user's locale. It is never changed, so all threads may read it.
    private nonisolated(unsafe) static let cLocale = newlocale(0, "C", nil)

    /// Formats a time for an HTTP header, like "Sun, 06 Nov 1994 08:49:37 GMT" (RFC 9110 §5.6.7).
    static func date(_ seconds: time_t) -> String {
        var seconds = seconds
        var utc = tm()
        gmtime_r(&seconds, &utc)
        var text = [UInt8](repeating: 0, count: 32)
        let count = strftime_l(&text, text.count, "%a, %d %b %Y %T GMT", &utc, cLocale)
        return String(decoding: text[..<count], as: UTF8.self)
    }
}
