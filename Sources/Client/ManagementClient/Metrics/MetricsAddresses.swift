import WarrenManagementModel
import WarrenProxy

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Where the Prometheus endpoints of a broker's nodes are.
package struct MetricsAddresses: Hashable, Sendable {
    /// The default setting, which takes the addresses from the listeners that the broker reports.
    package static let listeners = MetricsAddresses(named: [], isOff: false)

    /// The default port of the plugin `rabbitmq_prometheus`.
    private static let defaultPort = 15_692
    /// The maximum number of nodes whose metrics are requested.
    private static let maxNodes = 64
    private static let maxURLsPerNode = 6

    /// The addresses that the user configured; empty if they are taken from the listeners.
    let named: [EndpointURL]
    let isOff: Bool
    /// The login for the configured addresses. It is never the broker's own.
    private var login: Credentials?

    func login(for url: EndpointURL) -> Credentials? { named.contains(url) ? login : nil }
}

extension MetricsAddresses {
    /// Parses the user's setting: one URL for each node, such as `http://mq-a:15692`, with or without `/metrics`, or
    /// the single word `off`. An empty list means that the addresses are taken from the broker's listeners.
    /// - Throws: ``ConfigurationError/notAMetricsAddress``.
    package init(_ texts: [String], login: Credentials? = nil) throws(ConfigurationError) {
        self.login = login
        isOff = texts == ["off"]
        named = isOff ? [] : try texts.map(Self.url)
    }

    /// The first address to which the login would go unencrypted, beyond this machine or its tunnel.
    func insecureAddress(_ proxies: ProxyRules) -> String? {
        named.first { login != nil && !$0.isEncrypted && !proxies.isPrivate($0.hostName) }?.address
    }

    /// Parses a metrics address into a base URL, without a trailing `/metrics` or `/metrics/detailed`. Plain http
    /// defaults to the port of the Prometheus plugin.
    /// - Throws: If the text is not an http or https URL, or contains a login.
    private static func url(_ text: String) throws(ConfigurationError) -> EndpointURL {
        guard var parts = URLComponents(string: text), parts.user == nil, parts.password == nil else {
            throw .notAMetricsAddress
        }
        if parts.port == nil, parts.scheme?.lowercased() == "http" { parts.port = defaultPort }
        for suffix in ["/", "/detailed", "/metrics"] where parts.path.hasSuffix(suffix) {
            parts.path.removeLast(suffix.count)
        }
        guard let baseURL = parts.string, let url = try? EndpointURL(baseURL) else { throw .notAMetricsAddress }
        return url
    }

    static func defaultListener(of node: String) -> Listener {
        Listener(node: node, protocol: "http/prometheus", ipAddress: nil, port: defaultPort)
    }

    /// One node whose metrics are requested, with the URLs at which they may be found.
    struct Target: Hashable, Sendable {
        /// The node that must answer; nil if any node of the cluster may.
        var node: String?
        /// The addresses to try, the most likely first.
        var urls: [EndpointURL]
    }

    /// The addresses to try before the broker's overview has arrived: the configured ones, or else the default
    /// Prometheus port on the management API's host. Empty if metrics are switched off.
    func guesses(from management: EndpointURL) -> [EndpointURL] {
        if isOff { return [] }
        guard named.isEmpty else { return named }
        return [try? EndpointURL("http://\(management.host):\(Self.defaultPort)")].compactMap { $0 }
    }

    /// The nodes to request metrics from: one target for each configured address, or else one for each node that has a
    /// Prometheus listener in the overview.
    func targets(_ overview: Overview, from management: EndpointURL) -> [Target] {
        guard named.isEmpty else { return named.map { Target(node: nil, urls: [$0]) } }
        return overview.listeningNodes.prefix(Self.maxNodes).compactMap { node in
            let urls = Self.candidateURLs(of: node, in: overview, from: management)
            return urls.isEmpty ? nil : Target(node: node, urls: Array(urls.prefix(Self.maxURLsPerNode)))
        }
    }

    /// The URLs at which a node's Prometheus listeners may be reached, the most likely first.
    private static func candidateURLs(of node: String, in overview: Overview, from management: EndpointURL)
        -> [EndpointURL]
    {
        let schemes = management.isEncrypted ? ["https", "http"] : ["http", "https"]
        var urls: [EndpointURL] = []
        for scheme in schemes {
            for listener in overview.listeners where listener.node == node {
                guard listener.protocol == "\(scheme)/prometheus", let port = listener.port else { continue }
                // Try the management API's host first for the node that sent the overview. Try it last for other
                // nodes, where it works only if they run on the same machine.
                let listenerHosts = listener.hosts(seenFrom: management)
                let hosts =
                    node == overview.node ? [management.host] + listenerHosts : listenerHosts + [management.host]
                // The broker supplies the host, so skip one that would add a login or a path to the URL.
                for url in hosts.compactMap({ try? EndpointURL("\(scheme)://\($0):\(port)") })
                where url.user == nil && url.path.isEmpty && !urls.contains(url) {
                    urls.append(url)
                }
            }
        }
        return urls
    }
}

extension Listener {
    /// The hosts at which the listener may be reached, as written in a URL. These are guesses, because the listener's
    /// IP address is usually a wildcard, and the host in a node's name may resolve only inside the cluster.
    func hosts(seenFrom management: EndpointURL) -> [String] {
        let wildcards = ["", "0.0.0.0", "::"]
        let boundAddress = ipAddress.flatMap { wildcards.contains($0) ? nil : $0 }
        let hostInNodeName = node?.split(separator: "@").last.map(String.init)
        // Skip loopback addresses of a remote broker, because they would lead to this machine instead.
        let isBrokerLocal = management.hostName.isLoopback
        return [boundAddress, hostInNodeName].compactMap { $0.map(HostName.init) }
            .filter { isBrokerLocal || !$0.isLoopback }.map(\.inURL)
    }
}

extension Overview {
    /// The nodes that are up, by name. Empty for a user without the tag "monitoring", who cannot see the listeners.
    var listeningNodes: [String] { Set(listeners.compactMap(\.node)).sorted() }
}
