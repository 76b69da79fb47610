internal import WarrenAMQP
internal import WarrenAuth
internal import WarrenManagementModel
internal import WarrenPattern

/// The steps that add definitions to a broker. Every item is validated while the steps are planned, so a file with a
/// mistake changes nothing.
struct DefinitionsImport {
    typealias Step = ChangeSequence.Step

    /// The exchanges and queues that a vhost has, or will have.
    private struct Contents {
        var exchanges = NameTable<ExchangeKind>()
        /// Has an entry for every queue, by its name.
        var isExclusiveByQueue = NameTable<Bool>()
        /// The queues from before the import, which may have messages.
        var existingQueues: [QueueInfo] = []
        /// The vhost's queue limit and default queue type, as they apply while the import declares its queues.
        var queueLimit: Int?
        var isQuorumByDefault = false
    }

    /// The phase of the import in which a policy is set. The phases run in the order of the cases.
    private enum Phase {
        /// Before the declarations, because the policy cannot lose any message, and new queues need it from the start.
        case early
        /// After the bindings, because the policy may route messages through them.
        case late
        /// After the other policies, because this policy replaces one of the same name and no longer matches its
        /// queues. The policies that those queues get instead must be in place first.
        case last
    }

    /// The changes that are applied first: users, vhosts, permissions and parameters.
    private var firstChanges: [TopologyChange] = []
    /// Policies and operator policies.
    private var policies: [(change: TopologyChange, policy: Policy, phase: Phase)] = []
    /// The exchanges and queues that are not there yet.
    private var declarations: [Step] = []
    private var bindings: [Step] = []
    /// The vhosts' limits and default queue types. They are applied last, so that they do not affect the imported
    /// queues, which may have been declared before they were set.
    private var lastChanges: [TopologyChange] = []
    /// The vhost that everything goes into; nil if each item names its own.
    private let target: String?
    private var vhosts = NameTable<Contents>()

    /// Plans the import. `settings`, `queues` and `exchanges` are what the broker has now.
    /// - Throws: `EndpointError.refused` for the first item that cannot be added, with a reason that names the item.
    init(
        _ definitions: BrokerDefinitions, into target: String?, settings: SettingsCopy, queues: [QueueInfo],
        exchanges: [ExchangeInfo]
    ) throws(EndpointError) {
        self.target = target
        recordExistingObjects(settings: settings, queues: queues, exchanges: exchanges)
        do throws(EndpointError) {
            try addSettings(of: definitions, existing: settings)
            for policy in definitions.policies ?? [] { try add(policy) }
            for exchange in definitions.exchanges ?? [] { try add(exchange: exchange) }
            for queue in definitions.queues ?? [] { try add(queue: queue) }
            for binding in definitions.bindings ?? [] { try add(binding) }
        } catch .refused(let item, let reason) {
            throw .refused("the definitions", reason: "\(item): \(reason)")
        } catch .notFound(let item) {
            throw .refused("the definitions", reason: "\(item) is neither in the definitions nor in the broker")
        }
    }

    /// Fills `vhosts` with what the broker has before the import.
    private mutating func recordExistingObjects(settings: SettingsCopy, queues: [QueueInfo], exchanges: [ExchangeInfo])
    {
        // order-free: `exchanges` is an array.
        for exchange in exchanges {
            vhosts[exchange.vhost, default: Contents()].exchanges[exchange.name] =
                exchange.type.flatMap(ExchangeKind.init)
        }
        for queue in queues {
            vhosts[queue.vhost]?.isExclusiveByQueue[queue.name] = queue.exclusive == true
            vhosts[queue.vhost]?.existingQueues.append(queue)
        }
        let currentSettings = settings.list([.vhost, .vhostLimit], vhost: target)
        for vhost in currentSettings.vhosts {
            vhosts[vhost.name]?.isQuorumByDefault = vhost.defaultQueueType == QuorumSettings.type
        }
        // A negative value means that there is no limit.
        for limit in currentSettings.vhostLimits where limit.name == LimitInfo.queues && limit.value >= 0 {
            vhosts[limit.owner]?.queueLimit = limit.value
        }
    }

