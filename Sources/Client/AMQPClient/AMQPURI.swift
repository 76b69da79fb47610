package import WarrenProxy

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// A broker's address and login: `amqp://user:password@host:port/vhost`, or `amqps://` for TLS (RabbitMQ, "URI
/// Specification").
///
/// TLS options are query parameters with the names of RabbitMQ's "URI Query Parameters":
///
/// ```text
/// amqps://ops@mq.example/orders?cacertfile=/etc/mq/ca.pem&certfile=/etc/mq/ops.pem&keyfile=/etc/mq/ops.key
/// ```
package struct AMQPURI: Hashable, Sendable, CustomStringConvertible {
    /// How a connection is encrypted. Files are PEM.
    package struct TLS: Hashable, Sendable {
        /// The certificate authorities to trust (`cacertfile`); nil for those of the system.
        package var authorities: String?
        /// The client's certificate, followed by its intermediate certificates (`certfile`).
        package var certificate: String?
        /// The private key of the client's certificate (`keyfile`).
        package var key: String?
        /// Whether the broker's certificate is verified (`verify`; false with `verify_none`).
        package var verifies = true
        /// The name that the certificate must have (`server_name_indication`); nil for the host.
        package var serverName: String?

        /// Trusts the system's authorities and sends no client certificate.
        package init() {}
    }

    package var host: String
    /// The broker's AMQP port. The default is 5672, or 5671 with TLS.
    package var port: Int
    /// The default is `guest`.
    package var user: String
    /// The default is `guest`.
    package var password: String
    /// The default is `/`.
    package var virtualHost: String
    /// How the connection is encrypted; nil where it is not.
    package var tls: TLS?
    /// Whether the broker takes the user from the client's certificate (`auth_mechanism=external`).
    package var hasExternalLogin = false
    /// Whether the password was part of the URI, which other users can see in a list of processes.
    private var hasWrittenPassword = false
    /// The proxy to connect through, as `ProxyRules` has chosen it for the host; nil for a direct connection.
    package var proxy: ProxyServer?
    /// Callbacks that can prevent a connection from being opened, and that supply fresh tokens while it is open.
    package var hooks: ConnectionHooks?

    package init(host: String, port: Int, user: String, password: String, virtualHost: String = "/", tls: TLS? = nil) {
        self.host = host
        self.port = port
        self.user = user
        self.password = password
        self.virtualHost = virtualHost
        self.tls = tls
    }

    /// Reads a URI; `user` and `password` are used if it names none.
    ///
    /// - Throws: `ClientError.badURI` with the reason.
    package init(_ text: String, user: String = "guest", password: String = "guest") throws(ClientError) {
        guard let url = URLComponents(string: text), let scheme = url.scheme, ["amqp", "amqps"].contains(scheme),
            var host = url.host, !host.isEmpty
        else { throw .badURI("expected amqp://user:password@host:port/vhost") }
        // An IPv6 address is written in brackets, which are not part of the address.
        if host.hasPrefix("["), host.hasSuffix("]") { host = String(host.dropFirst().dropLast()) }
        let usesTLS = scheme == "amqps"
        let defaultPort = usesTLS ? 5671 : 5672
        let port = url.port ?? defaultPort
        guard (1...65535).contains(port) else { throw .badURI("\(port) is not a port") }
        // No path means the virtual host "/"; the path "/" means the virtual host with an empty name.
        let virtualHost = url.path.isEmpty ? "/" : String(url.path.dropFirst())
        self.init(
            host: host, port: port, user: url.user ?? user, password: url.password ?? password,
            virtualHost: virtualHost, tls: usesTLS ? TLS() : nil)
        hasWrittenPassword = url.password != nil
        for item in url.queryItems ?? [] { try applyQueryParameter(item.name, item.value ?? "") }
    }

    private mutating func applyQueryParameter(_ name: String, _ value: String) throws(ClientError) {
        switch name {
        case "auth_mechanism":
            guard ["plain", "external"].contains(value) else { throw .badURI("auth_mechanism: use plain or external") }
            hasExternalLogin = value == "external"
        // Accepted but ignored: the code that opens the connection sets these.
        case "heartbeat", "connection_timeout", "channel_max": break
        case "cacertfile", "certfile", "keyfile", "verify", "server_name_indication":
            try applyTLSParameter(name, value)
        default:
            throw .badURI("'\(name)' is not one of RabbitMQ's URI query parameters")
        }
    }

    private mutating func applyTLSParameter(_ name: String, _ value: String) throws(ClientError) {
        guard var tls else { throw .badURI("\(name) requires amqps://") }
        switch name {
        case "cacertfile": tls.authorities = value
        case "certfile": tls.certificate = value
        case "keyfile": tls.key = value
        case "server_name_indication": tls.serverName = value
        default:
            // The only other TLS parameter is `verify`.
            guard ["verify_peer", "verify_none"].contains(value) else {
                throw .badURI("verify must be verify_peer or verify_none")
            }
            tls.verifies = value == "verify_peer"
        }
        self.tls = tls
    }

    /// How the URI exposes the password, for the user.
    package var warnings: [String] {
        var warnings: [String] = []
        if hasWrittenPassword {
            warnings.append("the password in the URI of \(self) shows in process lists; set WARREN_PASSWORD instead")
        }
        if tls?.verifies == false {
            warnings.append(
                "verify_none accepts any certificate for \(self), so an impostor could read the password and the "
                    + "messages; use cacertfile instead")
        }
        return warnings
    }

    /// Host and port, without credentials.
    package var description: String { HostName(host).authority(port: port) }
}
