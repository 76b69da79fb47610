import AsyncHTTPClient
import Logging
import NIOCore
import NIOHTTP1
import NIOHTTPCompression
import NIOPosix
import NIOSSL
import WarrenManagementModel
import WarrenProxy

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Sends the requests of ``RemoteEndpoint`` and receives their replies, within the timeouts and size limits of
/// ``RemoteLimits``.
final class HTTPTransport: Sendable {
    struct Request: Sendable {
        var method: HTTPMethod
        var path: String
        /// The requested object as errors name it, such as "the overview".
        var resource: String
        /// The action in words, such as "deleting"; nil for reading.
        var doing: String?
        /// The user tag that the request requires, for error messages; nil if no single tag applies.
        var tagNeeded: String?
        var body: ByteBuffer?
        /// A status outside 2xx that counts as a valid answer instead of an error, such as 503 from a health check.
        var answeringStatus: Int?
        /// Additional headers. Control and non-ASCII characters in a value are replaced by spaces.
        var headers: [(String, String)] = []
        /// Takes the body of a successful reply piece by piece, on the event loop. The reply's body is then empty.
        var sink: (@Sendable (ByteBuffer) -> Void)?
    }

    struct Reply: Sendable {
        var status: Int
        var body: ByteBuffer
        var retryAfter: String?
        var location: String?
        /// The interval of its statistics that LavinMQ names in every reply since 2.11.
        var statisticsInterval: Duration?
        /// From sending the request to the end of the reply.
        var time = Duration.zero
        /// The bytes of the body after decompression, including those that went to a sink.
        var size = 0
    }

    /// A connection for GET requests is closed after it has been idle for this time.
    private static let idleTimeout = TimeAmount.seconds(30)
    /// The idle timeout of connections for requests other than GET. RabbitMQ closes an idle connection after 5 s, and
    /// if such a request raced with that close, its result would be unknown.
    private static let idleTimeoutForChanges = TimeAmount.seconds(1)

    /// Creates an HTTP decoder before any connection needs one. Without this, the Swift 6.3 runtime has crashed as it
    /// set up the decoder's generic class.
    private static let warmUpDecoderOnce: Void = { _ = ByteToMessageHandler(HTTPResponseDecoder()) }()

    let limits: RemoteLimits
    let url: EndpointURL
    let proxy: ProxyServer?
    let tls: TLSConfiguration
    let obstacle: RemoteEndpoint.Obstacle
    /// The login to send; nil if the server needs none, such as a Prometheus endpoint.
    private let credentials: Credentials?
    /// The client for GET requests. All others use `changeClient`, which has its own connections and limits.
    private let readClient: HTTPClient
    private let changeClient: HTTPClient

    var address: String { url.address }

    /// `tls` has the CAs to trust (by default those of the system), and the client's certificate if there is one.
    init(
        _ url: EndpointURL, credentials: Credentials?, limits: RemoteLimits,
        tls: TLSConfiguration = .makeClientConfiguration(), proxy: ProxyServer?,
        obstacle: @escaping RemoteEndpoint.Obstacle = { nil }
    ) {
        Self.warmUpDecoderOnce
        self.obstacle = obstacle
        self.proxy = proxy
        self.tls = tls
        self.url = url
        self.limits = limits
        self.credentials = credentials
        var configuration = Self.clientConfiguration(for: url, limits: limits, tls: tls, proxy: proxy)
        // Both clients use a single event loop, so that an `HTTPExchange` needs no lock for its state.
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        configuration.connectionPool.idleTimeout = Self.idleTimeout
        readClient = HTTPClient(eventLoopGroup: loop, configuration: configuration)
        configuration.connectionPool.idleTimeout = Self.idleTimeoutForChanges
        configuration.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = RemoteLimits.changesInFlight
        changeClient = HTTPClient(eventLoopGroup: loop, configuration: configuration)
    }

