internal import WarrenAuth
internal import WarrenManagementModel

/// Who may log in: the users that the node was started with, and the stored ones.
extension Node {
    /// The user of this name; nil if there is none. A configured user takes precedence over a stored one.
    func user(named name: String) -> UserInfo? {
        if let configuredUser = configuration.users.user(named: name) { return configuredUser }
        if case .user(let user)? = topology.settings[.user, name] { return user }
        return nil
    }

    /// The user of this name, if it exists and may log in from the client's machine. Every login mechanism starts with
    /// this check.
    func user(named name: String, isFromThisMachine: Bool) -> UserInfo? {
        Users.mayLogIn(name, isFromThisMachine: isFromThisMachine) ? user(named: name) : nil
    }

    /// Whether a client may log in with this name and password.
    func accepts(_ credentials: LoginCredentials, isFromThisMachine: Bool) -> Bool {
        let hash = user(named: credentials.user, isFromThisMachine: isFromThisMachine)?.hash
        return PasswordHash.accepts(hash, password: credentials.password)
    }

    /// What a user may do in a vhost; nil if the user may not use it.
    func permission(of user: String, in host: VirtualHost) -> PermissionInfo? {
        configuration.users.permission(
            of: user, in: host.name, host.settings, isStored: topology.settings.has(.user, user))
    }
}

extension Users {
    /// The user of this name in the node's configuration; nil if there is none. All such users are administrators.
    func user(named name: String) -> UserInfo? {
        fixed.first { $0.name.exact == name.exact }.map { UserInfo(administrator: $0.name, $0.hash) }
    }

    /// A user's permission according to a vhost's settings; nil if the user may not use the vhost. A user from the
    /// node's configuration may do everything, unless a stored permission says otherwise. `isStored` is whether the
    /// broker's settings have this user. A permission whose user exists in neither place is ignored.
    func permission(of name: String, in vhost: String, _ settings: SettingTable, isStored: Bool) -> PermissionInfo? {
        let isConfigured = fixed.contains { $0.name.exact == name.exact }
        let userExists = isStored || isConfigured
        if userExists, case .permission(let permission)? = settings[.permission, name] { return permission }
        return isConfigured ? PermissionInfo(user: name, vhost: vhost) : nil
    }
}

extension UserInfo {
    init(administrator name: String, _ hash: PasswordHash) {
        self.init(
            name: name, passwordHash: hash.base64, hashingAlgorithm: hash.algorithm.rawValue,
            tags: [EndpointUser.Tag.administrator.rawValue])
    }

    /// The hash of the password; nil if it cannot be read.
    var hash: PasswordHash? { PasswordHash(base64: passwordHash, algorithm: hashingAlgorithm ?? "") }
}
