import ArgumentParser
import Foundation
import WarrenClientTLS
import WarrenConfig
import WarrenManagementClient
import WarrenManagementModel
import WarrenProxy
import WarrenRemote

/// The options that name a remote broker.
struct EndpointOptions: ParsableArguments {
    /// How a command uses its broker. A command that only reads defaults to the ``localBroker``.
    enum Use { case reading, changing }

    static let localBroker = "http://127.0.0.1:15672"
    static let defaultAddressHelp = "Without an address or --context, it reads the broker at \(localBroker)."
    static let unlockHelp = ArgumentHelp(
        "Unlock this context or host. Remote brokers are locked by default.", valueName: "name")
    static let addressHelp = ArgumentHelp(
        "The management API of a RabbitMQ, LavinMQ or Warren: localhost, HOST:PORT or a URL. Give one for each node.",
        valueName: "address")

    // Each help text fits on one line at 80 columns, so that `warren --help` stays short.
    @Option(
        name: .customLong("connect"),
        help: ArgumentHelp("Same as the address argument; one per node.", valueName: "address"))
    var addresses: [String] = []

    @OptionGroup var contextOption: ContextOption

    @Option(help: ArgumentHelp("Only this vhost.", valueName: "name"))
    var vhost: String?

    @OptionGroup var login: LoginOptions

    @Flag(help: "Send the password to another machine without TLS.")
    var insecure = false

    @Option(help: ArgumentHelp("CA certificates to verify the broker with.", valueName: "file"), completion: .file())
    var cacertfile: String?

    @Option(help: ArgumentHelp("Client certificate; requires --keyfile.", valueName: "file"), completion: .file())
    var certfile: String?

    @Option(help: ArgumentHelp("The private key of --certfile.", valueName: "file"), completion: .file())
    var keyfile: String?

    @Option(
        name: .customLong("amqp"),
        help: ArgumentHelp("Each node's AMQP URL, to move messages and to probe.", valueName: "url"))
    var amqpAddresses: [String] = []

    @Option(name: .customLong("metrics"), help: ArgumentHelp("Each node's Prometheus URL, or off.", valueName: "url"))
    var metricsAddresses: [String] = []

    var context: String? { contextOption.name }

    /// Whether a remote broker was specified, by its context or by an address.
    var namesBroker: Bool { context != nil || !addresses.isEmpty }

    /// The vhost of `--vhost` or of the context, which is known even if the broker cannot be reached.
    var chosenVhost: String? { vhost ?? (try? loadContext(environment: ProcessInfo.processInfo.environment))?.vhost }

    /// The broker's label in Prometheus metrics: its context, or else the first of its addresses in sorted order. It
    /// comes from the command line alone, so that it is the same whether or not the broker can be reached.
    func brokerLabel(adding words: [String]) -> String {
        if let context { return context }
        guard let address = (addresses + words).min() else { return "localhost" }
        return address.withoutLogin
    }

    /// Without the invalid ones, which are reported on connecting.
    private var parsedAddresses: [BrokerAddress] {
        addresses.compactMap { try? BrokerAddress($0, allowsInsecure: insecure) }
    }

    /// The first given option that applies only to a remote broker; nil if there is none.
    var firstGivenOption: String? {
        let options = [
            ("--vhost", vhost != nil),
            ("--insecure", insecure), ("--cacertfile", cacertfile != nil), ("--certfile", certfile != nil),
            ("--amqp", !amqpAddresses.isEmpty), ("--metrics", !metricsAddresses.isEmpty),
        ]
        guard let (name, _) = options.first(where: { _, isGiven in isGiven }) else { return nil }
        return name
    }

    func validate() throws {
        if context != nil, !addresses.isEmpty {
            throw ValidationError("specify either --context or an address, not both")
        }
        if (certfile == nil) != (keyfile == nil) { throw ValidationError("use --certfile and --keyfile together") }
    }

