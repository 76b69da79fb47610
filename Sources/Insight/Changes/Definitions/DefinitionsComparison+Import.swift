import Foundation
package import WarrenManagementModel

extension DefinitionsComparison {
    /// A warning if the import changes the user that the console is logged in as; otherwise nil.
    package var loginWarning: String? {
        guard let login = broker.user?.name else { return nil }
        let loginID = Definition.ID(.user, nil, login)
        guard let difference = differences.first(where: { $0.isSent && $0.item.id == loginID }) else { return nil }
        return "The current user, \(login), will change (\(difference.details)) and may lose access.".hidingPasswords
    }

    /// What an import does to the broker.
    package var operations: [BrokerOperation] {
        differences.filter(\.isSent).map { difference in
            let vhost = difference.item.id.vhost
            func id(_ name: String) -> ObjectID { ObjectID(vhost: vhost, name: name) }
            switch difference.item.content {
            case .setting(let setting): return .set(setting)
            case .parameter(let parameter):
                return .setParameter(id(parameter.name), component: parameter.component, value: parameter.value)
            case .policy(let policy):
                return .setPolicy(
                    PolicyInfo(
                        vhost: vhost, name: policy.name, pattern: policy.pattern, appliesTo: policy.appliesTo ?? "all",
                        priority: policy.priority ?? 0, definition: policy.definition))
            case .exchange(let exchange):
                return .declareExchange(
                    id(exchange.name),
                    ExchangeSettings(
                        type: exchange.type ?? "direct", durable: exchange.durable, arguments: exchange.arguments))
            case .queue(let queue):
                return .declareQueue(
                    id(queue.name),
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
    package func send(to endpoint: any Inspecting) async throws(EndpointError) {
        let endpoint = try endpoint.configuring
        let sentDifferences = differences.filter(\.isSent)
        var batches = ImportBatches(earlySettings: changedVhosts(among: sentDifferences.map(\.item)).map(Setting.vhost))
        for difference in sentDifferences { batches.add(difference.item.content, currentUser: broker.user?.name) }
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
    var operatorPolicies = [PolicyInfo]()
    /// The parameters of vhosts, such as shovels and federation upstreams.
    var parameterImport = BrokerDefinitions()

    /// Puts an item into its batch. `currentUser` is the name of the user who makes the import.
    mutating func add(_ content: Definition.Content, currentUser: String?) {
        switch content {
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
        case .exchange(let exchange): mainImport.exchanges.add(exchange)
        case .queue(let queue): mainImport.queues.add(queue)
        case .binding(let binding): mainImport.bindings.add(binding)
        }
    }

    func send(to endpoint: any Inspecting & Configuring) async throws(EndpointError) {
        try await endpoint.set(earlySettings)
        // Send policies in order of descending priority. Otherwise a limit in a lower-priority policy would briefly
        // apply to queues that it is not meant for.
        let policyImports = policiesByPriority.sorted { $0.key > $1.key }.map(\.value)
        let emptyImport = BrokerDefinitions()
        for part in [mainImport] + policyImports where part != emptyImport {
            try await endpoint.add(part, vhost: nil)
        }
        try await endpoint.set(operatorPolicies.sorted { $0.priority > $1.priority }.map(Setting.operatorPolicy))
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