    /// The steps, ordered to do the least harm if the import is cut short. A policy comes after the exchanges that it
    /// may send messages to, and after the policies that override it. Operator policies only lower limits, so they come
    /// after ordinary policies.
    var stages: [[Step]] {
        let sortedPolicies = policies.sorted { one, other in
            // An ordinary policy is a `setPolicy`, and an operator policy is a `setSetting`.
            switch (one.change, other.change) {
            case (.setPolicy, .setSetting): true
            case (.setSetting, .setPolicy): false
            default: one.policy.rank < other.policy.rank
            }
        }
        // Each policy is a stage of its own: after an election a cluster may apply changes that were proposed together
        // in any order.
        func stages(_ phase: Phase) -> [[Step]] {
            sortedPolicies.filter { $0.phase == phase }.map { [.change($0.change)] }
        }
        let stagesBefore: [[Step]] = [firstChanges.map(Step.change)] + stages(.early)
        let stagesAfter: [[Step]] = stages(.late) + stages(.last) + [lastChanges.map(Step.change)]
        return stagesBefore + [declarations, bindings] + stagesAfter
    }

    /// Whether the name is reserved for a built-in exchange.
    static func isReserved(_ name: String) -> Bool { name.isEmpty || name.hasPrefix("amq.") }

    /// Whether the queue has a name that a broker generated. An import skips such queues, as in RabbitMQ.
    private static func isServerNamed(_ queue: String) -> Bool { queue.hasPrefix("amq.") }

    // MARK: Settings

    /// Validates the users, vhosts, permissions and parameters, and plans their changes. An import into a single vhost
    /// takes only the parameters.
    private mutating func addSettings(of definitions: BrokerDefinitions, existing: SettingsCopy) throws(EndpointError) {
        let importsWholeBroker = target == nil
        var settings = importsWholeBroker ? Self.settings(of: definitions) : []
        // Skip the users that the broker was started with, because they are never stored. A stored copy would be hidden
        // from all lists, yet would remain an administrator.
        settings.removeAll { existing.isOfConfiguredUser($0.id) }
        recordBuiltInExchanges(ofNewVhostsIn: settings)
        for parameter in definitions.parameters ?? [] {
            settings += try parameter.settings(in: try vhost(parameter.vhost, of: "parameter '\(parameter.name)'"))
        }
        for setting in try EmbeddedEndpoint.checked(settings, existing) {
            try add(checked: setting, existing: existing)
        }
    }

    /// Adds the change for a valid setting to the stage in which it must be applied.
    private mutating func add(checked setting: Setting, existing: SettingsCopy) throws(EndpointError) {
        switch setting {
        case .vhost(let vhost):
            // Create a new vhost without its metadata first. The metadata includes the default queue type, which must
            // not apply to the imported queues.
            if !existing.has(vhost: vhost.name) {
                firstChanges.append(.setSetting(.vhost(VhostMetadata(name: vhost.name))))
            }
            // Skip a vhost that has only a name. RabbitMQ 3.10 exports all vhosts like that, and importing one must not
            // remove its description.
            let hasOnlyName = vhost.isPlain
            if !hasOnlyName { lastChanges.append(.setSetting(setting)) }
        // Set a limit last, because the definitions may have more queues than their own limit allows.
        case .vhostLimit: lastChanges.append(.setSetting(setting))
        case .operatorPolicy(let info): plan(.setSetting(setting), ofPolicy: try Policy(info), in: info.vhost)
        default: firstChanges.append(.setSetting(setting))
        }
    }

    private mutating func recordBuiltInExchanges(ofNewVhostsIn settings: [Setting]) {
        // A vhost that the import creates starts with the built-in exchanges.
        let builtInExchanges = VirtualHost(name: "").sortedExchanges
        for vhost in settings.vhosts where vhosts[vhost.name] == nil {
            for exchange in builtInExchanges {
                vhosts[vhost.name, default: Contents()].exchanges[exchange.name] = exchange.settings.kind
            }
        }
    }

