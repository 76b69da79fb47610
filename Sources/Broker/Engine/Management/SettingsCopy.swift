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
        let fixed = users.fixed.map(\.name).filter { name == nil || $0.exact == name.exact }
        func stored(_ kind: Setting.Kind, in table: SettingTable) -> [Setting] {
            table.list(kind, name: name).filter { !$0.id.kind.belongsToUser || has(user: $0.id.name) }
        }
        let ofBroker = kinds.filter { !$0.isOfVhost }.flatMap { kind -> [Setting] in
            guard kind == .user else { return stored(kind, in: global) }
            let others = stored(kind, in: global).filter { users.user(named: $0.id.name) == nil }
            return (fixed.compactMap(users.user(named:)).map(Setting.user) + others).sorted { $0.id.name < $1.id.name }
        }
        let ofHosts = (vhost.map { [$0] } ?? hosts.sortedNames).flatMap { vhost -> [Setting] in
            guard let table = hosts[vhost] else { return [] }
            return kinds.filter(\.isOfVhost).flatMap { kind -> [Setting] in
                switch kind {
                case .vhost: return [table[.vhost] ?? .vhost(VhostMetadata(name: vhost))]
                case .permission:
                    let implied = fixed.filter { !table.has(.permission, $0) }
                        .compactMap { users.permission(of: $0, in: vhost, table, isStored: false) }
                    return (stored(kind, in: table) + implied.map(Setting.permission)).sorted {
                        $0.id.name < $1.id.name
                    }
                default: return stored(kind, in: table)
                }
            }
        }
        return ofBroker + ofHosts
    }
}

extension Setting.Kind {
    /// Whether a setting of this kind is named after a user, who must exist.
    var belongsToUser: Bool { self == .userLimit || self == .permission || self == .topicPermission }
}
