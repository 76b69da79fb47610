/// One policy: an item of `/api/policies`.
package struct PolicyInfo: Hashable, Sendable, Codable {
    package var vhost: String
    package var name: String
    /// The regular expression that a queue's or exchange's name must match for the policy to apply.
    package var pattern: String
    /// The kinds of object that the policy applies to, such as "queues", "exchanges" or "all".
    package var appliesTo: String
    /// The policy's priority. If several policies match a name, only the one with the highest priority applies.
    package var priority: Int
    /// The settings that the policy applies, such as `max-length`.
    package var definition: [String: JSONValue]
    /// Whether it is an operator policy: it applies together with the normal policy, and if both set a limit, the
    /// smaller one wins (https://www.rabbitmq.com/docs/policies#operator-policies).
    package var isOperator = false

    package var id: ObjectID { ObjectID(vhost: vhost, name: name) }

    /// A policy; by default it applies to queues and exchanges.
    package init(
        vhost: String, name: String, pattern: String, appliesTo: String = "all", priority: Int = 0,
        definition: [String: JSONValue]
    ) {
        self.vhost = vhost
        self.name = name
        self.pattern = pattern
        self.appliesTo = appliesTo
        self.priority = priority
        self.definition = definition
    }

    enum CodingKeys: String, CodingKey {
        case vhost, name, pattern, priority, definition
        case appliesTo = "apply-to"
    }

    /// - Throws: Unless the JSON is an object with vhost, name and pattern.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        vhost = try container.decode(String.self, forKey: .vhost)
        name = try container.decode(String.self, forKey: .name)
        pattern = try container.decode(String.self, forKey: .pattern)
        appliesTo = container.text(.appliesTo) ?? "all"
        priority = container.count(.priority) ?? 0
        definition = container.table(.definition)
    }
}

extension PolicyInfo {
    /// The pattern that matches this name and no other.
    package static func pattern(only name: String) -> String {
        let specialCharacters = #"\^$.|?*+()[]{}"#.unicodeScalars
        var pattern = String.UnicodeScalarView()
        for scalar in name.unicodeScalars {
            if specialCharacters.contains(scalar) { pattern.append("\\") }
            pattern.append(scalar)
        }
        return "^\(String(pattern))$"
    }
}

extension [String: JSONValue] {
    /// The settings of a policy without those that mirror classic queues.
    package var withoutMirroring: Self { filter { !$0.key.hasPrefix("ha-") } }
}
