internal import WarrenManagementModel

/// Limits, parameters, operator policies, the name of the cluster, and definitions.
extension ManagementAPI {
    /// Whether a setting exists. Throws `EndpointError.notFound` if its vhost does not exist.
    func has(_ id: Setting.ID) async throws -> Bool {
        let vhost: String? = id.kind.isOfVhost ? id.vhost : nil
        let candidates = try await endpoint.settings([id.kind], vhost: vhost, name: id.name)
        // An ID's `detail` is the name of a limit, or the exchange of a topic permission. Without one, any candidate
        // matches.
        return candidates.contains { id.detail == nil || $0.id.detail == id.detail }
    }

    /// Stores a setting. Replies with 201 if no setting of that kind and name existed before, and otherwise with 204.
    func set(_ setting: Setting) async throws -> APIReply {
        // The detail, such as the exchange of a topic permission, does not count in whether the setting is new.
        var idWithoutDetail = setting.id
        idWithoutDetail.detail = nil
        let alreadyExists = try await has(idWithoutDetail)
        try await endpoint.set([setting])
        return alreadyExists ? .done : .created
    }

    /// Removes a setting. Throws a 404 error if it does not exist.
    func clear(_ id: Setting.ID) async throws -> APIReply {
        guard try await has(id) else { throw APIFailure.notFound }
        try await endpoint.clear([id])
        return .done
    }

    // MARK: Vhosts

    private struct TracingBody: Decodable {
        var tracing: Bool?
    }

    /// Creates or updates a vhost. Its description and tags are always replaced. Tracing and the default queue type
    /// change only if the body includes them.
    func declareVhost(_ request: APIRequest) async throws -> APIReply {
        var vhost = try request.json(VhostMetadata.self)
        vhost.name = try request.parameter("vhost")
        let tracing = try request.json(TracingBody.self).tracing
        let existing = try await endpoint.settings([.vhost], vhost: nil, name: nil).vhosts.first {
            $0.name.exact == vhost.name.exact
        }
        vhost.defaultQueueType = vhost.defaultQueueType ?? existing?.defaultQueueType
        var settings = [Setting.vhost(vhost)]
        // The user who creates a vhost may do everything in it, as in RabbitMQ.
        if existing == nil { settings.append(.permission(PermissionInfo(user: request.user, vhost: vhost.name))) }
        if tracing == true { settings.append(.tracing(vhost: vhost.name)) }
        try await endpoint.set(settings)
        if tracing == false { try await endpoint.clear([Setting.ID(.tracing, vhost: vhost.name)]) }
        return existing == nil ? .created : .done
    }

    // MARK: Limits

    func vhostLimits(_ request: APIRequest) async throws -> APIReply {
        try reply(with: try await settings(.vhostLimit, of: request).vhostLimits, ownerKey: "vhost")
    }

    func userLimits(_ request: APIRequest) async throws -> APIReply {
        try reply(with: try await settings(.userLimit, of: request).userLimits, ownerKey: "user")
    }

    /// Lists limits grouped by their owner, like `[{"vhost": "/", "value": {"max-queues": 10}}]`. `ownerKey` is "vhost"
    /// or "user".
    private func reply(with limits: [LimitInfo], ownerKey: String) throws -> APIReply {
        let entries = limits.byOwner.map { group -> [String: JSONValue] in
            [ownerKey: .string(group.owner), "value": .object(group.limits.mapValues(JSONValue.integer))]
        }
        return try .json(entries)
    }

    /// Sets one limit of the vhost or the user that the path names.
    func setLimit(_ request: APIRequest) async throws -> APIReply {
        let name = try request.parameter("name")
        let value = try request.field("value")
        let vhost = request.parameters["vhost"]
        let isUserLimit = vhost == nil
        guard let number = value.integerValue else {
            let problem = LimitInfo.noNumber(name, value)
            if isUserLimit { throw EndpointError.refused(name, reason: problem) }
            // For a vhost's limit, the reason must begin with "Validation failed", which `invalid` adds.
            throw EndpointError.invalid(name, problem)
        }
        let owner = try vhost ?? request.parameter("user")
        let limit = LimitInfo(owner: owner, name: name, value: number)
        try await endpoint.set([isUserLimit ? .userLimit(limit) : .vhostLimit(limit)])
        return .done
    }

    /// Removes one limit of the vhost or the user that the path names. Succeeds even if the limit is not set.
    func clearLimit(_ request: APIRequest) async throws -> APIReply {
        let kind: Setting.Kind = request.parameters["vhost"] == nil ? .userLimit : .vhostLimit
        let limitName = try request.parameter("name")
        let limitIDs = try await settings(kind, of: request).map(\.id)
        try await endpoint.clear(limitIDs.filter { $0.detail.exact == limitName.exact })
        return .done
    }

    // MARK: Global parameters

    func globalParameters(_ request: APIRequest) async throws -> APIReply {
        try .json(try await endpoint.settings([.globalParameter], vhost: nil, name: nil).globalParameters)
    }

