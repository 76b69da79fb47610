import WarrenBasics
package import WarrenManagementModel

/// A user with its permissions. It has no password hash, so that no screen, snapshot or export can show one.
package struct ListedUser: Hashable, Sendable, Encodable {
    package static let limitNames = [LimitInfo.connections, LimitInfo.channels]

    package var name: String
    package var tags: [String] = []
    package var hasPassword = true
    package var limits: [String: Int] = [:]
    /// One permission for each vhost that the user may access.
    package var permissions: [PermissionInfo] = []
    /// At most one for each combination of vhost and exchange.
    package var topicPermissions: [TopicPermissionInfo] = []

    package enum CodingKeys: String, CodingKey {
        case name, tags, limits, permissions
        case hasPassword = "has_password"
        case topicPermissions = "topic_permissions"
    }

    /// Reads every user with its limits and permissions, or only the user called `name`.
    package static func read(_ endpoint: any Inspecting, named name: String? = nil) async throws(EndpointError)
        -> [ListedUser]
    {
        let settings = try await endpoint.configuring.settings(
            [.user, .userLimit, .permission, .topicPermission], vhost: nil, name: name)
        let permissions = Dictionary(grouping: settings.permissions, by: \.user.exact)
        let topics = Dictionary(grouping: settings.topicPermissions, by: \.user.exact)
        return settings.users.map { user in
            ListedUser(
                name: user.name, tags: user.tags, hasPassword: user.hidesPassword || !user.passwordHash.isEmpty,
                limits: user.limits,
                permissions: permissions[user.name.exact] ?? [], topicPermissions: topics[user.name.exact] ?? [])
        }
    }

    /// - Throws: `EndpointError.notFound` if the user no longer exists.
    package static func read(_ endpoint: any Inspecting, user name: String) async throws(EndpointError) -> ListedUser {
        guard let user = try await read(endpoint, named: name).first else { throw .notFound("user '\(name)'") }
        return user
    }

    package var isAdministrator: Bool { tags.contains(EndpointUser.Tag.administrator.rawValue) }

    package func permission(in vhost: String) -> PermissionInfo? { permissions.first { $0.vhost.exact == vhost.exact } }

    package func topicPermissions(in vhost: String) -> [TopicPermissionInfo] {
        topicPermissions.filter { $0.vhost.exact == vhost.exact }
    }

    /// What its tags allow in the management API (https://www.rabbitmq.com/docs/management#permissions).
    package var managementWords: String {
        let user = EndpointUser(name: name, tags: Set(tags.compactMap(EndpointUser.Tag.init)))
        if user.has(.administrator) { return "manages everything, users too" }
        guard user.has(.management) else { return "cannot log in to management" }
        let visibility = user.has(.monitoring) ? "sees nodes and all clients" : "sees its vhosts and its own clients"
        return user.has(.policymaker) ? visibility + ", sets policies" : visibility
    }
}
