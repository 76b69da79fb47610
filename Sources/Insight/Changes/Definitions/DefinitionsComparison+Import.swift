import Foundation
import WarrenBasics
package import WarrenManagementModel
package import WarrenMessagesModel
import WarrenTopology

extension DefinitionsComparison {
    /// A warning if the import changes the user that the console is logged in as; otherwise nil.
    package var loginWarning: String? {
        guard let login = broker.user?.name else { return nil }
        let loginID = Definition.ID(.user, nil, login)
        guard let difference = differences.first(where: { $0.isSent && $0.item.id == loginID }) else { return nil }
        return "The current user, \(login), will change (\(difference.details)) and may lose access.".hidingPasswords
    }

    /// What an import does to the broker.
    package var operations: [BrokerOperation] { differences.filter(\.isSent).map(\.item.operation) }

    /// The items that an import sends. Policies come after the declarations, the highest priority first, as in ``send(to:)``.
    var parts: [ChangeOrder.Part] {
        func rank(_ item: Definition) -> (Int, Int) {
            switch item.content {
            case .policy(let policy): (1, ~(policy.priority ?? 0))
            case .setting(.operatorPolicy(let policy)): (2, ~policy.priority)
            case .parameter: (3, 0)
            default: (0, 0)
            }
        }
        let items = differences.filter(\.isSent).map(\.item).sorted { rank($0) < rank($1) }
        return items.map { ChangeOrder.Part(id: $0.part, operations: [$0.operation]) }
    }

    /// One harm for each shovel and upstream that names a host. It would start at once, and take messages from that
    /// broker or publish to it.
    var harmsToOtherBrokers: [Harm] {
        differences.filter(\.isSent).compactMap { difference in
            guard case .parameter(let parameter) = difference.item.content else { return nil }
            let hosts = Figures.some(parameter.value.hostsOfURIs.uniqued())
            guard !hosts.isEmpty else { return nil }
            let headline = "It connects to \(hosts)."
            var harm = Harm(
                .otherBrokers, to: [parameter.name],
                "\(headline) It may take messages from that broker, or publish to it.",
                headline: headline)
            harm.part = difference.item.part
            return harm
        }
    }

    /// Sends the differences that an import can resolve, and nothing else. After an error, some may have been applied.
    ///
    /// Users, vhosts and limits are set with individual requests, because brokers differ in how they import them.
    /// RabbitMQ erases a vhost's description if the import has only its name. LavinMQ ignores descriptions, and drops
    /// the permissions of an existing user. Only RabbitMQ replaces all limits of a vhost.
    ///
    /// Items that can move or drop messages are sent last, in separate requests: policies, then shovels and federation.
    /// If everything were sent at once, a shovel on RabbitMQ could declare its queue as classic before the import has
    /// declared it as a quorum queue.
    /// - Throws: The error of the first request that fails.
    package func send(to endpoint: any Inspecting, omitting omittedParts: Set<Harm.Part> = [])
        async throws(EndpointError)
    {
        let endpoint = try endpoint.configuring
        let sentDifferences = differences.filter { $0.isSent && !omittedParts.contains($0.item.part) }
        var batches = ImportBatches(earlySettings: changedVhosts(among: sentDifferences.map(\.item)).map(Setting.vhost))
        for difference in sentDifferences { batches.add(difference.item, currentUser: broker.user?.name) }
        try await batches.send(to: endpoint)
    }

    /// The vhosts that are new or have a changed setting, each including its unchanged settings.
    private func changedVhosts(among sentItems: [Definition]) -> [VhostMetadata] {
        var vhosts: [ExactName: VhostMetadata] = [:]
        for item in sentItems {
            guard case .setting(.vhost(let source)) = item.content else { continue }
            // Each item changes one setting. Start from the broker's vhost, or a new one if it has none, and keep the
            // changes that earlier items have made.
            var vhost = VhostMetadata(name: source.name)
            if case .setting(.vhost(let storedVhost))? = brokerItems[Definition.ID(.vhost, source.name)]?.content {
                vhost = storedVhost
            }
            vhost = vhosts[source.name.exact] ?? vhost
            switch item.id.names.first {
            case Definition.description: vhost.description = source.description
            case Definition.tags: vhost.tags = source.tags
            case Definition.defaultQueueType: vhost.defaultQueueType = source.defaultQueueType
            case Definition.deletionProtection: vhost.isProtected = source.isProtected
            default: break
            }
            vhosts[source.name.exact] = vhost
        }
        return vhosts.values.sorted { $0.name < $1.name }
    }
}

/// The items of an import, grouped by the request that sends them.
private struct ImportBatches {
    /// The vhosts, and the users other than the current one. They are sent first, because other items refer to them.
    var earlySettings: [Setting]
    /// The limits and the current user, which are sent last.
    var lateSettings = [Setting]()
    /// The permissions, global parameters, exchanges, queues and bindings.
    var mainImport = BrokerDefinitions()
    var policiesByPriority = [Int: BrokerDefinitions]()
    var policies = [PolicyInfo]()
    var operatorPolicies = [PolicyInfo]()
    /// The parameters of vhosts, such as shovels and federation upstreams.
    var parameterImport = BrokerDefinitions()

