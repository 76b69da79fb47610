internal import WarrenAMQP
package import WarrenManagementModel

/// Users, permissions, limits, parameters and operator policies.
extension EmbeddedEndpoint: Configuring {
    /// Returns the settings of the given kinds that the user may see, optionally for one vhost or name only.
    /// - Throws: `notFound` if there is no such vhost; `unreachable` if the node has stopped.
    package func settings(
        _ kinds: [Setting.Kind], vhost: String?, name: String?
    ) async throws(EndpointError) -> [Setting] {
        let copy = try await settingsCopy()
        if let vhost, !copy.has(vhost: vhost) { throw .notFound("vhost '\(vhost)'") }
        return copy.list(kinds, vhost: vhost, name: name).filter { setting in
            let id = setting.id
            // Without an account, the endpoint acts for the program that runs the broker, which sees everything.
            guard let account, id.kind.isOfVhost else { return true }
            // A user with the `monitoring` tag sees the limits of every vhost, but not its other settings.
            return id.kind == .vhostLimit ? account.sees(vhost: id.vhost) : account.sees(contentsOf: id.vhost)
        }
    }

    /// The operator policies in `vhost`, or in all vhosts if it is nil, sorted by vhost and name.
    /// - Throws: `notFound` if there is no such vhost; `unreachable` if the node has stopped.
    package func operatorPolicies(vhost: String?) async throws(EndpointError) -> [PolicyInfo] {
        try await settings([.operatorPolicy], vhost: vhost, name: nil).operatorPolicies
    }

    /// Validates and stores settings. Refuses to change a user that is defined in the startup configuration.
    /// - Throws: `refused` if a setting is invalid, or belongs to the configuration; `unreachable` if the node has
    ///   stopped.
    package func set(_ settings: [Setting]) async throws(EndpointError) {
        let copy = try await settingsCopy()
        for id in settings.map(\.id) where id.kind == .user { try Self.checkNotConfiguredUser(id, copy) }
        let validSettings = try Self.checked(settings, copy)
        try await change(validSettings.map(TopologyChange.setSetting), about: "the settings")
    }

    /// Removes settings. Refuses to remove a user that is defined in the startup configuration, or that user's
    /// permission, because the configuration would still provide them.
    /// - Throws: `refused` if a setting belongs to the configuration; `unreachable` if the node has stopped.
    package func clear(_ ids: [Setting.ID]) async throws(EndpointError) {
        let copy = try await settingsCopy()
        for id in ids where id.kind == .user || id.kind == .permission { try Self.checkNotConfiguredUser(id, copy) }
        // A setting whose names are too long to store cannot exist, so there is nothing to remove.
        try await change(ids.filter(\.isStorable).map(TopologyChange.clearSetting), about: "the settings")
    }

    func settingsCopy() async throws(EndpointError) -> SettingsCopy {
        try await ask { node, reply in reply(SettingsCopy(of: node)) }
    }

    /// Validates the settings and returns them in their stored form. Throws if a setting is invalid, or refers to a
    /// vhost or a user that neither exists nor is created earlier in the list.
    static func checked(_ settings: [Setting], _ copy: SettingsCopy) throws(EndpointError) -> [Setting] {
        var newVhosts: Set<ExactName> = []
        var newUsers: Set<ExactName> = []
        return try settings.map { setting throws(EndpointError) in
            let id = setting.id
            if id.kind == .vhost { newVhosts.insert(id.vhost.exact) }
            if id.kind == .user { newUsers.insert(id.name.exact) }
            if id.kind.isOfVhost, !copy.has(vhost: id.vhost), !newVhosts.contains(id.vhost.exact) {
                throw .notFound("vhost '\(id.vhost)'")
            }
            if id.kind.belongsToUser, !copy.has(user: id.name), !newUsers.contains(id.name.exact) {
                throw .notFound("user '\(id.name)'")
            }
            return try setting.checked()
        }
    }

    /// Throws if the setting is named after a user from the startup configuration.
    private static func checkNotConfiguredUser(_ id: Setting.ID, _ copy: SettingsCopy) throws(EndpointError) {
        let configuredUsers = copy.users
        guard configuredUsers.user(named: id.name) != nil else { return }
        throw .refused(
            id.description, reason: "the broker was started with user '\(id.name)' (--user): change its options instead"
        )
    }

    /// Applies changes in their order, in batches. Throws the first failure.
    func change(_ changes: [TopologyChange], about resource: String) async throws(EndpointError) {
        _ = try await outcome(about: resource) { node, completed in
            let onlyStage: [ChangeSequence.Step] = changes.map { .change($0) }
            ChangeSequence.run([onlyStage], by: account?.user.name, in: node, completed: completed)
        }
    }
}
