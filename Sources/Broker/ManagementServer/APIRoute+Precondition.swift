internal import WarrenManagementModel

extension APIRoute {
    /// What a user needs for a route (RabbitMQ, "Management Plugin": access and permissions). Every route needs at
    /// least the tag `management`. The endpoint itself filters lists and checks the permissions for an operation.
    enum Precondition: Sendable {
        /// The tag `management`. If the path names a vhost, the user also needs a permission in that vhost or the tag
        /// `administrator`.
        case management
        /// Like `management`, but a user with the tag `monitoring` needs no permission in the vhost.
        case managementOrMonitoring
        /// The tag `policymaker`, and the same access to the vhost as for `management`.
        case policymaker
        case monitoring
        case administrator
    }
}

extension ManagementAPI {
    /// Checks that the user may use a route. Throws a 401 error with RabbitMQ's reason if not, or a 404 error if the
    /// vhost does not exist.
    func authorize(_ account: Account, for need: APIRoute.Precondition, vhost: String?) async throws {
        switch need {
        case .administrator: if !account.has(.administrator) { throw APIFailure.refused("Not administrator user") }
        case .monitoring: if !account.has(.monitoring) { throw APIFailure.refused("Not monitor user") }
        case .policymaker: if !account.has(.policymaker) { throw APIFailure.objectAccessRefused }
        case .management, .managementOrMonitoring: break
        }
        // The user has the required tag. That is enough unless the path names a vhost whose contents the user may not
        // see.
        guard let vhost, !account.sees(contentsOf: vhost) else { return }
        // These routes require only that the user may see that the vhost exists.
        let needsOnlyVisibility = need == .managementOrMonitoring || need == .monitoring
        if needsOnlyVisibility, account.sees(vhost: vhost) { return }
        // The request is refused. What remains is to choose the error.
        guard try await has(vhost: vhost) else { throw APIFailure.notFound }
        if need == .policymaker { throw APIFailure.objectAccessRefused }
        throw APIFailure.refused("User not authorised to access virtual host")
    }

    /// Whether a vhost exists. A vhost that the user may not see counts too.
    func has(vhost: String) async throws -> Bool {
        // Asking for no settings returns nothing, but still fails if the vhost is missing.
        try await exists { try await endpoint.settings([], vhost: vhost, name: nil) }
    }
}

extension APIFailure {
    static let objectAccessRefused = refused("User not authorised to access object")
    static let noVhost = APIFailure(status: 404, error: "not_found", reason: "vhost_not_found")

    /// The password is right, but the user may not do this. RabbitMQ answers 401, not 403.
    static func refused(_ reason: String) -> APIFailure {
        APIFailure(status: 401, error: "not_authorised", reason: reason)
    }
}
