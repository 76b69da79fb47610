internal import HTTPTypes
internal import Hummingbird
internal import HummingbirdCore
internal import WarrenManagementModel
internal import WarrenServerTLS

/// RabbitMQ's management API over any endpoint: routes, shapes and status codes as RabbitMQ 3.10 has them
/// (https://www.rabbitmq.com/docs/management, "HTTP API").
///
/// A field for which Warren has no value is left out, so that no monitor mistakes it for a measured 0. That applies to
/// the Erlang figures, `consumer_utilisation`, `idle_since`, `messages_ram`, `messages_persistent`,
/// `head_message_timestamp`, `churn_rates`, and the samples that `lengths_age` and `msg_rates_age` request.
struct ManagementAPI: Sendable {
    /// The endpoint that the routes query. While a request is being answered, it is restricted to the permissions of
    /// that request's user.
    private(set) var endpoint: any ServedEndpoint
    /// The user whose request is being answered.
    private(set) var account: Account?
    private let unrestrictedEndpoint: any ServedEndpoint
    let tls: ServerTLS?
    let recentLog: @Sendable () -> String
    let lastInjector: LastInjector
    private let middleware: any MiddlewareProtocol<Request, Response, APIContext>
    private let httpListeners: HTTPListeners

    private static let router = APIRouter(routes)

    init(endpoint: any ServedEndpoint, _ settings: ManagementSettings = ManagementSettings()) {
        self.endpoint = endpoint
        unrestrictedEndpoint = endpoint
        tls = settings.tls
        recentLog = settings.recentLog
        lastInjector = settings.lastInjector
        middleware = Self.guards(settings, BasicAuthentication(settings))
        httpListeners = settings.listeners
    }

    /// The middleware that each request passes, in this order, before it reaches its route. A metrics port checks no
    /// password and reads no body.
    @MiddlewareFixedTypeBuilder<Request, Response, APIContext>
    private static func guards(
        _ settings: ManagementSettings, _ authentication: BasicAuthentication
    ) -> some MiddlewareProtocol<Request, Response, APIContext> {
        BrowserGuard(hosts: settings.hostNames, checksOrigin: !settings.servesOnlyMetrics)
        if !settings.servesOnlyMetrics {
            // The password is checked first, so the body of an unauthenticated request is never kept in memory.
            authentication
            BodyReader(bodies: settings.bodies, timeout: settings.bodyTimeout, authentication: authentication)
        }
    }

    /// The API without the permission checks for the request's user. Health checks need this, because they must also
    /// judge queues that the user cannot see.
    var unrestricted: ManagementAPI {
        var api = self
        api.endpoint = unrestrictedEndpoint
        api.account = nil
        return api
    }

    /// Passes a request through the middleware to its route, and turns any error into a reply in RabbitMQ's format.
    /// `inviteBody` is called before the body is read, so that the caller can send "100 Continue".
    func respond(
        to request: Request, from client: APIClient, inviteBody: @escaping @Sendable () -> Void = {}
    ) async -> Response {
        do {
            guard APIRouter.methods.contains(request.method) else { throw APIFailure.notAllowed }
            let reason = HTTPField.Name("X-Reason").flatMap { request.headers[$0] }
            let apiRequest = try APIRequest(target: request.uri.string, reason: reason, client: client).orNotFound()
            let context = APIContext(source: .init(api: self, request: apiRequest, inviteBody: inviteBody))
            return try await middleware.handle(request, context: context) { request, context in
                // A metrics port requires no login, so it must serve nothing but `/metrics`.
                let isLoggedIn = context.account != nil
                guard isLoggedIn || apiRequest.path.first == "metrics" else { throw APIFailure.notFound }
                return try await Self.router.respond(to: request, context: context)
            }
        } catch let failure as APIFailure {
            return failure.reply.response
        } catch let error as EndpointError {
            return APIFailure(error).reply.response
        } catch {
            return APIFailure(status: 500, error: "internal_error", reason: "\(type(of: error))").reply.response
        }
    }

    /// Checks the account's permissions and runs the route on its behalf. Without an account, as on a metrics port,
    /// nothing is checked. The reply to a GET is then sorted and reduced to the columns that the query asks for.
    func answer(_ request: APIRequest, by route: APIRoute, for account: Account?) async throws -> APIReply {
        var api = self
        var request = request
        if let account {
            request.user = account.user.name
            api.endpoint = endpoint.acting(as: account)
            api.account = account
            try await api.authorize(account, for: route.need, vhost: request.parameters["vhost"])
        }
        let handler = route.answer(api)
        let reply = try await handler(request)
        return route.method == .get ? try reply.shaped(by: request.query) : reply
    }

    // MARK: The broker and its nodes

    func overview(_ request: APIRequest) async throws -> APIReply { try .json(try await overviewWithListeners()) }

