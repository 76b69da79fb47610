internal import WarrenAMQP
internal import WarrenAuth
internal import WarrenManagementModel
internal import WarrenPattern

/// Checks settings before they are stored, using RabbitMQ's error messages where it has them.
extension Setting {
    /// The keys that an operator policy's definition may have (RabbitMQ 3.10, `rabbit_policies`).
    private static let operatorKeys = [
        "expires", "message-ttl", "max-length", "max-length-bytes", "max-in-memory-length", "max-in-memory-bytes",
        "delivery-limit",
    ]

    /// Validates the setting and returns it in the form in which it is stored. A user's password is replaced by its
    /// hash, and an operator policy is marked as one.
    ///
    /// - Throws: An `EndpointError` if the setting is invalid, or could not be read back after a restart.
    func checked() throws(EndpointError) -> Setting {
        let resource = id.description
        try checkNames(resource)
        var stored = self
        switch self {
        case .user(let user): stored = .user(try Self.hashed(user, resource))
        case .userLimit(let limit):
            guard [LimitInfo.connections, LimitInfo.channels].contains(limit.name) else {
                throw .refused(resource, reason: Self.unrecognised(limit, in: "user-limits"))
            }
        case .vhostLimit(let limit):
            guard [LimitInfo.connections, LimitInfo.queues].contains(limit.name) else {
                throw .invalid(resource, Self.unrecognised(limit, in: "limits"))
            }
        case .globalParameter(let parameter):
            guard parameter.name == GlobalParameter.clusterName else { break }
            // The cluster name is sent in `connection.start`, which must fit into the smallest frame.
            guard let name = parameter.value.stringValue, name.utf8.count <= Limits.shortStringBytes else {
                throw .refused(resource, reason: "the name of the cluster is text of up to 255 bytes")
            }
        case .vhost(var vhost):
            // Warren has no protection from deletion, and must not report one.
            vhost.isProtected = false
            stored = .vhost(vhost)
            if let type = vhost.defaultQueueType, !["classic", QuorumSettings.type].contains(type) {
                throw .refused(resource, reason: "the default queue type is 'classic' or 'quorum', not '\(type)'")
            }
        case .tracing: break
        case .permission(let permission):
            try Self.check([permission.configure, permission.write, permission.read], resource)
        case .topicPermission(let permission):
            try Self.check([permission.expanded(\.write), permission.expanded(\.read)], resource)
        case .operatorPolicy(var policy):
            try Self.check(operatorPolicy: policy, resource)
            policy.isOperator = true
            stored = .operatorPolicy(policy)
        }
        if let flaw = FieldTable(SettingRecord.fields(of: stored)).flaw {
            throw .refused(resource, reason: "its values cannot be kept: \(flaw)")
        }
        return stored
    }

    /// Throws if a name that this kind of setting needs is empty, or if any name is too long.
    private func checkNames(_ resource: String) throws(EndpointError) {
        let needsName = ![.vhost, .tracing, .vhostLimit].contains(id.kind)
        let lacksName = needsName && id.name.isEmpty
        let lacksVhost = id.kind.isOfVhost && id.vhost.isEmpty
        guard id.isStorable, !lacksName, !lacksVhost else {
            throw .refused(resource, reason: "a name has 1 to 255 bytes")
        }
    }

    /// Throws if the policy is invalid, or has a setting that an operator policy may not have.
    private static func check(operatorPolicy policy: PolicyInfo, _ resource: String) throws(EndpointError) {
        let unknownSettings = policy.definition.sorted { $0.key < $1.key }.filter {
            !Self.operatorKeys.contains($0.key)
        }
        if !unknownSettings.isEmpty {
            let pairs = unknownSettings.map { "{\(JSONValue.string($0.key).erlangTerm),\($0.value.erlangTerm)}" }
            throw .invalid(resource, "[\(pairs.joined(separator: ","))] are not recognised policy settings")
        }
        // Called only to throw if the policy is invalid.
        _ = try Policy(checking: policy)
    }

    /// Returns the user with a validated password hash and without a plain password. `resource` names the user in
    /// errors.
    ///
    /// - Throws: If the algorithm is unknown, the hash is not base64, or both a password and a hash are given.
    private static func hashed(_ user: UserInfo, _ resource: String) throws(EndpointError) -> UserInfo {
        let algorithmName = user.hashingAlgorithm ?? PasswordHash.Algorithm.sha256.rawValue
        guard let algorithm = PasswordHash.Algorithm(rawValue: algorithmName) else {
            let known = PasswordHash.Algorithm.allCases.map(\.rawValue).joined(separator: ", ")
            throw .refused(resource, reason: "hashing_algorithm '\(algorithmName)' is unknown: use one of \(known)")
        }
        guard user.password == nil || user.passwordHash.isEmpty else {
            throw .refused(resource, reason: "both_password_and_password_hash_are_provided")
        }
        // An empty password means that the user has no password, and must not allow a login.
        let hashOfPassword = user.password.flatMap {
            $0.isEmpty ? nil : PasswordHash(password: $0, algorithm: algorithm)
        }
        guard let hash = hashOfPassword ?? PasswordHash(base64: user.passwordHash, algorithm: algorithmName) else {
            throw .refused(resource, reason: "password_hash is not base64")
        }
        return UserInfo(name: user.name, passwordHash: hash.base64, hashingAlgorithm: algorithmName, tags: user.tags)
    }

    /// Throws if any of the regular expressions is invalid.
    private static func check(_ expressions: [String], _ resource: String) throws(EndpointError) {
        for text in expressions {
            do throws(Pattern.Invalid) {
                _ = try Pattern(text)
            } catch {
                throw .refused(resource, reason: "invalid_regexp '\(text)': \(error)")
            }
        }
    }

    /// RabbitMQ's error text for a limit with an unknown name.
    private static func unrecognised(_ limit: LimitInfo, in parameter: String) -> String {
        "Unrecognised terms [{\(JSONValue.string(limit.name).erlangTerm),\(limit.value)}] in \(parameter)"
    }
}

extension Setting.ID {
    /// Whether the vhost, name and detail each fit into a short string, as `SettingRecord` requires.
    var isStorable: Bool { [vhost, name, detail ?? ""].allSatisfy { $0.utf8.count <= Limits.shortStringBytes } }
}
