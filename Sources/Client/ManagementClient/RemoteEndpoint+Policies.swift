import NIOHTTP1
package import WarrenManagementModel

extension RemoteEndpoint {
    /// - Throws: `notFound` if the vhost does not exist, `forbidden` without the tag policymaker.
    package func policies(vhost: String?) async throws(EndpointError) -> [PolicyInfo] {
        let scope = vhost.map { "/" + $0.percentEncoded } ?? ""
        let resource = Self.title(ofVhost: vhost) ?? "the list of policies"
        let policies: [PolicyInfo] = try await getAll("/api/policies\(scope)", resource, tag: "policymaker")
        return policies.sorted { ($0.vhost, $0.name) < ($1.vhost, $1.name) }
    }

    /// Lists the operator policies. Returns an empty list if the broker answers 404.
    /// - Throws: On any other failure, because a missing operator policy would hide a limit.
    package func operatorPolicies(vhost: String?) async throws(EndpointError) -> [PolicyInfo] {
        let scope = vhost.map { "/" + $0.percentEncoded } ?? ""
        let policies: [PolicyInfo]
        do throws(EndpointError) {
            policies = try await getAll("/api/operator-policies\(scope)", "the operator policies", tag: "management")
        } catch .notFound {
            return []
        }
        return policies.sorted { ($0.vhost, $0.name) < ($1.vhost, $1.name) }.map { policy in
            var policy = policy
            policy.isOperator = true
            return policy
        }
    }

    /// - Throws: `refused` if the broker rejects the definition, `forbidden` without the tag policymaker.
    package func setPolicy(_ policy: PolicyInfo) async throws(EndpointError) {
        do throws(EndpointError) {
            try await send(
                HTTPTransport.Request(
                    method: .PUT, path: Self.path("policies", policy.id), resource: Self.title("policy", policy.id),
                    doing: "setting", tagNeeded: "policymaker", body: try HTTPTransport.encode(SetPolicyBody(policy))))
        } catch .refused(let resource, let reason) {
            // RabbitMQ escapes HTML characters in this reply (`escape_html_tags`).
            throw .refused(resource, reason: reason.unescapingHTML)
        }
    }

    /// - Throws: `notFound` if the policy does not exist, `forbidden` without the tag policymaker.
    package func clearPolicy(vhost: String, name: String) async throws(EndpointError) {
        let id = ObjectID(vhost: vhost, name: name)
        try await send(
            HTTPTransport.Request(
                method: .DELETE, path: Self.path("policies", id), resource: Self.title("policy", id),
                doing: "clearing", tagNeeded: "policymaker"))
    }
}

/// The body of `PUT /api/policies/VHOST/NAME`.
struct SetPolicyBody: Encodable {
    var pattern: String
    var appliesTo: String
    var priority: Int
    var definition: [String: JSONValue]

    init(_ policy: PolicyInfo) {
        pattern = policy.pattern
        appliesTo = policy.appliesTo
        priority = policy.priority
        definition = policy.definition
    }

    enum CodingKeys: String, CodingKey {
        case pattern, priority, definition
        case appliesTo = "apply-to"
    }
}

extension String {
    var unescapingHTML: String {
        split(separator: "&lt;", omittingEmptySubsequences: false).joined(separator: "<")
            .split(separator: "&gt;", omittingEmptySubsequences: false).joined(separator: ">")
            .split(separator: "&amp;", omittingEmptySubsequences: false).joined(separator: "&")
    }
}
