package import WarrenProxy

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The parsed address of a management API, with the login kept separately.
package struct EndpointURL: Hashable, Sendable {
    /// The address without userinfo, query and trailing slash, such as `http://localhost:15672`. Safe to show.
    package let address: String
    /// Whether the scheme is https.
    package let isEncrypted: Bool
    package let host: String
    let port: Int
    /// The path before "/api", percent-encoded, without a slash at its end.
    let path: String
    package let user: String?
    /// The password in the URL. On a command line it is visible to anyone who can list processes, so callers should
    /// warn about it.
    let password: String?

    /// Whether the URL holds a password, which the caller should warn about.
    package var hasPassword: Bool { password != nil }

    /// The host in a form that can be compared: in lower case, and without the brackets of an IPv6 address.
    package var hostName: HostName { HostName(host) }

    /// Parses an http or https URL. The default port is 15672 for http (RabbitMQ's management port) and 443 for https. An
    /// "/api" at its end is dropped.
    ///
    /// - Throws: ``ConfigurationError/notAnAddress`` for anything else.
    package init(_ text: String) throws(ConfigurationError) {
        guard let parts = URLComponents(string: text), let host = parts.encodedHost, !host.isEmpty else {
            throw .notAnAddress
        }
        guard let scheme = parts.scheme?.lowercased(), ["http", "https"].contains(scheme) else { throw .notAnAddress }
        if let givenPort = parts.port, !(1...65535).contains(givenPort) { throw .notAnAddress }
        isEncrypted = scheme == "https"
        self.host = host
        user = parts.user.flatMap { $0.isEmpty ? nil : $0 }
        password = parts.password
        var path = parts.percentEncodedPath
        while path.hasSuffix("/") { path.removeLast() }
        if path.hasSuffix("/api") { path.removeLast("/api".count) }
        self.path = path
        port = parts.port ?? (isEncrypted ? 443 : 15672)
        address = "\(scheme)://\(host):\(port)\(path)"
    }
}

extension EndpointURL: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    /// The address without the login, so that it is safe to show.
    package var description: String { address }
    /// The address without the login, so that it is safe to show.
    package var debugDescription: String { address }
    /// The address and user, so that `dump` shows no password.
    package var customMirror: Mirror { Mirror(self, children: ["address": address, "user": user as Any]) }
}

extension String {
    /// The text as one segment of a path or one value of a query: everything but the unreserved characters of
    /// RFC 3986 §2.3 is encoded, so the vhost "/" becomes "%2F".
    var percentEncoded: String {
        let digits = Array("0123456789ABCDEF".utf8)
        var bytes: [UInt8] = []
        for byte in utf8 {
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"),
                UInt8(ascii: "~"):
                bytes.append(byte)
            default:
                bytes += [UInt8(ascii: "%"), digits[Int(byte >> 4)], digits[Int(byte & 15)]]
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
