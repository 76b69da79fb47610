internal import WarrenManagementModel

/// `/api/users`, `/api/permissions` and `/api/topic-permissions`.
extension ManagementAPI {
    /// The placeholder that replaces a password hash in replies. If a script reads a user and writes this placeholder
    /// back, the password stays unchanged.
    private static let hiddenHash = "(hidden)"

    func whoAmI(_ request: APIRequest) async throws -> APIReply {
        let user = try account.orNotFound().user
        return try .json(["name": .string(user.name), "tags": .array(user.tags.map(JSONValue.string))] as JSONValue)
    }

    /// Reports that OAuth is not enabled, so logins need a password.
    func auth(_ request: APIRequest) async throws -> APIReply {
        try .json(
            ["enable_uaa": false, "uaa_client_id": "", "uaa_location": "", "oauth_enabled": false] as JSONValue)
    }

    // MARK: Users

    /// The users, with their password hashes hidden. Only exported definitions contain the hashes.
    private func usersWithHiddenHashes(named name: String? = nil) async throws -> [UserInfo] {
        try await endpoint.settings([.user, .userLimit], vhost: nil, name: name).users.map { user in
            var user = user
            if !user.passwordHash.isEmpty { user.passwordHash = Self.hiddenHash }
            return user
        }
    }

    func users(_ request: APIRequest) async throws -> APIReply {
        try .list(try await usersWithHiddenHashes(), request.query, name: \.name)
    }

    func user(_ request: APIRequest) async throws -> APIReply {
        try .json(try await usersWithHiddenHashes(named: try request.parameter("user")).first.orNotFound())
    }

    func usersWithoutPermissions(_ request: APIRequest) async throws -> APIReply {
        let permissions = try await endpoint.settings([.permission], vhost: nil, name: nil)
        // The `name` in a permission's ID is that of its user.
        let usersWithPermissions = Set(permissions.map(\.id.name.exact))
        return try .json(try await usersWithHiddenHashes().filter { !usersWithPermissions.contains($0.name.exact) })
    }

    private struct UserBody: Decodable {
        var password: String?
        var passwordHash: String?
        var hashingAlgorithm: String?
        var tags: TagList?

        enum CodingKeys: String, CodingKey {
            case password, tags
            case passwordHash = "password_hash"
            case hashingAlgorithm = "hashing_algorithm"
        }
    }

    /// Creates or replaces a user. If the body has neither a password nor a hash, the user's password is cleared, as in
    /// RabbitMQ.
    func setUser(_ request: APIRequest) async throws -> APIReply {
        let name = try request.parameter("user")
        let body = try request.json(UserBody.self)
        guard let tags = body.tags?.tags else { throw APIFailure.bad("tags_not_present") }
        let existing = try await endpoint.settings([.user], vhost: nil, name: name).users.first
        var user = UserInfo(
            name: name, password: body.password, passwordHash: body.passwordHash ?? "",
            hashingAlgorithm: body.hashingAlgorithm, tags: tags)
        if user.passwordHash == Self.hiddenHash { try replaceHiddenHash(of: &user, existing: existing) }
        try await endpoint.set([.user(user)])
        return existing == nil ? .created : .done
    }

    /// Called when a script has sent back the text "(hidden)" as a user's password hash. A new password takes
    /// precedence. Without one, the user keeps the stored hash. Throws 400 if there is neither a new password nor an
    /// existing user.
    private func replaceHiddenHash(of user: inout UserInfo, existing: UserInfo?) throws {
        if user.password != nil {
            user.passwordHash = ""
        } else {
            guard let existing else {
                throw APIFailure.bad("this password_hash is hidden: take it from /api/definitions")
            }
            user.passwordHash = existing.passwordHash
            user.hashingAlgorithm = existing.hashingAlgorithm
        }
    }

    func deleteUser(_ request: APIRequest) async throws -> APIReply {
        try await clear(Setting.ID(.user, name: try request.parameter("user")))
    }

    private struct UsersBody: Decodable {
        var users: [String]
    }

    func deleteUsers(_ request: APIRequest) async throws -> APIReply {
        try await endpoint.clear(try request.json(UsersBody.self).users.map { Setting.ID(.user, name: $0) })
        return .done
    }

