import Foundation

/// Decides which proxy a connection to a broker uses, for HTTP and for AMQP.
package enum ProxyRules: Hashable, Sendable {
    /// No connection uses a proxy.
    case direct
    /// Every connection uses this proxy. `localhost` then means the machine at the proxy's far end, as with `ssh -D`.
    case always(ProxyServer)
    /// The environment variables decide, as they do for curl (https://curl.se/docs/manpage.html#ENVIRONMENT).
    /// Connections to loopback addresses are always direct.
    case environment

    /// The environment variables that name a proxy, in lower case.
    package static let addressVariables = ["https_proxy", "http_proxy", "all_proxy"]

    /// The proxy for a host; nil for a direct connection. `isEncrypted` chooses between `https_proxy` and `http_proxy`.
    ///
    /// - Throws: If the variable that applies names no usable proxy, or if a proxy cannot be asked for this host.
    package func proxy(for host: HostName, isEncrypted: Bool) throws(ProxyError) -> ProxyServer? {
        let proxy: ProxyServer? =
            switch self {
            case .direct: nil
            case .always(let proxy): proxy
            case .environment:
                try Self.proxy(in: ProcessInfo.processInfo.environment, for: host, isEncrypted: isEncrypted)
            }
        guard let proxy else { return nil }
        let canSendHostToProxy = host.isPlain
        if canSendHostToProxy { return proxy }
        throw ProxyError(nil, "the proxy \(proxy) needs a host name of at most 255 ASCII letters, digits and dots")
    }

    /// Whether the host is this machine. Behind a proxy, `localhost` may be any machine.
    package func isThisMachine(_ host: HostName) -> Bool {
        if case .always = self { false } else { host.isLoopback }
    }

    /// Whether a password may be sent to the host without TLS. The host must be a loopback address. If a proxy is used,
    /// it must be on loopback too, where it counts as an encrypted tunnel such as `ssh -D`.
    package func isPrivate(_ host: HostName) -> Bool {
        if case .always(let proxy) = self { host.isLoopback && proxy.host.isLoopback } else { host.isLoopback }
    }

    /// The proxy that these environment variables select for a host; nil if they name none, or if the host is a
    /// loopback address or is listed in `no_proxy`.
    static func proxy(
        in variables: [String: String], for host: HostName, isEncrypted: Bool
    ) throws(ProxyError) -> ProxyServer? {
        func firstNonEmptyVariable(among names: [String]) -> (name: String, value: String)? {
            names.map { (name: $0, value: variables[$0] ?? "") }.first { !$0.value.isEmpty }
        }
        let noProxy = firstNonEmptyVariable(among: ["no_proxy", "NO_PROXY"])?.value ?? ""
        let exceptions = noProxy.split { $0 == "," || $0.isWhitespace }
        let isExempt = host.isLoopback || exceptions.contains { $0 == "*" || host.isCovered(by: $0) }
        if isExempt { return nil }
        // HTTP_PROXY is left out: under CGI, the client of a web server can set that variable.
        let names = (isEncrypted ? ["https_proxy", "HTTPS_PROXY"] : ["http_proxy"]) + ["all_proxy", "ALL_PROXY"]
        guard let setting = firstNonEmptyVariable(among: names) else { return nil }
        return try ProxyServer(setting.value, variable: setting.name)
    }
}
