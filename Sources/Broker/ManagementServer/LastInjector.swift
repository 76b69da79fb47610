internal import Synchronization
internal import WarrenManagementModel

/// The user who has injected the last fault, for all management ports of a process.
///
/// While all nodes of a cluster are paused, no node can say who the users are. The user who has paused them from this
/// machine must still be able to resume them.
final class LastInjector: Sendable {
    private let last = Mutex<Account?>(nil)

    func note(_ account: Account?) { last.withLock { $0 = account } }

    /// Looks up an account at the endpoint. If the endpoint fails and the client is on this machine, the last
    /// injector's account is used instead. Returns nil if there is no such user.
    func account(
        of name: String, at endpoint: any Authorizing, for client: APIClient
    ) async throws(EndpointError) -> Account? {
        do {
            return try await endpoint.account(of: name)
        } catch {
            guard client.isOnThisMachine, let known = last.withLock({ $0 }), known.isNamed(name) else { throw error }
            return known
        }
    }
}
