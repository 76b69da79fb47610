import Foundation
import Synchronization
import WarrenAMQPClient
import WarrenConfig
import WarrenConsoleApp
import WarrenDrills
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMonitor
import WarrenProxy

/// A remote broker: its endpoints with the settings that belong to them.
struct RemoteTarget {
    /// What a context or the command line says of a broker.
    struct Plan {
        var context: Context?
        var urls: [String]
        var amqpURLs: [String]
        /// Where the user has written the AMQP addresses, for errors.
        var amqpName: String
        /// The Prometheus endpoints, and where the user has written them.
        var metricsURLs: [String]
        var metricsName: String
        var allowsInsecure: Bool
        var tls: ClientTLSFiles
        let proxies: ProxyRules
        /// The variables that may give user and password.
        var environment: [String: String]
        /// The password from the context's source.
        var password: String?
        /// A token that was read already.
        var firstToken: String?
        /// A login that the user has typed. It replaces every other.
        var login: Login?
        var tunnel: Tunnel?
        /// Whether to warn of a password in a URL.
        var warns = true

        init(_ context: Context?, environment: [String: String]) {
            self.context = context
            self.environment = environment
            (urls, amqpURLs, amqpName) = (
                context?.urls ?? [], context?.amqpURLs ?? [], "amqp of \(context?.name ?? "")"
            )
            (metricsURLs, metricsName) = (context?.metricsURLs ?? [], "metrics of \(context?.name ?? "")")
            proxies = context?.proxies ?? .environment
            allowsInsecure = context?.isInsecure == true
            tls = ClientTLSFiles(
                authorities: context?.authorities, certificate: context?.certificate, key: context?.key)
        }

        /// Makes one request at a URL; see `Connector.Knock`.
        @Sendable func knock(at url: String, as login: Login?) async throws {
            var plan = self
            (plan.urls, plan.login, plan.warns) = ([url], login, false)
            let endpoint = try RemoteTarget(plan).endpoints[0]
            let answer = await Result { try await endpoint.knock() }
            await endpoint.shutdown()
            try answer.get()
        }
    }

    let endpoints: [RemoteEndpoint]
    let context: Context?
    let lock: Lock
    let tunnel: Tunnel?
    /// The AMQP addresses through which messages are moved.
    let amqp: AMQPAddresses

    /// Makes the endpoints; nothing is sent yet.
    init(_ plan: Plan) throws {
        var environment = plan.environment
        if let user = plan.context?.user { environment[Credentials.userVariable] = user }
        if let password = plan.password { environment[Credentials.passwordVariable] = password }
        let token = plan.context?.token.map { Self.token(from: $0, first: plan.firstToken) }
        let metrics = try Failure.reading(plan.metricsName) { try MetricsAddresses(plan.metricsURLs) }
        let places = try plan.urls.map { text -> AMQPAddresses.Management in
            let url = try EndpointURL(text)
            if url.hasPassword, plan.warns {
                Main.standardError(
                    "warren: the password in the URL of \(url.address) shows in process lists; "
                        + "set \(Credentials.passwordVariable) instead")
            }
            let credentials = try token.map(Credentials.init) ?? Self.credentials(plan.login, url, environment)
            let endpoint = try RemoteEndpoint(
                url, credentials: credentials, metrics: metrics, allowInsecure: plan.allowsInsecure, tls: plan.tls,
                proxies: plan.proxies, obstacle: { [tunnel = plan.tunnel] in tunnel?.obstacle() })
            return (endpoint, url, credentials)
        }
        guard let first = places.first else { throw ConfigurationError.notAnAddress }
        endpoints = places.map(\.endpoint)
        (context, tunnel) = (plan.context, plan.tunnel)
        lock = Lock(
            name: context?.name ?? first.url.host,
            isLoopback: tunnel == nil && places.allSatisfy { plan.proxies.isThisMachine($0.url.hostName) },
            locked: context?.isLocked)
        amqp = try Failure.reading(plan.amqpName) {
            try AMQPAddresses(
                plan.amqpURLs, beside: places, allowsInsecure: plan.allowsInsecure, tls: plan.tls, proxies: plan.proxies
            )
        }
    }

