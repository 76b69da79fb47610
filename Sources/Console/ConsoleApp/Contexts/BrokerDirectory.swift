package import WarrenConfig
package import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

/// The brokers that a console can switch to, by the names of their contexts. A broker is opened at its first use, which
/// may run a password command, and is kept from then on.
package actor BrokerDirectory {
    /// Opens the broker of the named context: reads its password and TLS files, and creates its endpoints. A `Login`
    /// replaces the context's own. The closure must not use the terminal. Its errors are shown to the user.
    package typealias Open = @Sendable (_ name: String, Login?) async throws -> ConsoleBroker

    private let open: Open
    /// The brokers that are open or being opened.
    private var brokers: [String: Task<ConsoleBroker, any Error>] = [:]
    /// The contexts whose login has succeeded at least once.
    private var loggedInContexts: Set<String> = []

    /// Creates a directory. `first` is the broker that the console starts on, which is already open.
    package init(first: ConsoleBroker? = nil, open: @escaping Open) {
        self.open = open
        guard let first, let name = first.settings.context?.name else { return }
        brokers[name] = Task { first }
        loggedInContexts = [name]
    }

    /// The broker of a context. No request is sent to it yet.
    ///
    /// - Throws: `tunnelFailed`, `passwordMissing`, or `notBegun` if the login cannot be read. The next call tries
    ///   again.
    package func broker(named name: String) async throws(EndpointError) -> ConsoleBroker {
        let opening = brokers[name] ?? Task { [open] in try await open(name, nil) }
        brokers[name] = opening
        do {
            return try await opening.value
        } catch {
            // Forget the failed attempt, unless another one has replaced it meanwhile.
            if brokers[name] == opening { brokers[name] = nil }
            if error is PasswordMissing { throw .passwordMissing }
            if error is Tunnel.Failure { throw .tunnelFailed(reason: "\(error)") }
            throw .notBegun("the login", reason: "\(error)")
        }
    }

    /// Opens the broker of a context, and returns it once it has answered a request. With a typed `login`, the broker
    /// is opened afresh even if it was opened before.
    func connect(to name: String, login: Login?) async -> Result<ConsoleBroker, EndpointError> {
        if let login { brokers[name] = Task { [open] in try await open(name, login) } }
        var reader = BrokerSummaryReader()
        return await readSummary(of: name, with: &reader).map(\.broker)
    }

    /// Reports a summary of a context periodically, until the task is cancelled.
    nonisolated func watch(_ name: String, report: @Sendable (Result<BrokerSummary, EndpointError>) -> Void) async {
        var reader = BrokerSummaryReader()
        while true {
            let result = await readSummary(of: name, with: &reader).map(\.summary)
            if Task.isCancelled { return }
            report(result)
            // A login that has never worked is not retried. Its password command may prompt the user each time, and
            // wrong passwords may lock the account.
            if case .failure(let error) = result, error.isAboutLogin, await !loggedInContexts.contains(name) { return }
            let pause = reader.pause(after: result)
            guard (try? await Task.sleep(for: pause)) != nil else { return }
        }
    }

    /// Opens the broker of a context if necessary, and reads one summary from it. It also records whether the login
    /// worked.
    nonisolated func readSummary(
        of name: String, with reader: inout BrokerSummaryReader
    ) async -> Result<(broker: ConsoleBroker, summary: BrokerSummary), EndpointError> {
        do throws(EndpointError) {
            let broker = try await broker(named: name)
            let summary = try await reader.read(broker.endpoints)
            await recordSuccessfulLogin(name)
            return .success((broker, summary))
        } catch {
            if error.isAboutLogin { await forgetIfNeverLoggedIn(name) }
            return .failure(error)
        }
    }

    private func recordSuccessfulLogin(_ name: String) { loggedInContexts.insert(name) }

    /// Forgets a broker whose login has never worked, so that the next attempt reads the password again. The user may
    /// have corrected it by then.
    private func forgetIfNeverLoggedIn(_ name: String) {
        if !loggedInContexts.contains(name) { brokers[name] = nil }
    }
}
