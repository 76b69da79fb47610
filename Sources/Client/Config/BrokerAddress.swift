import Foundation
import WarrenProxy

/// The address of a management API as the user types it: a whole URL, a host with or without a port, or the AMQP URL of
/// an application.
package struct BrokerAddress: Hashable, Sendable {
    /// Why a text is not an address, and what to write instead. Never contains a login.
    package struct Invalid: Error, Hashable, CustomStringConvertible {
        package let description: String
    }

    /// The URLs that the address may mean, the likeliest first; never empty. If the user typed a complete URL, that is
    /// the only element.
    package let urls: [String]
    /// The host, and the port if the user has named one. Safe to show.
    package let name: String
    /// Whether the address began with "http://" or "https://".
    package let hasScheme: Bool
    /// Whether plain HTTP was left out of ``urls``, because it would send the password unencrypted over the network.
    package let lacksPlainHTTP: Bool
    /// The vhost that an AMQP URL names.
    package var vhost: String?
}

extension BrokerAddress {
    /// RabbitMQ's ports (https://www.rabbitmq.com/docs/networking#ports).
    private static let httpPort = 15672
    private static let httpsPort = 15671
    private static let amqpPorts = [5672, 5671]
    /// Each management port is this much higher than the corresponding AMQP port.
    private static let managementPortOffset = 10000

    /// Whether a word of the command line is meant as an address. Any other word is a subcommand.
    package static func looksLikeAddress(_ word: String) -> Bool {
        let hasAddressPunctuation = word.contains { ".:/@[".contains($0) }
        return word.lowercased() == "localhost" || hasAddressPunctuation
    }

    /// Takes a URL that the caller has already checked, such as the URL of a context.
    package init(url: String) {
        let parts = URLComponents(string: url)
        let host = parts?.encodedHost ?? ""
        let portSuffix = parts?.port.map { ":\($0)" } ?? ""
        name = host + portSuffix
        urls = [url]
        hasScheme = true
        lacksPlainHTTP = false
    }

