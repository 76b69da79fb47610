/// An endpoint whose users, permissions, limits, parameters and definitions can be read and changed.
package protocol Configuring: Sendable {
    /// Lists the settings of the given kinds, sorted by vhost, kind and name. Users include their password hashes.
    ///
    /// If `vhost` is nil, the list covers all vhosts that the user may see. If `name` is nil, it covers all names.
    /// - Throws: ``EndpointError/notFound(_:)`` if the vhost does not exist.
    func settings(_ kinds: [Setting.Kind], vhost: String?, name: String?) async throws(EndpointError) -> [Setting]

    /// Stores settings, replacing those with the same IDs.
    ///
    /// If one of them fails, the embedded broker stores none. A remote endpoint sends them one by one, so those before
    /// the error remain.
    /// - Throws: `refused` if a setting is invalid, and `notFound` if its vhost or user does not exist.
    func set(_ settings: [Setting]) async throws(EndpointError)

    /// Removes settings. It is not an error if one does not exist.
    func clear(_ ids: [Setting.ID]) async throws(EndpointError)

    /// The parameters of all components in one vhost, or in all. Their values may hold passwords.
    func runtimeParameters(vhost: String?) async throws(EndpointError) -> [ParameterInfo]

    /// Stores a parameter, replacing the one with the same vhost, component and name.
    /// - Throws: `refused` if the component is unknown or the value is invalid.
    func setRuntimeParameter(_ parameter: ParameterInfo, vhost: String) async throws(EndpointError)

    /// Removes a parameter. It is not an error if it does not exist.
    func clearRuntimeParameter(component: String, _ id: ObjectID) async throws(EndpointError)

    /// The definitions of the broker, or of one vhost.
    /// - Throws: `notFound` if the vhost does not exist.
    func definitions(vhost: String?) async throws(EndpointError) -> BrokerDefinitions

    /// Imports definitions. If `vhost` is given, only their exchanges, queues, bindings, policies and parameters are
    /// imported, all into that vhost. Settings and policies replace those of the same name. Existing exchanges and
    /// queues are left unchanged.
    /// - Throws: `refused` if an item is invalid, in which case nothing has changed. After any other error some items
    ///   may have been added, and repeating the call adds the rest.
    func add(_ definitions: BrokerDefinitions, vhost: String?) async throws(EndpointError)
}

/// Default implementations for a broker without plugins, whose only parameters are limits and operator policies.
extension Configuring {
    /// Returns the vhost limits and the operator policies, converted to runtime parameters.
    package func runtimeParameters(vhost: String?) async throws(EndpointError) -> [ParameterInfo] {
        try await settings([.vhostLimit, .operatorPolicy], vhost: vhost, name: nil).parameters
    }

    /// Converts the parameter to ``Setting`` values and stores them. Removes the settings that were in the parameter's
    /// old value but are not in the new one.
    package func setRuntimeParameter(_ parameter: ParameterInfo, vhost: String) async throws(EndpointError) {
        let newSettings = try parameter.settings(in: vhost)
        let oldIDs = try await settingIDs(component: parameter.component, ObjectID(vhost: vhost, name: parameter.name))
        try await set(newSettings)
        let newIDs = newSettings.map(\.id)
        try await clear(oldIDs.filter { !newIDs.contains($0) })
    }

    /// Removes the vhost limits or the operator policy that this runtime parameter represents.
    package func clearRuntimeParameter(component: String, _ id: ObjectID) async throws(EndpointError) {
        try await clear(try await settingIDs(component: component, id))
    }

    /// The IDs of the vhost limits or the operator policy that a stored runtime parameter represents; empty if there is
    /// no such parameter.
    private func settingIDs(component: String, _ id: ObjectID) async throws(EndpointError) -> [Setting.ID] {
        let parameters = try await runtimeParameters(vhost: id.vhost)
        let parameter = parameters.first { $0.component == component && $0.name.exact == id.name.exact }
        return try parameter?.settings(in: id.vhost).map(\.id) ?? []
    }
}

/// An endpoint that the management API server can restrict to the rights of the user who makes a request.
package protocol Authorizing: Sendable {
    /// The account against which the server authenticates a user; nil if there is no such user.
    func account(of user: String) async throws(EndpointError) -> Account?

    /// Returns this endpoint, restricted to the rights of one user. Its lists hold only what that user may see, and it
    /// throws ``EndpointError/forbidden(_:tagNeeded:)`` for an operation that the user's permissions do not allow. It
    /// does not check the tags that an operation requires; the server must do that.
    func acting(as account: Account) -> Self
}

/// A user of the management API, and what that user may see (RabbitMQ, "Management Plugin": access and permissions).
package struct Account: Hashable, Sendable {
    /// The user, with the hash of the password.
    package let user: UserInfo
    private let tags: EndpointUser
    private let permittedVhosts: Set<ExactName>

    /// Creates an account. `vhosts` are the vhosts in which the user has permissions.
    package init(_ user: UserInfo, vhosts: Set<ExactName>) {
        self.user = user
        tags = EndpointUser(name: user.name, tags: Set(user.tags.compactMap(EndpointUser.Tag.init)))
        permittedVhosts = vhosts
    }

    /// Whether the user has a tag, or another tag that includes it.
    package func has(_ tag: EndpointUser.Tag) -> Bool { tags.has(tag) }

    /// Whether the user has this name, byte for byte.
    package func isNamed(_ name: String?) -> Bool { name.exact == user.name.exact }

    /// Whether the user may see a vhost in the list of vhosts, and read its limits.
    package func sees(vhost: String) -> Bool { has(.monitoring) || permittedVhosts.contains(vhost.exact) }

    /// Whether the user sees the queues, exchanges, bindings and policies of a vhost.
    package func sees(contentsOf vhost: String) -> Bool { has(.administrator) || permittedVhosts.contains(vhost.exact) }

    /// Whether this user sees the connections, channels and consumers that belong to the user `name`.
    package func sees(clientsOf name: String?) -> Bool { has(.monitoring) || isNamed(name) }
}
