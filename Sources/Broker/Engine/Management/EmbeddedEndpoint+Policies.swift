internal import WarrenAMQP
package import WarrenManagementModel

/// The policies of the vhosts.
extension EmbeddedEndpoint {
    /// The policies in `vhost`, or in all vhosts if it is nil, sorted by vhost and name. Those that the endpoint's
    /// user may not see are left out.
    /// - Throws: `notFound` if there is no such vhost; `unreachable` if the node has stopped.
    package func policies(vhost: String?) async throws(EndpointError) -> [PolicyInfo] {
        // A reply of `.some(nil)` means that there is no such vhost. A plain nil would mean that the node has stopped.
        let answer: [PolicyInfo]?? = try await ask { node, reply in
            if let vhost, node.topology.virtualHosts[vhost] == nil { return reply(.some(nil)) }
            let hosts = node.topology.sortedVirtualHosts.filter { vhost == nil || $0.name.exact == vhost.exact }
            let policies = hosts.flatMap { host in host.policies.sorted.map { PolicyInfo($0, in: host.name) } }
            reply(.some(policies))
        }
        guard case .some(.some(let policies)) = answer else { throw .notFound("vhost '\(vhost ?? "")'") }
        return policies.filter { sees(contentsOf: $0.vhost) }
    }

    /// Sets a policy, replacing any policy with the same name.
    /// - Throws: `EndpointError.refused` with RabbitMQ's error message.
    package func setPolicy(_ policy: PolicyInfo) async throws(EndpointError) {
        let settings = try Policy(checking: policy)
        try await change(.setPolicy(virtualHost: policy.vhost, settings), about: "vhost '\(policy.vhost)'")
    }

    /// Deletes a policy. Its queues and exchanges get the next matching policy, if there is one.
    /// - Throws: `EndpointError.notFound` if there is no policy with that name.
    package func clearPolicy(vhost: String, name: String) async throws(EndpointError) {
        let resource = Self.title(policy: name, vhost)
        guard try await policies(vhost: vhost).contains(where: { $0.name.exact == name.exact }) else {
            throw .notFound(resource)
        }
        try await change(.clearPolicy(virtualHost: vhost, name: name), about: resource)
    }

    static func title(policy name: String, _ vhost: String) -> String { "policy '\(name)' in vhost '\(vhost)'" }
}

extension Policy {
    /// Validates and converts a policy of the management API.
    /// - Throws: `EndpointError.refused` with RabbitMQ's error message.
    init(checking policy: PolicyInfo) throws(EndpointError) {
        let resource = EmbeddedEndpoint.title(policy: policy.name, policy.vhost)
        if policy.name.isEmpty || policy.name.utf8.count > Limits.shortStringBytes {
            throw .refused(resource, reason: "a name has 1 to 255 bytes")
        }
        if let refusal = policy.refusal { throw .refused(resource, reason: refusal) }
        try self.init(policy)
    }

    /// Converts a policy of the management API. The caller must validate the policy's definition.
    init(_ policy: PolicyInfo) throws(EndpointError) {
        let resource = EmbeddedEndpoint.title(policy: policy.name, policy.vhost)
        guard let target = Policy.Target(rawValue: policy.appliesTo) else {
            throw .refused(resource, reason: "'\(policy.appliesTo)' is nothing that a policy applies to")
        }
        self.init(
            name: policy.name, pattern: policy.pattern, appliesTo: target, priority: Int64(policy.priority),
            definition: try FieldTable(policy.definition, about: resource))
    }
}

extension PolicyInfo {
    /// A policy of a vhost as the management API describes it.
    init(_ policy: Policy, in vhost: String) {
        self.init(
            vhost: vhost, name: policy.name, pattern: policy.pattern, appliesTo: policy.appliesTo.rawValue,
            priority: Int(policy.priority), definition: policy.definition.json)
    }
}