    /// The users with their limits, the vhosts, the permissions and the global parameters. Only the definitions of a
    /// whole broker contain these.
    private static func settings(of definitions: BrokerDefinitions) -> [Setting] {
        let usesMD5ByDefault = definitions.exporter.has(.onlyMD5Passwords)
        var settings: [Setting] = []
        for var user in definitions.users ?? [] {
            if usesMD5ByDefault, user.hashingAlgorithm == nil {
                user.hashingAlgorithm = PasswordHash.Algorithm.md5.rawValue
            }
            settings.append(.user(user))
            for (name, value) in user.limits.sorted(by: { $0.key < $1.key }) {
                settings.append(.userLimit(LimitInfo(owner: user.name, name: name, value: value)))
            }
        }
        settings += (definitions.vhosts ?? []).map(Setting.vhost)
        settings += (definitions.permissions ?? []).map(Setting.permission)
        settings += (definitions.topicPermissions ?? []).map(Setting.topicPermission)
        return settings + (definitions.globalParameters ?? []).map(Setting.globalParameter)
    }

    // MARK: Topology

    /// The vhost that an item goes into: the import's target, or else the one that the item names. `item` describes the
    /// item in errors.
    private func vhost(_ ownVhost: String?, of item: String) throws(EndpointError) -> String {
        guard let name = target ?? ownVhost else { throw .refused(item, reason: "it names no vhost") }
        guard vhosts[name] != nil else { throw .notFound("vhost '\(name)'") }
        return name
    }

    private mutating func add(_ policy: BrokerDefinitions.Policy) throws(EndpointError) {
        let info = PolicyInfo(
            vhost: try vhost(policy.vhost, of: "policy '\(policy.name)'"), name: policy.name, pattern: policy.pattern,
            appliesTo: policy.appliesTo ?? "all", priority: policy.priority ?? 0, definition: policy.definition)
        let checkedPolicy = try Policy(checking: info)
        plan(.setPolicy(virtualHost: info.vhost, checkedPolicy), ofPolicy: checkedPolicy, in: info.vhost)
    }

    private mutating func plan(_ change: TopologyChange, ofPolicy policy: Policy, in vhost: String) {
        let phase = phase(of: policy, in: vhost)
        policies.append((change, policy, phase))
    }

    /// Chooses when to set a policy, by how it affects the existing queues.
    private func phase(of policy: Policy, in vhost: String) -> Phase {
        let existingQueues = vhosts[vhost]?.existingQueues ?? []
        var budget = Pattern.Budget()
        let pattern = try? Pattern(policy.pattern)
        // If matching takes too many steps and throws, assume that the pattern matches.
        let matchesExistingQueue = existingQueues.contains { queue in
            let isMatch: Bool? = try? pattern?.matches(queue.name, budget: &budget)
            return isMatch ?? true
        }
        if matchesExistingQueue {
            let onlyAffectsPlacement = policy.definition.pairs.allSatisfy {
                $0.name.hasPrefix("ha-") || $0.name.hasSuffix("-locator")
            }
            // Other settings, such as limits, may dead-letter messages, so they must wait until the bindings exist.
            return onlyAffectsPlacement ? .early : .late
        }
        func hasPolicyOfSameName(_ queue: QueueInfo) -> Bool {
            queue.policy.exact == policy.name.exact || queue.operatorPolicy.exact == policy.name.exact
        }
        // The policy replaces one of the same name, but no longer matches that policy's queues. The policies that
        // those queues get instead must be in place first.
        if existingQueues.contains(where: hasPolicyOfSameName) { return .last }
        // An alternate exchange needs its bindings before it receives messages.
        if policy.definition[ExchangeArguments.alternate] != nil { return .late }
        return .early
    }

    /// Validates an exchange and plans its declaration. Built-in exchanges and those that already exist are skipped.
    private mutating func add(exchange: BrokerDefinitions.Declaration) throws(EndpointError) {
        let name = exchange.name
        let vhost = try vhost(exchange.vhost, of: "exchange '\(exchange.name)'")
        guard !Self.isReserved(name), vhosts[vhost]?.exchanges[name] == nil else { return }
        let item = EmbeddedEndpoint.title(exchange: name, vhost)
        try EmbeddedEndpoint.check(name: name, of: item)
        let flags = ExchangeFlags(
            isDurable: exchange.durable, isAutoDelete: exchange.autoDelete, isInternal: exchange.internal ?? false,
            arguments: try FieldTable(exchange.arguments, about: item))
        let type = exchange.type ?? ""
        guard let kind = ExchangeKind(rawValue: type) else {
            throw .refused(item, reason: "unknown exchange type '\(type)'")
        }
        if let alternate = flags.arguments[ExchangeArguments.alternate], alternate.text == nil {
            throw .refused(item, reason: "'\(ExchangeArguments.alternate)' must be a name")
        }
        vhosts[vhost]?.exchanges[name] = kind
        declarations.append(
            .request(.declareExchange(name: name, type: type, settings: flags, passive: false), vhost: vhost))
    }

