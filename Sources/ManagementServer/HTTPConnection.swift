internal import Access
internal import NIOCore
internal import NIOHTTP1
internal import ServerTLS

/// One connection to the management port. Reads its requests and answers them, one after the other.
///
/// The socket is read only as fast as requests are answered, and the next request waits until the client has read the
/// last answer. So neither requests nor answers pile up in memory.
struct HTTPConnection: Sendable {
    private typealias Parts = NIOAsyncChannelInboundStream<HTTPServerRequestPart>.AsyncIterator
    private typealias Writer = NIOAsyncChannelOutboundWriter<HTTPServerResponsePart>

    /// Most bytes of a refused body that are read before the answer, on a connection that ends with the answer.
    private static let longestPassedOver = 2 * RequestBodies.largest
    /// Most bytes of a request's headers.
    private static let headerBytes = 16_384
    /// Most headers of a request.
    private static let headerCount = 1_000

    private let stream: NIOAsyncChannel<HTTPServerRequestPart, HTTPServerResponsePart>
    private let api: ManagementAPI
    private let bodies: RequestBodies
    private let closed: @Sendable (_ address: String, _ reason: String) -> Void
    private let servesOnlyMetrics: Bool
    /// How long a body may take: it holds memory that other requests need.
    private let bodyTime: Duration

    var channel: any Channel { stream.channel }

    /// Prepares a new connection, on its event loop. Throws if the process is short of file descriptors. The caller
    /// must call `serve`: SwiftNIO traps if the stream is dropped unused.
    init(_ channel: any Channel, api: ManagementAPI, settings: ManagementSettings, tls: ServerTLS?) throws {
        let pipeline = channel.pipeline.syncOperations
        let isRoomy = try pipeline.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self, OpenFiles.hasRoom)
        guard isRoomy ?? true else { throw ChannelError.ioOnClosedChannel }
        try tls?.encrypt(channel)
        var limits = NIOHTTPDecoderLimitConfiguration()
        limits.maxHeaderFieldSize = Self.headerBytes
        limits.maxHeaderListSize = Self.headerBytes
        limits.maxHeaderFieldCount = Self.headerCount
        // Limits the bytes that wait to be parsed.
        let decoder = ByteToMessageHandler(
            HTTPRequestDecoder(limitConfiguration: limits), maximumBufferSize: 4 * Self.headerBytes)
        try pipeline.addHandlers(
            HTTPResponseEncoder(), decoder, NIOHTTPResponseHeadersValidator(),
            IdleStateHandler(allTimeout: TimeAmount(settings.silence)), ConnectionGuard())
        stream = try NIOAsyncChannel(
            wrappingChannelSynchronously: channel, configuration: .init(isOutboundHalfClosureEnabled: true))
        self.api = api
        bodies = settings.bodies
        closed = settings.connectionClosed
        servesOnlyMetrics = settings.servesOnlyMetrics
        bodyTime = settings.silence * 5
    }

    /// Returns when the connection is closed.
    func serve() async {
        do {
            try await stream.executeThenClose { inbound, writer in
                var parts = inbound.makeAsyncIterator()
                do {
                    try await answerRequests(&parts, to: writer)
                } catch let error as HTTPParserError {
                    if error == .invalidMethod {
                        closed(
                            Client(channel).address, "it does not speak HTTP. A client with TLS needs the HTTPS port")
                    }
                    let reply = APIReply(status: 400, headers: [("connection", "close")])
                    try await writer.write(contentsOf: reply.parts(withBody: false))
                }
                // Closes the sending half only: a full close would drop the part of the answer that is not sent yet.
                writer.finish()
                try await channel.closeFuture.get()
            }
        } catch {
            // The client has gone, or `ConnectionGuard` has closed the connection: no client is left to tell.
        }
    }

    private func answerRequests(_ parts: inout Parts, to writer: Writer) async throws {
        while let part = try await parts.next() {
            // Skips the rest of a refused request.
            guard case .head(let head) = part else { continue }
            var isAwaited = head.awaitsContinue
            var reply = await reply(to: head, &parts, writer, isAwaited: &isAwaited)
            // A client that got no "100 Continue" may send the body or not: its next request could not be found.
            let isLast = head.endsConnection || isAwaited
            if isLast { reply.headers.append(("connection", "close")) }
            try await writer.write(contentsOf: reply.parts(withBody: head.method != .HEAD))
            if isLast { return }
        }
    }

    /// `isAwaited` is whether the client still waits for "100 Continue".
    private func reply(
        to head: HTTPRequestHead, _ parts: inout Parts, _ writer: Writer, isAwaited: inout Bool
    ) async -> APIReply {
        var taken = 0
        do throws(APIFailure) {
            defer { bodies.give(taken) }
            var request = try APIRequest(head, from: Client(channel))
            if servesOnlyMetrics { return try await api.scrape(request) }
            // The password is checked first: the body of a stranger is never kept in memory.
            var user = try await api.admit(request)
            if isAwaited {
                isAwaited = false
                // If the client has gone, reading the body fails too.
                try? await writer.write(.head(HTTPResponseHead(version: .http1_1, status: .continue)))
            }
            guard let body = try await readBody(&parts, taken: &taken) else {
                return APIFailure.bad("the body ended before its end").reply
            }
            request.body = body
            // The user may have been changed or deleted while the body came.
            if !body.isEmpty || head.headers.contains(name: "transfer-encoding") { user = try await api.admit(request) }
            return await api.reply(to: request, from: user)
        } catch {
            // A client that is still sending would never see the answer on a connection that closes.
            if head.endsConnection, !isAwaited { await passOver(&parts) }
            return error.reply
        }
    }

    /// Reads a body; nil if it is cut off or badly framed. Throws if it is too slow or too large, or if all bodies in memory are
    /// too large together. `taken` is the memory that the caller must give back.
    private func readBody(_ parts: inout Parts, taken: inout Int) async throws(APIFailure) -> [UInt8]? {
        var bytes: [UInt8] = []
        let deadline = ContinuousClock.now + bodyTime
        while let part = try? await parts.next() {
            guard case .body(let piece) = part else { return bytes }
            guard ContinuousClock.now < deadline else {
                throw APIFailure(status: 408, error: "request_timeout", reason: "the body comes too slowly")
            }
            guard bytes.count + piece.readableBytes <= RequestBodies.largest else {
                throw APIFailure(
                    status: 413, error: "payload_too_large", reason: "a body has up to \(RequestBodies.largest) bytes")
            }
            guard bodies.take(piece.readableBytes) else {
                throw APIFailure(
                    status: 503, error: "service_unavailable",
                    reason: "the bodies of other requests take all the room there is: try again")
            }
            taken += piece.readableBytes
            bytes += piece.readableBytesView
        }
        return nil
    }

    /// Reads the rest of a body without keeping it. An error ends the reading: the refusal is the answer in any case.
    private func passOver(_ parts: inout Parts) async {
        var left = Self.longestPassedOver
        while left >= 0, case .body(let piece)? = try? await parts.next() { left -= piece.readableBytes }
    }
}