    /// Opens a context while the console is on the screen. The options of the command line, `WARREN_USER` and
    /// `WARREN_PASSWORD` are not used: they were meant for the broker that the console started on.
    init(opening context: Context, login: Login? = nil) async throws {
        var plan = Plan(context, environment: [:])
        plan.login = login
        plan.tunnel = try await Tunnel.open(context)
        if login == nil {
            plan.password = try await context.password?.readInBackground(
                environment: ProcessInfo.processInfo.environment)
        }
        do {
            try self.init(plan)
        } catch ConfigurationError.insecure(let address) {
            throw Failure("\(address) would show the password to the network; use https, or add insecure: true", .usage)
        }
    }

    /// The broker for the console. `display` has the options that hold for every broker.
    func broker(_ display: DisplayOptions) throws -> ConsoleBroker {
        var settings = try display.settings(theme: context?.theme)
        settings.context = context.map(ContextLabel.init)
        settings.lock = lock
        settings.isReadOnly = settings.isReadOnly || context?.isReadOnly == true
        settings.allowsCopies = context?.allowsCopies ?? true
        settings.queues.vhost = context?.vhost
        settings.diagnosis.patience = display.patience ?? context?.patience ?? settings.diagnosis.patience
        settings.amqpAddress = amqp.describe
        let mover = MessageMover(fallback: ShovelMover(endpoints: endpoints), origin: origin, addresses: amqp.find)
        let proven: ProvenAddresses = { vhost throws(EndpointError) in try await prove(mover, in: vhost) }
        let probe = ConfirmProbe { vhost throws(EndpointError) in
            let found = try await amqp.findAll()
            let all = MessageMover(origin: origin) { () throws(EndpointError) in found.map(\.address) }
            return zip(found, try await prove(all, in: vhost)).map { ($0.node ?? $1.description, $1) }
        }
        settings.probeName = ConfirmProbe.name()
        var broker = ConsoleBroker(
            endpoints: endpoints, settings: settings, interval: display.interval ?? context?.refresh ?? .seconds(1),
            mover: mover, probe: probe,
            drills: BrokerDrills(management: endpoints, vhost: context?.vhost, addresses: proven))
        broker.tunnel = tunnel
        return broker
    }

    var origin: MessageMover.Origin { amqp.named.isEmpty ? .listeners : .user }

    /// Throws unless a command may change the broker. `unlock` is the name that the user has given.
    func checkAllowed(unlock: some Sequence<String>) throws(Failure) {
        if let context, context.isReadOnly { throw Failure("the context \(context.name) is read-only", .notPermitted) }
        if lock.isClosed(at: .zero), !unlock.contains(lock.name) {
            throw Failure("\(lock.name) is locked; add --unlock \(lock.name)", .notPermitted)
        }
    }

    /// The addresses of a mover, once they are shown to reach this broker.
    private func prove(_ mover: MessageMover, in vhost: String?) async throws(EndpointError) -> [AMQPURI] {
        // If no endpoint answers, the proof says so.
        let place = (try? await RemoteEndpoint.firstOverview(of: endpoints).place) ?? 0
        return try await mover.provenAddresses(in: vhost, at: endpoints[place])
    }

    private static func credentials(_ typed: Login?, _ url: EndpointURL, _ environment: [String: String]) throws
        -> Credentials
    {
        if let typed { return Credentials(user: typed.user, password: typed.password) }
        do {
            return try Credentials(for: url, environment: environment)
        } catch .passwordMissing(let user) {
            throw PasswordMissing(user: user)
        }
    }

    private static func token(from source: PasswordSource, first: String?) -> BearerToken {
        let first = Mutex(first)
        return BearerToken {
            if let token = first.withLock({ $0.take() }) { return token }
            return try await source.readInBackground(.token, environment: ProcessInfo.processInfo.environment)
        }
    }

}

extension RemoteEndpoint {
    /// Returns as soon as a broker has accepted the login. While a node is silent, RabbitMQ gives no overview for a minute.
    fileprivate func knock() async throws {
        try await withThrowingTaskGroup(of: Bool.self) { group in
            defer { group.cancelAll() }
            group.addTask {
                _ = try await self.capabilities()
                return true
            }
            group.addTask {
                try await Task.sleep(for: .milliseconds(500))
                // If this fails, the other request says why.
                return (try? await self.identity()) != nil
            }
            while try await group.next() == false {}
        }
    }
}
