internal import Management
internal import Synchronization

/// The account of each user as it was at the user's last request, for all management ports of a process.
///
/// While all nodes of a cluster are paused, no node can say who the users are. The user who has paused them from this
/// machine must still be able to resume them.
final class KnownAccounts: Sendable {
    private let accounts = Mutex<[String: Account]>([:])

    /// The account from the endpoint, or else the known one for a client on this machine. Nil if there is no such user.
    func account(
        of name: String, at endpoint: any Authorizing, for client: Client
    ) async throws(EndpointError) -> Account? {
        do {
            let account = try await endpoint.account(of: name)
            accounts.withLock { $0[name] = account }
            return account
        } catch {
            guard client.isOnThisMachine, let known = accounts.withLock({ $0[name] }) else { throw error }
            return known
        }
    }
}
