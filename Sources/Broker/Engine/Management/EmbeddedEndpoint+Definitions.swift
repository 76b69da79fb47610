internal import WarrenAMQP
internal import WarrenAuth
package import WarrenManagementModel

/// Exports and imports definitions.
extension EmbeddedEndpoint {
    /// The definitions of the broker, or of one vhost. Users from the startup configuration and their permissions are
    /// left out, because they are set by the broker's options.
    /// - Throws: `notFound` if there is no such vhost; `unreachable` if the node has stopped.
    package func definitions(vhost: String?) async throws(EndpointError) -> BrokerDefinitions {
        var definitions = try await settingsAndPolicies(vhost: vhost)
        let declared = try await queuesAndExchanges(vhost: vhost)
        // The export of a single vhost leaves out the vhost's name.
        func exportedVhost(_ name: String) -> String? { vhost == nil ? name : nil }
        // Exclusive queues and their bindings are not exported.
        let exclusiveQueues = Set(declared.queues.filter { $0.exclusive == true }.map(\.id))
        definitions.queues = declared.queues.filter { $0.exclusive != true }.map { queue in
            BrokerDefinitions.Declaration(
                vhost: exportedVhost(queue.vhost), name: queue.name, durable: queue.durable == true,
                autoDelete: queue.autoDelete == true, arguments: queue.arguments)
        }
        // order-free: `exchanges` is an array.
        definitions.exchanges = declared.exchanges.filter { !DefinitionsImport.isReserved($0.name) }.map { exchange in
            BrokerDefinitions.Declaration(
                vhost: exportedVhost(exchange.vhost), name: exchange.name, type: exchange.type,
                durable: exchange.durable == true, autoDelete: exchange.autoDelete == true, internal: exchange.internal,
                arguments: exchange.arguments)
        }
        let bindings = try await allBindings(from: declared.exchanges)
        let exportedBindings = bindings.filter { binding in
            if binding.destinationType == .exchange { return true }
            return !exclusiveQueues.contains(QueueID(vhost: binding.vhost, name: binding.destination))
        }
        definitions.bindings = exportedBindings.map { BrokerDefinitions.Binding($0, vhost: exportedVhost($0.vhost)) }
        return definitions
    }

    /// The definitions without queues, exchanges and bindings.
    private func settingsAndPolicies(vhost: String?) async throws(EndpointError) -> BrokerDefinitions {
        let currentSettings = try await settingsCopy()
        let policies = try await policies(vhost: vhost)
        let settings = currentSettings.list(Setting.Kind.allCases, vhost: vhost)
            .filter { !currentSettings.isOfConfiguredUser($0.id) }
        var definitions = BrokerDefinitions()
        if vhost == nil {
            definitions.users = settings.users
            definitions.vhosts = settings.vhosts
            definitions.permissions = settings.permissions
            definitions.topicPermissions = settings.topicPermissions
            definitions.globalParameters = settings.globalParameters
        }
        definitions.parameters = settings.parameters
        definitions.policies = policies.map(BrokerDefinitions.Policy.init)
        return definitions
    }

    /// The bindings of these exchanges, except those of the default exchange.
    private func allBindings(from exchanges: [ExchangeInfo]) async throws(EndpointError) -> [BindingInfo] {
        var bindings: [BindingInfo] = []
        // order-free: `exchanges` is an array.
        for exchange in exchanges where !exchange.name.isEmpty {
            do throws(EndpointError) {
                bindings += try await self.bindings(.fromExchange(exchange.id))
            } catch .notFound {
                // The exchange has been deleted since it was listed.
            }
        }
        return bindings
    }

    /// Imports definitions into the broker, or into `vhost` if it is given. The user's permissions are not checked for
    /// the imported objects.
    /// - Throws: `notFound` if there is no such vhost; `refused` if a definition is invalid.
    package func add(_ definitions: BrokerDefinitions, vhost: String?) async throws(EndpointError) {
        let currentSettings = try await settingsCopy()
        if let vhost, !currentSettings.has(vhost: vhost) { throw .notFound("vhost '\(vhost)'") }
        let declared = try await queuesAndExchanges(vhost: vhost)
        let plan = try DefinitionsImport(
            definitions, into: vhost, settings: currentSettings, queues: declared.queues, exchanges: declared.exchanges)
        _ = try await outcome(about: "the definitions") { [stages = plan.stages] node, completed in
            ChangeSequence.run(stages, isImport: true, by: account?.user.name, in: node, completed: completed)
        }
    }

    /// The queues and exchanges of a vhost, or of all vhosts, sorted by vhost and name.
    private func queuesAndExchanges(
        vhost: String?
    ) async throws(EndpointError) -> (queues: [QueueInfo], exchanges: [ExchangeInfo]) {
        var queueRequest = QueuePageRequest(vhost: vhost)
        var exchangeRequest = ListRequest(vhost: vhost)
        queueRequest.pageSize = .max
        exchangeRequest.pageSize = .max
        let sortedQueues = try await queues(queueRequest).items.sorted { $0.id < $1.id }
        return (sortedQueues, try await exchanges(exchangeRequest).items)
    }
}
