/// Something that an operator sets and a broker stores, besides exchanges, queues, bindings and policies.
package enum Setting: Hashable, Sendable {
    /// A user. Clearing it clears its permissions and limits, and closes its connections.
    case user(UserInfo)
    case userLimit(LimitInfo)
    case globalParameter(GlobalParameter)
    /// The description, tags and default queue type of a vhost. Setting them declares the vhost if it does not exist.
    case vhost(VhostMetadata)
    /// The messages of a vhost are traced while this is set.
    case tracing(vhost: String)
    case vhostLimit(LimitInfo)
    case permission(PermissionInfo)
    /// Which routing keys a user may use on an exchange.
    case topicPermission(TopicPermissionInfo)
    /// A policy whose limits apply in addition to those of a queue's own policy.
    case operatorPolicy(PolicyInfo)

    /// The kinds of settings. The raw values are stored in journals, so they must not change.
    package enum Kind: UInt8, Hashable, Sendable, CaseIterable {
        /// Settings of the whole broker.
        case user = 1, userLimit, globalParameter
        /// Settings of a vhost, which are deleted with it.
        case vhost = 16, tracing, vhostLimit, permission, topicPermission, operatorPolicy

        /// Whether settings of this kind belong to a vhost.
        package var isOfVhost: Bool { rawValue >= Kind.vhost.rawValue }
    }

    /// Identifies a setting regardless of its value. A new setting replaces the one with the same ID.
    package struct ID: Hashable, Sendable, CustomStringConvertible {
        package var kind: Kind
        /// The vhost that the setting belongs to; empty if it applies to the whole broker.
        @ExactName package var vhost: String
        /// The name of the user, parameter or policy; empty for other settings of a vhost.
        @ExactName package var name: String
        /// The name of a limit, or the exchange of a topic permission. Nil stands for all limits or all exchanges.
        package var detail: String?

        package init(_ kind: Kind, vhost: String = "", name: String = "", detail: String? = nil) {
            self.kind = kind
            self.vhost = vhost
            self.name = name
            self.detail = detail
        }

        /// The setting in words, for errors.
        package var description: String {
            let text =
                switch kind {
                case .user: "user '\(name)'"
                case .userLimit: "a limit of user '\(name)'"
                case .globalParameter: "global parameter '\(name)'"
                case .vhost: "the description"
                case .tracing: "tracing"
                case .vhostLimit: "a limit"
                case .permission: "the permission of user '\(name)'"
                case .topicPermission: "a topic permission of user '\(name)'"
                case .operatorPolicy: "operator policy '\(name)'"
                }
            return kind.isOfVhost ? "\(text) in vhost '\(vhost)'" : text
        }
    }

    package var id: ID {
        switch self {
        case .user(let user): ID(.user, name: user.name)
        case .userLimit(let limit): ID(.userLimit, name: limit.owner, detail: limit.name)
        case .globalParameter(let parameter): ID(.globalParameter, name: parameter.name)
        case .vhost(let vhost): ID(.vhost, vhost: vhost.name)
        case .tracing(let vhost): ID(.tracing, vhost: vhost)
        case .vhostLimit(let limit): ID(.vhostLimit, vhost: limit.owner, detail: limit.name)
        case .permission(let permission): ID(.permission, vhost: permission.vhost, name: permission.user)
        case .topicPermission(let topic):
            ID(.topicPermission, vhost: topic.vhost, name: topic.user, detail: topic.exchange)
        case .operatorPolicy(let policy): ID(.operatorPolicy, vhost: policy.vhost, name: policy.name)
        }
    }
}

/// Accessors that each extract the settings of one kind from a mixed list.
extension [Setting] {
    /// The users. Each user's `limits` are filled in from the `userLimit` settings in the same list.
    package var users: [UserInfo] {
        var limitsByUser: [ExactName: [String: Int]] = [:]
        for (owner, limits) in userLimits.byOwner { limitsByUser[owner.exact] = limits }
        return compactMap { setting in
            guard case .user(var user) = setting else { return nil }
            user.limits = limitsByUser[user.name.exact] ?? [:]
            return user
        }
    }

    package var userLimits: [LimitInfo] { compactMap { if case .userLimit(let value) = $0 { value } else { nil } } }

    package var vhostLimits: [LimitInfo] { compactMap { if case .vhostLimit(let value) = $0 { value } else { nil } } }

    package var vhosts: [VhostMetadata] { compactMap { if case .vhost(let value) = $0 { value } else { nil } } }

    package var globalParameters: [GlobalParameter] {
        compactMap { if case .globalParameter(let value) = $0 { value } else { nil } }
    }

    package var permissions: [PermissionInfo] {
        compactMap { if case .permission(let value) = $0 { value } else { nil } }
    }

    package var topicPermissions: [TopicPermissionInfo] {
        compactMap { if case .topicPermission(let value) = $0 { value } else { nil } }
    }

    package var operatorPolicies: [PolicyInfo] {
        compactMap { if case .operatorPolicy(let value) = $0 { value } else { nil } }
    }

    /// The operator policies and the vhost limits in this list, in the form in which `/api/parameters` lists them.
    package var parameters: [ParameterInfo] {
        let limitParameters = vhostLimits.byOwner.map { vhost, values in
            ParameterInfo(
                vhost: vhost, component: ParameterInfo.limitsComponent, name: "limits",
                value: .object(values.mapValues(JSONValue.integer)))
        }
        let policyParameters = operatorPolicies.map { policy in
            ParameterInfo(
                vhost: policy.vhost, component: ParameterInfo.operatorPolicyComponent, name: policy.name,
                value: [
                    "pattern": .string(policy.pattern), "apply-to": .string(policy.appliesTo),
                    "priority": .integer(policy.priority), "definition": .object(policy.definition),
                ])
        }
        return limitParameters + policyParameters
    }
}