    /// Returns these options plus the addresses that were given as plain arguments instead of with `--connect`.
    func adding(_ words: [String]) throws -> EndpointOptions {
        if let word = words.first(where: { !BrokerAddress.looksLikeAddress($0) }) {
            let isSubcommand = WarrenCommand.configuration.subcommands.contains { $0.name == word }
            let advice = isSubcommand ? "A subcommand comes first: warren \(word) ADDRESS" : Self.advice(word)
            throw Failure("'\(word)' is not an address. \(advice)", .usage)
        }
        var options = self
        options.addresses += words
        options.vhost = vhost ?? options.parsedAddresses.lazy.compactMap(\.vhost).first
        try options.validate()
        return options
    }

    /// Like ``adding(_:)``, for a command that needs a broker. If none is given, a reading command uses ``localBroker``
    /// and a changing command fails.
    func adding(_ words: [String], for use: Use) throws -> EndpointOptions {
        if !words.isEmpty || namesBroker { return try adding(words) }
        guard use == .reading else {
            throw Failure(
                "ADDRESS is missing; specify a broker: its address, such as localhost, or --context NAME", .usage)
        }
        return try adding([Self.localBroker])
    }

    /// The hint for a word that is not an address, in case the user meant it as a host name or a context name.
    static func advice(_ word: String) -> String {
        "For a host with this name, use \(word):15672. For a context, use --context \(word)."
    }

    /// The broker to connect to; nil if the options name none. This opens the broker's tunnel if it has one, and may
    /// prompt for a login at the terminal. With `rereadsPassword`, a refused password is read again from its source.
    func target(rereadsPassword: Bool = false) async throws -> RemoteTarget? {
        guard namesBroker else { return nil }
        do {
            var plan = try await plan()
            let typedAddresses = try addresses.map { try BrokerAddress($0, allowsInsecure: insecure) }
            // A context that logs in with a token has no password to ask for.
            let canPrompt = LoginPrompt.isAvailable && plan.context?.token == nil
            let connector = Connector(
                typedAddresses + plan.urls.map(BrokerAddress.init(url:)), user: try user(of: plan),
                ask: canPrompt ? LoginPrompt.ask : nil,
                say: Main.warn, knock: plan.tryLogin)
            // Try the addresses, to find the URLs that answer and a login that the broker accepts.
            let (urls, acceptedLogin) = try await connector.find()
            plan.urls = urls
            plan.login = acceptedLogin
            if rereadsPassword {
                plan.passwordSource = login.passwordFile == nil ? plan.context?.password : login.source
            }
            return try RemoteTarget(plan)
        } catch {
            throw Failure(connecting: error, to: context)
        }
    }

    /// Collects the settings for connecting, from the context and the command line. This opens the context's tunnel and
    /// reads the password or token, which may run external commands.
    private func plan() async throws -> RemoteTarget.Plan {
        let environment = ProcessInfo.processInfo.environment
        let savedContext = try loadContext(environment: environment)
        var plan = RemoteTarget.Plan(savedContext, environment: environment)
        applyOptions(to: &plan)
        if let savedContext { plan.tunnel = try await Tunnel.open(savedContext) }
        plan.password = try login.password()
        if plan.password == nil { plan.password = try await savedContext?.password?.read(environment: environment) }
        plan.metricsPassword = try await savedContext?.metricsLogin?.password.read(environment: environment)
        plan.firstToken = try await savedContext?.token?.read(.token, environment: environment)
        return plan
    }

    /// Loads the saved context that `--context` names; nil without that option. If `--user` names another user, the
    /// context's own login is removed.
    private func loadContext(environment: [String: String]) throws -> Context? {
        var savedContext = try Failure.reading("--context") {
            try context.map { try ContextFile.load(path: nil, environment: environment).context(named: $0) }
        }
        if savedContext?.token != nil, login.isGiven {
            throw Failure("this context logs in with a token: leave out --user and --password-file", .usage)
        }
        // If `--user` names another user, drop the context's password, which belongs to the context's user.
        if let user = login.user, user != savedContext?.user {
            savedContext?.user = nil
            savedContext?.password = nil
        }
        return savedContext
    }

