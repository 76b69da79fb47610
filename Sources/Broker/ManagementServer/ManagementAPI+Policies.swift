internal import WarrenManagementModel

/// `/api/policies`.
extension ManagementAPI {
    func policies(_ request: APIRequest) async throws -> APIReply {
        // RabbitMQ lists them by priority.
        try .json(
            try await endpoint.policies(vhost: try await requestedVhost(request)).sorted { $0.priority < $1.priority })
    }

    func policy(_ request: APIRequest) async throws -> APIReply {
        try .json(try await findPolicy(try request.object()).orNotFound())
    }

    /// Creates or replaces a policy. Replies with 201 if it is new, and otherwise with 204.
    func setPolicy(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        let body = try request.json([String: JSONValue].self)
        guard try await endpoint.vhosts().contains(where: { $0.name.exact == id.vhost.exact }) else {
            throw APIFailure.noVhost
        }
        let policy = try policy(of: body, id)
        let alreadyExists = try await findPolicy(id) != nil
        do throws(EndpointError) {
            try await endpoint.setPolicy(policy)
        } catch {
            if case .refused(_, let reason) = error { throw APIFailure.bad(reason.escapingMarkup) }
            throw error
        }
        return alreadyExists ? .done : .created
    }

    func clearPolicy(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        try await endpoint.clearPolicy(vhost: id.vhost, name: id.name)
        return .done
    }

    /// The policy with this vhost and name; nil if the policy or the vhost does not exist.
    private func findPolicy(_ id: ObjectID) async throws -> PolicyInfo? {
        guard try await endpoint.vhosts().contains(where: { $0.name.exact == id.vhost.exact }) else { return nil }
        return try await endpoint.policies(vhost: id.vhost).first { $0.name.exact == id.name.exact }
    }

    /// The policy that a body describes. Fields of the wrong type are refused as RabbitMQ does; the endpoint checks the
    /// rest.
    func policy(of body: [String: JSONValue], _ id: ObjectID) throws -> PolicyInfo {
        let missing = ["pattern", "definition"].filter { body[$0] == nil }
        if !missing.isEmpty {
            throw APIFailure.bad("[" + missing.map { "{key_missing,\($0)}" }.joined(separator: ",") + "]")
        }
        guard case .object(let definition)? = body["definition"] else {
            throw APIFailure.bad("definition must be a dictionary")
        }
        try checkFieldTypes(ofPolicy: body)
        return PolicyInfo(
            vhost: id.vhost, name: id.name, pattern: body["pattern"]?.stringValue ?? "",
            appliesTo: body["apply-to"]?.stringValue ?? "all", priority: body["priority"]?.integerValue ?? 0,
            definition: definition)
    }

    /// Throws a 400 error if `pattern`, `apply-to` or `priority` has the wrong type. The error lists each of them in
    /// RabbitMQ's words.
    private func checkFieldTypes(ofPolicy body: [String: JSONValue]) throws {
        var problems: [String] = []
        if let pattern = body["pattern"], pattern.stringValue == nil {
            problems.append("pattern should be a binary but was \(pattern.erlangTerm)")
        }
        if let target = body["apply-to"], target.stringValue == nil {
            problems.append("apply-to should be binary, actually was \(target.erlangTerm)")
        }
        if let priority = body["priority"], priority.integerValue == nil {
            // Unlike Warren, RabbitMQ also accepts a fractional priority.
            problems.append("priority should be a number, actually was \(priority.erlangTerm)")
        }
        if !problems.isEmpty {
            let reason = "Validation failed\n\n" + problems.map { $0 + "\n" }.joined()
            throw APIFailure.bad(reason.escapingMarkup)
        }
    }
}

extension String {
    /// The text with HTML characters escaped, as RabbitMQ does in its error reasons for policies (`escape_html_tags`).
    var escapingMarkup: String {
        reduce(into: "") { text, character in
            switch character {
            case "<": text += "&lt;"
            case ">": text += "&gt;"
            case "&": text += "&amp;"
            default: text.append(character)
            }
        }
    }
}
