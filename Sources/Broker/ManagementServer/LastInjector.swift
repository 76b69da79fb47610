internal import Synchronization
internal import WarrenManagementModel

/// Remembers the user who injected the most recent fault. All management ports of a process share it.
///
/// While all nodes of a cluster are paused, no node can look up a user to check a login. The user who paused them from
/// this machine must still be able to resume them.
final class LastInjector: Sendable {
    private let lastAccount = Mutex<Account?>(nil)

    func remember(_ account: Account?) { lastAccount.withLock { $0 = account } }

    /// Looks up an account at the endpoint; nil if there is no such user. If the lookup fails, the user who injected
    /// the last fault still gets the remembered account, but only from this machine.
    func account(
        of name: String, at endpoint: any Authorizing, for client: APIClient
    ) async throws(EndpointError) -> Account? {
        do {
            return try await endpoint.account(of: name)
        } catch {
            guard client.isOnThisMachine, let injector = lastAccount.withLock({ $0 }), injector.isNamed(name) else {
                throw error
            }
            return injector
        }
    }
}
