internal import HTTPTypes
internal import Hummingbird
internal import HummingbirdCore
internal import Synchronization
internal import WarrenAuth
internal import WarrenManagementModel

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Authenticates requests with HTTP basic authentication (RFC 7617).
final class BasicAuthentication: RouterMiddleware {
    typealias Context = APIContext

    private let settings: ManagementSettings
    private let failures = Mutex(FailedLogins())
    private let createdAt = ContinuousClock.now

    init(_ settings: ManagementSettings) { self.settings = settings }

    /// Passes the request on with its account in the context, or throws if the login is refused.
    func handle(
        _ request: Request, context: Context, next: (Request, Context) async throws -> Response
    ) async throws -> Response {
        var context = context
        context.account = try await account(
            request.headers[.authorization], from: context.source.request.client, at: context.source.api.endpoint)
        return try await next(request, context)
    }

    /// Returns the account that the `Authorization` header names. Throws if the password is wrong, if the user may not
    /// log in from the client's address, or if the user has no management tag. The reply is delayed longer after each
    /// failed login.
    private func account(
        _ authorization: String?, from client: APIClient, at endpoint: any Authorizing
    ) async throws(APIFailure) -> Account {
        guard let authorization else { throw .unauthorized }
        let credentials = Self.credentials(authorization)
        if let (name, password) = credentials, Users.mayLogIn(name, isFromThisMachine: client.isOnThisMachine) {
            if let account = try await verifiedAccount(of: name, password: password, from: client, at: endpoint) {
                guard account.has(.management) else { throw .refused("Not management user") }
                return account
            }
        }
        await reportAndDelayFailure(of: credentials?.name ?? "", from: client)
        let isRemoteGuest = credentials?.name == Users.guest && !client.isOnThisMachine
        guard isRemoteGuest else { throw .unauthorized }
        throw APIFailure(status: 401, error: "not_authorized", reason: "User can only log in via localhost")
    }

    /// The account of a user; nil if there is no such user or the password is wrong.
    private func verifiedAccount(of name: String, password: Data, from client: APIClient, at endpoint: any Authorizing)
        async throws(APIFailure) -> Account?
    {
        let account: Account?
        do {
            // `lastInjector` asks the endpoint for the account. If all nodes are paused and cannot answer, it still
            // knows the user who paused them.
            account = try await settings.lastInjector.account(of: name, at: endpoint, for: client)
        } catch {
            throw APIFailure(error)
        }
        let hash = account.flatMap {
            PasswordHash(base64: $0.user.passwordHash, algorithm: $0.user.hashingAlgorithm ?? "")
        }
        // The check runs even for an unknown user, so that the time taken does not reveal which users exist.
        return PasswordHash.accepts(hash, password: password) ? account : nil
    }

    /// Reports a refused login and then sleeps, to slow down password guessing. The sleep grows with repeated failures.
    private func reportAndDelayFailure(of name: String, from client: APIClient) async {
        let nowMilliseconds = UInt64((ContinuousClock.now - createdAt) / .milliseconds(1))
        let delay = failures.withLock { $0.recordFailure(of: name, from: client.address, at: nowMilliseconds) }
        settings.loginRefused(name, client.address)
        // The sleep is cancelled only if the client has gone; no answer is needed then.
        try? await Task.sleep(for: .milliseconds(delay))
    }

    /// Parses an `Authorization` header: "Basic " followed by "name:password" in Base64. Returns nil for any other
    /// form.
    private static func credentials(_ authorization: String) -> (name: String, password: Data)? {
        guard authorization.lowercased().hasPrefix("basic "),
            let decoded = Data(base64Encoded: String(authorization.dropFirst("basic ".count))),
            let colon = decoded.firstIndex(of: UInt8(ascii: ":")),
            let name = String(validating: decoded[..<colon], as: UTF8.self)
        else { return nil }
        return (name, decoded[decoded.index(after: colon)...])
    }
}