    /// The settings that the client for reading and the client for changes share.
    static func clientConfiguration(
        for url: EndpointURL, limits: RemoteLimits, tls: TLSConfiguration, proxy: ProxyServer?
    ) -> HTTPClient.Configuration {
        var configuration = HTTPClient.Configuration()
        configuration.tlsConfiguration = tls
        configuration.httpVersion = .http1Only
        configuration.redirectConfiguration = .disallow
        configuration.decompression = .enabled(limit: .size(limits.maxReplySize))
        configuration.timeout.connect = TimeAmount(limits.connectTimeout)
        configuration.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = limits.connections
        // A broker that is down must be reported at once: the caller has other nodes to ask.
        configuration.connectionPool.retryConnectionEstablishment = false
        configuration.proxy = proxy.map { proxy in
            guard proxy.kind == .http else { return .socksServer(host: proxy.host.text, port: proxy.port) }
            return .server(
                host: proxy.host.text, port: proxy.port, authorization: proxy.login.map { .basic(credentials: $0) })
        }
        if proxy != nil, url.isEncrypted {
            // The socket's peer is the proxy, so the broker's host name is verified by the hook below instead.
            configuration.tlsConfiguration?.certificateVerification = .noHostnameVerification
            // Despite its name, this hook runs for every connection, after the handshake and before the first request.
            configuration.http1_1ConnectionDebugInitializer = { channel in
                channel.eventLoop.makeCompletedFuture {
                    try HTTPTransport.checkCertificate(of: channel, for: url.hostName)
                }
            }
        }
        return configuration
    }

    /// Checks that the subject alternative names of the peer's certificate match `host`. If they do not, this closes
    /// the channel and throws.
    private static func checkCertificate(of channel: any Channel, for host: HostName) throws {
        if let entries = try channel.pipeline.syncOperations.nioSSL_peerCertificate()?._subjectAlternativeNames() {
            let names = entries.filter { $0.nameType == .dnsName }.map { Array($0.contents) }
            let addresses = entries.filter { $0.nameType == .ipAddress }.map { Array($0.contents) }
            if host.isCertified(byNames: names, addresses: addresses) { return }
        }
        // Close later, so that the connection pool sees the error thrown here before it sees the close.
        channel.eventLoop.execute { channel.close(promise: nil) }
        throw NIOSSLExtraError.failedToValidateHostname
    }

    deinit { shutdown() }

    /// Cancels all requests and begins to close the connections. It does not wait until they are closed, because that
    /// could take the whole connect timeout.
    func shutdown() {
        // The only error is that the client was shut down before.
        for client in [readClient, changeClient] { client.shutdown { _ in } }
    }

    /// Sends a request and returns its reply.
    ///
    /// - Throws: If no complete reply arrives, or if its status is neither 2xx nor the request's `answeringStatus`.
    func perform(_ request: Request) async throws(EndpointError) -> Reply {
        let reply = try await sharedExchange(request)
        guard (200..<300).contains(reply.status) || reply.status == request.answeringStatus else {
            throw failure(of: request, reply)
        }
        return reply
    }

    // MARK: Exchange

    /// Sends a request, unless the current work has read the same already (`SharedReads`).
    private func sharedExchange(_ request: Request) async throws(EndpointError) -> Reply {
        guard request.method == .GET else {
            defer { SharedReads.forget() }
            return try await authorizedExchange(request)
        }
        // A reply that goes to a sink is not kept.
        guard request.sink == nil else { return try await authorizedExchange(request) }
        return try await SharedReads.reply(to: address + request.path) { [self] () throws(EndpointError) in
            try await authorizedExchange(request)
        }
    }

    /// Sends a request with the login. If the broker refuses a token, the request is sent once more with a new one.
    /// That is safe, because the broker has not carried it out.
    private func authorizedExchange(_ request: Request) async throws(EndpointError) -> Reply {
        guard let token = credentials?.token ?? credentials?.renewableLogin else {
            return try await exchange(request, credentials?.authorization)
        }
        let sentToken = try await token.value()
        // RFC 6750 §2.1 and RFC 7617.
        let scheme = credentials?.token == nil ? "Basic " : "Bearer "
        let reply = try await exchange(request, scheme + sentToken)
        // RabbitMQ also answers 401 if the user lacks a tag or a permission, so the status alone does not tell.
        let isTokenRefused = reply.status == 401 && failure(of: request, reply).isLoginRefused
        guard isTokenRefused, let newToken = try await token.replacing(sentToken) else { return reply }
        return try await exchange(request, scheme + newToken)
    }