    func globalParameter(_ request: APIRequest) async throws -> APIReply {
        let settings = try await endpoint.settings([.globalParameter], vhost: nil, name: try request.parameter("name"))
        return try .json(try settings.globalParameters.first.orNotFound())
    }

    func setGlobalParameter(_ request: APIRequest) async throws -> APIReply {
        try await set(
            .globalParameter(GlobalParameter(name: request.parameter("name"), value: request.field("value"))))
    }

    func clearGlobalParameter(_ request: APIRequest) async throws -> APIReply {
        try await clear(Setting.ID(.globalParameter, name: request.parameter("name")))
    }

    func clusterName(_ request: APIRequest) async throws -> APIReply {
        try .json(["name": try await endpoint.overview().clusterName])
    }

    func setClusterName(_ request: APIRequest) async throws -> APIReply {
        let name = try request.field("name")
        try await endpoint.set([.globalParameter(GlobalParameter(name: GlobalParameter.clusterName, value: name))])
        return .done
    }

    // MARK: Parameters

    /// The runtime parameters, filtered by component, vhost and name if the path contains them. Warren's only
    /// runtime parameters are vhost limits and operator policies.
    private func findParameters(_ request: APIRequest) async throws -> [ParameterInfo] {
        let component = request.parameters["component"]
        let name = request.parameters["name"]
        let settings = try await endpoint.settings(
            [.vhostLimit, .operatorPolicy], vhost: request.parameters["vhost"], name: nil)
        return settings.parameters.filter { parameter in
            let matchesComponent = component == nil || parameter.component == component
            let matchesName = name == nil || parameter.name.exact == name.exact
            return matchesComponent && matchesName
        }
    }

    func parameters(_ request: APIRequest) async throws -> APIReply { try .json(try await findParameters(request)) }

    func parameter(_ request: APIRequest) async throws -> APIReply {
        try .json(try await findParameters(request).first.orNotFound())
    }

    /// Creates or replaces a runtime parameter. A parameter may be stored as several settings, such as one for each
    /// limit of a vhost. Any old setting that the new value does not contain is removed.
    func setParameter(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        let parameter = try ParameterInfo(
            vhost: id.vhost, component: request.parameter("component"), name: id.name,
            value: request.field("value"))
        guard try await has(vhost: id.vhost) else { throw APIFailure.noVhost }
        let previousIDs = try await findParameters(request).first?.settings(in: id.vhost).map(\.id)
        do throws(EndpointError) {
            let settings = try parameter.settings(in: id.vhost)
            try await endpoint.set(settings)
            let newIDs = settings.map(\.id)
            let obsoleteIDs = (previousIDs ?? []).filter { !newIDs.contains($0) }
            try await endpoint.clear(obsoleteIDs)
        } catch {
            if case .refused(_, let reason) = error { throw APIFailure.bad(reason.escapingMarkup) }
            throw error
        }
        let isNew = previousIDs == nil
        return isNew ? .created : .done
    }

    func clearParameter(_ request: APIRequest) async throws -> APIReply {
        let parameter = try await findParameters(request).first.orNotFound()
        let settingIDs = try parameter.settings(in: request.parameter("vhost")).map(\.id)
        try await endpoint.clear(settingIDs)
        return .done
    }

    // MARK: Operator policies

    func operatorPolicies(_ request: APIRequest) async throws -> APIReply {
        try .json(try await endpoint.operatorPolicies(vhost: request.parameters["vhost"]))
    }

    func operatorPolicy(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        let settings = try await endpoint.settings([.operatorPolicy], vhost: id.vhost, name: id.name)
        return try .json(try settings.operatorPolicies.first.orNotFound())
    }

    func setOperatorPolicy(_ request: APIRequest) async throws -> APIReply {
        let body = try request.json([String: JSONValue].self)
        let id = try request.object()
        return try await set(.operatorPolicy(try policy(of: body, id)))
    }

    func clearOperatorPolicy(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        return try await clear(Setting.ID(.operatorPolicy, vhost: id.vhost, name: id.name))
    }

    // MARK: Definitions

    /// The maximum number of JSON values in imported definitions. That is enough for about 150,000 queues with a
    /// binding each.
    private static let maxDefinitionValues = 2_000_000

    /// Exports the definitions of the vhost that the path names, or of the whole broker.
    func definitions(_ request: APIRequest) async throws -> APIReply {
        let vhost = request.parameters["vhost"]
        if let vhost, try await !has(vhost: vhost) { throw APIFailure.bad("vhost_not_found") }
        var definitions = try await endpoint.definitions(vhost: vhost)
        definitions.rabbitVersion = try await endpoint.overview().rabbitmqVersion
        return try .json(definitions)
    }

    /// Imports definitions into the vhost that the path names, or into the whole broker.
    func addDefinitions(_ request: APIRequest) async throws -> APIReply {
        let vhost = request.parameters["vhost"]
        if let vhost, try await !has(vhost: vhost) { throw APIFailure.noVhost }
        let definitions = try request.json(BrokerDefinitions.self, maxValues: Self.maxDefinitionValues)
        try await endpoint.add(definitions, vhost: vhost)
        return .done
    }
}
