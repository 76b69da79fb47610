/// Everything that is declared and set in a broker or in one vhost, without messages: `/api/definitions` (RabbitMQ,
/// "Schema Definition Export and Import").
///
/// A list that is nil is not encoded. In the definitions of one vhost, the items do not name their vhost. Unlike other
/// API replies, definitions are decoded strictly: a field of the wrong type is an error.
package struct BrokerDefinitions: Hashable, Sendable, Codable {
    /// A queue or an exchange.
    package struct Declaration: Hashable, Sendable, Codable {
        package var vhost: String?
        package var name: String
        /// The type of an exchange. A queue has its type among its arguments.
        package var type: String?
        /// Whether it survives a restart.
        package var durable: Bool
        /// Whether the queue is deleted when its last consumer leaves, or the exchange when its last binding is
        /// removed.
        package var autoDelete: Bool
        /// Whether an exchange accepts messages only from other exchanges, not from clients; nil for a queue.
        package var `internal`: Bool?
        package var arguments: [String: JSONValue]

        /// Creates the declaration of a queue, or of an exchange if `type` is given.
        package init(
            vhost: String?, name: String, type: String? = nil, durable: Bool, autoDelete: Bool, internal: Bool? = nil,
            arguments: [String: JSONValue]
        ) {
            self.vhost = vhost
            self.name = name
            self.type = type
            self.durable = durable
            self.autoDelete = autoDelete
            self.internal = `internal`
            self.arguments = arguments
        }

        enum CodingKeys: String, CodingKey {
            case vhost, name, type, durable, `internal`, arguments
            case autoDelete = "auto_delete"
        }

        /// Decodes a declaration, which is durable unless the JSON says otherwise.
        package init(from decoder: any Decoder) throws {
            let container = try decoder.container(keyedBy: CodingKeys.self)
            vhost = try container.decodeIfPresent(String.self, forKey: .vhost)
            name = try container.decode(String.self, forKey: .name)
            type = try container.decodeIfPresent(String.self, forKey: .type)
            durable = try container.decodeIfPresent(Bool.self, forKey: .durable) ?? true
            autoDelete = try container.decodeIfPresent(Bool.self, forKey: .autoDelete) ?? false
            `internal` = try container.decodeIfPresent(Bool.self, forKey: .internal)
            arguments = try container.object(.arguments)
        }
    }

    /// A binding; see ``BindingInfo``.
    package struct Binding: Hashable, Sendable, Codable {
        /// The vhost of both ends.
        package var vhost: String?
        /// The exchange that messages come from.
        package var source: String
        /// The name of a queue or an exchange, depending on ``destinationType``.
        package var destination: String
        package var destinationType: BindingInfo.Destination
        /// The routing key or topic pattern.
        package var routingKey: String
        package var arguments: [String: JSONValue]

        package init(_ binding: BindingInfo, vhost: String?) {
            self.vhost = vhost
            source = binding.source
            destination = binding.destination
            destinationType = binding.destinationType
            routingKey = binding.routingKey
            arguments = binding.arguments
        }

        enum CodingKeys: String, CodingKey {
            case vhost, source, destination, arguments
            case destinationType = "destination_type"
            case routingKey = "routing_key"
        }

        /// - Throws: If the JSON is not an object with a source, a destination and its type.
        package init(from decoder: any Decoder) throws {
            let container = try decoder.container(keyedBy: CodingKeys.self)
            vhost = try container.decodeIfPresent(String.self, forKey: .vhost)
            source = try container.decode(String.self, forKey: .source)
            destination = try container.decode(String.self, forKey: .destination)
            destinationType = try container.decode(BindingInfo.Destination.self, forKey: .destinationType)
            routingKey = try container.decodeIfPresent(String.self, forKey: .routingKey) ?? ""
            arguments = try container.object(.arguments)
        }
    }

    /// A policy; see ``PolicyInfo``.
    package struct Policy: Hashable, Sendable, Codable {
        package var vhost: String?
        package var name: String
        /// The regular expression that selects the queues or exchanges to which the policy applies.
        package var pattern: String
        /// "queues", "exchanges" or "all", which is the default.
        package var appliesTo: String?
        /// Nil stands for the default priority, 0.
        package var priority: Int?
        package var definition: [String: JSONValue]

        package init(_ policy: PolicyInfo) {
            vhost = policy.vhost
            name = policy.name
            pattern = policy.pattern
            appliesTo = policy.appliesTo
            priority = policy.priority
            definition = policy.definition
        }

        enum CodingKeys: String, CodingKey {
            case vhost, name, pattern, priority, definition
            case appliesTo = "apply-to"
        }
    }

    /// The RabbitMQ version that exported the definitions. Before 3.6, a password hash that names no algorithm is MD5.
    package var rabbitVersion: String?
    /// The users, with their password hashes and limits.
    package var users: [UserInfo]?
    package var vhosts: [VhostMetadata]?
    package var permissions: [PermissionInfo]?
    package var topicPermissions: [TopicPermissionInfo]?
    /// The runtime parameters, which hold the operator policies and the vhost limits.
    package var parameters: [ParameterInfo]?
    package var globalParameters: [GlobalParameter]?
    package var policies: [Policy]?
    /// The queues, without exclusive ones.
    package var queues: [Declaration]?
    /// The exchanges, without the broker's own.
    package var exchanges: [Declaration]?
    /// The bindings, without those of the default exchange and of exclusive queues.
    package var bindings: [Binding]?

    package init() {}

    enum CodingKeys: String, CodingKey {
        case users, vhosts, permissions, parameters, policies, queues, exchanges, bindings
        case rabbitVersion = "rabbit_version"
        case topicPermissions = "topic_permissions"
        case globalParameters = "global_parameters"
    }
}