    /// Sends a request with this `Authorization` header and returns the reply, whatever its status. Nothing is sent
    /// while `obstacle` reports a reason, such as a tunnel that is down.
    private func exchange(_ request: Request, _ authorization: String?) async throws(EndpointError) -> Reply {
        if let reason = obstacle() {
            // The reason may quote the output of the tunnel's command, so it stays out of the log.
            let unsent = EndpointError.tunnelFailed(reason: "the tunnel is down")
            Logger.client.request(request, to: address, .failure(unsent), after: .zero)
            throw .unreachable(address, reason: .other(reason), atProxy: true)
        }
        let start = ContinuousClock.now
        let outcome: Result<Reply, EndpointError>
        do {
            let message = try HTTPClient.Request(
                url: address + request.path, method: request.method, headers: headers(of: request, authorization),
                body: request.body.map { .byteBuffer($0) })
            let exchange = HTTPExchange(
                message, client: request.method == .GET ? readClient : changeClient, limits: limits, sink: request.sink)
            outcome = .success(try await run(exchange))
        } catch {
            var failure = endpointError(error, of: request)
            if case .unreachable(_, .certificate(.untrusted), _) = failure {
                failure = .unreachable(address, reason: .certificate(await reasonForDistrust()))
            }
            outcome = .failure(failure)
        }
        Logger.client.request(request, to: address, outcome, after: .now - start)
        return try outcome.get()
    }

    /// Starts an exchange and waits for its reply, until the request timeout or until the task is cancelled.
    private func run(_ exchange: HTTPExchange) async throws -> Reply {
        let loop = exchange.result.futureResult.eventLoop
        let timer = loop.scheduleTask(in: TimeAmount(limits.requestTimeout)) {
            exchange.result.fail(HTTPClientError.deadlineExceeded)
        }
        defer { timer.cancel() }
        return try await withTaskCancellationHandler {
            loop.execute { exchange.start() }
            return try await exchange.result.futureResult.get()
        } onCancel: {
            exchange.result.fail(HTTPClientError.cancelled)
        }
    }

    private func headers(of request: Request, _ authorization: String?) -> HTTPHeaders {
        // Send no `Accept` header, because RabbitMQ then answers 406 to requests whose reply has no body.
        var headers: HTTPHeaders = ["User-Agent": "warren", "Accept-Encoding": "gzip"]
        if let authorization { headers.add(name: "Authorization", value: authorization) }
        for (name, value) in request.headers {
            // Replace everything but printable ASCII with spaces, so that a value cannot break the header.
            let printableScalars = value.unicodeScalars.map { (32..<127).contains($0.value) ? $0 : " " }
            headers.add(name: name, value: String(String.UnicodeScalarView(printableScalars)))
        }
        if request.body != nil { headers.add(name: "Content-Type", value: "application/json") }
        return headers
    }

    // MARK: Bodies

    static func decode<Value: Decodable>(_ reply: Reply, what: String) throws(EndpointError) -> Value {
        try decode(reply.body, what: what)
    }

    /// Decodes a JSON body. `what` names the content in the error, such as "the overview".
    static func decode<Value: Decodable>(_ body: ByteBuffer, what: String) throws(EndpointError) -> Value {
        do {
            return try JSONDecoder().decode(Value.self, from: body.withUnsafeReadableBytes { Data($0) })
        } catch let error as DecodingError {
            throw .malformed("\(what): \(error.problemAndPath)")
        } catch {
            throw .malformed("\(what) is not JSON")
        }
    }

    /// Decodes an object that is only shown or judged. RabbitMQ accepts arguments that are nested deeper than the decoder
    /// allows, so their innermost part is replaced with a note.
    static func decodeObject<Value: Decodable>(_ body: ByteBuffer, what: String) throws(EndpointError) -> Value {
        if let value: Value = try? decode(body, what: what) { return value }
        let flattened = body.withUnsafeReadableBytes {
            JSONList.flattened($0, beyond: 32, placeholder: #""(nested too deeply to be read)""#)
        }
        return try decode(ByteBuffer(bytes: flattened), what: what)
    }

    static func encode(_ value: some Encodable) throws(EndpointError) -> ByteBuffer {
        do {
            return ByteBuffer(bytes: try JSONEncoder().encode(value))
        } catch {
            throw .malformed("the arguments cannot be written as JSON")
        }
    }
}

extension DecodingError {
    /// Describes what is wrong in the JSON and at which key path. The offending value is not quoted.
    fileprivate var problemAndPath: String {
        let (problem, context): (String, Context) =
            switch self {
            case .typeMismatch(_, let context): ("a value of the wrong type", context)
            case .valueNotFound(_, let context): ("no value", context)
            case .keyNotFound(let key, let context): ("no '\(key.stringValue)'", context)
            case .dataCorrupted(let context): ("not JSON, or cut off", context)
            @unknown default: ("unreadable", Context(codingPath: [], debugDescription: ""))
            }
        let path = context.codingPath.map { key in key.intValue.map(String.init) ?? key.stringValue }
        return path.isEmpty ? problem : "\(problem) at \(path.joined(separator: "."))"
    }
}
