import Foundation
import WarrenChanges
import WarrenConfig
import WarrenManagementClient
import WarrenManagementModel
import WarrenRemote

extension OtherBroker {
    /// Connects to the broker and reads its definitions. The endpoints need no shutdown, because they close their
    /// connections when they are released.
    func definitions() async throws(EndpointError) -> DefinitionsSource {
        var source = try await DefinitionsSource.read(firstOf: try await endpoints())
        if !isURL { source.name = name }
        return source
    }

    /// The management endpoints of the broker, whose `name` is either a URL or the name of a context.
    /// - Throws: `notBegun` with the reason, for any failure.
    private func endpoints() async throws(EndpointError) -> [RemoteEndpoint] {
        do {
            guard isURL else {
                let contexts = try ContextFile.load(path: nil, environment: ProcessInfo.processInfo.environment)
                return try await RemoteTarget(opening: contexts.context(named: name)).endpoints
            }
            let url = try EndpointURL(name)
            let login = [Credentials.userVariable: user, Credentials.passwordVariable: password].compactMapValues { $0 }
            return [try RemoteEndpoint(url, credentials: Credentials(for: url, environment: login))]
        } catch is PasswordMissing {
            throw .notBegun(
                "the comparison", reason: "\(name) has no password; add password_command, password_file or password_env"
            )
        } catch ConfigurationError.insecure(let address) {
            let reason = "\(address) would send the password unencrypted; use https, or a context that allows it"
            throw .notBegun("the comparison", reason: reason)
        } catch {
            throw .notBegun("the comparison", reason: "\(error)")
        }
    }
}
