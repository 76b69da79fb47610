import WarrenChanges
package import WarrenConsoleKit
package import WarrenManagementModel
package import WarrenMonitor

/// A user with its permissions. It has no password hash, so that no screen, snapshot or export can show one.
package struct ListedUser: Hashable, Sendable, Encodable {
    static let limitNames = [LimitInfo.connections, LimitInfo.channels]

    package var name: String
    var tags: [String] = []
    var hasPassword = true
    var limits: [String: Int] = [:]
    /// One permission for each vhost that the user may access.
    package var permissions: [PermissionInfo] = []
    /// At most one for each combination of vhost and exchange.
    var topicPermissions: [TopicPermissionInfo] = []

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
                name: user.name, tags: user.tags, hasPassword: !user.passwordHash.isEmpty, limits: user.limits,
                permissions: permissions[user.name.exact] ?? [], topicPermissions: topics[user.name.exact] ?? [])
        }
    }

    /// - Throws: `EndpointError.notFound` if the user no longer exists.
    package static func read(_ endpoint: any Inspecting, user name: String) async throws(EndpointError) -> ListedUser {
        guard let user = try await read(endpoint, named: name).first else { throw .notFound("user '\(name)'") }
        return user
    }

    var isAdministrator: Bool { tags.contains(EndpointUser.Tag.administrator.rawValue) }

    func permission(in vhost: String) -> PermissionInfo? { permissions.first { $0.vhost.exact == vhost.exact } }

    func topicPermissions(in vhost: String) -> [TopicPermissionInfo] {
        topicPermissions.filter { $0.vhost.exact == vhost.exact }
    }

    /// What its tags allow in the management API (https://www.rabbitmq.com/docs/management#permissions).
    var managementWords: String {
        let user = EndpointUser(name: name, tags: Set(tags.compactMap(EndpointUser.Tag.init)))
        if user.has(.administrator) { return "manages everything, users too" }
        guard user.has(.management) else { return "cannot log in to management" }
        let visibility = user.has(.monitoring) ? "sees nodes and all clients" : "sees its vhosts and its own clients"
        return user.has(.policymaker) ? visibility + ", sets policies" : visibility
    }
}

extension ListedUser {
    /// The fields by which users can be filtered, in both the Users panel and the Permissions panel.
    package static let fields: [Column<ListedUser>] = [
        .field("name", "the user's full name", text: \.name),
        .field("tags", "all its tags, with commas between them", text: { $0.tags.joined(separator: ",") }),
        .field("administrator", "whether it has the administrator tag", flag: \.isAdministrator),
        .field("password", "whether it has a password", flag: \.hasPassword),
        .field("vhosts", "the number of vhosts that it may connect to", count: \.permissions.count),
    ]
}

extension PolledList<[ListedUser]> {
    package static let users = Self(
        "users", rowCount: \.count, fetch: { endpoint, _ throws(EndpointError) in try await ListedUser.read(endpoint) })
}

extension MonitorState {
    package func user(named name: String) -> ListedUser? { self[.users].value?.first { $0.name.exact == name.exact } }
}