    /// Parses an address that the user has typed.
    ///
    /// If the address has no scheme, this machine is tried over HTTP first. Another machine is tried over HTTPS, and
    /// then over HTTP only if `allowsInsecure` is true.
    ///
    /// - Throws: If the text is not the address of a management API.
    package init(_ typedText: String, allowsInsecure: Bool) throws(Invalid) {
        // The address of a page of the management UI names the same broker.
        let text = typedText.trimmingCharacters(in: .whitespacesAndNewlines).replacing(/\/#\/.*$/, with: "")
        let pieces = text.split(separator: "://", maxSplits: 1, omittingEmptySubsequences: false)
        let scheme = pieces.count == 2 ? pieces[0].lowercased() : nil
        let afterScheme = pieces.last ?? ""
        guard [nil, "http", "https", "amqp", "amqps"].contains(scheme) else {
            throw Invalid(description: "an address starts with https://, http://, amqps://, amqp:// or a host name")
        }
        let authority = afterScheme.prefix { !"/?#".contains($0) }
        if scheme != nil {
            // An "@" after the authority suggests a login that contains an unescaped "/", "?" or "#".
            guard !afterScheme.dropFirst(authority.count).contains("@") else {
                throw Invalid(description: "the login in this URL cannot be read; leave it out, and use --user")
            }
            let (host, port) = try Self.split(Self.withoutLogin(authority))
            guard scheme == "amqp" || scheme == "amqps" else {
                self.init(url: text)
                return
            }
            self.init(
                login: authority.dropLast(Self.withoutLogin(authority).count), host: host,
                port: try Self.managementPort(for: port, at: host), allowsInsecure: allowsInsecure)
            if scheme == "amqps", !allowsInsecure { self = withoutPlainHTTP }
            vhost = try Self.vhost(in: afterScheme.dropFirst(authority.count))
            return
        }
        let (host, port) = try Self.hostAndPort(inSchemeless: text, authority: authority)
        self.init(login: "", host: host, port: port, allowsInsecure: allowsInsecure)
    }

    /// - Parameter login: Empty, or percent-encoded and with its "@".
    private init(login: Substring, host: Substring, port: Int?, allowsInsecure: Bool) {
        let httpURLs = ["http://\(login)\(host):\(port ?? Self.httpPort)"]
        let httpsPorts = port.map { [$0] } ?? [Self.httpsPort, 443]
        let httpsURLs = httpsPorts.map { "https://\(login)\(host):\($0)" }
        let isLoopback = HostName(host).isLoopback
        let loopbackURLs: [String] = httpURLs + httpsURLs.prefix(1)
        let remoteURLs = allowsInsecure ? httpsURLs + httpURLs : httpsURLs
        self.init(
            urls: isLoopback ? loopbackURLs : remoteURLs,
            name: host + (port.map { ":\($0)" } ?? ""), hasScheme: false, lacksPlainHTTP: !isLoopback && !allowsInsecure
        )
    }

    private var withoutPlainHTTP: BrokerAddress {
        BrokerAddress(urls: urls.filter { $0.hasPrefix("https:") }, name: name, hasScheme: false, lacksPlainHTTP: true)
    }

    /// Nil for the usual ports. Beside an unusual one they are not tried, because another broker may listen there.
    private static func managementPort(for amqpPort: Int?, at host: Substring) throws(Invalid) -> Int? {
        guard let amqpPort, !(amqpPorts + [httpPort, httpsPort]).contains(amqpPort) else { return nil }
        guard amqpPort + managementPortOffset <= UInt16.max else {
            throw Invalid(description: "AMQP port \(amqpPort) does not tell the management port; use \(host):PORT")
        }
        return amqpPort + managementPortOffset
    }

    /// The vhost in the path of an AMQP URL; nil if it names none.
    private static func vhost(in pathAndQuery: Substring) throws(Invalid) -> String? {
        let encoded = pathAndQuery.prefix { !"?#".contains($0) }.dropFirst()
        guard let name = encoded.removingPercentEncoding else {
            throw Invalid(description: "the vhost in this URL cannot be read; write a % as %25")
        }
        return name.isEmpty ? nil : name
    }

    /// Parses an address without a scheme. Throws if it has a login or a path, or names an AMQP port.
    private static func hostAndPort(inSchemeless text: String, authority: Substring) throws(Invalid) -> (
        host: Substring, port: Int?
    ) {
        guard !text.contains("@") else {
            throw Invalid(
                description: "an address cannot contain a login; use --user, and Warren asks for the password")
        }
        let (host, port) = try Self.split(authority)
        let hasPath = text.dropFirst(authority.count).wholeMatch(of: /\/*(api\/*)?/) == nil
        guard !hasPath else {
            throw Invalid(
                description:
                    "an address with a path must be a full URL, such as https://\(authority)/rabbitmq; otherwise use only \(authority)"
            )
        }
        if let port, Self.amqpPorts.contains(port) {
            throw Invalid(
                description:
                    "\(port) is the AMQP port, and Warren needs the management port; "
                    + "try \(host):\(port + Self.managementPortOffset)"
            )
        }
        return (host, port)
    }

    /// Whether the password would cross the network unencrypted, because this is an `http` URL of another machine.
    package var sendsPasswordUnencrypted: Bool {
        guard hasScheme, let parts = URLComponents(string: urls[0]) else { return false }
        return parts.scheme?.lowercased() == "http" && !HostName(parts.host ?? "").isLoopback
    }

    /// Picks from ``urls`` the one whose scheme and port best match `other`, the working URL of another cluster node.
    package func url(like other: String) -> String {
        let workingURL = URLComponents(string: other)
        let sameScheme = urls.filter { URLComponents(string: $0)?.scheme == workingURL?.scheme }
        let sameSchemeAndPort = sameScheme.first { URLComponents(string: $0)?.port == workingURL?.port }
        return sameSchemeAndPort ?? sameScheme.first ?? urls[0]
    }

    private static func withoutLogin(_ text: Substring) -> Substring {
        guard let atSign = text.lastIndex(of: "@") else { return text }
        return text[text.index(after: atSign)...]
    }

    /// Splits an authority into host and port (RFC 3986 §3.2), and throws if either is invalid. An IPv6 address keeps
    /// its brackets. The port is nil if none is written.
    private static func split(_ authority: Substring) throws(Invalid) -> (host: Substring, port: Int?) {
        var host = authority.prefix { $0 != ":" }
        let looksLikeIPv6 = authority.hasPrefix("[") || authority.count(where: { $0 == ":" }) > 1
        if looksLikeIPv6 {
            host = authority.firstIndex(of: "]").map { authority[...$0] } ?? ""
            var addressBytes = in6_addr()
            guard host.hasPrefix("["), inet_pton(AF_INET6, String(host.dropFirst().dropLast()), &addressBytes) == 1
            else {
                throw Invalid(description: "write HOST:PORT, and an IPv6 address in brackets, such as [::1]:15672")
            }
        } else if host.isEmpty || !host.allSatisfy({ $0.isLetter || $0.isNumber || ".-_".contains($0) }) {
            throw Invalid(description: "the host is missing or has an invalid character; use one such as mq.example")
        }
        let afterHost = authority.dropFirst(host.count)
        guard !afterHost.isEmpty else { return (host, nil) }
        let portText = afterHost.dropFirst()
        guard afterHost.hasPrefix(":"), portText.allSatisfy(\.isNumber), let port = Int(portText),
            (1...65535).contains(port)
        else { throw Invalid(description: "the port must be a number from 1 to 65535, such as \(host):\(httpPort)") }
        return (host, port)
    }
}
