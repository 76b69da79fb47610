import Foundation
package import WarrenAMQPClient
import WarrenBrokerLog
package import WarrenClientTLS
package import WarrenConfig
package import WarrenManagementClient
package import WarrenManagementModel
package import WarrenMessages
package import WarrenMonitor
import WarrenProxy

/// A remote broker: the management endpoints of its nodes, its AMQP addresses, and the user's settings for it.
package struct RemoteTarget: Sendable {
    /// A mistake in the user's settings. The description names the option or field that contains it.
    package struct Problem: Error, CustomStringConvertible {
        package let description: String

        /// Runs `read`, and rethrows its error as a problem with the option or field that `settingName` names.
        fileprivate static func reading<Value>(_ settingName: String, _ read: () throws -> Value) throws -> Value {
            do { return try read() } catch { throw Problem(description: "\(settingName): \(error)") }
        }
    }

    /// The settings for a broker, from a context or the command line.
    package struct Plan: Sendable {
        package var context: Context?
        package var urls: [String]
        package var amqpURLs: [String]
        /// The option or context field that `amqpURLs` came from, for error messages.
        package var amqpName: String
        package var metricsURLs: [String]
        /// The option or context field that `metricsURLs` came from, for error messages.
        package var metricsName: String
        /// The password of the context's login for the metrics.
        package var metricsPassword: String?
        package var allowsInsecure: Bool
        package var tls: ClientTLSFiles
        let proxies: ProxyRules
        /// The environment variables, which may contain the user and the password.
        package var environment: [String: String]
        /// The password that was read from the context's password source.
        package var password: String?
        /// Where to read the password again once the broker has refused it; nil to keep the first.
        package var passwordSource: PasswordSource?
        /// A bearer token that was already read from the context's token source. It is used before that source is read
        /// again.
        package var firstToken: String?
        /// A login that the user has typed. It overrides the user and password from the context, the URL and the
        /// environment.
        package var login: Login?
        /// The virtual host that the user has chosen; nil for all.
        package var vhost: String?
        package var tunnel: Tunnel?
        /// Called with a warning for the user if a URL contains a password or accepts any certificate.
        package var warn: (@Sendable (String) -> Void)?

        package init(_ context: Context?, environment: [String: String]) {
            self.context = context
            vhost = context?.vhost
            self.environment = environment
            urls = context?.urls ?? []
            amqpURLs = context?.amqpURLs ?? []
            amqpName = "amqp of \(context?.name ?? "")"
            metricsURLs = context?.metricsURLs ?? []
            metricsName = "metrics of \(context?.name ?? "")"
            proxies = context?.proxies ?? .environment
            allowsInsecure = context?.isInsecure == true
            tls = ClientTLSFiles(
                authorities: context?.authorities, certificate: context?.certificate, key: context?.key)
        }

        /// The context's login for the metrics. It is not sent to addresses from the command line.
        fileprivate var metricsLogin: Credentials? {
            guard let user = context?.metricsLogin?.user, let metricsPassword, metricsURLs == context?.metricsURLs
            else {
                return nil
            }
            return Credentials(user: user, password: metricsPassword)
        }

        /// Checks whether a broker at `url` accepts the login, and throws if not. It serves as a `Connector.Knock`.
        @Sendable package func tryLogin(at url: String, as login: Login?) async throws {
            var plan = self
            plan.urls = [url]
            plan.login = login
            plan.warn = nil
            let endpoint = try RemoteTarget(plan).endpoints[0]
            // The endpoint must be shut down in either case, so an error is thrown only afterwards.
            var failure: (any Error)?
            do { try await endpoint.checkLogin() } catch { failure = error }
            await endpoint.shutdown()
            if let failure { throw failure }
        }
    }

    package let endpoints: [RemoteEndpoint]
    package let context: Context?
    package let vhost: String?
    /// The name of the user; empty for a login with a token.
    package let user: String
    package let lock: Lock
    package let tunnel: Tunnel?
    package let amqp: AMQPAddresses
    /// The logs of its nodes. They replace the log commands of the context.
    package var logFiles: [String] = []

    /// Creates the endpoints. Nothing is sent yet.
    ///
    /// - Throws: ``Problem``, `ConfigurationError` or `PasswordMissing` if the plan is invalid or incomplete.
    package init(_ plan: Plan) throws {
        let metrics = try Problem.reading(plan.metricsName) {
            try MetricsAddresses(plan.metricsURLs, login: plan.metricsLogin)
        }
        let nodes = try Self.makeEndpoints(for: plan, metrics: metrics)
        guard let first = nodes.first else { throw ConfigurationError.notAnAddress }
        endpoints = nodes.map(\.endpoint)
        context = plan.context
        vhost = plan.vhost
        user = first.credentials.user
        tunnel = plan.tunnel
        lock = Lock(
            name: context?.name ?? first.url.host,
            isLoopback: tunnel == nil && nodes.allSatisfy { plan.proxies.isThisMachine($0.url.hostName) },
            locked: context?.isLocked)
        amqp = try Problem.reading(plan.amqpName) {
            try AMQPAddresses(
                plan.amqpURLs, beside: nodes, allowsInsecure: plan.allowsInsecure, tls: plan.tls, proxies: plan.proxies
            )
        }
        for warning in amqp.configured.flatMap(\.warnings) { plan.warn?(warning) }
    }

    /// Creates an endpoint for each of the plan's URLs, and returns it with its parsed URL and its login.
    private static func makeEndpoints(for plan: Plan, metrics: MetricsAddresses) throws -> [AMQPAddresses.Management] {
        // The context's user and password override those in the environment.
        var environment = plan.environment
        if let user = plan.context?.user { environment[Credentials.userVariable] = user }
        if let password = plan.password { environment[Credentials.passwordVariable] = password }
        let token = plan.context?.token.map { Self.token(from: $0, first: plan.firstToken) }
        return try plan.urls.map { text -> AMQPAddresses.Management in
            let url = try EndpointURL(text)
            if url.hasPassword {
                plan.warn?(
                    "the password in the URL of \(url.address) shows in process lists; "
                        + "set \(Credentials.passwordVariable) instead")
            }
            var credentials = try token.map(Credentials.init) ?? Self.credentials(plan.login, url, environment)
            if let source = plan.passwordSource, plan.login == nil, !url.hasPassword {
                credentials.renewPassword {
                    try await source.readInBackground(environment: ProcessInfo.processInfo.environment)
                }
            }
            let endpoint = try RemoteEndpoint(
                url, credentials: credentials, metrics: metrics, allowInsecure: plan.allowsInsecure, tls: plan.tls,
                proxies: plan.proxies, obstacle: { [tunnel = plan.tunnel] in tunnel?.obstacle() })
            return (endpoint, url, credentials)
        }
    }

    /// Opens a context while the console is on the screen. This ignores the command line's options and the variables
    /// `WARREN_USER` and `WARREN_PASSWORD`, because they were meant for the broker that the console started on.
    package init(opening context: Context, login: Login? = nil) async throws {
        var plan = Plan(context, environment: [:])
        plan.login = login
        plan.tunnel = try await Tunnel.open(context)
        plan.metricsPassword = try await context.metricsLogin?.password.readInBackground(
            environment: ProcessInfo.processInfo.environment)
        if login == nil {
            plan.password = try await context.password?.readInBackground(
                environment: ProcessInfo.processInfo.environment)
        }
        do {
            try self.init(plan)
        } catch ConfigurationError.insecure(let address) {
            throw Problem(
                description: "\(address) would send the password unencrypted; use https, or add insecure: true")
        }
    }

    /// Where the AMQP addresses come from: the user, or else the broker's list of listeners.
    package var origin: MessageMover.Origin { amqp.configured.isEmpty ? .listeners : .user }

    /// The name under which the broker's muted problems and safety copies are stored: the name of its context, or else
    /// its first address.
    package var name: String { context?.name ?? endpoints.map(\.address).min() ?? "" }

    /// How its context wants the broker to be diagnosed.
    package var configuredDiagnosis: DiagnosisOptions {
        var options = DiagnosisOptions()
        options.patience = context?.patience ?? options.patience
        options.maxWaits = context?.maxWaits ?? []
        options.followLog = { [logSources] in await BrokerLog(logSources).follow(report: $0) }
        return options
    }

    /// The logs that the user has named, or else the one that the broker may offer itself.
    private var logSources: [BrokerLog.Source] {
        if !logFiles.isEmpty { return logFiles.map(BrokerLog.Source.file) }
        if let commands = context?.logCommands, !commands.isEmpty { return commands.map(BrokerLog.Source.command) }
        return [
            .recent { [endpoints] in
                for endpoint in endpoints.dropLast() {
                    do throws(EndpointError) { return try await endpoint.recentLog() } catch { continue }
                }
                return try await endpoints.last?.recentLog()
            }
        ]
    }

    /// Why a command must not change the broker; nil if it may. `unlock` lists the names given with `--unlock`.
    package func refusal(unlock: [String]) -> String? {
        if let context, context.isReadOnly { return "the context \(context.name) is read-only" }
        return lock.refusal(unlock: unlock)
    }

    /// A mover that uses only AMQP, with no fallback to a shovel.
    package var mover: MessageMover { MessageMover(origin: origin, addresses: amqp.find) }

    /// Returns the AMQP addresses of a mover, after proving that they reach this broker.
    ///
    /// - Throws: If an address reaches another broker, or may do so.
    package func prove(_ mover: MessageMover, in vhost: String?) async throws(EndpointError) -> [AMQPURI] {
        // If no endpoint answers, use the first one and let the proof report the failure.
        let index = (try? await RemoteEndpoint.firstOverview(of: endpoints).index) ?? 0
        return try await mover.provenAddresses(in: vhost, at: endpoints[index])
    }

    /// The login that the user has typed, or else the one from the URL or the environment.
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

    /// A bearer token that is read from `source` whenever a new one is needed. If `first` is given, it is used once
    /// before the source is read.
    private static func token(from source: PasswordSource, first: String?) -> BearerToken {
        BearerToken(first: first) {
            try await source.readInBackground(.token, environment: ProcessInfo.processInfo.environment)
        }
    }
}
