internal import NIOCore
internal import NIOHTTP1

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Musl)
    internal import Musl
#else
    internal import Darwin
#endif

extension HTTPRequestHead {
    /// Whether the connection closes after the answer. This port speaks no other protocol than HTTP/1.
    var endsConnection: Bool { !isKeepAlive || headers.contains(name: "upgrade") }

    /// Whether the client waits for "100 Continue" before it sends the body (RFC 9110 §10.1.1), as curl does with a
    /// large body.
    var awaitsContinue: Bool {
        version == .http1_1 && values(of: "expect").contains { $0.lowercased() == "100-continue" }
    }

    /// The values of a header. The decoder keeps blanks at the end, which are no part of a value (RFC 9110 §5.5).
    fileprivate func values(of name: String) -> [String] {
        headers[name].map { value in
            var value = value
            while value.last == " " || value.last == "\t" { value.removeLast() }
            return value
        }
    }
}

extension APIRequest {
    /// Parses everything but the body.
    init(_ head: HTTPRequestHead, from client: Client) throws(APIFailure) {
        /// A header that comes several times is one list (RFC 9110 §5.3).
        func header(_ name: String) -> String? {
            let values = head.values(of: name)
            return values.isEmpty ? nil : values.joined(separator: ", ")
        }
        guard let method = Method(rawValue: head.method.rawValue) else { throw .notAllowed }
        guard
            let request = APIRequest(
                method: method, target: Self.withoutHost(head.uri), authorization: header("authorization"),
                reason: header("x-reason"), client: client)
        else { throw .notFound }
        self = request
        authority = head.values(of: "host").first
        origin = header("origin")
        contentType = header("content-type")
    }

    /// A proxy may send "http://host/path" in place of "/path" (RFC 9112 §3.2.2).
    private static func withoutHost(_ target: String) -> String {
        guard !target.hasPrefix("/"), let scheme = target.firstRange(of: "://") else { return target }
        return String(target[scheme.upperBound...].drop { $0 != "/" && $0 != "?" })
    }
}

extension APIReply {
    /// The reply as SwiftNIO writes it. The answer to HEAD has the length of the body that it leaves out (RFC 9110 §8.6).
    func parts(withBody: Bool) -> [HTTPServerResponsePart] {
        let common = [("Content-Length", "\(body.count)"), ("Date", Self.date(time(nil))), ("Server", "Warren")]
        let head = HTTPResponseHead(
            version: .http1_1, status: HTTPResponseStatus(statusCode: status), headers: HTTPHeaders(headers + common))
        return [.head(head), .body(.byteBuffer(ByteBuffer(bytes: withBody ? body : []))), .end(nil)]
    }

    /// "Sun, 06 Nov 1994 08:49:37 GMT" (RFC 9110 §5.6.7). `strftime` would use the language of the console's user.
    static func date(_ seconds: time_t) -> String {
        let days = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"]
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        func padded(_ number: Int32) -> String { number < 10 ? "0\(number)" : "\(number)" }
        var (seconds, utc) = (seconds, tm())
        gmtime_r(&seconds, &utc)
        return "\(days[Int(utc.tm_wday)]), \(padded(utc.tm_mday)) \(months[Int(utc.tm_mon)]) \(1900 + utc.tm_year) "
            + "\(padded(utc.tm_hour)):\(padded(utc.tm_min)):\(padded(utc.tm_sec)) GMT"
    }
}
