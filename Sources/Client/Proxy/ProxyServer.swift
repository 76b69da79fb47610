import Foundation

/// A proxy that opens tunnels to brokers. Printing or dumping a proxy does not show its login.
package struct ProxyServer: Hashable, Sendable {
    /// How the proxy is asked for a tunnel. Both kinds of proxy resolve the broker's name themselves.
    package enum Kind: String, Sendable {
        /// With the method CONNECT (RFC 9110 §9.3.6).
        case http
        /// With SOCKS version 5, without a login (RFC 1928).
        case socks5
    }

    package let kind: Kind
    package let host: HostName
    /// The proxy's port. The default is 1080, as in curl.
    package let port: Int
    /// User and password, encoded for basic authentication (RFC 7617).
    package let login: String?
    /// The environment variable that the proxy's address came from; nil if it came from the configuration file.
    let variable: String?

    private static let defaultPort = 1080

    /// Reads `http://[user:password@]host:port`, `socks5://host:port` or `socks5h://host:port`. The default scheme is
    /// http. `variable` is the environment variable that the text came from, for error messages.
    ///
    /// - Throws: If the text is not such a URL.
    package init(_ text: String, variable: String? = nil) throws(ProxyError) {
        guard let url = URLComponents(string: text.contains("://") ? text : "http://" + text),
            let host = url.encodedHost.map({ HostName($0) }), host.isPlain,
            (1...65535).contains(url.port ?? Self.defaultPort),
            // With an unencoded "/", "?" or "#" in the password, the login would be parsed as host and port, and would
            // then appear in error messages.
            url.path.count <= 1, url.query == nil, url.fragment == nil
        else { throw ProxyError(variable, "this is not a proxy's address, such as http://proxy.example:3128") }
        switch url.scheme?.lowercased() {
        case "http": kind = .http
        case "socks5", "socks5h": kind = .socks5
        default: throw ProxyError(variable, "this kind of proxy is not supported; use http://, socks5:// or socks5h://")
        }
        login = url.user.map { Data("\($0):\(url.password ?? "")".utf8).base64EncodedString() }
        guard kind == .http || login == nil else {
            throw ProxyError(variable, "logging in to a SOCKS proxy is not supported; use an http:// proxy, or ssh -D")
        }
        self.host = host
        self.port = url.port ?? Self.defaultPort
        self.variable = variable
    }
}

extension ProxyServer {
    /// Why a proxy did not open a tunnel.
    package enum Failure: Sendable {
        /// There is no connection to the proxy, for this reason.
        case unreachable(String)
        /// The proxy has not answered in time.
        case silent
        /// The proxy has answered CONNECT with this status; nil if the status is not known.
        case status(Int?)
        /// The proxy has answered with this SOCKS reply (RFC 1928 §6).
        case socksReply(UInt8)
        /// The SOCKS proxy requires a login, which Warren does not support.
        case socksLogin
        /// The proxy has closed the connection without an answer.
        case closed
        /// The proxy speaks another protocol.
        case notUnderstood
    }

    /// Explains why no tunnel to this port of the broker was opened, and what to do. HTTP and AMQP share this text.
    package func explain(_ failure: Failure, port: Int) -> String {
        let socksNotAllowed: UInt8 = 2
        let socksConnectionRefused: UInt8 = 5
        let finding =
            switch failure {
            case .unreachable(let reason): "does not answer: \(reason)"
            case .silent: "did not connect to the broker in time"
            case .status(401), .status(407): "requires a login; put the right user and password in its URL"
            case .status(403), .socksReply(socksNotAllowed):
                "forbids a tunnel to port \(port); allow that port in the proxy"
            case .status(let status?): "answers with status \(status); check that the proxy can reach the broker"
            case .status(nil):
                "did not open a tunnel to port \(port); check that the proxy allows CONNECT to that port, "
                    + (login == nil ? "" : "accepts the login, ") + "and can reach the broker"
            case .socksReply(socksConnectionRefused):
                "reports that port \(port) is closed; check that the broker is running"
            case .socksReply(let code): "answers with SOCKS error \(code); check that the proxy can reach the broker"
            case .socksLogin: "requires a login, which is not supported with SOCKS"
            case .closed: "closed the connection; check that the proxy can reach the broker"
            case .notUnderstood: "gave no valid answer; check its scheme and port"
            }
        return "the proxy \(self) \(finding)"
    }
}

extension ProxyServer: CustomStringConvertible, CustomReflectable {
    /// The address without the login, and the variable that names the proxy.
    package var description: String {
        "\(kind.rawValue)://\(host.authority(port: port))" + (variable.map { " of \($0)" } ?? "")
    }

    /// Exposes only the description, so that `dump` does not show the login.
    package var customMirror: Mirror { Mirror(self, children: ["address": description]) }
}

/// Why a proxy setting cannot be used. The setting may hold a password, so the error does not repeat it.
package struct ProxyError: Error, Hashable, Sendable, CustomStringConvertible {
    /// What is wrong and what to do. It begins with the name of the environment variable, if the setting came from one.
    package let description: String

    init(_ variable: String?, _ reason: String) { description = variable.map { "\($0): \(reason)" } ?? reason }
}
