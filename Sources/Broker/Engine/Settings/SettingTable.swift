internal import WarrenManagementModel

/// The settings of one vhost, or those of the whole broker. Names are compared by their bytes.
struct SettingTable: Sendable {
    /// The settings by kind, name and detail. A setting without a detail is stored under the empty string.
    private var kinds: [Setting.Kind: NameTable<NameTable<Setting>>] = [:]

    subscript(kind: Setting.Kind, name: String = "", detail detail: String = "") -> Setting? {
        kinds[kind]?[name]?[detail]
    }

    /// Whether the table has a setting of this kind and name, regardless of its `Setting.ID.detail`.
    func has(_ kind: Setting.Kind, _ name: String) -> Bool { kinds[kind]?[name] != nil }

    /// The settings of a kind, sorted by name and detail. If `name` is given, only those with that name.
    func list(_ kind: Setting.Kind, name: String? = nil) -> [Setting] {
        guard let table = kinds[kind] else { return [] }
        let names = name.map { [$0] } ?? table.sortedNames
        return names.flatMap { table[$0]?.sortedValues ?? [] }
    }

    /// All settings; users come before their limits.
    var all: [Setting] { Setting.Kind.allCases.flatMap { list($0) } }

    mutating func set(_ setting: Setting) {
        let id = setting.id
        // Take the details out of the table, so that changing them does not copy them.
        var details = kinds[id.kind]?.removeValue(forKey: id.name) ?? NameTable()
        details[id.detail ?? ""] = setting
        kinds[id.kind, default: NameTable()][id.name] = details
    }

    /// Removes a setting. If the id has no detail, removes all settings of that kind and name.
    mutating func clear(_ id: Setting.ID) {
        // Take out all settings of this name. If only one detail is cleared, put the others back.
        guard var details = kinds[id.kind]?.removeValue(forKey: id.name), let detail = id.detail else { return }
        details[detail] = nil
        if !details.isEmpty { kinds[id.kind]?[id.name] = details }
    }

    /// The value of a limit of the vhost, or of `user` if given. Nil if the limit is not set or is negative.
    func limit(_ name: String, ofUser user: String? = nil) -> Int? {
        let kind: Setting.Kind = user == nil ? .vhostLimit : .userLimit
        // The vhost's own limits are stored under the empty name.
        switch self[kind, user ?? "", detail: name] {
        case .vhostLimit(let limit)?, .userLimit(let limit)?: return limit.value < 0 ? nil : limit.value
        default: return nil
        }
    }
}
