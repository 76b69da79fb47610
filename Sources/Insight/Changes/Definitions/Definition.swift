package import WarrenManagementModel

/// One item of a broker's definitions, such as a queue or a user. It is normalised so that equivalent items from
/// different brokers compare equal.
package struct Definition: Hashable, Sendable {
    /// The kinds of item, in the order in which differences are listed.
    package enum Kind: Int, Hashable, Sendable {
        case vhost, vhostSetting, user, userLimit, permission, topicPermission, globalParameter, parameter, policy,
            operatorPolicy, exchange, queue, binding

        package var noun: String {
            switch self {
            case .vhostSetting: "vhost setting"
            case .userLimit: "user limit"
            case .topicPermission: "topic permission"
            case .globalParameter: "global parameter"
            case .operatorPolicy: "operator policy"
            // These nouns equal the names of their cases.
            default: "\(self)"
            }
        }
    }

    /// Two items with the same ID are the same object.
    package struct ID: Hashable, Sendable, Comparable {
        package let kind: Kind
        /// Empty for an item of the whole broker.
        package let vhost: String
        /// The names that identify the item. Most kinds have one, but a topic permission has a user and an exchange,
        /// and a binding has its ends, key and arguments.
        package let names: [String]

        package init(_ kind: Kind, _ vhost: String?, _ names: String...) {
            self.kind = kind
            self.vhost = vhost ?? ""
            self.names = names
        }

        package static func == (left: ID, right: ID) -> Bool {
            left.kind == right.kind && left.vhost.exact == right.vhost.exact
                && left.names.elementsEqual(right.names) { $0.exact == $1.exact }
        }

        package static func < (left: ID, right: ID) -> Bool {
            if left.kind != right.kind { return left.kind.rawValue < right.kind.rawValue }
            if left.vhost.exact != right.vhost.exact { return left.vhost.exact < right.vhost.exact }
            return left.names.lexicographicallyPrecedes(right.names) { $0.exact < $1.exact }
        }
    }

    /// The item in the form in which an import sends it to the broker.
    package enum Content: Hashable, Sendable {
        case setting(Setting)
        case parameter(ParameterInfo)
        case policy(BrokerDefinitions.Policy)
        case exchange(BrokerDefinitions.Declaration)
        case queue(BrokerDefinitions.Declaration)
        case binding(BrokerDefinitions.Binding)
    }

    package let id: ID
    /// The values by which two versions of the item are compared. A field that has its default value is left out.
    package var fields: [String: JSONValue]
    package var content: Content
    /// Whether it is a binding whose key is a weight.
    var hasWeight = false

    package init(_ id: ID, _ fields: [String: JSONValue?], _ content: Content) {
        self.id = id
        self.fields = fields.compactMapValues { $0 }
        self.content = content
    }

    package var title: String {
        switch content {
        case .binding(let binding):
            let key = binding.routingKey.isEmpty ? "" : " \(hasWeight ? "weight" : "key") \(binding.routingKey)"
            let arguments = binding.arguments.isEmpty ? "" : " \(JSONValue.object(binding.arguments).hidingPasswords)"
            let kind = binding.destinationType == .exchange ? "exchange " : ""
            return "\(binding.source) → \(kind)\(binding.destination)\(key)\(arguments)"
        default: return id.kind == .vhost ? id.vhost : id.names.joined(separator: " ")
        }
    }

    /// The name of the user, if the item is a user or one of a user's limits or permissions.
    package var user: String? {
        [.user, .userLimit, .permission, .topicPermission].contains(id.kind) ? id.names.first : nil
    }
}

extension BrokerDefinitions {
    /// Global parameters that identify a cluster, or that the cluster sets itself. They are skipped, because importing
    /// them would give two clusters the same identity.
    private static let ownParameters = [
        GlobalParameter.clusterName, GlobalParameter.clusterID, "cluster_tags", "imported_definition_hash_value",
    ]

    /// Whether the definitions were exported from a single vhost. The items of such an export name no vhost.
    var areOfOneVhost: Bool { vhostsOfItems.contains(nil) }

    /// The vhost of each queue, exchange, binding, policy and parameter.
    var vhostsOfItems: [String?] {
        [queues, exchanges].flatMap { $0 ?? [] }.map(\.vhost) + (bindings ?? []).map(\.vhost)
            + (policies ?? []).map(\.vhost) + (parameters ?? []).map(\.vhost)
    }

    /// Whether the definitions include the list for a kind of item. A file without that list says nothing about such
    /// items.
    package func has(_ kind: Definition.Kind) -> Bool {
        switch kind {
        case .vhost, .vhostSetting: vhosts != nil
        case .user, .userLimit: users != nil
        case .permission: permissions != nil
        case .topicPermission: topicPermissions != nil
        case .globalParameter: globalParameters != nil
        case .parameter, .operatorPolicy: parameters != nil
        case .policy: policies != nil
        case .exchange: exchanges != nil
        case .queue: queues != nil
        case .binding: bindings != nil
        }
    }