    /// Validates a queue and plans its declaration. Server-named queues and those that already exist are skipped.
    private mutating func add(queue: BrokerDefinitions.Declaration) throws(EndpointError) {
        let name = queue.name
        let vhost = try vhost(queue.vhost, of: "queue '\(queue.name)'")
        guard !Self.isServerNamed(name), vhosts[vhost]?.isExclusiveByQueue[name] == nil else { return }
        let item = EmbeddedEndpoint.title(queue: name, vhost)
        guard (1...Limits.shortStringBytes).contains(name.utf8.count) else {
            throw .refused(item, reason: "a name has 1 to 255 bytes")
        }
        var definition = QueueDefinition(
            isDurable: queue.durable, isAutoDelete: queue.autoDelete,
            arguments: try FieldTable(queue.arguments, about: item))
        if vhosts[vhost]?.isQuorumByDefault == true, definition.takesDefaultType { definition.makeQuorum() }
        do throws(ProtocolException) {
            try QueueArguments.check(definition, queue: name, virtualHost: vhost)
            let queueCount = vhosts[vhost]?.isExclusiveByQueue.count ?? 0
            if let limit = vhosts[vhost]?.queueLimit, queueCount >= limit {
                throw .queueLimit(limit, name, vhost)
            }
        } catch {
            throw .refused(item, reason: error.explanation)
        }
        // Record the queue, as not exclusive, for the bindings and the queue limit.
        vhosts[vhost]?.isExclusiveByQueue[name] = false
        declarations.append(.request(.declareQueue(name: name, settings: definition, passive: false), vhost: vhost))
    }

    /// Validates a binding against the existing and the planned exchanges and queues, and plans it.
    private mutating func add(_ binding: BrokerDefinitions.Binding) throws(EndpointError) {
        let vhost = try vhost(binding.vhost, of: "a binding of exchange '\(binding.source)'")
        let info = BindingInfo(
            vhost: vhost, source: binding.source, destination: binding.destination,
            destinationType: binding.destinationType, routingKey: binding.routingKey, arguments: binding.arguments)
        let item = try EmbeddedEndpoint.resource(of: info)
        let newBinding = try Binding(info, about: item)
        guard let kind = vhosts[vhost]?.exchanges[info.source] else {
            throw .notFound(EmbeddedEndpoint.title(exchange: info.source, vhost))
        }
        let shouldBind = try checkDestination(of: newBinding, in: vhost, about: item)
        guard shouldBind else { return }
        do throws(ProtocolException) {
            if kind == .headers { try HeadersMatch.check(newBinding.arguments) }
        } catch {
            throw .refused(item, reason: error.explanation)
        }
        bindings.append(.request(.bind(exchange: info.source, newBinding), vhost: vhost))
    }

    /// Throws if a binding's destination is missing or exclusive. Returns false if the binding is to be skipped.
    private func checkDestination(of binding: Binding, in vhost: String, about item: String) throws(EndpointError)
        -> Bool
    {
        switch binding.destination {
        case .exchange(let name):
            if vhosts[vhost]?.exchanges[name] == nil { throw .notFound(EmbeddedEndpoint.title(exchange: name, vhost)) }
        case .queue(let name):
            guard let isExclusive = vhosts[vhost]?.isExclusiveByQueue[name] else {
                // Skip the binding of a skipped server-named queue. RabbitMQ fails here instead, and so cannot import
                // its own export (docs/findings/definitions-bind-skipped-queue.sh).
                if Self.isServerNamed(name) { return false }
                throw .notFound(EmbeddedEndpoint.title(queue: name, vhost))
            }
            if isExclusive { throw .refused(item, reason: ProtocolException.locked(name, vhost).explanation) }
        }
        return true
    }
}
