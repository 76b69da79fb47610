import NIOCore
import NIOHTTP1
package import WarrenManagementModel

/// Users, permissions, limits, parameters and definitions.
extension RemoteEndpoint: Configuring {
    /// Reads the settings of the given kinds; see `Configuring`. A kind that the broker does not support yields no
    /// settings. A remote Warren reports "(hidden)" in place of a password hash, and keeps the password if that text is
    /// written back.
    package func settings(
        _ kinds: [Setting.Kind], vhost: String?, name: String?
    ) async throws(EndpointError) -> [Setting] {
        // This request is made only to throw `notFound` if the vhost does not exist.
        if let vhost { _ = try await metadata(of: vhost) }
        var allSettings: [Setting] = []
        for kind in Setting.Kind.allCases where kinds.contains(kind) {
            // The list of users also contains their limits, so request it only once if both kinds are wanted.
            if kind == .userLimit, kinds.contains(.user) { continue }
            allSettings += try await everySetting(kind)
        }
        return allSettings.filter { setting in
            let id = setting.id
            let matchesVhost = vhost == nil || !id.kind.isOfVhost || id.vhost.exact == vhost.exact
            let matchesName = name == nil || id.name.exact == name.exact
            return kinds.contains(id.kind) && matchesVhost && matchesName
        }.sorted { $0.id.sortKey < $1.id.sortKey }
    }

    /// All settings of one kind, in all vhosts. For users and for user limits, the result contains both kinds.
    private func everySetting(_ kind: Setting.Kind) async throws(EndpointError) -> [Setting] {
        switch kind {
        case .user, .userLimit:
            let users: [UserInfo] = try await getAll("/api/users", "the list of users", tag: "administrator")
            return users.map(Setting.user)
                + users.flatMap { Self.limits($0.limits, of: $0.name) }.map(Setting.userLimit)
        case .globalParameter:
            let parameters: [GlobalParameter] = try await get(
                "/api/global-parameters", "the list of global parameters", tag: "policymaker")
            return parameters.map(Setting.globalParameter)
        case .vhost:
            let vhosts: [VhostMetadata] = try await listedVhosts()
            return vhosts.map(Setting.vhost)
        case .tracing: return try await vhosts().filter { $0.tracing == true }.map { .tracing(vhost: $0.name) }
        case .vhostLimit:
            let vhosts: [VhostLimits] = try await get("/api/vhost-limits", "the limits of vhosts", tag: "management")
            return vhosts.flatMap { Self.limits($0.value, of: $0.vhost) }.map(Setting.vhostLimit)
        case .permission:
            let all: [PermissionInfo] = try await getAll(
                "/api/permissions", "the list of permissions", tag: "administrator")
            return all.map(Setting.permission)
        case .topicPermission:
            guard try await capabilities().has(.topicPermissions) else { return [] }
            let all: [TopicPermissionInfo] = try await getAll(
                "/api/topic-permissions", "the list of topic permissions", tag: "administrator")
            return all.map(Setting.topicPermission)
        case .operatorPolicy: return try await operatorPolicies(vhost: nil).map(Setting.operatorPolicy)
        }
    }

    private static func limits(_ values: [String: Int], of owner: String) -> [LimitInfo] {
        values.sorted { $0.key < $1.key }.map { LimitInfo(owner: owner, name: $0.key, value: $0.value) }
    }

    private func metadata(of vhost: String) async throws(EndpointError) -> VhostMetadata {
        try await get("/api/vhosts/\(vhost.percentEncoded)", "vhost '\(vhost)'", tag: "administrator")
    }

    /// Stores settings one by one. If this creates a vhost, the broker gives the logged-in user all permissions in it.
    package func set(_ settings: [Setting]) async throws(EndpointError) {
        for setting in settings {
            var id = setting.id
            // A topic permission's exchange (its `detail`) is sent in the body, so leave it out of the path.
            if id.kind == .topicPermission { id.detail = nil }
            let resource = id.kind == .vhost ? "vhost '\(id.vhost)'" : id.description
            try await change(.PUT, id.path, resource, tag: id.kind.tag, body: try await body(of: setting))
            if case .vhost(let vhost) = setting, vhost.isProtected {
                try await change(.POST, id.path + "/deletion/protection", resource, body: [String: String]())
            }
        }
    }