    /// The items by their IDs. If two have the same ID, the last one wins. If `vhost` is given, all queues, exchanges,
    /// bindings, policies and parameters are placed in it.
    package func items(in vhost: String? = nil) -> [Definition.ID: Definition] {
        // Each `Definition.of` converts one entry. Entries that only the broker itself can create are left out.
        var allItems =
            (vhosts ?? []).flatMap(Definition.of) + (users ?? []).flatMap { Definition.of(withAlgorithm($0)) }
        allItems += (permissions ?? []).map(Definition.of) + (topicPermissions ?? []).map(Definition.of)
        allItems += (globalParameters ?? []).filter { !Self.ownParameters.contains($0.name) }.map(Definition.of)
        allItems += (parameters ?? []).flatMap { Definition.of($0, in: vhost ?? $0.vhost) }
        allItems += (policies ?? []).map { Definition.of($0, in: vhost ?? $0.vhost) }
        allItems += (exchanges ?? []).filter { !$0.isReserved }.map {
            Definition.of(exchange: $0, in: vhost ?? $0.vhost)
        }
        allItems += (queues ?? []).filter { !$0.isReserved }.map { Definition.of(queue: $0, in: vhost ?? $0.vhost) }
        let importableBindings = (bindings ?? []).filter(Self.isImportable)
        allItems += importableBindings.map { Definition.of($0, in: vhost ?? $0.vhost) }
        return Dictionary(allItems.map { ($0.id, $0) }, uniquingKeysWith: { _, last in last })
    }

    /// Whether an import can create a binding. It cannot bind to the default exchange or to a reserved queue.
    private static func isImportable(_ binding: Binding) -> Bool {
        let leadsToReservedQueue = binding.destinationType == .queue && binding.destination.hasPrefix("amq.")
        return !binding.source.isEmpty && !leadsToReservedQueue
    }

    /// Marks a user's hash as MD5 if the export is from before RabbitMQ 3.6, which had only that algorithm and did not
    /// name it (RabbitMQ, "Credentials and Passwords").
    private func withAlgorithm(_ user: UserInfo) -> UserInfo {
        guard user.hashingAlgorithm == nil, exporter.has(.onlyMD5Passwords) else { return user }
        var user = user
        user.hashingAlgorithm = "rabbit_password_hashing_md5"
        return user
    }
}

extension Definition {
    /// The names under which a vhost's settings appear as items.
    static let description = "description"
    static let tags = "tags"
    static let defaultQueueType = "default queue type"
    static let deletionProtection = "deletion protection"

    /// The items for a vhost. Each setting is a separate item, so that importing a file that has only the vhost's name
    /// does not erase its settings.
    fileprivate static func of(_ vhost: VhostMetadata) -> [Definition] {
        // A setting that has its default value is nil here, and gets no item.
        let descriptionValue: JSONValue? = vhost.description.isEmpty ? nil : .string(vhost.description)
        let queueTypeValue = vhost.defaultQueueType == "classic" ? nil : vhost.defaultQueueType.map(JSONValue.string)
        let settings: [(String, JSONValue?)] = [
            (description, descriptionValue), (tags, tagList(vhost.tags)), (defaultQueueType, queueTypeValue),
            (deletionProtection, vhost.isProtected ? true : nil),
        ]
        let settingItems = settings.filter { _, value in value != nil }.map { name, value in
            Definition(ID(.vhostSetting, vhost.name, name), ["value": value], .setting(.vhost(vhost)))
        }
        return [Definition(ID(.vhost, vhost.name), [:], .setting(.vhost(vhost)))] + settingItems
    }

    static func protection(ofVhost name: String) -> Definition {
        var vhost = VhostMetadata(name: name)
        vhost.isProtected = true
        return Definition(ID(.vhostSetting, name, deletionProtection), ["value": true], .setting(.vhost(vhost)))
    }

    /// The items for a user and the user's limits. The password hash is not compared, because it is salted and so
    /// differs on every broker.
    fileprivate static func of(_ user: UserInfo) -> [Definition] {
        let hasPassword = user.password != nil || !user.passwordHash.isEmpty
        let fields = ["tags": tagList(user.tags), "login": hasPassword ? "with a password" : "without a password"]
        // A negative value means that there is no limit.
        let limits = user.limits.sorted { $0.key < $1.key }.filter { $0.value >= 0 }
        let limitItems = limits.map { name, value in
            let limit = LimitInfo(owner: user.name, name: name, value: value)
            return Definition(
                ID(.userLimit, nil, user.name, name), ["value": .integer(value)], .setting(.userLimit(limit)))
        }
        return [Definition(ID(.user, nil, user.name), fields, .setting(.user(user)))] + limitItems
    }

    fileprivate static func of(_ permission: PermissionInfo) -> Definition {
        let fields: [String: JSONValue] = [
            "configure": .string(permission.configure), "write": .string(permission.write),
            "read": .string(permission.read),
        ]
        return Definition(ID(.permission, permission.vhost, permission.user), fields, .setting(.permission(permission)))
    }

