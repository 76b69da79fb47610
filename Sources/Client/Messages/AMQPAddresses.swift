package import WarrenAMQPClient
package import WarrenClientTLS
package import WarrenManagementClient
package import WarrenManagementModel
package import WarrenProxy

/// The AMQP addresses of a broker: those that the user gave, else the listeners that the broker reports.
package struct AMQPAddresses: Sendable {
    /// One management API of the broker, with its address and login.
    package typealias Management = (endpoint: RemoteEndpoint, url: EndpointURL, credentials: Credentials)

    /// The addresses from `--amqp` or the context. If there are none, the broker is asked for its listeners.
    package let configured: [AMQPURI]
    private let managementAPIs: [Management]
    /// Whether a password may go unencrypted to another machine.
    private let allowsInsecure: Bool
    /// The TLS files of the management API, which are used for AMQP too.
    private let tls: ClientTLSFiles
    private let proxies: ProxyRules

    /// Parses the AMQP addresses that the user gave. An address without a user gets the login of the first management
    /// endpoint.
    /// - Throws: As ``AMQPURI/read(_:user:password:allowsInsecure:proxies:management:)``.
    package init(
        _ texts: [String], beside managementAPIs: [Management], allowsInsecure: Bool, tls: ClientTLSFiles,
        proxies: ProxyRules
    ) throws {
        self.managementAPIs = managementAPIs
        self.allowsInsecure = allowsInsecure
        self.tls = tls
        self.proxies = proxies
        guard let (endpoint, url, login) = managementAPIs.first else { throw ConfigurationError.notAnAddress }
        let hooks = ConnectionHooks(obstacle: endpoint.obstacle)
        configured = try AMQPURI.read(
            texts, user: login.user, password: login.password, allowsInsecure: allowsInsecure, proxies: proxies,
            management: url
        ).map { address in
            var address = address.using(tls)
            address.hooks = hooks
            return address
        }
    }

    /// The AMQP addresses that the user gave, or else the listener of the first management endpoint that answers.
    /// - Throws: `noUsableListener` if the broker reports no listener that may be used, or the error of the management
    ///   API.
    package func find() async throws(EndpointError) -> [AMQPURI] {
        // With a token, even configured addresses need a management endpoint, which reports the token's user name.
        let usesToken = managementAPIs.first?.credentials.token != nil
        guard configured.isEmpty || usesToken else { return configured }
        let (index, overview) = try await RemoteEndpoint.firstOverview(of: managementAPIs.map(\.endpoint))
        let addresses = configured.isEmpty ? [try address(at: managementAPIs[index], in: overview)] : configured
        return try await withToken(addresses, at: index)
    }

    /// The AMQP addresses that the user gave, or else the listener and node name of every management endpoint that
    /// answers.
    package func findAll() async throws(EndpointError) -> [(node: String?, address: AMQPURI)] {
        guard configured.isEmpty else { return try await find().map { (nil, $0) } }
        var listeners: [(node: String?, address: AMQPURI)] = []
        for (index, api) in managementAPIs.enumerated() {
            let hasAlternative = !listeners.isEmpty || index < managementAPIs.count - 1
            do throws(EndpointError) {
                let overview = try await api.endpoint.overview()
                let addresses = try await withToken([try address(at: api, in: overview)], at: index)
                listeners += addresses.map { (overview.node, $0) }
            } catch let error where error.isUnanswered && hasAlternative {
                // This node is down, and another one may answer.
            }
        }
        return listeners
    }

    /// If the management API at `index` logs in with a token, fills that login into each address that names no user.
    /// Otherwise the addresses are returned unchanged.
    private func withToken(_ addresses: [AMQPURI], at index: Int) async throws(EndpointError) -> [AMQPURI] {
        guard let token = managementAPIs[index].credentials.token else { return addresses }
        // RabbitMQ takes the token as the password and ignores the user name (https://www.rabbitmq.com/docs/oauth2).
        // The name must still be that of the token's user, because a move compares it with the `user-id` of messages.
        let user = try await managementAPIs[index].endpoint.capabilities().user?.name ?? ""
        let password = try await token.value()
        // What keeps the management API from connecting, such as a tunnel that is down, also applies to AMQP. The
        // closure supplies a fresh token later. If it cannot get one, the old token is used until it expires.
        let hooks = ConnectionHooks(obstacle: managementAPIs[index].endpoint.obstacle) { try? await token.value() }
        return addresses.map { address in
            var address = address
            if address.user.isEmpty {
                address.user = user
                address.password = password
                address.hooks = hooks
            }
            return address
        }
    }

    /// Describes, for a dialog, the AMQP addresses that go with this management endpoint; nil if none is known.
    package func describe(at endpoint: String, _ overview: Overview?) -> String? {
        guard configured.isEmpty else { return configured.map(\.description).joined(separator: " or ") }
        guard let overview, let api = managementAPIs.first(where: { $0.endpoint.address == endpoint }) else {
            return nil
        }
        return try? address(at: api, in: overview).description
    }

    /// The address of the AMQP listener of the node that sent the overview, with the host and login of its management
    /// API.
    /// - Throws: `noUsableListener` if no listener is reported, or if the password would be sent unencrypted without
    ///   the user's consent.
    private func address(at api: Management, in overview: Overview) throws(EndpointError) -> AMQPURI {
        func port(_ name: String) -> Int? {
            let ownListeners = overview.listeners.filter { $0.node == nil || $0.node == overview.node }
            return ownListeners.first { $0.protocol == name }?.port
        }
        let plainPort = port("amqp")
        let tlsPort = port("amqp/ssl")
        let host = api.url.hostName.text
        let isPrivate = proxies.isPrivate(api.url.hostName)
        func uri(_ port: Int, _ tls: AMQPURI.TLS?) -> AMQPURI {
            var uri = AMQPURI(
                host: host, port: port, user: api.credentials.user, password: api.credentials.password, tls: tls)
            uri.proxy = api.endpoint.proxy
            uri.hooks = ConnectionHooks(obstacle: api.endpoint.obstacle)
            return uri
        }
        // Plain AMQP is preferred only where the management API is itself used unencrypted over a private connection.
        let prefersPlain = plainPort != nil && !api.url.isEncrypted && isPrivate
        if let tlsPort, !prefersPlain {
            return uri(tlsPort, .init()).using(tls)
        }
        guard let plainPort else {
            throw .noUsableListener(
                host: host,
                reason: "\(api.endpoint.address) does not report its listeners to this user; "
                    + "set amqp in that broker's context, or use --amqp")
        }
        guard isPrivate || allowsInsecure else {
            throw .noUsableListener(
                host: host,
                reason: "its listener is not encrypted; specify an amqps:// address with --amqp, or use --insecure")
        }
        return uri(plainPort, nil)
    }
}