    /// The body of the PUT request that stores a setting.
    private func body(of setting: Setting) async throws(EndpointError) -> any Encodable {
        switch setting {
        case .user(var user):
            if user.hidesPassword { try await readPasswordHash(of: &user) }
            // LavinMQ accepts tags only as one comma-separated string. RabbitMQ refuses a body that has both a password
            // and a hash, even an empty one.
            var fields: [String: String?] = ["tags": user.tags.joined(separator: ","), "password": user.password]
            if user.password == nil {
                fields["password_hash"] = user.passwordHash
                fields["hashing_algorithm"] = user.hashingAlgorithm
            }
            return fields.compactMapValues { $0 } as [String: String]
        case .userLimit(let limit), .vhostLimit(let limit): return ["value": limit.value]
        case .globalParameter(let parameter): return parameter
        case .vhost(let vhost): return VhostBody(vhost)
        // The request replaces the vhost's description and tags, so send the current ones with it.
        case .tracing(let vhost): return VhostBody(try await metadata(of: vhost), tracing: true)
        case .permission(let permission): return permission
        case .topicPermission(let permission): return permission
        case .operatorPolicy(let policy): return SetPolicyBody(policy)
        }
    }

    /// Takes a user's hash from the definitions, because storing the user without it would erase the password.
    /// - Throws: `notBegun` if the user exists, and its hash is not reported there either.
    private func readPasswordHash(of user: inout UserInfo) async throws(EndpointError) {
        let name = user.name.exact
        guard try await everySetting(.user).users.contains(where: { $0.name.exact == name }) else { return }
        let exported = try await definitions(vhost: nil).users?.first { $0.name.exact == name }
        guard let exported, !exported.hidesPassword else {
            throw .notBegun(
                "the change",
                reason:
                    "the broker does not report the password hash of \(user.name), so it would be erased; enter a new password"
            )
        }
        user.keepPassword(of: exported)
    }

    /// Removes settings one by one. Removing a setting that does not exist is not an error.
    package func clear(_ ids: [Setting.ID]) async throws(EndpointError) {
        for id in ids {
            switch id.kind {
            // Reset the metadata instead of sending DELETE, which would delete the vhost itself.
            case .vhost:
                // Reading the vhost first throws if it does not exist. The reset would otherwise create it.
                let existingVhost = try await metadata(of: id.vhost)
                try await set([.vhost(VhostMetadata(name: existingVhost.name))])
            case .tracing:
                let body = VhostBody(try await metadata(of: id.vhost), tracing: false)
                try await change(.PUT, id.path, id.description, body: body)
            // Here `detail` is the exchange. The default exchange's name is empty, and a path that ends in an empty
            // name would clear all topic permissions of the user.
            case .topicPermission where id.detail == "":
                throw .notBegun(
                    "the change", reason: "the management API cannot name the default exchange here; use rabbitmqctl")
            // An ID that names no limit stands for all limits of its user or vhost.
            case .userLimit where id.detail == nil, .vhostLimit where id.detail == nil:
                let limits = try await settings([id.kind], vhost: nil, name: id.name).map(\.id)
                try await clear(limits.filter { $0.vhost.exact == id.vhost.exact })
            default: try await remove(id.path, id.description, tag: id.kind.tag)
            }
        }
    }

    // MARK: Parameters

    /// - Throws: `forbidden` without the tag policymaker.
    package func runtimeParameters(vhost: String?) async throws(EndpointError) -> [ParameterInfo] {
        let all: [ParameterInfo] = try await getAll("/api/parameters", "the list of parameters", tag: "policymaker")
        return all.filter { vhost == nil || $0.vhost.exact == vhost.exact }
    }

    /// Stores a parameter. The broker refuses one whose component belongs to no enabled plugin.
    /// - Throws: `refused` if the component is unknown or the value is invalid, `forbidden` without the tag
    ///   policymaker.
    package func setRuntimeParameter(_ parameter: ParameterInfo, vhost: String) async throws(EndpointError) {
        let id = ObjectID(vhost: vhost, name: parameter.name)
        try await change(
            .PUT, Self.path("parameters/\(parameter.component.percentEncoded)", id), Self.title("parameter", id),
            tag: "policymaker", body: ["value": parameter.value])
    }

    /// Removes a parameter. Removing a parameter that does not exist is not an error.
    /// - Throws: `forbidden` without the tag policymaker.
    package func clearRuntimeParameter(component: String, _ id: ObjectID) async throws(EndpointError) {
        try await remove(
            Self.path("parameters/\(component.percentEncoded)", id), Self.title("parameter", id), tag: "policymaker")
    }

    // MARK: Definitions

