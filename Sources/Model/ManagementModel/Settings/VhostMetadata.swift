/// The description of a vhost: the body of `PUT /api/vhosts/NAME`, and an item of the vhosts in definitions.
package struct VhostMetadata: Hashable, Sendable, Codable {
    package var name: String
    package var description: String
    package var tags: [String]
    /// The type of durable queues that are declared without one: "classic" or "quorum"; nil if the vhost names none.
    package var defaultQueueType: String?
    /// Whether the broker refuses to delete the vhost. Setting a vhost can add this protection, but never lifts it.
    package var isProtected = false

    /// Whether every field but the name has its default value.
    package var isPlain: Bool { self == VhostMetadata(name: name) }

    package init(name: String, description: String = "", tags: [String] = [], defaultQueueType: String? = nil) {
        self.name = name
        self.description = description
        self.tags = tags
        self.defaultQueueType = defaultQueueType
    }

    enum CodingKeys: String, CodingKey {
        case name, description, tags, metadata
        case defaultQueueType = "default_queue_type"
        case isProtected = "protected_from_deletion"
    }

    /// Reads each field from the object itself or from its `metadata`, because RabbitMQ versions differ in this. A
    /// missing name becomes empty.
    package init(from decoder: any Decoder) throws {
        let outer = try decoder.container(keyedBy: CodingKeys.self)
        let inner = try? outer.nestedContainer(keyedBy: CodingKeys.self, forKey: .metadata)
        func field<Value: Decodable>(_ key: CodingKeys, _ type: Value.Type) throws -> Value? {
            try outer.decodeIfPresent(type, forKey: key) ?? inner?.decodeIfPresent(type, forKey: key)
        }
        name = try outer.decodeIfPresent(String.self, forKey: .name) ?? ""
        description = try field(.description, String.self) ?? ""
        tags = try field(.tags, TagList.self)?.tags ?? []
        isProtected = try field(.isProtected, Bool.self) ?? false
        // RabbitMQ writes "undefined" for none.
        defaultQueueType = try field(.defaultQueueType, String.self).flatMap { $0 == "undefined" ? nil : $0 }
    }

    /// Writes the name, and the other fields under `metadata` unless they all have their default values.
    package func encode(to encoder: any Encoder) throws {
        var outer = encoder.container(keyedBy: CodingKeys.self)
        try outer.encode(name, forKey: .name)
        guard !isPlain else { return }
        var inner = outer.nestedContainer(keyedBy: CodingKeys.self, forKey: .metadata)
        try inner.encode(description, forKey: .description)
        try inner.encode(tags, forKey: .tags)
        try inner.encodeIfPresent(defaultQueueType, forKey: .defaultQueueType)
        if isProtected { try inner.encode(true, forKey: .isProtected) }
    }
}
