/// A value for the whole broker: an item of `/api/global-parameters`.
package struct GlobalParameter: Hashable, Sendable, Codable {
    package static let clusterName = "cluster_name"
    package static let clusterID = "internal_cluster_id"

    package var name: String
    package var value: JSONValue

    package init(name: String, value: JSONValue) {
        self.name = name
        self.value = value
    }
}

/// A value for one component in one vhost: an item of `/api/parameters` (RabbitMQ, "Parameters").
///
/// Without plugins, RabbitMQ has two components: vhost limits and operator policies. Warren has the same two. Their
/// parameters are another representation of the corresponding ``Setting`` values.
package struct ParameterInfo: Hashable, Sendable, Codable {
    /// The component that holds the limits of a vhost, in one parameter named "limits".
    package static let limitsComponent = "vhost-limits"
    package static let operatorPolicyComponent = "operator_policy"

    /// Its vhost; nil in the definitions of one vhost.
    package var vhost: String?
    package var component: String
    /// Its name within the component.
    package var name: String
    /// The parameter's value, whose format depends on the component.
    package var value: JSONValue

    package init(vhost: String?, component: String, name: String, value: JSONValue) {
        self.vhost = vhost
        self.component = component
        self.name = name
        self.value = value
    }

    /// Converts the parameter to the equivalent ``Setting`` values in a vhost.
    /// - Throws: ``EndpointError/refused(_:reason:)`` with RabbitMQ's error text if the component is unknown or the
    ///   value is malformed.
    package func settings(in vhost: String) throws(EndpointError) -> [Setting] {
        guard [Self.limitsComponent, Self.operatorPolicyComponent].contains(component) else {
            throw refusal(in: vhost, "component \(component) not found")
        }
        guard case .object(let fields) = value else {
            throw refusal(in: vhost, "\(value.erlangTerm) is not a dictionary")
        }
        if component == Self.limitsComponent { return try vhostLimits(from: fields, in: vhost) }
        return [try operatorPolicy(from: fields, in: vhost)]
    }

    /// Converts the fields of a `vhost-limits` parameter to one setting for each limit, sorted by name.
    private func vhostLimits(from fields: [String: JSONValue], in vhost: String) throws(EndpointError) -> [Setting] {
        guard name == "limits" else { throw refusal(in: vhost, "the limits of a vhost are the parameter 'limits'") }
        return try fields.sorted { $0.key < $1.key }.map { limitName, limitValue throws(EndpointError) in
            guard let number = limitValue.integerValue else {
                throw refusal(in: vhost, LimitInfo.noNumber(limitName, limitValue))
            }
            return .vhostLimit(LimitInfo(owner: vhost, name: limitName, value: number))
        }
    }

    private func operatorPolicy(from fields: [String: JSONValue], in vhost: String) throws(EndpointError) -> Setting {
        let targetField: JSONValue = fields["apply-to"] ?? "all"
        let priorityField: JSONValue = fields["priority"] ?? 0
        guard let pattern = fields["pattern"]?.stringValue, case .object(let definition)? = fields["definition"],
            let target = targetField.stringValue, let priority = priorityField.integerValue
        else {
            throw refusal(in: vhost, "a policy has a pattern and a definition, and may have apply-to and a priority")
        }
        let policy = PolicyInfo(
            vhost: vhost, name: name, pattern: pattern, appliesTo: target, priority: priority, definition: definition)
        return .operatorPolicy(policy)
    }

    private func refusal(in vhost: String, _ problem: String) -> EndpointError {
        .invalid("parameter '\(name)' of '\(component)' in vhost '\(vhost)'", problem)
    }
}

/// One limit of a vhost or of a user (RabbitMQ, "Virtual Hosts": limits; "Per-user Resource Limits").
package struct LimitInfo: Hashable, Sendable, Codable {
    /// The name of the limit on the connections to a vhost, or on those of one user.
    package static let connections = "max-connections"
    /// The name of the limit on the queues in one vhost.
    package static let queues = "max-queues"
    /// The name of the limit on the channels that one user has on all connections together.
    package static let channels = "max-channels"

    /// The name of the vhost or user that the limit applies to.
    package var owner: String
    /// The name of the limit, such as "max-connections".
    package var name: String
    /// The maximum number of connections, queues or channels; a negative number means no limit.
    package var value: Int

    package init(owner: String, name: String, value: Int) {
        self.owner = owner
        self.name = name
        self.value = value
    }

    /// RabbitMQ's error text for a value that is not a number.
    package static func noNumber(_ name: String, _ value: JSONValue) -> String {
        "\(name) should be a number, actually was \(value.erlangTerm)"
    }
}

extension [LimitInfo] {
    /// The limits grouped by the vhost or user that they apply to, sorted by that owner. Each dictionary maps the name
    /// of a limit to its value.
    package var byOwner: [(owner: String, limits: [String: Int])] {
        var owners: [ExactName: [String: Int]] = [:]
        for limit in self { owners[limit.owner.exact, default: [:]][limit.name] = limit.value }
        return owners.sorted { $0.key < $1.key }.map { ($0.key.wrappedValue, $0.value) }
    }
}

extension EndpointError {
    /// The error for an invalid parameter or policy, worded as RabbitMQ does.
    package static func invalid(_ resource: String, _ problem: String) -> EndpointError {
        .refused(resource, reason: "Validation failed\n\n\(problem)\n")
    }
}
