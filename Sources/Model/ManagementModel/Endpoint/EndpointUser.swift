/// The user that the console is logged in as (`/api/whoami`).
package struct EndpointUser: Hashable, Sendable {
    /// What a user is allowed to do over the management API
    /// (https://www.rabbitmq.com/docs/management#permissions).
    package enum Tag: String, Hashable, Sendable, CaseIterable {
        /// The user can see and change the vhosts in which they have permissions, and their own connections.
        case management
        /// Like `management`, and the user can also set policies.
        case policymaker
        /// Like `management`, and the user can also see nodes and the connections of all users.
        case monitoring
        /// Includes all other tags.
        case administrator
    }

    package var name: String
    /// The user's tags, without those that Warren does not know.
    package var tags: Set<Tag>
    /// Whether the user has the tag `impersonator`, and so may publish with the `user-id` of any user. No other tag
    /// includes that (https://www.rabbitmq.com/docs/validated-user-id).
    package private(set) var isImpersonator = false

    package init(name: String, tags: Set<Tag>) {
        self.name = name
        self.tags = tags
    }

    /// Whether the user has a tag, or another tag that includes it.
    package func has(_ tag: Tag) -> Bool {
        if tags.contains(tag) || tags.contains(.administrator) { return true }
        // Every other tag includes `management`.
        return tag == .management && !tags.isEmpty
    }
}

extension EndpointUser: Decodable {
    private enum CodingKeys: String, CodingKey { case name, tags }

    /// Decodes the reply. The tags are an array, or a comma-separated string (RabbitMQ before 3.9, LavinMQ).
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        name = try container.decode(String.self, forKey: .name)
        let tagArray: [String]? = container.lenient(.tags)
        let tagText: String? = container.lenient(.tags)
        let namesInText: [String]? = tagText?.split(separator: ",").map { part in part.filter { !$0.isWhitespace } }
        let tagNames = tagArray ?? namesInText ?? []
        tags = Set(tagNames.compactMap(Tag.init))
        isImpersonator = tagNames.contains("impersonator")
    }
}