    /// Puts an item into its batch. `currentUser` is the name of the user who makes the import.
    mutating func add(_ item: Definition, currentUser: String?) {
        switch item.content {
        // The vhosts are already in `earlySettings`, each with all its changes combined.
        case .setting(.vhost): break
        case .setting(.user(let user)) where user.name.exact != currentUser.exact:
            earlySettings.append(.user(user))
        case .setting(.permission(let permission)): mainImport.permissions.add(permission)
        case .setting(.topicPermission(let permission)): mainImport.topicPermissions.add(permission)
        case .setting(.globalParameter(let parameter)): mainImport.globalParameters.add(parameter)
        case .setting(.operatorPolicy(let policy)): operatorPolicies.append(policy)
        // What remains is the current user and the limits. A limit that is set earlier could make the broker refuse the
        // queues of this import.
        case .setting(let setting): lateSettings.append(setting)
        case .parameter(let parameter): parameterImport.parameters.add(parameter)
        case .policy(let policy):
            policiesByPriority[policy.priority ?? 0, default: BrokerDefinitions()].policies.add(policy)
            if case .setPolicy(let info) = item.operation { policies.append(info) }
        case .exchange(let exchange): mainImport.exchanges.add(exchange)
        case .queue(let queue): mainImport.queues.add(queue)
        case .binding(let binding): mainImport.bindings.add(binding)
        }
    }

    func send(to endpoint: any Inspecting & Configuring) async throws(EndpointError) {
        try await endpoint.set(earlySettings)
        if mainImport != BrokerDefinitions() { try await endpoint.add(mainImport, vhost: nil) }
        let staging = (endpoint as? any Inspecting & Administering).map(PolicyStaging.init)
        // Send policies in order of descending priority. Otherwise a limit in a lower-priority policy would briefly
        // apply to queues that it is not meant for.
        for (priority, part) in policiesByPriority.sorted(by: { $0.key > $1.key }) {
            for policy in policies where policy.priority == priority { try await staging?.setOverflowMode(of: policy) }
            try await endpoint.add(part, vhost: nil)
        }
        for var policy in operatorPolicies.sorted(by: { $0.priority > $1.priority }) {
            policy.isOperator = true
            try await staging?.setOverflowMode(of: policy)
            try await endpoint.set([.operatorPolicy(policy)])
        }
        if parameterImport.parameters != nil { try await endpoint.add(parameterImport, vhost: nil) }
        // Change the current user last, because the broker may refuse every request after that.
        let limits = lateSettings.filter { $0.id.kind != .user }
        let currentUser = lateSettings.filter { $0.id.kind == .user }
        try await endpoint.set(limits + currentUser)
    }
}

extension Optional where Wrapped: RangeReplaceableCollection {
    /// Appends to a list that may not be there yet.
    fileprivate mutating func add(_ element: Wrapped.Element) {
        if self == nil { self = Wrapped() }
        self?.append(element)
    }
}

extension Definition {
    fileprivate var part: Harm.Part {
        if case .parameter = content { return Harm.Part(vhost: id.vhost, title: title) }
        return Harm.Part(vhost: id.vhost, title: "\(id.kind.noun) \(title)")
    }

    /// What importing it does to the broker.
    fileprivate var operation: BrokerOperation {
        let vhost = id.vhost
        func objectID(_ name: String) -> ObjectID { ObjectID(vhost: vhost, name: name) }
        switch content {
        case .setting(let setting): return .set(setting)
        case .parameter(let parameter):
            return .setParameter(objectID(parameter.name), component: parameter.component, value: parameter.value)
        case .policy(let policy):
            return .setPolicy(
                PolicyInfo(
                    vhost: vhost, name: policy.name, pattern: policy.pattern, appliesTo: policy.appliesTo ?? "all",
                    priority: policy.priority ?? 0, definition: policy.definition))
        case .exchange(let exchange):
            return .declareExchange(
                objectID(exchange.name),
                ExchangeSettings(
                    type: exchange.type ?? "direct", durable: exchange.durable, arguments: exchange.arguments))
        case .queue(let queue):
            return .declareQueue(
                objectID(queue.name),
                QueueSettings(durable: queue.durable, autoDelete: queue.autoDelete, arguments: queue.arguments))
        case .binding(let binding):
            return .bind(
                BindingInfo(
                    vhost: vhost, source: binding.source, destination: binding.destination,
                    destinationType: binding.destinationType, routingKey: binding.routingKey,
                    arguments: binding.arguments))
        }
    }
}

extension JSONValue {
    /// The hosts in the addresses of a shovel or an upstream. An address without a host means the broker itself.
    fileprivate var hostsOfURIs: [String] {
        guard case .object(let fields) = self else { return [] }
        let uris = ["uri", "src-uri", "dest-uri"].flatMap { key -> [String] in
            if case .array(let list)? = fields[key] { return list.compactMap(\.stringValue) }
            return [fields[key]?.stringValue].compactMap { $0 }
        }
        // The host follows the last @, so that no part of a password is taken for it.
        return uris.compactMap { uri in
            let afterScheme = uri.split(separator: "://", maxSplits: 1, omittingEmptySubsequences: false).last ?? ""
            let afterLogin = afterScheme.split(separator: "@", omittingEmptySubsequences: false).last ?? ""
            let host = afterLogin.prefix { $0 != "/" && $0 != "?" }
            let hasHostBeforeQuery = afterScheme.first.map { $0 != "/" && $0 != "?" } ?? false
            return hasHostBeforeQuery && !host.isEmpty ? String(host) : nil
        }
    }
}