    // MARK: Permissions

    /// The settings of one kind, filtered by the path's user and vhost if it names them. Throws 404 if that user or
    /// vhost does not exist.
    func settings(_ kind: Setting.Kind, of request: APIRequest) async throws -> [Setting] {
        let user = request.parameters["user"]
        if let user, try await !has(Setting.ID(.user, name: user)) { throw APIFailure.notFound }
        return try await endpoint.settings([kind], vhost: request.parameters["vhost"], name: user)
    }

    func permissions(_ request: APIRequest) async throws -> APIReply {
        try .json(try await settings(.permission, of: request).permissions)
    }

    func permission(_ request: APIRequest) async throws -> APIReply {
        try .json(try await settings(.permission, of: request).permissions.first.orNotFound())
    }

    func setPermission(_ request: APIRequest) async throws -> APIReply {
        let id = try permissionID(.permission, request)
        let texts = try request.texts("configure", "write", "read")
        let permission = PermissionInfo(
            user: id.name, vhost: id.vhost, configure: texts[0], write: texts[1], read: texts[2])
        return try await grant(.permission(permission))
    }

    func clearPermission(_ request: APIRequest) async throws -> APIReply {
        try await clear(permissionID(.permission, request))
    }

    func topicPermissions(_ request: APIRequest) async throws -> APIReply {
        try .json(try await settings(.topicPermission, of: request).topicPermissions)
    }

    /// The topic permissions of one user in one vhost, optionally for one exchange. Answers 404 if there are none.
    func topicPermission(_ request: APIRequest) async throws -> APIReply {
        let exchange = request.parameters["exchange"]
        let permissions = try await settings(.topicPermission, of: request).topicPermissions
            .filter { exchange == nil || $0.exchange.exact == exchange.exact }
        guard !permissions.isEmpty else { throw APIFailure.notFound }
        return try .json(permissions)
    }

    func setTopicPermission(_ request: APIRequest) async throws -> APIReply {
        let id = try permissionID(.topicPermission, request)
        let texts = try request.texts("exchange", "write", "read")
        let permission = TopicPermissionInfo(
            user: id.name, vhost: id.vhost, exchange: texts[0], write: texts[1], read: texts[2])
        return try await grant(.topicPermission(permission))
    }

    func clearTopicPermission(_ request: APIRequest) async throws -> APIReply {
        try await clear(permissionID(.topicPermission, request))
    }

    /// Identifies the permission or topic permission that the path names. The ID's `name` is the user, and its `detail`
    /// is the exchange, if the path has one.
    private func permissionID(_ kind: Setting.Kind, _ request: APIRequest) throws -> Setting.ID {
        try Setting.ID(
            kind, vhost: request.parameter("vhost"), name: request.parameter("user"),
            detail: request.parameters["exchange"])
    }

    /// Stores a permission or a topic permission. A missing user or vhost is reported as 400, not 404, as in RabbitMQ.
    private func grant(_ setting: Setting) async throws -> APIReply {
        do {
            return try await set(setting)
        } catch EndpointError.notFound {
            throw APIFailure.bad("vhost_or_user_not_found")
        }
    }
}

extension APIRequest {
    /// Returns required fields of the body, in the order of `names`.
    /// - Throws: A 400 that lists all missing fields.
    func fields(_ names: [String]) throws(APIFailure) -> [JSONValue] {
        let body = try json([String: JSONValue].self)
        let missing = names.filter { body[$0] == nil }
        guard missing.isEmpty else {
            // The reason is a list of Erlang tuples, as in RabbitMQ.
            throw .bad("[" + missing.map { "{key_missing,\($0)}" }.joined(separator: ",") + "]")
        }
        return names.compactMap { body[$0] }
    }

    /// Returns one required field of the body. Throws a 400 if it is missing.
    func field(_ name: String) throws(APIFailure) -> JSONValue { try fields([name])[0] }

    /// Like `fields(_:)`, for fields that must be strings.
    func texts(_ names: String...) throws(APIFailure) -> [String] {
        try zip(names, fields(names)).map { name, value throws(APIFailure) in
            guard let text = value.stringValue else { throw .bad("'\(name)' has the wrong type") }
            return text
        }
    }
}