    /// - Throws: `notFound` if the vhost does not exist, `forbidden` without the tag administrator.
    package func definitions(vhost: String?) async throws(EndpointError) -> BrokerDefinitions {
        // This request is made only to throw `notFound` if the vhost does not exist.
        if let vhost { _ = try await metadata(of: vhost) }
        return try await get(Self.definitionsPath(vhost), "the definitions", tag: "administrator")
    }

    /// Large definitions are sent in several requests, in an order in which each item finds what it refers to.
    package func add(_ definitions: BrokerDefinitions, vhost: String?) async throws(EndpointError) {
        let size = try HTTPTransport.encode(definitions).readableBytes
        guard size > RemoteLimits.maxRequestSize, let (first, second) = definitions.halves else {
            return try await change(.POST, Self.definitionsPath(vhost), "the definitions", body: definitions)
        }
        try await add(first, vhost: vhost)
        try await add(second, vhost: vhost)
    }

    private static func definitionsPath(_ vhost: String?) -> String {
        "/api/definitions" + (vhost.map { "/" + $0.percentEncoded } ?? "")
    }

    // MARK: Requests

    private func remove(_ path: String, _ resource: String, tag: String) async throws(EndpointError) {
        do throws(EndpointError) {
            try await send(
                HTTPTransport.Request(
                    method: .DELETE, path: path, resource: resource, doing: "removing", tagNeeded: tag))
        } catch .notFound {
            // The object does not exist, which is what the caller wanted.
        }
    }

    /// Sends a change. The broker's error text may quote a URI from the request body, so passwords are removed from
    /// that text.
    private func change(
        _ method: HTTPMethod, _ path: String, _ resource: String, tag: String = "administrator", body: any Encodable
    ) async throws(EndpointError) {
        do throws(EndpointError) {
            try await send(
                HTTPTransport.Request(
                    method: method, path: path, resource: resource, tagNeeded: tag, body: try HTTPTransport.encode(body)
                ))
        } catch .refused(let resource, let reason) {
            // RabbitMQ escapes HTML characters in the reason for a refusal.
            throw .refused(resource, reason: Self.withoutPasswords(reason).unescapingHTML)
        } catch .server(let status, let reason) {
            throw .server(status: status, reason: Self.withoutPasswords(reason))
        }
    }

    /// Hides the passwords in the URIs of an error text. A password is recognised by the `@` that follows it. A text of
    /// the maximum length may have been cut off before that `@`, so everything after its last `://` is dropped.
    private static func withoutPasswords(_ reason: String) -> String {
        guard reason.count >= RemoteLimits.maxReasonLength, let lastSeparator = reason.ranges(of: "://").last else {
            return reason.hidingPasswords
        }
        return String(reason[..<lastSeparator.upperBound]).hidingPasswords + "…"
    }
}

/// An item of `/api/vhost-limits`.
private struct VhostLimits: Decodable {
    var vhost: String
    var value: [String: Int]
}

/// The body of `PUT /api/vhosts/NAME`. The description and the tags are replaced even if the body leaves them out.
private struct VhostBody: Encodable {
    var description: String
    var tags: String
    var defaultQueueType: String?
    var tracing: Bool?

    init(_ vhost: VhostMetadata, tracing: Bool? = nil) {
        description = vhost.description
        tags = vhost.tags.joined(separator: ",")
        defaultQueueType = vhost.defaultQueueType
        self.tracing = tracing
    }

    enum CodingKeys: String, CodingKey {
        case description, tags, tracing
        case defaultQueueType = "default_queue_type"
    }
}

extension Setting.ID {
    /// The setting's path in the management API.
    fileprivate var path: String {
        let (collection, parts): (String, [String]) =
            switch kind {
            case .user: ("users", [name])
            case .userLimit: ("user-limits", [name])
            case .globalParameter: ("global-parameters", [name])
            case .vhost, .tracing: ("vhosts", [vhost])
            case .vhostLimit: ("vhost-limits", [vhost])
            case .permission: ("permissions", [vhost, name])
            case .topicPermission: ("topic-permissions", [vhost, name])
            case .operatorPolicy: ("operator-policies", [vhost, name])
            }
        return "/api/\(collection)/" + (parts + [detail].compactMap { $0 }).map(\.percentEncoded).joined(separator: "/")
    }

    fileprivate var sortKey: (String, UInt8, String, String) { (vhost, kind.rawValue, name, detail ?? "") }
}

extension Setting.Kind {
    /// The tag that a user needs to change settings of this kind.
    fileprivate var tag: String { self == .globalParameter ? "policymaker" : "administrator" }
}
