internal import WarrenAuth
internal import WarrenManagementModel

/// A copy-on-write snapshot of a node's settings, which can be sorted and searched outside the node's loop.
struct SettingsCopy: Sendable {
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

    /// The effective settings. They include the configured users, and leave out the settings of users that have been
    /// deleted.
    func list(_ kinds: [Setting.Kind], vhost: String? = nil, name: String? = nil) -> [Setting] {
        let configuredNames = users.fixed.map(\.name).filter { name == nil || $0.exact == name.exact }
        func storedSettings(_ kind: Setting.Kind, in table: SettingTable) -> [Setting] {
            table.list(kind, name: name).filter { !$0.id.kind.belongsToUser || has(user: $0.id.name) }
        }
        func brokerSettings(_ kind: Setting.Kind) -> [Setting] {
            guard kind == .user else { return storedSettings(kind, in: global) }
            let configuredUsers = configuredNames.compactMap(users.user(named:)).map(Setting.user)
            // A configured user hides a stored user of the same name.
            let storedUsers = storedSettings(kind, in: global).filter { users.user(named: $0.id.name) == nil }
            return (configuredUsers + storedUsers).sorted { $0.id.name < $1.id.name }
        }
        func vhostSettings(_ kind: Setting.Kind, of vhost: String, in table: SettingTable) -> [Setting] {
            switch kind {
            case .vhost: return [table[.vhost] ?? .vhost(VhostMetadata(name: vhost))]
            case .permission:
                // A configured user without a stored permission may do everything.
                let impliedPermissions = configuredNames.filter { !table.has(.permission, $0) }
                    .compactMap { users.permission(of: $0, in: vhost, table, isStored: false) }
                let permissions = storedSettings(kind, in: table) + impliedPermissions.map(Setting.permission)
                return permissions.sorted { $0.id.name < $1.id.name }
            default: return storedSettings(kind, in: table)
            }
        }
        var settings = kinds.filter { !$0.isOfVhost }.flatMap(brokerSettings)
        let vhostNames = vhost.map { [$0] } ?? hosts.sortedNames
        for vhostName in vhostNames {
            guard let table = hosts[vhostName] else { continue }
            for kind in kinds where kind.isOfVhost { settings += vhostSettings(kind, of: vhostName, in: table) }
        }
        return settings
    }
}

extension Setting.Kind {
    /// Whether a setting of this kind is named after a user, who must exist.
    var belongsToUser: Bool { self == .userLimit || self == .permission || self == .topicPermission }
}