    fileprivate static func of(_ permission: TopicPermissionInfo) -> Definition {
        Definition(
            ID(.topicPermission, permission.vhost, permission.user, permission.exchange),
            ["write": .string(permission.write), "read": .string(permission.read)],
            .setting(.topicPermission(permission)))
    }

    fileprivate static func of(_ parameter: GlobalParameter) -> Definition {
        // Name the field "secret" if the value must be hidden, because `Difference` hides values by their field's name.
        let field = JSONValue.isSecret(parameter.name) ? "secret" : "value"
        return Definition(
            ID(.globalParameter, nil, parameter.name), [field: parameter.value], .setting(.globalParameter(parameter)))
    }

    /// The items for a parameter. Definitions also store vhost limits and operator policies as parameters, and these
    /// become items of their own kinds.
    fileprivate static func of(_ parameter: ParameterInfo, in vhost: String?) -> [Definition] {
        var parameter = parameter
        parameter.vhost = vhost
        guard let settings = try? parameter.settings(in: vhost ?? "") else {
            // Anything but valid vhost limits or a valid operator policy stays a plain parameter, such as a shovel.
            let fields = if case .object(let fields) = parameter.value { fields } else { ["value": parameter.value] }
            return [
                Definition(ID(.parameter, vhost, parameter.component, parameter.name), fields, .parameter(parameter))
            ]
        }
        // A negative value means that there is no limit.
        let limitItems = settings.vhostLimits.filter { $0.value >= 0 }.map { limit in
            Definition(
                ID(.vhostSetting, vhost, limit.name), ["value": .integer(limit.value)], .setting(.vhostLimit(limit)))
        }
        let policyItems = settings.operatorPolicies.map { policy in
            let fields = of(BrokerDefinitions.Policy(policy), in: vhost).fields
            return Definition(ID(.operatorPolicy, vhost, policy.name), fields, .setting(.operatorPolicy(policy)))
        }
        return limitItems + policyItems
    }

    fileprivate static func of(_ policy: BrokerDefinitions.Policy, in vhost: String?) -> Definition {
        var policy = policy
        policy.vhost = vhost
        // Fill in the defaults, because LavinMQ does not import a policy that lacks either field.
        policy.appliesTo = policy.appliesTo ?? "all"
        policy.priority = policy.priority ?? 0
        let policyFields: [String: JSONValue?] = [
            "pattern": .string(policy.pattern), "apply-to": policy.appliesTo.map(JSONValue.string),
            "priority": policy.priority.map(JSONValue.integer),
        ]
        return Definition(
            ID(.policy, vhost, policy.name), policyFields.merging(policy.definition) { policyField, _ in policyField },
            .policy(policy))
    }

    fileprivate static func of(exchange: BrokerDefinitions.Declaration, in vhost: String?) -> Definition {
        var exchange = exchange
        exchange.vhost = vhost
        // Fill in the default, because nil is meant for queues, which have no such flag.
        exchange.internal = exchange.internal ?? false
        return Definition(ID(.exchange, vhost, exchange.name), fields(exchange), .exchange(exchange))
    }

    fileprivate static func of(queue: BrokerDefinitions.Declaration, in vhost: String?) -> Definition {
        var queue = queue
        queue.vhost = vhost
        // An export may give the type as a field, as an argument or as both, so it is compared only as a field.
        var normalizedQueue = queue
        normalizedQueue.type = queue.queueType
        normalizedQueue.arguments["x-queue-type"] = nil
        return Definition(ID(.queue, vhost, queue.name), fields(normalizedQueue), .queue(queue))
    }

    fileprivate static func of(_ binding: BrokerDefinitions.Binding, in vhost: String?) -> Definition {
        var binding = binding
        binding.vhost = vhost
        let id = ID(
            .binding, vhost, binding.source, binding.destination, binding.destinationType.rawValue, binding.routingKey,
            binding.arguments.isEmpty ? "" : JSONValue.object(binding.arguments).json)
        return Definition(id, [:], .binding(binding))
    }

    /// The values by which a queue or exchange is compared: its type, its arguments, and the flags that differ from
    /// their defaults.
    private static func fields(_ declaration: BrokerDefinitions.Declaration) -> [String: JSONValue?] {
        var fields: [String: JSONValue?] = [
            "type": declaration.type.map(JSONValue.string), "durable": declaration.durable ? nil : .bool(false),
            "auto-delete": declaration.autoDelete ? .bool(true) : nil,
            "internal": declaration.internal == true ? .bool(true) : nil,
        ]
        for (name, value) in declaration.arguments.sorted(by: { $0.key < $1.key }) {
            // An argument with a name such as "type" must not overwrite the field of that name.
            let fieldName = fields.keys.contains(name) ? "argument \(name)" : name
            fields[fieldName] = value
        }
        return fields
    }

    /// The tags, sorted and without duplicates; nil if there are none.
    private static func tagList(_ tags: [String]) -> JSONValue? {
        tags.isEmpty ? nil : .string(Set(tags).sorted().joined(separator: " "))
    }
}
