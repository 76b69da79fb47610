/// One user: an item of `/api/users`, and of the users in definitions.
package struct UserInfo: Hashable, Sendable, Codable {
    package var name: String
    /// A new password in plain text, which the broker hashes. A broker never stores or returns it.
    package var password: String?
    /// The salted hash of the password in base64; empty if the user cannot log in with a password.
    package var passwordHash: String
    /// Whether the user may have a password whose hash was not reported. RabbitMQ 4.4 lists only `has_password`.
    package var hidesPassword = false
    /// RabbitMQ's name of the hash function, such as "rabbit_password_hashing_sha256"; nil for the broker's default.
    package var hashingAlgorithm: String?
    /// The user's tags, which may be any words. ``EndpointUser/Tag`` lists those that grant rights in the management
    /// API.
    package var tags: [String]
    /// Its limits by name. They are separate settings, so storing the user does not change them.
    package var limits: [String: Int] = [:]

    /// Creates a user, by default without a password.
    package init(
        name: String, password: String? = nil, passwordHash: String = "", hashingAlgorithm: String? = nil,
        tags: [String] = []
    ) {
        self.name = name
        self.password = password
        self.passwordHash = passwordHash
        self.hashingAlgorithm = hashingAlgorithm
        self.tags = tags
    }

    enum CodingKeys: String, CodingKey {
        case name, password, tags, limits
        case passwordHash = "password_hash"
        case hashingAlgorithm = "hashing_algorithm"
    }

    private enum ListedKeys: String, CodingKey { case hasPassword = "has_password" }

    /// - Throws: If the name is missing, or a field has the wrong type.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        name = try container.decode(String.self, forKey: .name)
        password = try container.decodeIfPresent(String.self, forKey: .password)
        let reportedHash = try container.decodeIfPresent(String.self, forKey: .passwordHash)
        passwordHash = reportedHash ?? ""
        let hasPassword = try decoder.container(keyedBy: ListedKeys.self).decodeIfPresent(
            Bool.self, forKey: .hasPassword)
        hidesPassword = reportedHash == nil && password == nil && hasPassword != false
        hashingAlgorithm = try container.decodeIfPresent(String.self, forKey: .hashingAlgorithm)
        tags = try container.decodeIfPresent(TagList.self, forKey: .tags)?.tags ?? []
        limits = try container.object(.limits)
    }

    /// Gives the user the stored password of `other`, in place of its own.
    package mutating func keepPassword(of other: UserInfo) {
        password = nil
        passwordHash = other.passwordHash
        hashingAlgorithm = other.hashingAlgorithm
        hidesPassword = other.hidesPassword
    }
}

/// The tags of a user or a vhost, which the API takes as a list or as one text with commas.
package struct TagList: Decodable, Sendable {
    package let tags: [String]

    /// Reads a list of strings, or one string with commas. Whitespace is removed, and empty tags are dropped.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let rawTags: [String]
        if let commaSeparated = try? container.decode(String.self) {
            rawTags = commaSeparated.split(separator: ",").map(String.init)
        } else {
            rawTags = try container.decode([String].self)
        }
        tags = rawTags.map { tag in tag.filter { !$0.isWhitespace } }.filter { !$0.isEmpty }
    }
}

extension KeyedDecodingContainer {
    /// Decodes the JSON object under `key`. The result is empty if the key is missing or `null`, or if its value is
    /// `[]`, which is how Erlang may write an empty object. Any other value that is not an object throws.
    func object<Value: Decodable>(_ key: Key) throws -> [String: Value] {
        let isEmptyList = (try? nestedUnkeyedContainer(forKey: key))?.isAtEnd == true
        if isEmptyList { return [:] }
        return try decodeIfPresent([String: Value].self, forKey: key) ?? [:]
    }
}