extension AMQPURI {
    private struct Unencrypted: Error, CustomStringConvertible {
        let address: AMQPURI
        var description: String {
            "\(address) is not encrypted, which would expose the password; use amqps, or allow it with "
                + "--insecure"
        }
    }

    /// Reads the addresses that the user has written. An address without a login gets `user` and `password`.
    ///
    /// AMQP has no proxy variable of its own, so the scheme of the `management` URL chooses between `https_proxy` and
    /// `http_proxy`. Without that URL, amqps counts as https and amqp as http.
    /// - Throws: If a text is not an AMQP URI, or would send the password unencrypted to another machine.
    package static func read(
        _ texts: [String], user: String = "guest", password: String = "guest", allowsInsecure: Bool,
        proxies: ProxyRules = .environment, management: EndpointURL? = nil
    ) throws -> [AMQPURI] {
        let addresses = try texts.map { text in
            var uri = try AMQPURI(text, user: user, password: password)
            let isEncrypted = management?.isEncrypted ?? (uri.tls != nil)
            uri.proxy = try proxies.proxy(for: HostName(uri.host), isEncrypted: isEncrypted)
            return uri
        }
        let exposedAddress = addresses.first { $0.tls == nil && !proxies.isPrivate(HostName($0.host)) }
        if let exposedAddress, !allowsInsecure { throw Unencrypted(address: exposedAddress) }
        return addresses
    }

    /// Returns the address with these TLS files as defaults for those that it does not name. An address without TLS is
    /// returned unchanged.
    func using(_ files: ClientTLSFiles) -> AMQPURI {
        guard var options = tls else { return self }
        options.authorities = options.authorities ?? files.authorities
        if options.certificate == nil {
            options.certificate = files.certificate
            options.key = files.key
        }
        var address = self
        address.tls = options
        return address
    }
}
