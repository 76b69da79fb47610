import Management
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Sends the requests of ``RemoteEndpoint`` and receives their replies, within the limits.
struct Transport: Sendable {
    struct Request: Sendable {
        var method: HTTPMethod
        var path: String
        /// The requested object in words: a noun.
        var resource: String
        /// The action in words, such as "deleting"; nil for reading.
        var doing: String?
        /// The user tag that allows it, where one tag does.
        var tagNeeded: String?
        var body: ByteBuffer?
        /// A status outside 2xx that is an answer too, such as 503 from a health check.
        var answeringStatus: Int?
        /// Fields beyond those of every request. Line ends in a value are written as spaces.
        var headers: [(String, String)] = []
        /// Takes the body of a successful reply piece by piece, on the event loop. The reply's body is then empty.
        var sink: (@Sendable (ByteBuffer) -> Void)?
    }

    struct Reply: Sendable {
        var status: Int
        var body: ByteBuffer
        var retryAfter: String?
        var location: String?
    }

    let limits: RemoteLimits
    private let url: EndpointURL
    /// Nil for a server that gets no login.
    private let credentials: Credentials?
    private let pool: NIOLoopBoundBox<ConnectionPool>

    var address: String { url.address }

    /// `tls` says who may sign the server's certificate, by default the system's authorities, and has the client's own.
    init(
        _ url: EndpointURL, credentials: Credentials?, limits: RemoteLimits,
        tls: TLSConfiguration = .makeClientConfiguration()
    ) {
        self.url = url
        self.limits = limits
        self.credentials = credentials
        var tls = tls
        tls.applicationProtocols = ["http/1.1"]
        let target = HTTPConnection.Target(
            host: url.host.filter { $0 != "[" && $0 != "]" }, port: url.port,
            tls: url.isEncrypted ? Result { try NIOSSLContext(configuration: tls) } : nil,
            timeout: TimeAmount(limits.connectTimeout))
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        pool = .makeBoxSendingValue(ConnectionPool(target, on: loop), eventLoop: loop)
    }

    func shutdown() async {
        await withCheckedContinuation { continuation in
            pool.eventLoop.execute {
                pool.value.shutdown()
                continuation.resume()
            }
        }
    }

    /// Shuts down without waiting for it.
    func abandon() {
        pool.eventLoop.execute { pool.value.shutdown() }
    }

    /// Sends a request and returns a reply of status 2xx; everything else is an error.
    func perform(_ request: Request) async throws(EndpointError) -> Reply {
        let reply = try await authorizedExchange(request)
        guard (200..<300).contains(reply.status) || reply.status == request.answeringStatus else {
            throw failure(of: request, reply)
        }
        return reply
    }

    // MARK: Exchange

    /// Sends a request with the login. If the broker refuses a token, the request is sent once more with a new one: the
    /// broker has not carried it out.
    private func authorizedExchange(_ request: Request) async throws(EndpointError) -> Reply {
        guard let token = credentials?.token else { return try await exchange(request, credentials?.authorization) }
        let sent = try await token.value()
        // RFC 6750 §2.1.
        let reply = try await exchange(request, "Bearer " + sent)
        guard reply.status == 401, failure(of: request, reply) == .unauthorized(address),
            let other = try await token.replacing(sent)
        else { return reply }
        return try await exchange(request, "Bearer " + other)
    }

    private func exchange(_ request: Request, _ authorization: String?) async throws(EndpointError) -> Reply {
        let loop = pool.eventLoop
        let exchange = HTTPExchange(
            head: head(of: request, authorization), body: request.body, largestReply: limits.largestReply,
            sink: request.sink,
            reply: loop.makePromise())
        let timer = loop.scheduleTask(in: TimeAmount(limits.requestTimeout)) {
            exchange.reply.fail(ExchangeError.timedOut)
        }
        defer { timer.cancel() }
        do {
            return try await withTaskCancellationHandler {
                loop.execute { pool.value.add(exchange) }
                return try await exchange.reply.futureResult.get()
            } onCancel: {
                exchange.reply.fail(CancellationError())
            }
        } catch {
            throw endpointError(error, of: request)
        }
    }

    private func head(of request: Request, _ authorization: String?) -> HTTPRequestHead {
        // No Accept: RabbitMQ answers 406 to one on requests that have no reply body.
        var headers: HTTPHeaders = ["Host": url.authority, "User-Agent": "warren"]
        if let authorization { headers.add(name: "Authorization", value: authorization) }
        for (name, value) in request.headers {
            let line = value.unicodeScalars.map { $0.isASCII && $0.value >= 32 && $0.value != 127 ? $0 : " " }
            headers.add(name: name, value: String(String.UnicodeScalarView(line)))
        }
        if request.body != nil { headers.add(name: "Content-Type", value: "application/json") }
        // PUT and POST state their length even without a body (RFC 9110 §8.6).
        if request.body != nil || request.method == .PUT || request.method == .POST {
            headers.add(name: "Content-Length", value: "\(request.body?.readableBytes ?? 0)")
        }
        return HTTPRequestHead(
            version: .http1_1, method: request.method, uri: url.path + request.path, headers: headers)
    }

    // MARK: Bodies

    static func decode<Value: Decodable>(_ reply: Reply, what: String) throws(EndpointError) -> Value {
        do {
            return try JSONDecoder().decode(Value.self, from: Data(reply.body.readableBytesView))
        } catch let error as DecodingError {
            throw .malformed("\(what): \(error.place)")
        } catch {
            throw .malformed("\(what) is not JSON")
        }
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
    /// What is wrong and where, without the value itself.
    fileprivate var place: String {
        let (problem, context): (String, Context) =
            switch self {
            case .typeMismatch(_, let context): ("a value of another type", context)
            case .valueNotFound(_, let context): ("no value", context)
            case .keyNotFound(let key, let context): ("no '\(key.stringValue)'", context)
            case .dataCorrupted(let context): ("not JSON, or cut off", context)
            @unknown default: ("unreadable", Context(codingPath: [], debugDescription: ""))
            }
        let path = context.codingPath.map { $0.intValue.map(String.init) ?? $0.stringValue }
        return path.isEmpty ? problem : "\(problem) at \(path.joined(separator: "."))"
    }
}
