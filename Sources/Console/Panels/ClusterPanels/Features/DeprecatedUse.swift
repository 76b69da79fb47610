/// A deprecated feature, and what is known of its use.
struct DeprecatedUse: Sendable {
    /// At most this many users of a feature are kept.
    static let maxUsers = 500

    /// An object that uses the feature.
    struct User: Sendable {
        package let ref: ObjectRef
        /// How it does.
        let note: String

        init(_ ref: ObjectRef, _ note: String) {
            self.ref = ref
            self.note = note
        }

        /// "queue mail in vhost /".
        var title: String { "\(ref.noun) \(ref.name)" + (ref.id.vhost.isEmpty ? "" : " in vhost \(ref.id.vhost)") }
    }

    let feature: DeprecatedFeature
    /// The first users, and how many were found.
    let users: [User]
    let userCount: Int
    /// Why there may be more users.
    let gaps: [String]
    /// Nil if that cannot be known.
    let isUsed: Bool?

    package var ref: ObjectRef { ObjectRef(.deprecatedFeatures, ObjectID(vhost: "", name: feature.name)) }

    /// `usedByBroker` names the features that the broker finds in use; nil if it does not look.
    init(_ feature: DeprecatedFeature, _ search: DeprecationSearch, usedByBroker: Set<String>?) {
        let known = Deprecation.named(feature.name)
        let found = known?.users(search) ?? []
        let lists = known?.lists ?? []
        self.feature = feature
        users = Array(found.prefix(Self.maxUsers))
        userCount = found.count
        gaps = lists.isEmpty ? ["the broker does not report who uses it"] : lists.compactMap { search.gaps[$0] }
        let isCleared = usedByBroker != nil && known?.isCheckedByBroker == true
        if !found.isEmpty || usedByBroker?.contains(feature.name) == true {
            isUsed = true
        } else {
            isUsed = gaps.isEmpty || isCleared || feature.state == "denied" ? false : nil
        }
    }

    /// The features of the broker's list. A broker without one gets those of RabbitMQ 4.3 whose users can be found.
    static func read(_ endpoint: any Inspecting) async throws(EndpointError) -> [DeprecatedUse] {
        let capabilities = try await endpoint.capabilities()
        if let reason = capabilities.noDeprecations { throw .refused("the request", reason: reason) }
        let search = try await DeprecationSearch.read(endpoint)
        guard capabilities.listsDeprecatedFeatures, let broker = endpoint as? any FeatureInspecting else {
            return Deprecation.all.filter { !$0.lists.isEmpty }.map {
                DeprecatedUse(DeprecatedFeature(name: $0.name), search, usedByBroker: nil)
            }
        }
        let used = Set(try await broker.deprecatedFeatures(onlyUsed: true).map(\.name))
        return try await broker.deprecatedFeatures(onlyUsed: false).map {
            DeprecatedUse($0, search, usedByBroker: used)
        }
    }
}

extension EndpointCapabilities {
    /// Why RabbitMQ's deprecations do not apply; nil if they do. Warren behaves as RabbitMQ 3.10 does.
    var noDeprecations: String? {
        [.rabbitMQ, .warren].contains(product) ? nil : "\(product.name) has no list of deprecated features"
    }
}

extension DeprecatedUse: Encodable {
    private enum CodingKeys: String, CodingKey {
        case isUsed = "in_use"
        case userCount = "user_count"
        case users = "used_by"
        case gaps = "not_searched"
    }

    /// Writes the fields of `/api/deprecated-features`, and the users.
    func encode(to encoder: any Encoder) throws {
        try feature.encode(to: encoder)
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(isUsed, forKey: .isUsed)
        try container.encode(userCount, forKey: .userCount)
        try container.encode(
            users.map { ["kind": $0.ref.noun, "vhost": $0.ref.id.vhost, "name": $0.ref.id.name] }, forKey: .users)
        try container.encode(gaps, forKey: .gaps)
    }
}
