internal import WarrenAuth
internal import WarrenManagementModel

/// A copy-on-write snapshot of a node's settings, which can be sorted and searched outside the node's loop.
struct SettingsCopy: Sendable {
    /// The users from the startup configuration. All other users are stored in `global`.
    let users: Users
    private let global: SettingTable
    private let hosts: NameTable<SettingTable>

    init(of node: Node) {
        users = node.configuration.users
        global = node.topology.settings
        hosts = node.topology.virtualHosts.mapValues(\.settings)
    }

    /// Whether a setting is a user from the startup configuration, or belongs to such a user.
    func isOfConfiguredUser(_ id: Setting.ID) -> Bool {
        guard id.kind == .user || id.kind.belongsToUser else { return false }
        return users.user(named: id.name) != nil
    }

    func has(vhost: String) -> Bool { hosts[vhost] != nil }
    func has(user: String) -> Bool { global.has(.user, user) || users.user(named: user) != nil }

    /// The settings of the given kinds, optionally for one vhost or name only. They include the users from the startup
    /// configuration, and leave out the settings of users that have been deleted.
    func list(_ kinds: [Setting.Kind], vhost: String? = nil, name: String? = nil) -> [Setting] {
        var settings = kinds.filter { !$0.isOfVhost }.flatMap { brokerSettings($0, named: name) }
        let vhostNames = vhost.map { [$0] } ?? hosts.sortedNames
        for vhostName in vhostNames {
            guard let table = hosts[vhostName] else { continue }
            for kind in kinds where kind.isOfVhost {
                settings += vhostSettings(kind, named: name, of: vhostName, in: table)
            }
        }
        return settings
    }

    /// The names of the users from the startup configuration; only `name` if it is given.
    private func configuredNames(matching name: String?) -> [String] {
        users.fixed.map(\.name).filter { name == nil || $0.exact == name.exact }
    }

    /// The settings in a table, without those of users that have been deleted.
    private func storedSettings(_ kind: Setting.Kind, named name: String?, in table: SettingTable) -> [Setting] {
        table.list(kind, name: name).filter { !$0.id.kind.belongsToUser || has(user: $0.id.name) }
    }

    /// The settings of a kind that belongs to no vhost. The users include those from the startup configuration.
    private func brokerSettings(_ kind: Setting.Kind, named name: String?) -> [Setting] {
        let stored = storedSettings(kind, named: name, in: global)
        guard kind == .user else { return stored }
        let configuredUsers = configuredNames(matching: name).compactMap(users.user(named:)).map(Setting.user)
        // A configured user hides a stored user of the same name.
        let storedUsers = stored.filter { users.user(named: $0.id.name) == nil }
        return (configuredUsers + storedUsers).sorted { $0.id.name < $1.id.name }
    }

    /// One vhost's settings of a kind. The result includes defaults that are not stored in the vhost's `table`.
    private func vhostSettings(_ kind: Setting.Kind, named name: String?, of vhost: String, in table: SettingTable)
        -> [Setting]
    {
        switch kind {
        case .vhost: return [table[.vhost] ?? .vhost(VhostMetadata(name: vhost))]
        case .permission:
            // A configured user without a stored permission may do everything.
            let impliedPermissions = configuredNames(matching: name).filter { !table.has(.permission, $0) }
                .compactMap { users.permission(of: $0, in: vhost, table, isStored: false) }
            let permissions = storedSettings(kind, named: name, in: table) + impliedPermissions.map(Setting.permission)
            return permissions.sorted { $0.id.name < $1.id.name }
        default: return storedSettings(kind, named: name, in: table)
        }
    }
}

extension Setting.Kind {
    /// Whether a setting of this kind is named after a user, who must exist.
    var belongsToUser: Bool { self == .userLimit || self == .permission || self == .topicPermission }
}