    /// The endpoint's overview. For a user with the tag `monitoring`, the HTTP ports are added to its listeners.
    func overviewWithListeners() async throws -> Overview {
        var overview = try await endpoint.overview()
        // There is no account when Warren itself asks, as in a health check.
        let seesListeners = account?.has(.monitoring) ?? true
        if seesListeners { overview.listeners += httpListeners.all }
        return overview
    }

    // MARK: Vhosts

    func vhosts(_ request: APIRequest) async throws -> APIReply {
        try .list(try await endpoint.vhosts(), request.query, name: \.name)
    }

    func vhost(_ request: APIRequest) async throws -> APIReply {
        try .json(try await find(vhost: try request.parameter("vhost")))
    }

    func deleteVhost(_ request: APIRequest) async throws -> APIReply {
        try await endpoint.deleteVhost(name: try request.parameter("vhost"))
        return .done
    }

    /// Returns the vhost with this name, or throws 404. Many routes call this only to check that the vhost exists.
    @discardableResult
    func find(vhost name: String) async throws -> VhostInfo {
        try await endpoint.vhosts().first { $0.name.exact == name.exact }.orNotFound()
    }

    // MARK: Connections, channels, consumers

    func connections(_ request: APIRequest) async throws -> APIReply {
        try await list(request, endpoint.connections) { ObjectID(vhost: $0.vhost ?? "", name: $0.name) }
    }

    func connection(_ request: APIRequest) async throws -> APIReply {
        try .json(try await connection(named: try request.parameter("name")))
    }

    func closeConnection(_ request: APIRequest) async throws -> APIReply {
        try await endpoint.closeConnection(
            name: try request.parameter("name"), reason: request.reason ?? "Closed via management plugin")
        return .done
    }

    func connectionsOfUser(_ request: APIRequest) async throws -> APIReply {
        let user = try request.parameter("user")
        if let account, account.user.name.exact != user.exact {
            try await authorize(account, for: .monitoring, vhost: nil)
        }
        return try .list(try await connections(ofUser: user), request.query, name: \.name)
    }

    func closeConnectionsOfUser(_ request: APIRequest) async throws -> APIReply {
        for connection in try await connections(ofUser: try request.parameter("user")) {
            // Ignore "not found", because the client may have closed the connection since it was listed.
            _ = try await exists {
                try await endpoint.closeConnection(
                    name: connection.name, reason: request.reason ?? "Closed via management plugin")
            }
        }
        return .done
    }

    private func connections(ofUser user: String) async throws -> [ConnectionInfo] {
        try await all(endpoint.connections, vhost: nil).filter { $0.user.exact == user.exact }
    }

    func channelsOfConnection(_ request: APIRequest) async throws -> APIReply {
        let name = try await connection(named: try request.parameter("name")).name
        let channels = try await all(endpoint.channels, vhost: nil)
        return try .json(channels.filter { $0.connectionDetails?.connectionName == name })
    }

    func channels(_ request: APIRequest) async throws -> APIReply {
        try await list(request, endpoint.channels) { ObjectID(vhost: $0.vhost ?? "", name: $0.name) }
    }

    func channel(_ request: APIRequest) async throws -> APIReply {
        try .json(try await endpoint.channel(name: try request.parameter("name")))
    }

    func consumers(_ request: APIRequest) async throws -> APIReply {
        try .json(try await endpoint.consumers(vhost: try await requestedVhost(request)))
    }

    private func connection(named name: String) async throws -> ConnectionInfo {
        try await all(endpoint.connections, vhost: nil).first { $0.name == name }.orNotFound()
    }

    // MARK: Lists

    /// Replies with the items of the path's vhost, or of all vhosts: a plain array, or a single page if the query asks
    /// for one. `fetchPage` is the endpoint's method for the list, and `id` gives the vhost and name that an item is
    /// sorted by.
    func list<Item: Encodable & Sendable>(
        _ request: APIRequest, _ fetchPage: @Sendable (ListRequest) async throws(EndpointError) -> Page<Item>,
        id: (Item) -> ObjectID
    ) async throws -> APIReply {
        let items = try await all(fetchPage, vhost: try await requestedVhost(request))
        return try .list(items.sorted(byID: id), request.query) { id($0).name }
    }

    /// Fetches a whole list, by asking `fetchPage` for a single page of unlimited size.
    func all<Item: Sendable>(
        _ fetchPage: @Sendable (ListRequest) async throws(EndpointError) -> Page<Item>, vhost: String?
    ) async throws -> [Item] {
        var listRequest = ListRequest(vhost: vhost)
        listRequest.pageSize = .max
        return try await fetchPage(listRequest).items
    }

    /// The vhost that the path names, or nil if the request is for all vhosts. Throws 404 if the vhost does not exist.
    func requestedVhost(_ request: APIRequest) async throws -> String? {
        guard let vhost = request.parameters["vhost"] else { return nil }
        try await find(vhost: vhost)
        return vhost
    }
}

extension Optional {
    /// The value. Throws 404 if there is none.
    func orNotFound() throws(APIFailure) -> Wrapped {
        guard let self else { throw .notFound }
        return self
    }
}
