import WarrenBasics
package import WarrenManagementModel

/// A vhost with its limits and the permissions in it.
package struct ListedVhost: Hashable, Sendable, Encodable {
    package static let limitNames = [LimitInfo.connections, LimitInfo.queues]

    package var info: VhostInfo
    package var limits: [String: Int] = [:]
    /// Nil if the console's user may not list permissions.
    package var permissions: [PermissionInfo]?

    /// Reads every vhost with its limits. Permissions are read only for an administrator, or if the console's user is
    /// unknown.
    package static func read(_ endpoint: any Inspecting) async throws(EndpointError) -> [ListedVhost] {
        let seesUsers = try await endpoint.capabilities().user?.has(.administrator) != false
        let settings = try await endpoint.configuring.settings(
            seesUsers ? [.vhostLimit, .permission] : [.vhostLimit], vhost: nil, name: nil)
        let limits = Dictionary(settings.vhostLimits.byOwner.map { ($0.owner.exact, $0.limits) }) { _, last in last }
        let permissions = Dictionary(grouping: settings.permissions, by: \.vhost.exact)
        return try await endpoint.reader.vhosts().map { info in
            ListedVhost(
                info: info, limits: limits[info.name.exact] ?? [:],
                permissions: seesUsers ? permissions[info.name.exact] ?? [] : nil)
        }
    }

    private enum CodingKeys: CodingKey { case limits, permissions }

    /// Writes the vhost's own fields, its limits and its permissions as one flat object.
    package func encode(to encoder: any Encoder) throws {
        try info.encode(to: encoder)
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(limits, forKey: .limits)
        try container.encodeIfPresent(permissions, forKey: .permissions)
    }
}
