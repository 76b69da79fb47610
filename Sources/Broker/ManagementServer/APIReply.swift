internal import HTTPTypes
internal import HummingbirdCore
internal import NIOCore
internal import WarrenManagementModel

/// The reply to a request.
struct APIReply: Sendable {
    var status: Int
    var headers = HTTPFields()
    /// JSON, the text of metrics, or nothing.
    var body: [UInt8] = []
    /// Whether the body is one page of a list: an object with `items` and counts such as `page_count`.
    var isPage = false

    /// Success without a body, when nothing was created.
    static let done = APIReply(status: 204)
    static let created = APIReply(status: 201)

    var response: Response {
        Response(status: .init(code: status), headers: headers, body: .init(byteBuffer: ByteBuffer(bytes: body)))
    }

    /// A reply with a value as its JSON body. Throws a 500 error if the value cannot be encoded.
    static func json(_ value: some Encodable, status: Int = 200) throws(APIFailure) -> APIReply {
        do {
            return APIReply(
                status: status, headers: [.contentType: "application/json", .cacheControl: "no-cache"],
                body: try JSONWriter.write(value))
        } catch {
            // Encoding fails only for a number that JSON cannot represent, such as NaN. No reply should contain one.
            throw APIFailure(status: 500, error: "internal_error", reason: "the answer cannot be written")
        }
    }
}

/// A refusal in RabbitMQ's shape: `{"error": …, "reason": …}`.
struct APIFailure: Error, Hashable {
    var status: Int
    var error: String
    var reason: String

    static let notFound = APIFailure(status: 404, error: "Object Not Found", reason: "Not Found")
    static let notAllowed = APIFailure(status: 405, error: "Method Not Allowed", reason: "Method Not Allowed")
    static let unauthorized = APIFailure(status: 401, error: "not_authorized", reason: "Login failed")

    static func bad(_ reason: String) -> APIFailure { APIFailure(status: 400, error: "bad_request", reason: reason) }

    init(status: Int, error: String, reason: String) {
        self.status = status
        self.error = error
        self.reason = reason
    }

    /// The HTTP form of an endpoint's error.
    init(_ error: EndpointError) {
        switch error {
        case .notFound:
            self = .notFound
        case .refused(_, let reason), .noUsableListener(_, let reason), .notBegun(_, let reason):
            self = .bad(Self.withoutCode(reason))
        case .forbidden(_, tagNeeded: .some):
            self = .objectAccessRefused
        case .forbidden, .unauthorized:
            self.init(status: 401, error: "not_authorised", reason: "Access refused.")
        case .throttled:
            self.init(status: 429, error: "too_many_requests", reason: error.message)
        case .unreachable, .noManagement, .timedOut, .cancelled, .tunnelFailed, .passwordMissing:
            self.init(status: 503, error: "service_unavailable", reason: error.message)
        case .server, .malformed, .notRecorded, .notPermitted, .diskFailed:
            self.init(status: 500, error: "internal_error", reason: error.message)
        }
    }

    /// Removes a leading AMQP reply code, such as "PRECONDITION_FAILED - ", as RabbitMQ's HTTP API does.
    private static func withoutCode(_ reason: String) -> String {
        let parts = reason.split(separator: " ", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3, parts[1] == "-" else { return reason }
        let startsWithCode = parts[0].allSatisfy { $0.isUppercase || $0 == "_" }
        guard startsWithCode else { return reason }
        return String(parts[2])
    }

    /// The failure as a JSON reply. A 401 also asks the client for a password.
    var reply: APIReply {
        struct Body: Encodable {
            var error: String
            var reason: String
        }
        var reply = (try? APIReply.json(Body(error: error, reason: reason), status: status)) ?? APIReply(status: status)
        // Nagios and Icinga send their password only if the realm has exactly this name.
        if status == 401 { reply.headers[.wwwAuthenticate] = "Basic realm=\"RabbitMQ Management\"" }
        return reply
    }
}
