internal import HTTPTypes
internal import Hummingbird
internal import HummingbirdCore
internal import WarrenPOSIX

/// Protects against cross-site requests, which a malicious web page could make an administrator's browser send.
struct BrowserGuard: RouterMiddleware {
    typealias Context = APIContext

    /// The names of this machine, in lower case.
    private let hosts: Set<String>
    /// Whether the `Origin` header is checked. A read-only port does not need that.
    private let checksOrigin: Bool

    /// `hosts` lists further names to accept for this machine, besides "localhost" and its host name.
    init(hosts: [String], checksOrigin: Bool = true) {
        self.checksOrigin = checksOrigin
        let fullName = Self.machineHostName
        let shortName = String(fullName.prefix { $0 != "." })
        let names = hosts + ["localhost", fullName, shortName]
        self.hosts = Set(names.compactMap(Self.host(in:)))
    }

    func handle(
        _ request: Request, context: Context, next: (Request, Context) async throws -> Response
    ) async throws -> Response {
        let origin = request.headers[.origin]
        let contentType = request.headers[.contentType]
        if let refusal = refusal(authority: request.head.authority, origin: origin, contentType: contentType) {
            throw refusal
        }
        return try await next(request, context)
    }

    /// Why a request is refused; nil if it is allowed. `authority` is its `Host` header.
    func refusal(authority: String?, origin: String?, contentType: String?) -> APIFailure? {
        // A web page can send forms and plain text to any server. Before it sends JSON, the browser asks the server for
        // permission, which Warren never gives (Fetch Standard, "CORS-safelisted request-header").
        let isFromWebPage = origin != nil
        if checksOrigin, isFromWebPage, contentType.map(Self.mediaType) != "application/json" {
            return APIFailure(
                status: 403, error: "not_allowed",
                reason: "a request with an Origin header needs 'Content-Type: application/json'")
        }
        // A website can point its own host name at this machine (DNS rebinding), so accept only known names and IP
        // addresses. A request without a host is safe, because it does not come from a browser.
        guard let authority, let host = Self.host(in: authority) else { return nil }
        if hosts.contains(host) || Self.isIPAddress(host) { return nil }
        // The status for a request to the wrong host (RFC 9110 §15.5.20).
        return APIFailure(
            status: 421, error: "misdirected_request",
            reason: "'\(host)' is not known as a name of this machine: use its address, or start the broker with "
                + "--http-host \(host)")
    }

    /// A `Content-Type` in lower case and without its parameters, such as "; charset=utf-8".
    private static func mediaType(_ contentType: String) -> String {
        let type = contentType.prefix { $0 != ";" }
        return type.filter { !$0.isWhitespace }.lowercased()
    }

    /// The host name or IP address in a `Host` header, in lower case and without a port, brackets or a final dot.
    /// Returns nil if nothing is left.
    private static func host(in authority: String) -> String? {
        var host = Substring(authority.lowercased())
        if host.first == "[" {
            host = host.dropFirst().prefix { $0 != "]" }
        } else if let colon = host.lastIndex(of: ":"), host.firstIndex(of: ":") == colon {
            // A single colon precedes a port. Several colons belong to an IPv6 address.
            host = host[..<colon]
        }
        if host.last == "." { host.removeLast() }
        return host.isEmpty ? nil : String(host)
    }

    private static func isIPAddress(_ host: String) -> Bool {
        var address = in6_addr()
        return inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1
    }

    private static var machineHostName: String {
        var name = [CChar](repeating: 0, count: 256)
        // If the host name is unavailable, fall back to a name that is accepted anyway.
        guard gethostname(&name, name.count - 1) == 0 else { return "localhost" }
        return name.withUnsafeBytes { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
    }
}