    /// Overrides the context's settings with the options from the command line.
    private func applyOptions(to plan: inout RemoteTarget.Plan) {
        if let user = login.user { plan.environment[Credentials.userVariable] = user }
        if !amqpAddresses.isEmpty {
            plan.amqpURLs = amqpAddresses
            plan.amqpName = "--amqp"
        }
        if !metricsAddresses.isEmpty {
            plan.metricsURLs = metricsAddresses
            plan.metricsName = "--metrics"
        }
        plan.allowsInsecure = plan.allowsInsecure || insecure
        plan.warn = Main.warn
        plan.vhost = vhost ?? plan.context?.vhost
        if let cacertfile { plan.tls.authorities = cacertfile }
        if let certfile {
            plan.tls.certificate = certfile
            plan.tls.key = keyfile
        }
    }

    /// The user name from the URL, the context, `--user` or the environment; nil if there is none.
    private func user(of plan: RemoteTarget.Plan) throws -> String? {
        let urls = parsedAddresses.compactMap { try? EndpointURL($0.urls[0]) }
        let usersInURLs = urls.compactMap(\.user)
        if let user = login.user, usersInURLs.contains(where: { $0 != user }) {
            throw Failure("--user and the URL specify different users: remove the login from the URL", .usage)
        }
        return urls.first?.user ?? plan.context?.user ?? plan.environment[Credentials.userVariable]
    }
}

extension EndpointOptions {
    /// Runs some work on the first endpoint that answers, and closes all endpoints afterwards.
    ///
    /// - Parameters:
    ///   - reads: Gets the replies of the first round of requests, if the work will share them.
    ///   - lists: What that round includes besides.
    func withEndpoint<Value>(
        sharing reads: SharedReads? = nil, with lists: [RemoteEndpoint.EarlyList] = [],
        _ work: (RemoteEndpoint, RemoteTarget) async throws -> Value
    ) async throws -> Value {
        try await withTarget { target in
            let answeringIndex = try await SharedReads.use(reads) {
                let first = target.endpoints[0]
                async let readAhead: Void? = reads == nil ? nil : first.readAhead(lists, in: target.vhost)
                let index = try await RemoteEndpoint.firstOverview(of: target.endpoints).index
                if index == 0 { await readAhead }
                return index
            }
            let endpoint = target.endpoints[answeringIndex]
            do { return try await work(endpoint, target) } catch EndpointError.notFound(let object) {
                // The API has answered, so the missing object is one that the user named.
                throw Failure(EndpointError.notFound(object).message, .usage)
            }
        }
    }

    /// Connects to the broker, runs some work on it, and closes its endpoints afterwards. An `EndpointError` is
    /// rethrown as a ``Failure``. The options must name a broker, which ``adding(_:for:)`` ensures.
    func withTarget<Value>(rereadsPassword: Bool = false, _ work: (RemoteTarget) async throws -> Value) async throws
        -> Value
    {
        guard let target = try await target(rereadsPassword: rereadsPassword) else {
            preconditionFailure("adding(_:for:) names a broker")
        }
        let result = await Result { try await work(target) }
        for endpoint in target.endpoints { await endpoint.shutdown() }
        do {
            return try result.get()
        } catch let error as EndpointError {
            throw error.failure
        }
    }
}

extension EndpointError {
    /// The message and exit code with which the program ends.
    var failure: Failure {
        switch self {
        case .unauthorized, .forbidden, .notPermitted: Failure(message, .notPermitted)
        case .diskFailed: Failure(message, .ioError)
        case .notBegun: Failure(message, .usage)
        case .refused, .noUsableListener: Failure(message, .no)
        default: Failure(message, .unavailable)
        }
    }
}

extension RemoteTarget {
    /// Throws unless a command may change the broker. `unlock` has the values of `--unlock`.
    func checkAllowed(unlock: [String]) throws(Failure) {
        if let reason = refusal(unlock: unlock) { throw Failure(reason, .notPermitted) }
    }
}

extension Failure {
    /// The failure for an error in connecting to a broker. `context` is the name of the broker's context, if it has
    /// one.
    init(connecting error: any Error, to context: String? = nil) {
        switch error {
        case let failure as Failure: self = failure
        case let problem as RemoteTarget.Problem: self.init(problem.description, .usage)
        case let error as EndpointError: self = error.failure
        default:
            let isUnavailable = error is Connector.NotFound || error is Tunnel.Failure
            let prefix = context.map { "--context \($0): " } ?? ""
            self.init(prefix + "\(error)", isUnavailable ? .unavailable : .usage)
        }
    }
}
